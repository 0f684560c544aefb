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


class SecondSpan(NamedTuple):
    """What the second release of the probes made of a span, if its request was another then.

    requests, operations  pairs of a name in today's keys, and one that stood in its place
    error                 the message of its failure, if only its status was seen
    is_unseen             it was not recorded, or its failure was not
    is_in_new_job         it is in a part of a test that 7cdb52b9 did not trace by default either
    """

    requests: tuple[tuple[str, str], ...] = ()
    operations: tuple[tuple[str, str], ...] = ()
    error: str = ""
    is_unseen: bool = False
    is_in_new_job: bool = False


class FormerSpan(NamedTuple):
    """What the first release of the probes made of a span (report/former_names.py).

    requests, calls    pairs of a name in today's keys, and one that stood in its place
    operations         what may stand for it in today's key of an error
    former_operations  what stood there, if it is a request that was renamed
    error              Python: its exception's class, if that words its own message.
                       Node: set if only the status of its failure was seen
    is_unseen          it was not recorded, or its failure was not
    had_jobs           calls of its request belonged to jobs instead
    second             the same for the second release; only this is read for other baselines
    """

    requests: tuple[tuple[str, str], ...] = ()
    calls: tuple[tuple[str, str], ...] = ()
    operations: tuple[str, ...] = ()
    former_operations: tuple[str, ...] = ()
    error: str = ""
    is_of_node: bool = False
    is_call: bool = False
    is_query: bool = False
    is_unseen: bool = False
    had_jobs: bool = False
    second: SecondSpan | None = None


class NamedSpan(NamedTuple):
    """A span that a finding refers to. `stack` is innermost first, as far as it was recorded."""

    line: SpanLine
    trace_id: str
    input: str
    stack: tuple[str, ...]
    source: SourceLine | None = None
    callers: str = ""  # a line `file:line function` for each frame that led to its source
    test: str = ""  # during which its request began
    former: FormerSpan | None = None  # only for a baseline of the first probes
    funnel: SourceLine | None = None  # the shared line that its source has called
    source_above: SourceLine | None = None  # without a source: the nearest in its request
    method: str = ""  # likewise, the application's nearest function
