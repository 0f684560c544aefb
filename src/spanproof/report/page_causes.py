"""The causes as a page tells them: a card each, with its small picture and what it explains.

Decides which spans a picture shows; waterfall/sketch.py lays them out. All text is safe to show.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.drawing.json_text import written
from spanproof.drawing.waterfall import sketch
from spanproof.drawing.waterfall.figure import MISSING_PARENT, Numbers, service_name
from spanproof.drawing.waterfall.sketch import Sketch
from spanproof.findings import ROWS_MAX, Severity
from spanproof.findings.durations import duration, moment
from spanproof.findings.printable import label, printable, words
from spanproof.findings.spans import SpanLine
from spanproof.report.groups import Group, advice, alike, heading
from spanproof.report.model import NamedFinding
from spanproof.report.page_spans import Drawn
from spanproof.topics.registry import about

MESSAGE_MAX: Final = 1000
_ENTRIES_MAX: Final = 500  # findings of one code; the JSON report holds all that were asked for
_SPANS_MAX: Final = 20  # named per finding
_OTHERS_MAX: Final = 3  # kinds of findings on a card, beside its example
_SKETCHES_MAX: Final = 2  # on a card: two calls show that no one offset fits both


class Entry(NamedTuple):
    """A finding with its evidence: its number and where its spans are drawn, if they are."""

    number: int
    message: str
    details: list[str]
    trace_id: str
    spans: list[tuple[str, str, str]]  # text, id, the anchor of its row or ""
    n_spans_more: int
    anchor: str
    evidence: list[tuple[str, str]]
    raw: str


class Listing(NamedTuple):
    """The findings of one code, folded."""

    code: str
    title: str
    n: int
    entries: list[Entry]
    left_out: str


class Card(NamedTuple):
    """A cause. `example` is its first finding; `others` are unlike that, each with how many."""

    severity: Severity
    heading: str
    example: Entry | None
    others: list[tuple[Entry, int]]
    sketches: list[Sketch]
    advice: str
    why: str
    own: Listing
    explained: list[Listing]


def numbered(groups: list[Group]) -> Numbers:
    """The finding that a span's flag leads to: the first that names it, or that its cause has."""
    found: dict[tuple[SpanLine, str], int] = {}
    for number, told in enumerate(f for group in groups for f in group.findings[:_ENTRIES_MAX]):
        for span in told.spans:
            found.setdefault((span, told.code), number)
            found.setdefault((span, told.explained_by), number)
    return found


def cards(groups: list[Group], drawn: Drawn) -> list[Card]:
    """Every group is a card, or folded into that of its first cause."""
    found: list[Card] = []
    of_code: dict[str, Card] = {}
    cause_of = {group.code: group.explained_by for group in groups}
    n_listed = 0
    for group in groups:  # what is explained comes last
        listing = _listing(group, n_listed, drawn)
        n_listed += len(listing.entries)
        cause = group.explained_by
        for _ in groups:  # a cause may be explained in its turn
            cause = cause if cause in of_code else cause_of.get(cause, "")
        if cause in of_code:
            of_code[cause].explained.append(listing)
        else:
            found.append(_card(group, listing, drawn))
            of_code[group.code] = found[-1]
    return found


def sketches(finding: NamedFinding, drawn: Drawn) -> list[Sketch]:
    """The small pictures of a finding; none where it names no span."""
    if not finding.spans:
        return []
    if finding.code == "status.origin":
        return [sketch.path(drawn.path(finding.trace_id, finding.spans[0]))]
    if about(finding.code).symptom or finding.code == "convention.span_kind":
        bars = [drawn.bar(finding.trace_id, span) for span in finding.spans]
        gap_ns = finding.evidence["gap_ns"] if finding.evidence.get("where") == "inside" else 0
        return [sketch.lanes(bars, _roles(finding), gap_ns, is_cut=len(bars) >= ROWS_MAX)]
    conflicts = (
        sketch.conflict(
            kind, drawn.bar(finding.trace_id, first), drawn.bar(finding.trace_id, second)
        )
        for kind, first, second in _constraints(finding)
    )
    if found := [one for one in conflicts if one]:
        return found[:_SKETCHES_MAX]
    bars = [drawn.bar(finding.trace_id, span) for span in finding.spans[: sketch.LINES_MAX]]
    absent = (
        str(finding.evidence.get("parent_span_id", "")) if finding.code == MISSING_PARENT else None
    )
    n_spans = finding.evidence.get("children") if absent else None
    return [sketch.together(bars, n_spans or len(finding.spans), absent)]


def _roles(finding: NamedFinding) -> list[str]:
    """A word for each span, where the point of the picture is not in the times."""
    evidence, n = finding.evidence, len(finding.spans)
    match finding.code:
        case "propagation.lost":
            return ["", *["new trace"] * (n - 1)]
        case "propagation.leaked":
            return ["parent", *["in its trace"] * (n - 1)]
        case "status.mismatch":
            return [f"received {evidence['client_status']}", f"sent {evidence['server_status']}"]
        case "pattern.abandoned_work":
            return [
                "caller",
                "callee",
                *("callee" if s.kind == "server" else "caller" for s in finding.spans[2:]),
            ]
        case "pattern.serial_calls":
            return ["", *(f"read {nth}" for nth in range(1, n))]
        case "convention.span_kind":
            return [span.kind.upper() for span in finding.spans]
    return [""] * n


def _constraints(told: NamedFinding) -> Iterator[tuple[str, SpanLine, SpanLine]]:
    """(kind, the span that must come first, the other) of what the finding rests on."""
    if "early_ns" in told.evidence and len(told.spans) == 2 and "constraints" not in told.evidence:
        yield f"{told.evidence.get('edge', 'parent')}_start", told.spans[1], told.spans[0]
    for one in told.evidence.get("constraints") or ():
        firsts, seconds = (
            [span for span in told.spans if span.span_id == one.get(end)]
            for end in ("from_span", "to_span")
        )
        if len(firsts) == len(seconds) == 1:  # else ids do not tell the spans apart
            yield one["kind"], firsts[0], seconds[0]


def _card(group: Group, own: Listing, drawn: Drawn) -> Card:
    entry_of = {id(told): entry for told, entry in zip(group.findings, own.entries, strict=False)}
    return Card(
        severity=group.severity,
        heading=printable(heading(group), MESSAGE_MAX),
        example=own.entries[0] if own.entries else None,
        others=[
            (entry_of[id(told)], 1 if group.n_left_out else n)
            for told, n in alike(group)[1 : 1 + _OTHERS_MAX]
            if id(told) in entry_of
        ],
        sketches=sketches(group.findings[0], drawn) if group.findings else [],
        advice=printable(advice(group), MESSAGE_MAX),
        why=group.about.why,
        own=own,
        explained=[],
    )


def _listing(group: Group, first: int, drawn: Drawn) -> Listing:
    listed = group.findings[:_ENTRIES_MAX]
    n_more = group.n - len(listed)
    how = "--format json --all" if len(group.findings) > _ENTRIES_MAX else "--all"
    return Listing(
        code=printable(group.code),
        title=group.about.title,
        n=group.n,
        entries=[_entry(told, number, drawn) for number, told in enumerate(listed, first)],
        left_out=f"… {n_more:,} more: {how} lists them" if n_more else "",
    )


def _entry(told: NamedFinding, number: int, drawn: Drawn) -> Entry:
    spans = [
        (_span(span), printable(span.span_id), drawn.anchor(told.trace_id, span))
        for span in told.spans[:_SPANS_MAX]
    ]
    lines = written(told.evidence).rstrip().split("\n")
    return Entry(
        number=number,
        message=printable(told.message, MESSAGE_MAX),
        details=[printable(detail, MESSAGE_MAX) for detail in told.details],
        trace_id=printable(told.trace_id),
        spans=spans,
        n_spans_more=len(told.spans) - len(spans),
        anchor=next((anchor for _, _, anchor in spans if anchor), ""),
        evidence=[
            (printable(label(str(key))), words(value, str(key)))
            for key, value in told.evidence.items()
        ],
        raw="\n".join(printable(line, 10_000) for line in lines[:400]),
    )


def _span(span: SpanLine) -> str:
    told = [span.kind] if span.kind else []
    if span.duration_ns is not None:
        told.append(duration(span.duration_ns))
    if span.start_ns is not None:
        told.append(f"from {moment(span.start_ns)}")
    named = f"{service_name(span.service)} · {printable(span.name)}"
    return f"{named} ({', '.join(told)})" if told else named
