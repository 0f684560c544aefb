"""A report → what was read, and how sure each check is."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Verdict
from spanproof.findings.durations import count, plural
from spanproof.findings.printable import label, printable, words
from spanproof.page.documents.embedded import Coverage, FactSheet
from spanproof.page.documents.pictures import Tone
from spanproof.recording.inputs import Input
from spanproof.report.groups import met
from spanproof.report.model import CheckResult, Report

_TEXT_MAX: Final = 1000
_TONES: Final[dict[Verdict, Tone]] = {
    Verdict.HOLDS: "passed",
    Verdict.VIOLATED: "error",
    Verdict.UNKNOWN: "unknown",
}


def describe_coverage(report: Report) -> Coverage:
    figures = [
        (label(rule), f"{plural(n, 'span')} changed or marked")
        for rule, n in report.normalisation.items()
    ]
    figures += [(label(name), words(value, name)) for name, value in report.figures.items()]
    checks, inputs = map(_describe_check, report.checks), map(_describe_input, report.inputs)
    return Coverage([*checks], [*inputs], _show(figures))


def _describe_check(result: CheckResult) -> FactSheet:
    facts = [
        ("question", result.question),
        ("answer", result.reason),
        ("covered", words(met(result))),
        ("no false alarms?", result.sound.replace("`", "")),
        ("misses nothing?", result.complete.replace("`", "")),
    ]
    verdict = result.verdict
    return FactSheet(printable(result.check), _TONES[verdict], verdict.word, _show(facts))


def _describe_input(read: Input) -> FactSheet:
    counts = {"bytes": read.bytes, "spans": read.spans, "traces": read.traces}
    amounts = {name: words(value, name) for name, value in (counts | read.facts).items()}
    facts = [("left out", sentence) for sentence in read.left_out]
    facts += [("note", remark) for remark in read.remarks]
    facts += [(label(name), text) for name, text in amounts.items()]
    facts += [(label(name), count(n)) for name, n in (read.signals | read.notes).items()]
    kind = ", ".join(filter(None, (read.format, read.compression)))
    tone: Tone = "warning" if read.left_out else "plain"
    return FactSheet(printable(read.path, _TEXT_MAX), tone, kind, _show(facts))


def _show(facts: list[tuple[str, str]]) -> list[tuple[str, str]]:
    return [(printable(name), printable(value, _TEXT_MAX)) for name, value in facts if value]
