"""The findings of `check` that one period has and the other has not.

Checks of the telemetry itself are not run: a clock that is off, or a lost span, makes nothing slow.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Final, Literal, NamedTuple

import numpy as np

from spanproof.calls.routes import name_requests
from spanproof.calls.tables import read_query
from spanproof.diagnosis.why.changes import SURPRISE_MIN
from spanproof.diagnosis.why.findings import NewFinding
from spanproof.diagnosis.why.model import Diagnosis, FindingLine
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.verdicts import ALL_FINDINGS, find_harm
from spanproof.recording import Recording
from spanproof.report.failures import concerns
from spanproof.report.judging import run_checks
from spanproof.report.plan import Plan, make_plan
from spanproof.table.grouping import Groups
from spanproof.topics.registry import CHECKS, CODES

_OF_TELEMETRY: Final = ("causality", "structure", "skew", "convention", "status")
_OF_SINGLE_REQUESTS: Final = ("pattern",)  # the others can take a missing trace for a fault
_ROWS_MAX: Final = 3  # of a finding, among which its query is looked for
_ONE_FAULT: Final = ("deadlock.", "race.")  # families whose codes are views of the same fault
_COMMON_SHARE: Final = 0.1  # of a route's requests
_CASES_MIN: Final = 3  # for a finding to be mentioned although its route did not run again


class _Key(NamedTuple):
    """A query counts by its verb and first table, so a finding outlasts a change of its text."""

    code: str
    service: str
    route: str
    query: tuple[str, str] | None


_Lines = dict[_Key, tuple[FindingLine, Finding]]


def read_plan(names: str | Literal[False] | None) -> Plan:
    """The project's settings for `check`. Raises UsageError."""
    return make_plan(names, baseline=False, limit=ALL_FINDINGS, selects=False)


def find_new(
    plan: Plan, during: Recording, open_before: Callable[[], Recording], offset: int = 0
) -> tuple[list[NewFinding], list[str]]:
    """(the new findings, with `offset` added to their rows; notes on checks without an answer)."""
    is_narrow = _is_narrow(during)
    judgements = _run_checks(plan, during, _OF_SINGLE_REQUESTS if is_narrow else CHECKS)
    notes = _note_gaps(judgements, is_narrow=is_narrow)
    if not (findings := _index_findings(plan, during, judgements)):
        return [], notes
    before, names = open_before(), [each.check for each in judgements if each.findings]
    known = _index_findings(plan, before, _run_checks(plan, before, names))
    new = [_convert(finding, offset) for key, finding in findings.items() if key not in known]
    return new, notes


def add_findings(
    plan: Plan,
    diagnosis: Diagnosis,
    before: Recording,
    during: Recording,
    *,
    of_requests_only: bool = False,
    is_sample: bool = False,
) -> Diagnosis:
    """With the findings that appeared and vanished, by their code and their route or service.

    Unless only counts are compared, a finding needs a changed route to be listed as appeared.
    """
    by_counts, is_narrow = diagnosis.by_counts, _is_narrow(before) or _is_narrow(during)
    names = _OF_SINGLE_REQUESTS if is_narrow or of_requests_only else CHECKS
    lists_appeared = by_counts or bool(diagnosis.routes)
    earlier = _run_checks(plan, before, names)
    was = _list_lines(before, _list_lasting(plan, before, earlier))
    later = _run_checks(plan, during, names) if was or lists_appeared else []
    now = _list_lines(during, _list_lasting(plan, during, later))
    gone = {key: each for key, each in was.items() if key not in now}
    if gone:
        gone = _weigh_gone(gone, before, during, later, needs_evidence=not by_counts)
    new = {key: each for key, each in now.items() if lists_appeared and key not in was}
    if is_sample:
        gone, new = _keep_significant(gone, before, during), _keep_significant(new, during, before)
    notes = _note_gaps([*earlier, *later], is_narrow=is_narrow and not of_requests_only)
    return replace(
        diagnosis,
        appeared=_choose_first(new),
        vanished=_choose_first(gone),
        notes=tuple(dict.fromkeys([*diagnosis.notes, *notes])),
    )


def _weigh_gone(
    gone: _Lines,
    before: Recording,
    during: Recording,
    later: list[Judgement],
    *,
    needs_evidence: bool,
) -> _Lines:
    """Without those that go on as minor findings, or that chance may have kept from recurring."""
    remaining = _list_lines(during, (f for each in later for f in each.findings if f.rows))
    n_before, n_during = _count_requests(before), _count_requests(during)
    weighed: _Lines = {}
    for key, (line, finding) in gone.items():
        # A queue is shared by routes, so that of its first span says little.
        is_shared = not finding.impact.requests and any(key[:2] == each[:2] for each in remaining)
        n0, n1 = n_before[key.service, key.route], n_during[key.service, key.route]
        if needs_evidence and (key in remaining or is_shared or _may_be_chance(finding, n0, n1)):
            continue
        absent = f"{key.service} · {hide_credentials(key.route)}" if n0 and not n1 else ""
        weighed[key] = line._replace(absent_route=absent), finding
    return weighed


def _keep_significant(lines: _Lines, own: Recording, other: Recording) -> _Lines:
    """Those so frequent in one sample that the other would have them too, if its period did."""
    n_own, n_other = (_count_requests(each) if lines else Counter() for each in (own, other))
    kept: _Lines = {}
    for key, (line, finding) in lines.items():
        n0, n1 = n_other[key.service, key.route], n_own[key.service, key.route]
        if not n0:  # the whole route is absent
            n0, n1 = n_other.total(), n_own.total()
        if fisher_surprise(0, n0, min(_count_cases(finding), n1), n1) >= SURPRISE_MIN:
            kept[key] = line, finding
    return kept


def _count_cases(finding: Finding) -> int:
    n_requests = sum(n for _route, n in finding.impact.requests)
    return n_requests or (finding.cases.n if finding.cases else 1)


def _may_be_chance(finding: Finding, n_before: int, n_during: int) -> bool:
    """From the requests to its route. Few of them suffice for a common finding, unless it is of a
    kind that a hiccup of the machine can cause.
    """
    n_cases = min(_count_cases(finding), n_before)
    is_common = n_cases >= _COMMON_SHARE * n_before and not finding.impact.rare_below
    if not n_during:
        return not is_common or n_cases < _CASES_MIN
    if is_common and n_cases * n_during >= n_before:
        return False
    return fisher_surprise(0, n_during, n_cases, n_before) < SURPRISE_MIN


def _count_requests(recording: Recording) -> Counter[tuple[str, str]]:
    """By service and route."""
    entries = recording.requests.list_entries()
    routes = name_requests(recording.requests, entries)
    groups = Groups.by(np.arange(entries.size), recording.identity.service[entries], routes.codes)
    counts = Counter[tuple[str, str]]()
    for first, size in zip(groups.first.tolist(), groups.sizes.tolist(), strict=True):
        counts[_name_service(recording, entries[first]), routes.at(first)] += size
    return counts


def _choose_first(lines: _Lines) -> tuple[FindingLine, ...]:
    """The first line of each code and route."""
    first: dict[tuple[object, ...], FindingLine] = {}
    for key, (line, _finding) in lines.items():
        first.setdefault(key[:3], line)
    return tuple(first.values())


def _is_narrow(recording: Recording) -> bool:
    where = recording.how.where
    return bool(
        recording.how.missing or (where and (where.service or where.operation or where.query))
    )


def _note_gaps(judgements: list[Judgement], *, is_narrow: bool) -> list[str]:
    stopped = (each for each in judgements if each.stopped_by)
    notes = [f"the check {each.check} has no answer: {each.lacking}" for each in stopped]
    if is_narrow:
        notes.append("some traces are left out, so of the checks only `pattern` was run")
    return notes


def _list_lasting(
    plan: Plan, recording: Recording, judgements: list[Judgement]
) -> Iterator[Finding]:
    """Those that are shown, and too frequent for a hiccup of the machine."""
    for finding, _service in _list_shown(plan, recording, judgements):
        if not _is_rare(finding):
            yield finding


def _is_rare(finding: Finding) -> bool:
    return sum(n for _route, n in finding.impact.requests) < finding.impact.rare_below


def _find_harm(finding: Finding) -> Harm:
    return find_harm(finding.severity, CODES[finding.code], finding.impact)


def _list_lines(recording: Recording, findings: Iterable[Finding]) -> _Lines:
    lines: _Lines = {}
    for finding in findings:
        attributes, service = recording.call_attributes, _name_service(recording, finding.rows[0])
        for one in finding.series or (finding,):
            route = name_requests(recording.requests, np.array(one.rows[:1])).at(0)
            source = one.source or next(filter(None, map(attributes.read_source, one.rows)), "")
            queries = (read_query(attributes.statement.at(row)) for row in one.rows[:_ROWS_MAX])
            table = next(((q.verb, q.tables[0]) for q in queries if q.tables), None)
            line = FindingLine(finding.code, hide_credentials(one.message), str(source))
            lines.setdefault(_Key(finding.code, service, route, table), (line, one))
    return lines


def _name_service(recording: Recording, row: int) -> str:
    return recording.identity.service_names[recording.identity.service[row]]


def _run_checks(plan: Plan, recording: Recording, names: Iterable[str]) -> list[Judgement]:
    recording, wanted = recording.with_thresholds(plan.thresholds), set(names) - set(_OF_TELEMETRY)
    chosen = [
        name
        for name, check in CHECKS.items()
        if name in wanted and check.signal == "traces"
        if len(recording.spans) and concerns(check, recording)
    ]
    return recording.run(run_checks(recording, chosen, plan.limit))


def _index_findings(
    plan: Plan, recording: Recording, judgements: list[Judgement]
) -> dict[tuple[str, object], Finding]:
    """The first finding of each code in each service."""
    findings: dict[tuple[str, object], Finding] = {}
    for finding, service in _list_shown(plan, recording, judgements):
        code = next(filter(finding.code.startswith, _ONE_FAULT), finding.code)
        findings.setdefault((code, service), finding)
    return findings


def _list_shown(
    plan: Plan, recording: Recording, judgements: list[Judgement]
) -> Iterator[tuple[Finding, str]]:
    """Each finding with its service, unless it is minor, has a cause, or is ignored."""
    for finding in (f for each in judgements for f in each.findings if f.rows):
        code, service = finding.code, _name_service(recording, finding.rows[0])
        is_ignored = code in plan.known.codes or service in plan.known.of.get(code, ())
        if not is_ignored and not finding.explained_by and _find_harm(finding) is not Harm.MINOR:
            yield finding, service


def _convert(finding: Finding, offset: int) -> NewFinding:
    advice = finding.advice or CODES[finding.code].todo
    return NewFinding(
        finding.code,
        Harm.MINOR if _is_rare(finding) else _find_harm(finding),
        finding.message,
        f"{advice} More: spanproof explain {finding.code}",
        np.array(finding.rows, np.int32) + offset,
        int(finding.evidence.get("cost_ns", 0)),
    )
