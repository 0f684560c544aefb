"""Findings by code, causes first: the order in which every form tells them."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from spanproof.findings import Code, Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.report.known import subject
from spanproof.report.model import CheckResult, NamedFinding, Report
from spanproof.report.results import counted
from spanproof.report.symptoms import is_symptom, symptom

_HEADLINE_MAX: Final = 200
_NAMED_MAX: Final = 2  # undecided properties in a headline
_SYMPTOMS_MAX: Final = 4
_OF_REQUESTS: Final = ("propagation", "pattern")
_OF_TRACE_DATA: Final = {"causality", "structure", "skew"}


class Group(NamedTuple):
    """One code with what the report holds of it; `n` is exact, `findings` may be fewer.

    `explained_by`: the code of their cause, or "" for those that stand by themselves.
    """

    code: str
    about: Code
    severity: Severity
    n: int
    findings: tuple[NamedFinding, ...]
    explained_by: str = ""

    @property
    def n_left_out(self) -> int:
        return self.n - len(self.findings)

    @property
    def is_symptom(self) -> bool:
        return is_symptom(self.code, self.about)


def groups(report: Report) -> list[Group]:
    """Every code that was found, in the order of its first finding; what is explained comes last.

    Properties of a protocol come in the order in which they broke: the first is often the cause.
    """
    told: dict[tuple[str, str], list[NamedFinding]] = {}
    for finding in report.findings:
        told.setdefault((finding.code, finding.explained_by), []).append(finding)
    n = {(code, cause): many for code, by in report.explained.items() for cause, many in by.items()}
    for code, many in report.counts.items():
        n[code, ""] = many - sum(report.explained.get(code, {}).values())
    found = []
    for code, cause in dict.fromkeys([*told, *(key for key, many in n.items() if many > 0)]):
        row, findings = report.registry.about(code), tuple(told.get((code, cause), ()))
        severity = max((f.severity for f in findings), default=row.severity)
        many = max(n.get((code, cause), 0), len(findings))
        found.append(Group(code, row, severity, many, findings, cause))
    return sorted(found, key=lambda g: (bool(g.explained_by), g.severity < Severity.ERROR))


def causes(report: Report) -> list[Group]:
    """The groups that nothing explains: what a reader has to look at."""
    return [group for group in groups(report) if not group.explained_by]


def alike(group: Group) -> list[tuple[NamedFinding, int]]:
    """Its findings by the services and operations that they concern: the first, and how many."""
    found: dict[str, list[NamedFinding]] = {}
    for finding in group.findings:
        found.setdefault(finding.identity or subject(finding), []).append(finding)
    return [(findings[0], len(findings)) for findings in found.values()]


def heading(group: Group) -> str:
    """What a group is about, in a sentence: its number first, or else its first finding."""
    if group.findings and (group.n == 1 or not group.about.many):
        return group.findings[0].message
    return counted(group.about, group.n)


def advice(group: Group) -> str:
    """What to do, to stand after "help:"."""
    todo = group.about.todo
    own = group.findings[0].advice if group.findings else ""
    one_sentence = ". " not in todo
    return own or todo[:1].lower() + (todo[1:].removesuffix(".") if one_sentence else todo[1:])


def severities(report: Report) -> list[tuple[Severity, int]]:
    """How many unexplained findings of each severity, worst first; those without any are left
    out."""
    n = dict.fromkeys(reversed(Severity), 0)
    for group in causes(report):
        n[group.severity] += group.n
    return [(severity, total) for severity, total in n.items() if total]


def outcome(report: Report) -> str:
    """The verdict in words: "failed", "unknown", "passed", "passed with warnings"."""
    found = severities(report)
    if report.verdict is Verdict.HOLDS and found:
        return f"passed with {found[0][0].label}s"
    return report.verdict.word


def headline(report: Report) -> str:
    """What was found in how much, after the outcome."""
    every = severities(report)
    grave = [(severity, n) for severity, n in every if severity > Severity.NOTE]
    found = [plural(n, severity.label) for severity, n in grave or every]
    summary = _amounts(report)
    if not found:
        summary = f"no {'new ' * bool(report.known)}findings in {summary}"
    elif report.verdict is not Verdict.HOLDS:
        summary = f"{' and '.join(found)} in {summary}"
    unanswered = [printable(r.check) for r in report.checks if r.verdict is Verdict.UNKNOWN]
    if first := next(
        (f for f in report.findings if "cone" in f.clues or f.check == "monitor"), None
    ):
        return f"{printable(first.message, _HEADLINE_MAX)}; {summary}"
    if len(unanswered) > _NAMED_MAX and all("." in name for name in unanswered):
        summary += (
            f"; {len(report.checks) - len(unanswered)} of {len(report.checks)} properties hold, "
            "the others are undecided"
        )
    elif len(unanswered) == len(report.checks) > _NAMED_MAX:
        summary += f"; all {len(unanswered)} checks are undecided"
    elif unanswered:
        summary += f"; {', '.join(unanswered)} {'is' if len(unanswered) == 1 else 'are'} undecided"
    return summary


def symptoms(report: Report) -> str:
    """What happened to the system, if that is to lead: "failed" and "unknown" lead themselves."""
    found = [group for group in causes(report) if group.is_symptom]
    if report.verdict is not Verdict.HOLDS or not found:
        return ""
    named = [symptom(g.code, g.about, g.findings, g.n_left_out) for g in found[:_SYMPTOMS_MAX]]
    return "; ".join(named) + ("; …" if len(found) > _SYMPTOMS_MAX else "")


def first_line(report: Report) -> tuple[str, str]:
    """(what leads the report, the rest of that line)."""
    if not (lead := symptoms(report)):
        return outcome(report), f": {headline(report)}"
    return lead, f"; {beside_symptoms(report)}"


def beside_symptoms(report: Report) -> str:
    """What the other checks found, and in how much."""
    found = causes(report)
    n = sum(g.n for g in found if g.severity > Severity.NOTE and not g.is_symptom)
    left_out = {code.partition(".")[0] for code in (*report.ignored, *report.known)}
    checked = {result.check for result in report.checks} - left_out
    if n:
        other = any(g.severity > Severity.NOTE and g.is_symptom for g in found)
        rest = plural(n, "more warning" if other else "warning")
    elif not checked >= _OF_TRACE_DATA:
        rest = "no check failed"
    elif any(group.code.startswith("propagation.") for group in found):
        rest = "ids and times are consistent"
    else:
        rest = "the trace data is consistent"
    return f"{rest} ({_amounts(report)})"


def in_short(report: Report) -> str:
    """The first line, and the first cause: for a `repr`."""
    line = "".join(first_line(report))
    first = [f"; {g.code}: {printable(heading(g), _HEADLINE_MAX // 2)}" for g in causes(report)[:1]]
    return printable(line, _HEADLINE_MAX) + "".join(first)


def _amounts(report: Report) -> str:
    n_spans = sum(read.spans for read in report.inputs)
    n_traces = report.n_traces or sum(read.traces for read in report.inputs)
    n_events = sum(read.signals.get("events", 0) for read in report.inputs)
    amounts = [plural(n_spans, "span"), plural(n_traces, "trace")] if n_spans else []
    amounts += [plural(report.n_services, "service")] if n_spans and report.n_services else []
    amounts += [f"{plural(n_events, 'event')} of threads"] if n_events else []
    for signal, noun in (("consensus_events", "event"), ("lines", "line")):
        if n := sum(read.signals.get(signal, 0) for read in report.inputs):
            amounts.append(plural(n, noun))
    for key, noun in (("runs", "separate runs"), ("clusters", "clusters")):
        runs = (r.covered.get(key, 0) for r in report.checks if "." in r.check)
        if amounts and (n_runs := max(runs, default=0)):
            amounts[-1] += f" of {n_runs:,} {noun}"
    if not amounts and (n_points := sum(r.signals.get("data_points", 0) for r in report.inputs)):
        amounts = [plural(n_points, "metric point")]
    return ", ".join(amounts) or "0 spans"


def partly_checked(report: Report) -> tuple[list[str], str]:
    """(the checks of requests, if they could not use every span; why not)."""
    results = [r for r in report.checks if r.check in _OF_REQUESTS and r.covered]  # not if stopped
    reasons = []
    for covered in (result.covered for result in results[:1]):  # all see the same spans
        if covered["without_kind"] == covered["spans"] > 0:
            reasons.append("no span has a kind, so requests and calls are not known")
        elif n := covered["without_kind"]:
            reasons.append(f"{plural(n, 'span')} without a kind, not taken for requests or calls")
        if n := covered["without_times"]:
            reasons.append(f"{plural(n, 'span')} without a usable start or end skipped")
    checks = [
        r.check
        for r in results
        if reasons or r.covered.keys() & {"crowded_roots", "selected_traces"}
    ]
    if any("selected_traces" in result.covered for result in results):
        reasons.append("lost context and queues do not show in one trace")
    if n := sum(result.covered.get("crowded_roots", 0) for result in results):
        reasons.append(f"{plural(n, 'SERVER root')} with too many possible callers to pair")
    return checks, "; ".join(reasons)


def met(result: CheckResult) -> dict[str, Any]:
    """What a check covered, without what it did not meet with; the JSON has all of it."""
    kept = "events" if result.covered.get("events") else "spans"  # one amount always stands there
    return {what: n for what, n in result.covered.items() if n or what == kept}
