"""Judges the spans of many tests as one recording, and returns the reports of those that pass.

    test 1   GET /books ━━━━━━      service "shop (batched-h)"
    test 2   GET /books ━━━━━━━━    service "shop (batched-i)"

Each test gets a deployment environment of its own. The rules keep environments apart, as they must
for staging and production, and leave them out of a finding's identity (calls/services.py). So
shares, first requests and series are counted for each test. The findings are then divided among
the tests, and each report is assembled alone, with its rarity, causes, comments and baseline.

A *suspect* is a test for which that may not be exact, or which would fail. It gets no report here,
and must be checked alone. So a batch never fails a test.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Final

import numpy as np

from spanproof.findings import Finding, Judgement, Verdict
from spanproof.findings.spans import SourceLine
from spanproof.formats.consoles.objects import request_of_groups
from spanproof.recording import Recording
from spanproof.recording.contents import Document
from spanproof.report.assembly import assemble
from spanproof.report.judging import Judged, apply_plan, judge
from spanproof.report.model import Report
from spanproof.report.project.files import read_source
from spanproof.testing.batches.admission import CHECKS, is_admitted, is_separate
from spanproof.testing.policy import Policy
from spanproof.testing.spans import CapturedSpan, Resource
from spanproof.vocabulary.attributes import ENVIRONMENT
from spanproof.vocabulary.dialects import SDK_OBJECTS

Spans = Sequence[CapturedSpan]

_ROUNDS_MAX: Final = 3
_PREFIX: Final = "batched-"
_LETTERS: Final = str.maketrans("0123456789", "ghijklmnop")  # names lose their numbers and ids


def can_screen(policy: Policy) -> bool:
    """A user's check may compare any spans. A budget and named clocks are about a single test."""
    plan = policy.plan
    return not (plan.registry.own or plan.budget is not None or plan.vouched.same_clock)


def screen(policy: Policy, tests: Sequence[Spans], *, can_fail: bool = True) -> dict[int, Report]:
    """Return the reports of all tests but the suspects, by their index.

    Only a report's verdict, its counts of findings and their identities are those of a single
    check. Unless a test `can_fail`, as when a baseline is written, its verdict makes no suspect.
    """
    rest = _admit(tests)
    for _ in range(_ROUNDS_MAX):
        if len(rest) < 2 or not (batch := _Batch(policy, rest)).is_decided:
            break
        if not (suspects := batch.find_suspects()):
            reports = batch.list_reports()
            return {n: one for n, one in reports if one.verdict is Verdict.HOLDS or not can_fail}
        # Their findings may have displaced those of other tests.
        rest = {n: spans for n, spans in rest.items() if n not in suspects}
    return {}


def _admit(tests: Sequence[Spans]) -> dict[int, Spans]:
    """Trace ids with equal lower halves may be joined (recording/rules/trace_id_64bit.py)."""
    traces = [{span.context.trace_id % 2**64 for span in spans} for spans in tests]
    n_tests = Counter(trace for own in traces for trace in own)
    return {
        n: spans
        for n, spans in enumerate(tests)
        if all(n_tests[trace] == 1 for trace in traces[n]) and is_admitted(spans)
    }


class _Batch:
    """The judgements of some tests, each of which is known by a number."""

    def __init__(self, policy: Policy, tests: dict[int, Spans]) -> None:
        self._policy, self._tests = policy, tests
        numbers = {_PREFIX + str(n).translate(_LETTERS): n for n in tests}
        request = request_of_groups(
            (Resource({**tests[n][0].resource.attributes, ENVIRONMENT[0]: name}), tests[n])
            for name, n in numbers.items()
        )
        recording = Recording(Document("spans", request, SDK_OBJECTS), config=policy.config)
        self._recording = recording = apply_plan(policy.plan, recording)
        self._judged = judge(policy.plan, recording)
        names = recording.spans.attribute("resources", ENVIRONMENT[0])
        of_resource = np.array([numbers.get(str(name), -1) for name in names])
        self._owner = of_resource[recording.identity.resource]  # by row

    @property
    def is_decided(self) -> bool:
        """The settings may also have renamed the environments, or a repair dropped a test."""
        return (
            all(each.check in CHECKS and not each.lacking for each in self._judged.judgements)
            and not self._recording.left_out
            and set(self._owner.tolist()) == self._tests.keys()
        )

    def find_suspects(self) -> set[int]:
        """Return the tests with a finding that may depend on other tests."""
        suspects: set[int] = set()
        for each in self._judged.judgements:
            if sum(each.counts.values()) != len(each.findings):
                return set(self._tests)
            for finding in each.findings:
                owners = self._find_owners(finding)
                if len(owners) != 1 or not is_separate(finding, self._services.values()):
                    suspects.update(owners or self._tests)
        return suspects

    def list_reports(self) -> Iterator[tuple[int, Report]]:
        """There must be no suspects. Leaves out a test if its service's new name may matter."""
        findings: dict[int, list[tuple[str, Finding]]] = defaultdict(list)
        for each in self._judged.judgements:
            for finding in each.findings:
                findings[self._find_owners(finding).pop()].append((each.check, finding))
        plan = self._policy.plan
        has_comments = cache(partial(_has_comments, plan.project))
        silent = assemble(plan, self._keep([]))[0]
        for n, spans in self._tests.items():
            if not findings[n]:
                yield n, silent
            elif not any(one.code in plan.known.of for _check, one in findings[n]):  # CODE:service
                judged = self._keep(findings[n], self._services[n])
                places = {f"{s.context.span_id:016x}": SourceLine(*s.place) for s in spans}
                # The source is read for comments, and for excerpts, which only a failure shows.
                is_read = any(map(has_comments, _list_files(judged, spans)))
                own = replace(plan, places=places, project=plan.project if is_read else None)
                report = assemble(own, judged)[0]
                if not _names_environment(report):
                    yield n, report

    @cached_property
    def _services(self) -> dict[int, str]:
        rows = {n: row for row, n in enumerate(self._owner.tolist())}
        return {n: self._recording.requests.service.at(row) for n, row in rows.items()}

    def _keep(self, findings: list[tuple[str, Finding]], service: str = "") -> Judged:
        """Return what is judged of one test. Its own requests decide what is rare."""
        judgements = []
        for each in self._judged.judgements:
            own = [finding for check, finding in findings if check == each.check]
            spans = {row: each.spans[row] for f in own for s in (f, *f.series) for row in s.rows}
            judgements.append(Judgement.of(each.check, own, None, spans=spans))
        requests = {key: n for key, n in self._judged.requests.items() if key[0] == service}
        return self._judged._replace(judgements=tuple(judgements), requests=Counter(requests))

    def _find_owners(self, finding: Finding) -> set[int]:
        rows: list[int] = []
        for one in (finding, *finding.series):
            rows += one.rows
            for columns in one.cases.columns if one.cases else ():
                rows += (*columns.span.tolist(), *columns.other.tolist())
        return set(self._owner[rows].tolist())


def _list_files(judged: Judged, spans: Spans) -> set[str]:
    """Return those in which `find_comment` may look. A missing one could hide no finding."""
    places: list[SourceLine | None] = []
    for each in judged.judgements:
        places += (span.source for span in each.spans.values())
        for one in (one for finding in each.findings for one in (finding, *finding.series)):
            places += (one.source, one.fix.place if one.fix else None)
            places += (frame.place for frame in one.frames)
    return {place.path for place in places if place} | {span.place[0] for span in spans}


def _has_comments(project: Path | None, path: str) -> bool:
    file = read_source(project, path) if project else None
    return file is not None and any("spanproof:" in line for line in file.lines)


def _names_environment(report: Report) -> bool:
    every = (one for finding in report.findings for one in finding.series or (finding,))
    return any(_PREFIX in one.key for one in every)
