"""The findings of `check` that the second period has and the first has not.

Checks of the telemetry itself are not run: a clock that is off, or a lost span, makes nothing slow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, Literal

import numpy as np

from spanproof.diagnosis.why.findings import NewFinding
from spanproof.findings import FINDINGS_MAX, Finding, Harm, Judgement
from spanproof.recording import Recording
from spanproof.recording.assumptions import NOTHING_KNOWN
from spanproof.report.failures import concerns
from spanproof.report.judging import run_checks
from spanproof.report.plan import Plan, make_plan
from spanproof.topics.registry import CHECKS, CODES

_OF_TELEMETRY: Final = ("causality", "structure", "skew", "convention", "status")
_OF_SINGLE_REQUESTS: Final = ("pattern",)  # the others can take a missing trace for a fault
_ONE_FAULT: Final = ("deadlock.", "race.")  # families whose codes are views of the same fault


def read_plan(names: str | Literal[False] | None) -> Plan:
    """The project's settings for `check`. Raises UsageError."""
    return make_plan(
        names, only=(), ignore=(), baseline=False, trust=(), distrust=(), same_clock=(),
        model="constant", threads=NOTHING_KNOWN, fail_on=None, limit=FINDINGS_MAX, selects=False,
    )  # fmt: skip


def find_new(
    plan: Plan, during: Recording, open_before: Callable[[], Recording], offset: int = 0
) -> tuple[list[NewFinding], list[str]]:
    """(the new findings, with `offset` added to their rows; notes on checks without an answer)."""
    where = during.how.where
    is_narrow = during.how.missing or (where and (where.service or where.operation or where.query))
    names: Iterable[str] = _OF_SINGLE_REQUESTS if is_narrow else CHECKS
    judgements = _run_checks(plan, during, names)
    stopped = (each for each in judgements if each.lacking.startswith(("stopped", "out of memory")))
    notes = [f"the check {each.check} has no answer: {each.lacking}" for each in stopped]
    if is_narrow:
        notes.append("some traces are left out, so of the checks only `pattern` was run")
    if not (findings := _index_findings(plan, during, judgements)):
        return [], notes
    before, names = open_before(), [each.check for each in judgements if each.findings]
    known = _index_findings(plan, before, _run_checks(plan, before, names))
    new = [_convert(finding, offset) for key, finding in findings.items() if key not in known]
    return new, notes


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
    """The first finding of each code in each service, but for those that the project ignores."""
    identity, findings = recording.identity, dict[tuple[str, object], Finding]()
    for finding in (f for each in judgements for f in each.findings if f.rows):
        code, service = finding.code, identity.service_names[identity.service[finding.rows[0]]]
        is_ignored = code in plan.known.codes or service in plan.known.of.get(code, ())
        if not is_ignored and not finding.explained_by and finding.impact.harm is not Harm.MINOR:
            findings.setdefault((next(filter(code.startswith, _ONE_FAULT), code), service), finding)
    return findings


def _convert(finding: Finding, offset: int) -> NewFinding:
    advice = finding.advice or CODES[finding.code].todo
    return NewFinding(
        finding.code,
        finding.severity,
        finding.message,
        f"{advice} More: spanproof explain {finding.code}",
        np.array(finding.rows, np.int32) + offset,
        int(finding.evidence.get("cost_ns", 0)),
    )
