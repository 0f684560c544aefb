"""A space-time diagram as data: processes, their spans, and what went between them.

Decides what is in the picture and where on its axis, in whole numbers: nanoseconds from
`start_ns`, or Lamport levels. Refuses to know pixels, columns, markup and colours.
Source: Lamport 1978, Time, clocks, and the ordering of events, figure 1.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Final

from spanproof.findings import Code
from spanproof.findings.spans import SpanLine
from spanproof.order.relations import DEFINITE, EDGE_KINDS, Relation

TIME: Final = "time"
LOGICAL: Final = "logical"
AXES: Final = (TIME, LOGICAL)

# A stretch without a point is folded if it is so many times the median gap, and so large a
# part of what is still unfolded: a fold that saves no room only costs some.
FOLD_MEDIANS: Final = 50
FOLD_SHARE: Final = 0.08
FOLDS_MAX: Final = 12


@dataclass(frozen=True, slots=True, kw_only=True)
class Process:
    """One line. `detail` tells namesakes apart: instance, address or host."""

    service: str
    detail: str
    n_lanes: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Stay:
    """A span on the line of its process.

    `end` is None where the span has none on this axis; an instant ends where it starts.
    """

    span: SpanLine
    process: int
    lane: int
    depth: int  # in its trace, from the root
    start: int
    end: int | None
    instant: bool = False
    error: bool = False  # status is ERROR
    missing_parent: bool = False
    codes: tuple[str, ...] = ()  # findings this span takes part in
    elsewhere: str = ""  # the trace it belongs to, if that is another one


@dataclass(frozen=True, slots=True, kw_only=True)
class Dot:
    """An event of a span."""

    stay: int
    at: int
    name: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """An edge between points of two spans, from cause to effect."""

    relation: Relation
    cause: int  # number of the stay
    effect: int
    sent: int  # on the axis
    received: int
    early_ns: int = 0  # how much before its cause the effect is timed, as recorded
    codes: tuple[str, ...] = ()  # findings that this edge is evidence of

    @property
    def wrong(self) -> bool:
        """A finding rests on it, or it is definite and goes backwards in recorded time.

        An assumed edge that does so may just not hold here.
        """
        return bool(self.codes) or (self.early_ns > 0 and self.grade == DEFINITE)

    @property
    def grade(self) -> str:
        return EDGE_KINDS[self.relation].grade


@dataclass(frozen=True, slots=True, kw_only=True)
class Fold:
    """A stretch of the axis in which no point lies; its ends are points."""

    start: int
    end: int

    @property
    def length(self) -> int:
        return self.end - self.start


@dataclass(frozen=True, slots=True, kw_only=True)
class Segment:
    """A piece of the critical path, on one span."""

    stay: int
    start: int
    end: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SpaceTime:
    """The diagram of one trace. Stays stand in reading order, parents first; then those of
    other traces that findings or links lead to."""

    trace_id: str
    axis: str  # TIME or LOGICAL
    start_ns: int  # Unix: where the axis begins; 0 where nothing is timed
    length: int  # of the axis
    n_spans: int  # in the trace
    extent: tuple[int, int]  # of the whole trace: (Unix start, length), in nanoseconds
    processes: tuple[Process, ...]
    stays: tuple[Stay, ...]
    dots: tuple[Dot, ...] = ()
    messages: tuple[Message, ...] = ()
    folds: tuple[Fold, ...] = ()
    path: tuple[Segment, ...] = ()
    left_out: tuple[str, ...] = ()  # what is not drawn, a sentence each
    legend: Mapping[str, Code] = field(default_factory=dict, compare=False, repr=False)  # by code

    @property
    def points(self) -> list[int]:
        """Where something happens, ascending, each once."""
        return points(self.stays, self.dots)


def points(stays: Sequence[Stay], dots: Sequence[Dot]) -> list[int]:
    """The starts, ends and events, ascending, each once."""
    at = {stay.start for stay in stays} | {dot.at for dot in dots}
    return sorted(at | {stay.end for stay in stays if stay.end is not None})


def folds(at: Sequence[int]) -> tuple[Fold, ...]:
    """The quiet stretches between points that ascend, each once; in their order.

    The longest first, as long as a stretch is `FOLD_MEDIANS` median gaps long and
    `FOLD_SHARE` of what is not yet folded, itself included. O(points · log points).
    """
    gaps = sorted(
        ((after - before, before) for before, after in pairwise(at)),
        key=lambda gap: (-gap[0], gap[1]),
    )
    if len(gaps) < 2:
        return ()
    median = gaps[len(gaps) // 2][0]
    open_ns = at[-1] - at[0]
    found = []
    for length, before in gaps[:FOLDS_MAX]:
        if length < FOLD_MEDIANS * median or length < FOLD_SHARE * open_ns:
            break
        found.append(Fold(start=before, end=before + length))
        open_ns -= length
    return tuple(sorted(found, key=lambda fold: fold.start))
