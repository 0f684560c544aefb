"""A trace laid out as plain values: what every form of a waterfall is made from."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from spanproof.findings import Code
from spanproof.findings.spans import SpanLine

SLOTS: Final = 2048  # parts of a drawing's length: finer than a terminal shows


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
    legend: Mapping[str, Code] = field(default_factory=dict, compare=False, repr=False)  # by code
