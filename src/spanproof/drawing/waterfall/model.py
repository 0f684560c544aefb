"""A trace laid out as plain values: what every form of a waterfall is made from."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from spanproof.findings import Code
from spanproof.findings.spans import SpanLine

if TYPE_CHECKING:  # it knows the order's relations, and with them NumPy
    from spanproof.drawing.spacetime.model import SpaceTime

SLOTS: Final = 2048  # parts of a drawing's length: finer than a terminal shows


class Attributes(NamedTuple):
    """Keys and values, safe to show, and how many more there are."""

    pairs: tuple[tuple[str, str], ...] = ()
    n_more: int = 0


class Event(NamedTuple):
    name: str
    time_ns: int  # Unix; 0: it has none
    attributes: Attributes


class Link(NamedTuple):
    trace_id: str
    span_id: str
    attributes: Attributes


@dataclass(frozen=True, slots=True, kw_only=True)
class Contents:
    """What a span carries beside its name and times, as far as there was room. Safe to show."""

    parent_id: str = ""
    message: str = ""  # of its status
    scope: str = ""  # the instrumentation that made it
    attributes: Attributes = field(default_factory=Attributes)
    resource: Attributes = field(default_factory=Attributes)
    events: tuple[Event, ...] = ()
    n_events_more: int = 0
    links: tuple[Link, ...] = ()
    n_links_more: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Repeats:
    """Equal spans that share a bar."""

    n: int
    shortest_ns: int
    longest_ns: int
    total_ns: int
    offset_ns: int  # of the first start, from the drawing's start
    extent_ns: int  # from there to the last end
    running: bytes  # for each of the SLOTS, 1 if any of them runs in it


@dataclass(frozen=True, slots=True, kw_only=True)
class Bar:
    """A span in a drawing of its trace, or the first of several equal ones."""

    span: SpanLine
    depth: int
    offset_ns: int | None  # from the drawing's start
    missing_parent: bool = False
    error: bool = False  # status is ERROR
    codes: tuple[str, ...] = ()  # findings this span takes part in
    contents: Contents | None = None  # only a page asks for them
    label: str = ""  # what to call it instead of its name
    repeats: Repeats | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Arrow:
    """A violating edge in a drawing, from cause to effect, by bar number."""

    code: str
    kind: str  # "parent", "link"
    cause: int
    effect: int
    early_ns: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Drawing:
    """A trace laid out: bars in display order, violating edges, what was left out."""

    trace_id: str
    start_ns: int
    length_ns: int
    bars: tuple[Bar, ...]
    arrows: tuple[Arrow, ...] = ()
    n_spans: int = 0  # in the trace; more than the bars where it was cut or has repeats
    n_unread: int = 0  # parts of the input that could not be read
    spacetime: SpaceTime | None = None  # the same trace, where its processes are worth a picture
    legend: Mapping[str, Code] = field(default_factory=dict, compare=False, repr=False)  # by code
