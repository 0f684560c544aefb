"""Findings by code, worst first: the order in which every form tells them."""

from __future__ import annotations

from typing import Any, NamedTuple

from spanproof.findings import Code, Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.report.model import CheckResult, NamedFinding, Report
from spanproof.topics.registry import about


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
    """Every code that was found; the more severe first, then the more frequent, then by name."""
    told: dict[str, list[NamedFinding]] = {code: [] for code, n in report.counts.items() if n}
    for finding in report.findings:
        told.setdefault(finding.code, []).append(finding)
    found = []
    for code, findings in told.items():
        row = about(code)
        severity = max((f.severity for f in findings), default=row.severity)
        n = max(report.counts.get(code, 0), len(findings))
        found.append(Group(code=code, about=row, severity=severity, n=n, findings=tuple(findings)))
    return sorted(found, key=lambda g: (-g.severity, -g.n, g.code))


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
    if not amounts and (n_points := sum(r.signals.get("data_points", 0) for r in report.inputs)):
        amounts = [plural(n_points, "metric point")]
    told += f" in {' and '.join(amounts) or '0 spans'}"
    unanswered = [printable(r.check) for r in report.checks if r.verdict is Verdict.UNKNOWN]
    if unanswered:
        told += "; no answer from " + ", ".join(unanswered)
    return told


def met(result: CheckResult) -> dict[str, Any]:
    """What a check covered, without what it did not meet with; the JSON has all of it."""
    kept = "events" if result.covered.get("events") else "spans"  # one amount always stands there
    return {what: n for what, n in result.covered.items() if n or what == kept}
