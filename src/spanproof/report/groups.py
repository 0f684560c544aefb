"""Findings by code, worst first: the order in which every form tells them."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from spanproof.findings import Code, Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.report.model import CheckResult, NamedFinding, Report
from spanproof.topics.registry import about

_HEADLINE_MAX: Final = 200
_NAMED_MAX: Final = 2  # undecided properties in a headline


class Group(NamedTuple):
    """One code with what the report holds of it; `n` is exact, `findings` may be fewer."""

    code: str
    about: Code
    severity: Severity
    n: int
    findings: tuple[NamedFinding, ...]

    @property
    def n_left_out(self) -> int:
        return self.n - len(self.findings)


def groups(report: Report) -> list[Group]:
    """Every code that was found; the more severe first, then the more frequent, then by name.

    Properties of a protocol come in the order in which they broke: the first is often the cause.
    """
    told: dict[str, list[NamedFinding]] = {code: [] for code, n in report.counts.items() if n}
    for finding in report.findings:
        told.setdefault(finding.code, []).append(finding)
    found = []
    for code, findings in told.items():
        row = about(code)
        severity = max((f.severity for f in findings), default=row.severity)
        n = max(report.counts.get(code, 0), len(findings))
        found.append(Group(code=code, about=row, severity=severity, n=n, findings=tuple(findings)))
    in_turn = list(dict.fromkeys(told.code for told in report.findings if "cone" in told.evidence))
    turn = {code: nth - len(in_turn) for nth, code in enumerate(in_turn)}
    return sorted(found, key=lambda g: (-g.severity, turn.get(g.code, 0), -g.n, g.code))


def judged_by(report: Report) -> dict[int, str]:
    """id(finding) → the code that says what it means: of reversed edges that `skew` judges.

    Two checks speak of the same spans then; who reads both in words need not read it twice.
    """
    judged = {
        (told.trace_id, told.spans): told.code for told in report.findings if told.check == "skew"
    }
    return {
        id(told): judged[told.trace_id, told.spans]
        for told in report.findings
        if told.code == "causality.reversed_edge" and (told.trace_id, told.spans) in judged
    }


def severities(report: Report) -> list[tuple[Severity, int]]:
    """How many findings of each severity, worst first; those without any are left out."""
    n = dict.fromkeys(reversed(Severity), 0)
    for group in groups(report):
        n[group.severity] += group.n
    return [(severity, total) for severity, total in n.items() if total]


def headline(report: Report) -> str:
    """What was found in how much, after the verdict."""
    found = [plural(n, severity.label) for severity, n in severities(report)]
    n_spans = sum(read.spans for read in report.inputs)
    n_traces = report.n_traces or sum(read.traces for read in report.inputs)
    told = " and ".join(found) if found else "nothing found"
    n_events = sum(read.signals.get("events", 0) for read in report.inputs)
    amounts = [f"{plural(n_spans, 'span')} of {plural(n_traces, 'trace')}"] if n_spans else []
    amounts += [f"{plural(n_events, 'event')} of threads"] if n_events else []
    for signal, noun in (("consensus_events", "event"), ("lines", "line")):
        if n := sum(read.signals.get(signal, 0) for read in report.inputs):
            amounts.append(plural(n, noun))
    runs = (r.covered.get("runs", 0) for r in report.checks if "." in r.check)
    if amounts and (n_runs := max(runs, default=0)):
        amounts[-1] += f" of {n_runs:,} separate runs"
    if not amounts and (n_points := sum(r.signals.get("data_points", 0) for r in report.inputs)):
        amounts = [plural(n_points, "metric point")]
    told += f" in {' and '.join(amounts) or '0 spans'}"
    unanswered = [printable(r.check) for r in report.checks if r.verdict is Verdict.UNKNOWN]
    if first := next(
        (f for f in report.findings if "cone" in f.evidence or f.check == "monitor"), None
    ):
        return f"{printable(first.message, _HEADLINE_MAX)}; {told}"
    if len(unanswered) > _NAMED_MAX and all("." in name for name in unanswered):
        told += (
            f"; {len(report.checks) - len(unanswered)} of {len(report.checks)} properties hold, "
            "the others are undecided"
        )
    elif unanswered:
        told += "; no answer from " + ", ".join(unanswered)
    return told


def met(result: CheckResult) -> dict[str, Any]:
    """What a check covered, without what it did not meet with; the JSON has all of it."""
    kept = "events" if result.covered.get("events") else "spans"  # one amount always stands there
    return {what: n for what, n in result.covered.items() if n or what == kept}
