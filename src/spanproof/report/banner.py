"""The first screen of a report's page: its outcome, what that does not cover, and its faults."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from spanproof.findings import Harm, Severity, Verdict
from spanproof.findings.durations import unread
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import MESSAGE_MAX, Card, Caveat, Findings
from spanproof.page.documents.pictures import Tone
from spanproof.page.findings import DescribedFindings, describe_findings
from spanproof.report import groups
from spanproof.report.model import Report
from spanproof.report.symptoms import describe_symptoms
from spanproof.report.unchecked import partly_checked

if TYPE_CHECKING:
    from spanproof.recording import Recording

_SENTENCE_MAX: Final = 300


def describe_faults(report: Report, recording: Recording | None = None) -> DescribedFindings:
    """The recording may have only some traces of the input."""
    unlisted = {group.code: group.n_left_out for group in groups.causes(report) if group.n_left_out}
    return describe_findings(report.faults, unlisted, report.threads, recording)


def describe_outcome(report: Report, described: DescribedFindings) -> Findings:
    cards = described.cards
    lead = groups.symptoms(report)
    title = lead or f"{groups.outcome(report)}: {_name_cause(report, cards)}"
    summary = groups.first_line(report)[1].lstrip(":; ")
    return Findings(
        tone="warning" if lead else _choose_tone(report),
        title=printable(title[:1].upper() + title[1:], MESSAGE_MAX),
        summary=printable(summary, MESSAGE_MAX),
        caveats=_list_caveats(report),
        cards=cards,
        left_out=described.left_out,
        diagrams=described.diagrams,
        hides_minor=report.hides_minor,
        most_time=printable(report.most_time(), MESSAGE_MAX),
        verdict=groups.outcome(report),
    )


def _choose_tone(report: Report) -> Tone:
    if report.verdict is not Verdict.HOLDS:
        return "error" if report.verdict is Verdict.VIOLATED else "unknown"
    has_warning = any(severity > Severity.NOTE for severity, _n in groups.severities(report))
    return "warning" if has_warning else "passed"


def _name_cause(report: Report, cards: list[Card]) -> str:
    """The worst fault by its example, or why there is no answer."""
    has_minor = not report.gate.counts_minor and report.faults
    found = [g for g in groups.causes(report) if g.harm is not Harm.MINOR or not has_minor]
    cards = cards if found else []
    failing = groups.list_failing(report)
    is_led_by_symptom = failing and failing[0].example.about.symptom
    sentences = [
        *filter(None, [report.failure]),
        *filter(None, [describe_symptoms(failing, report)] if is_led_by_symptom else ()),
        *(
            card.diagram.title
            for card in cards[:1]
            if card.diagram and not (card.test or card.code.startswith("lock."))
        ),
        *(card.message for card in cards[:1]),
        *map(groups.heading, found),
        *(result.reason for result in report.checks if result.verdict is Verdict.UNKNOWN),
    ]
    if sentences:
        return printable(sentences[0], _SENTENCE_MAX)
    if has_minor:
        return "all findings are minor"
    problem = "new problem" if report.known else "problem"
    return f"the checks found no {problem}{' beyond what is ignored' if report.ignored else ''}"


def _list_caveats(report: Report) -> list[Caveat]:
    reasons: dict[str, list[str]] = {}
    for result in report.checks:
        if result.verdict is Verdict.UNKNOWN:
            reasons.setdefault(result.reason, []).append(result.check)
    rows: list[tuple[Tone, str, str]] = [
        ("plain", "leadership", sentence) for sentence in groups.describe_leadership(report)
    ]
    rows += [
        ("unknown", "unknown", f"{', '.join(checks)}: {reason}")
        for reason, checks in reasons.items()
    ]
    rows += [("plain", "assumed", f"{r.check}: {a}") for r in report.checks for a in r.assumed]
    if tried := groups.describe_races_tried(report):
        rows.append(("plain", "raced", tried))
    if later := groups.name_later_codes(report):
        notice = f"{later}: these do not fail the check; renew the baseline with --write-baseline"
        rows.append(("plain", "newer than the baseline", notice))
    checks, reason = partly_checked(report)
    if checks:
        rows.append(("plain", "partly checked", f"{', '.join(checks)}: {reason}"))
    if n_unread := sum(len(read.left_out) for read in report.inputs):
        rows.append(("warning", "left out", unread(n_unread)))
    for word, counts in (("ignored", report.ignored), ("in the baseline", report.known)):
        if counts:
            rows.append(("plain", word, ", ".join(f"{n:,} {code}" for code, n in counts.items())))
    return [Caveat(tone, word, printable(text, MESSAGE_MAX)) for tone, word, text in rows]
