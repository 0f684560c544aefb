"""The findings of `check` that the second period has and the first has not.

Checks of the telemetry itself are not run: a clock that is off, or a lost span, makes nothing slow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.diagnosis.why.findings import NewFinding
from spanproof.findings import FINDINGS_MAX, Finding, Judgement
from spanproof.recording import Recording
from spanproof.recording.assumptions import NOTHING_KNOWN
from spanproof.report.failures import concerns
from spanproof.report.judging import run_checks
from spanproof.report.plan import Plan, make_plan
from spanproof.topics.registry import CHECKS, CODES

_LEFT_OUT: Final = ("causality", "structure", "skew", "convention", "status")
_SAME_CAUSE: Final = ("deadlock.", "race.")  # families whose codes are views of one fault


class Checked(NamedTuple):
    """The first finding of each code in each service, and the checks that gave no answer."""

    findings: dict[tuple[str, object], Finding]
    notes: list[str]


def read_plan(names: str | bool | None) -> Plan:
    """The project's settings for `check`. Raises UsageError."""
    return make_plan(
        names if isinstance(names, str) else False if names is False else None,
        only=(), ignore=(), baseline=False, trust=(), distrust=(), same_clock=(),
        model="constant", threads=NOTHING_KNOWN, fail_on=None, limit=FINDINGS_MAX,
    )  # fmt: skip


def run_check(plan: Plan, recording: Recording, names: Iterable[str] = ()) -> Checked:
    recording = recording.with_thresholds(plan.thresholds)
    chosen = [
        name
        for name in names or CHECKS
        if name not in _LEFT_OUT
        and CHECKS[name].signal == "traces"
        and len(recording.spans)
        and concerns(CHECKS[name], recording)
    ]
    judgements = recording.run(run_checks(recording, chosen, plan.limit))
    findings: dict[tuple[str, object], Finding] = {}
    for finding in _list_findings(judgements):
        service = recording.identity.service_names[recording.identity.service[finding.rows[0]]]
        is_ignored = finding.code in plan.known.codes or service in plan.known.of.get(
            finding.code, ()
        )
        if not is_ignored:
            family = next(filter(finding.code.startswith, _SAME_CAUSE), finding.code)
            findings.setdefault((family, service), finding)
    stopped = [each for each in judgements if each.lacking.startswith(("stopped", "out of memory"))]
    return Checked(
        findings, [f"the check {each.check} has no answer: {each.lacking}" for each in stopped]
    )


def _list_findings(judgements: Iterable[Judgement]) -> Iterator[Finding]:
    return (f for each in judgements for f in each.findings if f.rows and not f.explained_by)


def find_new(
    plan: Plan,
    during: Checked,
    open_before: Callable[[], Recording],
    rows: Callable[[Int32], Int32],
) -> list[NewFinding]:
    """`rows` turns those of the findings into rows of the scene."""
    if not during.findings:
        return []
    names = {
        name
        for name, check in CHECKS.items()
        for f in during.findings.values()
        if f.code in check.codes
    }
    before = run_check(plan, open_before(), [name for name in CHECKS if name in names])
    return [
        NewFinding(
            finding.code,
            finding.severity,
            finding.message,
            f"run spanproof explain {finding.code}. {finding.advice or CODES[finding.code].todo}",
            rows(np.array(finding.rows, np.int32)),
            int(finding.evidence.get("cost_ns", 0)),
        )
        for key, finding in during.findings.items()
        if key not in before.findings
    ]
