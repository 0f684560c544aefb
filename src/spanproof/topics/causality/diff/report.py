"""What differs between the orders of two traces, as plain values, as text and as JSON.

Decides words and spelling. Refuses to know tables and orders. The same report gives the same
bytes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import Any, Final, TypeVar

from spanproof.drawing.json_text import written
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable

SCHEMA: Final = "spanproof.diff/1"
SAME: Final = "same"
DIFFERENT: Final = "different"
UNKNOWN: Final = "unknown"
_STATUS: Final = {SAME: 0, DIFFERENT: 1, UNKNOWN: 3}
_LINES_MAX: Final = 10  # of each kind of difference that text shows, and of traces
_PAIRS: Final = {  # kind of change: what it says of two spans
    "reversed": "{0} is before {1} in A, after it in B",
    "serialised": "{0} is before {1} in B, unordered in A",
    "parallelised": "{0} is before {1} in A, unordered in B",
}

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class Spot:
    """A span of one of the traces, and what it stands under."""

    span_id: str
    service: str
    name: str
    parent_id: str
    parent: str | None  # "service · operation"; "" where that is missing; None for a root

    @property
    def label(self) -> str:
        return " · ".join(filter(None, map(printable, (self.service, self.name)))) or "a span"


@dataclass(frozen=True, slots=True, kw_only=True)
class Lone:
    """A span of one trace alone, whose parent is not so; `below`: such spans below it."""

    spot: Spot
    below: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Both:
    """A span as it stands in A and in B; `shift_ns`: how much later it starts in B."""

    a: Spot
    b: Spot
    shift_ns: int | None


@dataclass(frozen=True, slots=True, kw_only=True)
class PairChange:
    """Two spans that are ordered otherwise, as `_PAIRS` says of that kind."""

    earlier: Both
    later: Both


@dataclass(frozen=True, slots=True, kw_only=True)
class TraceDiff:
    """Two traces compared. Lists may be cut; `counts` has the exact numbers.

    counts  spans: "vanished", "appeared", "moved", "renamed"; pairs of spans: "reversed",
            "serialised", "parallelised"
    direct  pairs of each kind from which the others follow: those that `pairs` lists
    shifts_ns  least, median and greatest shift of a start; none where no start is in both
    """

    id_a: str
    id_b: str
    verdict: str
    matched_by: str
    spans_a: int
    spans_b: int
    matched: int
    shifts_ns: tuple[int, int, int] | None
    counts: dict[str, int]
    direct: dict[str, int]
    vanished: tuple[Lone, ...]
    appeared: tuple[Lone, ...]
    moved: tuple[Both, ...]
    renamed: tuple[Both, ...]
    pairs: dict[str, tuple[PairChange, ...]]
    compared: bool  # whether pairs were


@dataclass(frozen=True, slots=True, kw_only=True)
class DiffReport:
    """What `spanproof.diff` returns: each pair of traces, and traces of one side alone."""

    a: str
    b: str
    traces: tuple[TraceDiff, ...]
    only_a: tuple[str, ...] = ()
    only_b: tuple[str, ...] = ()
    left_out: int = field(default=0)  # parts of the input that could not be read

    @property
    def verdict(self) -> str:
        """ "same", "different", or "unknown": something could not be compared.

        What was left out of the input may hold all that is missing here.
        """
        if self.left_out:
            return UNKNOWN
        verdicts = {trace.verdict for trace in self.traces}
        if self.only_a or self.only_b or DIFFERENT in verdicts:
            return DIFFERENT
        return UNKNOWN if UNKNOWN in verdicts else SAME

    @property
    def exit_status(self) -> int:
        """As diff(1): 0 the same, 1 different; and 3 unknown."""
        return _STATUS[self.verdict]


# -- JSON


def json(report: DiffReport) -> str:
    """The report as JSON text."""
    return written(
        {
            "schema": SCHEMA,
            "verdict": report.verdict,
            "a": report.a,
            "b": report.b,
            "left_out": report.left_out,
            "only_a": list(report.only_a),
            "only_b": list(report.only_b),
            "traces": [_trace(trace) for trace in report.traces],
        }
    )


def _trace(trace: TraceDiff) -> dict[str, Any]:
    shifts = trace.shifts_ns and dict(
        zip(("least", "median", "greatest"), trace.shifts_ns, strict=True)
    )
    return {
        "id_a": trace.id_a,
        "id_b": trace.id_b,
        "verdict": trace.verdict,
        "matched_by": trace.matched_by,
        "spans_a": trace.spans_a,
        "spans_b": trace.spans_b,
        "matched": trace.matched,
        "shift_ns": shifts,
        "pairs_compared": trace.compared,
        "counts": trace.counts,
        "direct": trace.direct,
        "vanished": [_lone(lone) for lone in trace.vanished],
        "appeared": [_lone(lone) for lone in trace.appeared],
        "moved": [asdict(both) for both in trace.moved],
        "renamed": [asdict(both) for both in trace.renamed],
        **{kind: [asdict(pair) for pair in pairs] for kind, pairs in trace.pairs.items()},
    }


def _lone(lone: Lone) -> dict[str, Any]:
    return {**asdict(lone.spot), "below": lone.below}


# -- text


def text(report: DiffReport, *, every: bool = False) -> str:
    """The report as lines: whether the order is the same, then what is not.

    `every`: each difference and each trace; else those alike in one line, and ten of a kind.
    """
    room = None if every else _LINES_MAX
    lines = [_headline(report)]
    if len(report.traces) != 1 or report.only_a or report.only_b:
        lines += ["", f"A  {printable(report.a)}", f"B  {printable(report.b)}"]
    for side, ids in (("A", report.only_a), ("B", report.only_b)):
        if ids:
            lines += ["", f"in {side} alone: {plural(len(ids), 'trace')}"]
            lines += [f"  {printable(trace) or '(no id)'}" for trace in ids[:room]]
            lines += _more(len(ids), room, 2)
    told = [t for t in report.traces if t.verdict != SAME or len(report.traces) == 1]
    for trace in told[:room]:
        lines += ["", *_told(trace, report, room)]
    if len(told) > len(told[:room]):
        lines += ["", *_more(len(told), room, 0, "trace")]
    return "\n".join(lines) + "\n"


def _headline(report: DiffReport) -> str:
    """ "the order is different: 1 span vanished, 2 pairs reversed"."""
    told = _differences(report)
    n = sum(trace.verdict == DIFFERENT for trace in report.traces)
    several = len(report.traces) != 1
    if told:
        of = f" in {n:,} of {plural(len(report.traces), 'trace')}" if several and n else ""
        found = f"the order is different{of}: {', '.join(told)}"
    elif any(not trace.compared for trace in report.traces):
        found = "unknown: no difference was found, but there are too many pairs of spans to compare"
    else:
        of = f" in {plural(len(report.traces), 'trace')}" if several else ""
        matched = sum(trace.matched for trace in report.traces)
        found = f"the order is the same: {plural(matched, 'span')}{of}"
    if not report.left_out:
        return found
    left_out = plural(report.left_out, "part")
    return f"unknown, since {left_out} of the input could not be read; in the rest {found}"


def _differences(report: DiffReport) -> list[str]:
    counts: dict[str, int] = {}
    for trace in report.traces:
        for kind, n in trace.counts.items():
            counts[kind] = counts.get(kind, 0) + n
    told = [
        f"{plural(n, 'pair' if kind in _PAIRS else 'span')} {kind}"
        for kind, n in counts.items()
        if n and kind != "renamed"
    ]
    lone = (("A", report.only_a), ("B", report.only_b))
    return told + [f"{plural(len(ids), 'trace')} only in {side}" for side, ids in lone if ids]


def _told(trace: TraceDiff, report: DiffReport, room: int | None) -> Iterator[str]:
    if len(report.traces) == 1:
        for side, path, name, n in (
            ("A", report.a, trace.id_a, trace.spans_a),
            ("B", report.b, trace.id_b, trace.spans_b),
        ):
            named = printable(name) or "(no id)"
            yield f"{side}  {printable(path)}  trace {named}  {plural(n, 'span')}"
    else:
        yield f"trace {printable(trace.id_a) or '(no id)'}"
    if trace.matched:
        found = f"{plural(trace.matched, 'span')} in both, matched by {trace.matched_by}"
        yield f"{found}{_shifts(trace)}"
    if not trace.compared:
        yield "too many spans to compare them pair by pair"
    counts = trace.counts
    for kind, side, lones in (("vanished", "A", trace.vanished), ("appeared", "B", trace.appeared)):
        if counts[kind]:
            yield f"{kind}: {plural(counts[kind], 'span')} only in {side}"
            yield from _listed(lones, _say_lone, lambda lone: lone.spot.span_id, room)
    if counts["moved"]:
        yield f"moved: {plural(counts['moved'], 'span')} with another parent"
        yield from _listed(trace.moved, _say_moved, _ids, room, counts["moved"])
    for kind, pairs in trace.pairs.items():
        if counts[kind]:
            yield f"{kind}: {_so_many(trace.direct[kind], counts[kind])}"
            yield from _listed(pairs, partial(_say_pair, kind), _pair_ids, room, trace.direct[kind])
    if counts["renamed"]:
        yield f"renamed, which does not change the order: {plural(counts['renamed'], 'span')}"
        yield from _listed(trace.renamed, _say_renamed, _ids, room, counts["renamed"])


def _so_many(direct: int, every: int) -> str:
    """ "2 pairs of spans, and 3 more that follow"."""
    if not direct:
        return f"{plural(every, 'pair')} of spans, which follow from other changes"
    more = f", and {every - direct:,} more that follow" if every > direct else ""
    return f"{plural(direct, 'pair')} of spans{more}"


def _shifts(trace: TraceDiff) -> str:
    if trace.shifts_ns is None:
        return ""
    least, median, greatest = trace.shifts_ns
    if least == greatest == 0:
        return "; no start has shifted"
    return (
        f"; start times shifted by between {duration(least)} and {duration(greatest)} "
        f"(median {duration(median)})"
    )


def _listed(
    found: Sequence[T],
    say: Callable[[T], str],
    ids: Callable[[T], str],
    room: int | None,
    n: int | None = None,
) -> Iterator[str]:
    """A line each; unless every one is wanted, one for all that read alike, and ten of those."""
    alike: dict[str, list[T]] = {}
    for i, one in enumerate(found):
        alike.setdefault(say(one) if room else f"{i}", []).append(one)
    for group in list(alike.values())[:room]:
        more = f", and {len(group) - 1:,} more like it" if len(group) > 1 else ""
        yield f"  - {say(group[0])}  ({ids(group[0])}{more})"
    shown = sum(len(group) for group in list(alike.values())[:room])
    yield from _more(max(len(found), n or 0), shown, 2)


def _more(n: int, shown: int | None, indent: int, noun: str = "") -> list[str]:
    if shown is None or n <= shown:
        return []
    what = plural(n - shown, f"more {noun}") if noun else f"{n - shown:,} more"
    return [" " * indent + f"… {what}: --all shows them"]


def _say_lone(lone: Lone) -> str:
    below = f", with {plural(lone.below, 'span')} below it" if lone.below else ""
    return f"{lone.spot.label}, {_under(lone.spot.parent)}{below}"


def _say_moved(both: Both) -> str:
    return f"{both.b.label}: {_under(both.a.parent)} in A, {_under(both.b.parent)} in B"


def _say_renamed(both: Both) -> str:
    return f"{both.a.label} → {both.b.label}"


def _say_pair(kind: str, pair: PairChange) -> str:
    return _PAIRS[kind].format(pair.earlier.a.label, pair.later.a.label)


def _pair_ids(pair: PairChange) -> str:
    return f"{_ids(pair.earlier)}; {_ids(pair.later)}"


def _under(parent: str | None) -> str:
    if parent is None:
        return "a root"
    return f"under {printable(parent)}" if parent else "under a span that is missing"


def _ids(both: Both) -> str:
    """Its id, or both; and how much later it starts."""
    ids = dict.fromkeys((printable(both.a.span_id), printable(both.b.span_id)))
    named = " → ".join(name or "no id" for name in ids)
    if not both.shift_ns:
        return named
    return f"{named}, {duration(abs(both.shift_ns))} {'later' if both.shift_ns > 0 else 'earlier'}"
