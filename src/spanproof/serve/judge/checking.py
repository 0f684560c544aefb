"""The checks of `check`, run on the tables of a window."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.verdicts import ALL_FINDINGS
from spanproof.recording import Recording
from spanproof.report.assembly import assemble
from spanproof.report.failures import concerns
from spanproof.report.judging import apply_plan, judge
from spanproof.rules.check import Check
from spanproof.serve.edits.measuring import excuse_first_requests
from spanproof.serve.faults.identities import identify_fault
from spanproof.serve.judge.options import JudgeOptions
from spanproof.table import Table

_COARSE_SPANS_MIN: Final = 20  # fewer do not show whether times were rounded to milliseconds


class Answer(NamedTuple):
    """`unknown` has the checks that gave no answer, each with the reason.

    Those of them that were stopped before their end are also in `stopped`, and if a mistake in a
    user's check did that, in `mistakes` too.
    A comment in the source hides the findings that are `accepted`.
    """

    findings: list[NamedFinding]
    unknown: list[tuple[str, str]]
    faults: Sequence[Fault] = ()
    accepted: Sequence[NamedFinding] = ()
    mistakes: Sequence[tuple[str, str]] = ()
    stopped: Mapping[str, str] = {}


def is_of_histories(name: str, check: Check) -> bool:
    """Whether a missing trace may look like a fault to it."""
    return check.scope == "run" or name == "turing"


def choose_checks(options: JudgeOptions, recording: Recording, *, of_histories: bool) -> list[str]:
    """Those that the plan allows, and for which the recording has data."""
    plan = options.plan
    return [
        name
        for name, check in plan.registry.checks.items()
        if is_of_histories(name, check) == of_histories
        and (not plan.checks or name in plan.checks)
        and (len(recording.spans) or check.signal != "traces")
        and concerns(check, recording)
    ]


def run_checks(
    options: JudgeOptions,
    recording: Recording,
    checks: list[str],
    assign: Callable[[NamedFinding], str] = identify_fault,
    code_version: int = 0,
) -> Answer:
    """Every finding that the plan neither ignores nor knows. `assign` gives its fault's id."""
    unknown = []
    if "skew" in checks and _may_be_rounded(recording.spans):
        checks = [name for name in checks if name != "skew"]
        unknown.append(("skew", "too few spans to tell whether their times are rounded"))
    if not checks:
        return Answer([], unknown)
    plan = replace(
        options.plan.allow_absent_clocks(),
        checks=tuple(checks),
        thresholds=replace(options.plan.thresholds, needs_requests=False),
        limit=ALL_FINDINGS,
        code_version=code_version,
        budget=options.budget,
        threads=options.plan.threads._replace(
            complete=options.plan.threads.complete and not recording.is_window
        ),
    )
    judged = judge(plan, apply_plan(plan, recording))
    if code_version:
        excused = (excuse_first_requests(each, recording) for each in judged.judgements)
        judged = judged._replace(judgements=tuple(excused))
    report, _originals = assemble(plan, judged)
    unknown += dict.fromkeys(
        (each.check, one.lacking)
        for each in judged.judgements
        for one in each.properties or [each]
        if one.lacking
    )
    mistakes = [
        (each.check, each.lacking) for each in judged.judgements if each.stopped_by == "mistake"
    ]
    stopped = {each.check: each.lacking for each in judged.judgements if each.stopped_by}
    findings = [finding for finding in report.findings if finding.about.live != "expected"]
    faults: dict[str, Fault] = {}
    for origin in (finding for finding in findings if finding.fix):
        assign(origin)  # first, since the fault that it takes over is then no other finding's
    for fault in report.faults:  # the store may know several of them as one
        stored = faults.setdefault(key := assign(fault.example), Fault([], [], fault.cases, key))
        stored.own.extend(fault.own)
        stored.own.sort(key=lambda finding: finding.fix is None)
        stored.explained.extend(fault.explained)
    return Answer(findings, unknown, list(faults.values()), report.accepted, mistakes, stopped)


def _may_be_rounded(spans: Table) -> bool:
    if len(spans) >= _COARSE_SPANS_MIN:
        return False
    return bool((spans.numbers("spans", "start_time_unix_nano") % 10**6 == 0).any())
