"""The banner of a report: its outcome, and what that does not cover."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Severity, Verdict
from spanproof.findings.durations import unread
from spanproof.findings.printable import printable
from spanproof.report import groups
from spanproof.report.model import Report
from spanproof.report.viewer.documents.findings import Card, Caveat, Findings
from spanproof.report.viewer.documents.pictures import Tone
from spanproof.report.viewer.faults.marks import MESSAGE_MAX

_SENTENCE_MAX: Final = 300


def describe_outcome(report: Report, cards: list[Card]) -> Findings:
    """`cards` are worst first."""
    lead = groups.symptoms(report)
    title = lead or f"{groups.outcome(report)}: {_name_cause(report, cards)}"
    summary = groups.beside_symptoms(report) if lead else groups.headline(report)
    return Findings(
        tone="warning" if lead else _choose_tone(report),
        title=printable(title[:1].upper() + title[1:], MESSAGE_MAX),
        summary=printable(summary, MESSAGE_MAX),
        caveats=_list_caveats(report),
        cards=cards,
        most_time=printable(report.most_time(), MESSAGE_MAX),
    )


def _choose_tone(report: Report) -> Tone:
    if report.verdict is not Verdict.HOLDS:
        return "error" if report.verdict is Verdict.VIOLATED else "unknown"
    has_warning = any(severity > Severity.NOTE for severity, _n in groups.severities(report))
    return "warning" if has_warning else "passed"


def _name_cause(report: Report, cards: list[Card]) -> str:
    """The worst fault by its example, or why there is no answer."""
    sentences = [
        *(
            card.diagram.title
            for card in cards[:1]
            if card.diagram and not card.code.startswith("lock.")
        ),
        *(card.message for card in cards[:1]),
        *map(groups.heading, groups.causes(report)),
        *(result.reason for result in report.checks if result.verdict is Verdict.UNKNOWN),
    ]
    if sentences:
        return printable(sentences[0], _SENTENCE_MAX)
    problem = "new problem" if report.known else "problem"
    return f"the checks found no {problem}{' beyond what is ignored' if report.ignored else ''}"


def _list_caveats(report: Report) -> list[Caveat]:
    reasons: dict[str, list[str]] = {}
    for result in report.checks:
        if result.verdict is Verdict.UNKNOWN:
            reasons.setdefault(result.reason, []).append(result.check)
    rows: list[tuple[Tone, str, str]] = [
        ("unknown", "unknown", f"{', '.join(checks)}: {reason}")
        for reason, checks in reasons.items()
    ]
    rows += [("plain", "assumed", f"{r.check}: {a}") for r in report.checks for a in r.assumed]
    checks, reason = groups.partly_checked(report)
    if checks:
        rows.append(("plain", "partly checked", f"{', '.join(checks)}: {reason}"))
    if n_unread := sum(len(read.left_out) for read in report.inputs):
        rows.append(("warning", "left out", unread(n_unread)))
    for word, counts in (("ignored", report.ignored), ("in the baseline", report.known)):
        if counts:
            rows.append(("plain", word, ", ".join(f"{n:,} {code}" for code, n in counts.items())))
    return [Caveat(tone, word, printable(text, MESSAGE_MAX)) for tone, word, text in rows]
