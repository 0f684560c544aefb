"""Findings as the text of a test's failure, with the lines of code that they concern."""

from __future__ import annotations

import os
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

from spanproof.findings import Harm, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding, hash_names, write_help
from spanproof.findings.frames import CodeFrame
from spanproof.findings.printable import printable
from spanproof.report.groups import (
    Group,
    choose_shown,
    find_common_advice,
    headline,
    split_faults,
)
from spanproof.report.model import Report
from spanproof.report.paragraphs import describe_code
from spanproof.report.project.excerpts import read_frame
from spanproof.report.source_lines import summarise
from spanproof.testing.outcomes import Explanation
from spanproof.testing.spans import CapturedSpan

_FINDINGS_MAX: Final = 5  # of one code
_PLACES_MAX: Final = 3  # of one finding
_MESSAGE_MAX: Final = 1000


def describe_report(report: Report, spans: Sequence[CapturedSpan], root: Path) -> str:
    """Return why the report did not pass. The first line is what pytest's summary shows."""
    stops = report.gate.stops
    groups = sorted(_choose_groups(report), key=lambda one: not stops(one.code, one.severity))
    reasons = [r.reason for r in report.checks if r.verdict is Verdict.UNKNOWN]
    reasons = list(dict.fromkeys([*report.inputs[0].left_out, *reasons]))
    if report.verdict is Verdict.VIOLATED:
        lines = [f"spanproof: {', '.join({g.code: 0 for g in groups})}: {headline(report)}"]
    else:
        lines = ["spanproof: unknown: the spans of this test could not be checked in full"]
    lines += list_findings(groups, spans, root)
    lines += [f"unknown: {printable(reason, _MESSAGE_MAX)}" for reason in reasons]
    return "\n".join(lines)


def _choose_groups(report: Report) -> list[Group]:
    """A minor finding would only distract from the reason why the test fails."""
    groups = choose_shown(report, _FINDINGS_MAX)
    return [one for one in groups if one.harm is not Harm.MINOR or report.gate.counts_minor]


def list_findings(
    groups: Iterable[Group], spans: Sequence[CapturedSpan], root: Path
) -> Iterator[str]:
    """List the lines of a paragraph for each code."""
    by_id = {f"{span.context.span_id:016x}": span for span in spans}
    for group in groups:
        yield ""
        shown, others = split_faults(group)
        for fault in shown:
            yield from _explain(group, fault, by_id, root)
        yield from (_summarise(fault.example) for fault in others)
        if n_more := len(group.faults) - len(shown) - len(others):
            yield f"  … {n_more:,} more"
        if (todo := find_common_advice(group)) and not shown:
            yield f"  help: {printable(todo, _MESSAGE_MAX)}"


def list_explanations(
    report: Report, spans: Sequence[CapturedSpan], root: Path
) -> list[Explanation]:
    """Return what `describe_report` says of each fault."""
    by_id = {f"{span.context.span_id:016x}": span for span in spans}
    return [
        Explanation(
            bug=_identify_bug(fault.example),
            loads=[*fault.example.clues.get("lazy_loads", ())],
            summary=_summarise(fault.example),
            text="\n".join(_explain(group, fault, by_id, root)),
        )
        for group in _choose_groups(report)
        for fault in group.faults
    ]


def _identify_bug(finding: NamedFinding) -> str:
    """Another test may reach the same code by another route, or with another statement."""
    names = finding.common_identity or finding.key
    if finding.code == "pattern.n_plus_one" and finding.source:
        names = finding.clues.get("loop", "") if finding.fix is None else finding.key
    return hash_names(finding.code, f"{names} {finding.source}")


def _summarise(finding: NamedFinding) -> str:
    summary = printable(summarise(finding, with_tests=False), _MESSAGE_MAX)
    return f"{finding.severity.label} {printable(finding.code)}: {summary}"


def _explain(
    group: Group, fault: Fault, by_id: dict[str, CapturedSpan], root: Path
) -> Iterator[str]:
    finding, n = fault.example, len(fault.own)
    message = printable(finding.message, _MESSAGE_MAX)
    more = f" (and {n - 1:,} like it)" if n > 1 else ""
    yield f"{finding.severity.label} {printable(group.code)}: {message}{more}"
    yield from (line.plain for line in describe_code(finding, 2, finding.details_without_tests))
    if not any(frame.text and not frame.is_caller for frame in finding.excerpts):
        yield from _list_places(finding, by_id, root)
    if todo := write_help(group.about, finding.advice):
        yield f"  help: {printable(todo, _MESSAGE_MAX)}"


def _list_places(
    finding: NamedFinding, by_id: dict[str, CapturedSpan], root: Path
) -> Iterator[str]:
    """The line with the most spans comes first, such as that of a loop."""
    spans = (by_id.get(line.span_id) for line in finding.spans)
    places = Counter((span.place, span.name) for span in spans if span and span.place[0])
    for (place, name), _n in places.most_common(_PLACES_MAX):
        yield f"  {describe_place(place, root)}: {printable(name)}"
        if source := read_source(place, root):
            yield f"    {source}"


def describe_place(place: tuple[str, int], root: Path) -> str:
    """Return `file:line`, relative to the root directory if the file is below it."""
    path, line = place
    return printable(path.removeprefix(f"{root}{os.sep}")) + (f":{line}" if line else "")


def read_source(place: tuple[str, int], root: Path) -> str:
    """Return a line of the project's code, or ""."""
    frame = read_frame(CodeFrame(*place), root, sys.maxsize)
    return frame.text if frame else ""


def list_spans(spans: Sequence[CapturedSpan], root: Path) -> str:
    """Return an indented line for each kind of span, the most frequent first."""
    kinds = Counter((" ".join(span.statement.split()) or span.name, span.place) for span in spans)
    lines = [
        f"  {n:,} × {printable(text)}" + (f" at {describe_place(place, root)}" if place[0] else "")
        for (text, place), n in kinds.most_common(10)
    ]
    if n_more := len(kinds) - len(lines):
        lines.append(f"  … {plural(n_more, 'other kind')}")
    return "\n".join(lines)
