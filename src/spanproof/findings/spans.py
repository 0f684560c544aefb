"""A span as every report and picture names it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple


@dataclass(frozen=True, slots=True, kw_only=True)
class SpanLine:
    """A span as a reader wants to see it."""

    span_id: str  # hex; text as it stood where it is no hex
    service: str
    name: str
    kind: str  # "server", …
    start_ns: int | None  # Unix; None: the span has no start
    duration_ns: int | None  # None: never ended, or ended before it started


class SourceLine(NamedTuple):
    """Where in the program a span was made. `line` is 0 if only the file is known."""

    path: str
    line: int

    def __str__(self) -> str:
        return f"{self.path}:{self.line}" if self.line else self.path


class NamedSpan(NamedTuple):
    """A span that a finding refers to. `stack` is innermost first, as far as it was recorded."""

    line: SpanLine
    trace_id: str
    input: str
    stack: tuple[str, ...]
    source: SourceLine | None = None
    callers: str = ""  # a line `file:line function` for each frame that led to its source
    test: str = ""  # during which its request began
    funnel: SourceLine | None = None  # the shared line that its source has called
    source_above: SourceLine | None = None  # without a source: the nearest in its request
    method: str = ""  # likewise, the application's nearest function
