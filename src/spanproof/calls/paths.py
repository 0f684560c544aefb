"""Critical paths: for each trace, the segments of time that its end was waiting for.

`until="root"` finds what the root waited for, by the rule of CRISP (Zhang et al., USENIX ATC 2022):

1. Start at the root's end. The root's interval is its *window*.
2. Clip each call of the current span to the window. Omit a call, with its descendants, if it begins
   at or after the window's end, ends before its start, or extends beyond it on both sides.
3. Of the calls that end no later than the current time, take the one that ends last. The time
   between its end and the current time is the span's own. Walk the call in the same way, with its
   clipped interval as its window. Then continue from the call's start, and repeat this step.
4. When no call is left, the time back to the window's start is the span's own.

Of calls that end together, also after clipping, the one that began last is taken, and then the
first in the data. Every instant of the root's duration is therefore charged to exactly one span.
docs/latency.md lists the differences from CRISP.

`until="last"` finds what led to the last end in the trace. A span is walked as above, and at its
start the path continues with its cause:

- If the parent was still running, the path follows the parent up to that moment, without the calls
  that were still running.
- Otherwise, and always for a CONSUMER with links, the cause is whichever began last among the
  PRODUCER, the ended parent and the link targets. Only the cause's start is known to come first, so
  the time between the two starts is *in flight*: part of the path, but charged to no span.

A cause that appears to begin after its effect (clock skew) takes no time. A path ends where it
would repeat through a cycle of links.

The result describes the recorded times exactly, but assumes that a parent waited for its calls.
O(spans · log spans).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, Literal, NamedTuple, get_args

import numpy as np

from spanproof.arrays import Bytes, Int32, Mask, Nanoseconds
from spanproof.calls.trees import Calls, calls_of
from spanproof.calls.waits import Waits, waits_of
from spanproof.errors import LimitError, UsageError
from spanproof.table.identity import Identity
from spanproof.vocabulary.otlp import SpanKind

Until = Literal["root", "last"]
"""Where a critical path ends: with the root span, or with the span that ends last."""
SEGMENTS_MAX: Final = 100_000_000  # paths across traces may repeat each other


class Segment(NamedTuple):
    """A stretch of a path; `waits`: in flight, the row had yet to be begun."""

    row: int
    start_ns: int
    end_ns: int
    waits: bool


@dataclass(frozen=True)
class Paths:
    """The critical paths of t traces, as s segments. Each path is stored from its end backwards.

    - `row`, int32[s]: the span that the segment's time is attributed to.
    - `low`, `high`, int64[s]: the segment's start and end, in Unix nanoseconds. No segment is
      empty.
    - `waits`, uint8[s]: 1 for time *in flight*, between the start of the span's cause and the
      span's own start.
    - `bounds`, int32[t+1]: the index of each trace's first segment.
    - `begin`, int32[t]: the row at whose end the path ends, or −1 if the trace has no path.
    - `top`, int32[t]: the row at whose start the path starts, or −1.
    """

    calls: Calls
    until: Until
    row: Int32
    low: Nanoseconds
    high: Nanoseconds
    waits: Bytes
    bounds: Int32
    begin: Int32
    top: Int32

    @property
    def traces(self) -> Int32:
        """int32: the numbers of the traces that have a path."""
        return np.flatnonzero(self.begin >= 0).astype(np.int32)

    @cached_property
    def length_ns(self) -> Nanoseconds:
        """int64[t]: the duration of each path, including time in flight."""
        total = np.zeros(self.row.size + 1, np.int64)
        np.cumsum(self.high - self.low, out=total[1:])  # wraps where it must; differences hold
        return total[self.bounds[1:]] - total[self.bounds[:-1]]

    @cached_property
    def on_path(self) -> Mask:
        """bool[n]: whether any path attributes time to each row."""
        mask = np.zeros(self.calls.parent.size, np.bool_)
        mask[self.row[self.waits == 0]] = True
        return mask

    def without(self, idle: Mask) -> Paths:
        """Return the paths without the self time of the `idle` rows. O(segments).

        A trace that has no segments left then has no path.
        """
        if not idle.any():
            return self
        keep = ~idle[self.row] | (self.waits != 0)
        bounds = np.concatenate([[0], np.cumsum(keep)])[self.bounds].astype(np.int32)
        emptied = (np.diff(bounds) == 0) & (np.diff(self.bounds) > 0)
        return replace(
            self, row=self.row[keep], low=self.low[keep], high=self.high[keep],
            waits=self.waits[keep], bounds=bounds,
            begin=np.where(emptied, -1, self.begin).astype(np.int32),
        )  # fmt: skip

    def of(self, trace: int) -> list[Segment]:
        """Return the segments of the trace with this number, in time order. O(segments)."""
        part = slice(int(self.bounds[trace]), int(self.bounds[trace + 1]))
        columns = (self.row[part], self.low[part], self.high[part], self.waits[part] != 0)
        found = [Segment(*values) for values in zip(*(c.tolist() for c in columns), strict=True)]
        return found[::-1]


def critical_paths(
    source: Identity | Calls, *, until: Until = "root", across: bool = False
) -> Paths:
    """Return the critical path of every trace in a table.

    With `across`, links to other traces are followed too. This requires `until="last"`.

    Raises UsageError for any other `until`, and LimitError if paths across traces have too many
    segments.
    """
    validate_ending(until, across=across)
    calls = source if isinstance(source, Calls) else calls_of(source)
    return _walked(calls, calls.roots if until == "root" else calls.last, until, across)


def validate_ending(until: Until, *, across: bool) -> None:
    """Raise UsageError unless paths can end so."""
    if until not in get_args(Until):
        raise UsageError(
            f"unknown value {until!r} for until", f"choose one of {', '.join(get_args(Until))}"
        )
    if across and until != "last":
        raise UsageError("--across needs --until last", "add --until last")


def paths_without_waits(
    calls: Calls, *, until: Until = "root", across: bool = False, keep_waits: bool = False
) -> tuple[Paths, Waits, int]:
    """Return the paths without spans that only wait, those spans, and how many traces only wait.

    If nothing else took time in the whole input, the caller asks again with `keep_waits`.
    """
    waits = Waits.none(calls) if keep_waits else waits_of(calls)
    whole = critical_paths(waits.calls, until=until, across=across)
    paths = whole.without(waits.idle)
    return paths, waits, whole.traces.size - paths.traces.size


def critical_rows(source: Identity | Calls, trace: int, *, until: Until = "root") -> list[Segment]:
    """Return the segments of one trace's critical path, in time order.

    `trace` is the trace's number in `identity.trace`. The list is empty if the trace has no path.

    Preparation costs O(spans), and the rest depends only on the size of the trace. Pass a `Calls`
    to share the preparation between traces.
    """
    calls = source if isinstance(source, Calls) else calls_of(source)
    every = calls.roots if until == "root" else calls.last
    if not 0 <= trace < every.size:
        return []
    only = np.full(every.size, -1, np.int32)
    only[trace] = every[trace]
    return _walked(calls, only, until, across=False).of(trace)


def paths_below(calls: Calls, tops: Int32) -> Paths:
    """The critical path of each of these rows, as if it were its trace's root."""
    return _walked(calls, tops, "root", across=False)


def _walked(calls: Calls, begin: Int32, until: Until, across: bool) -> Paths:
    from spanproof.kernels.critical_path import paths

    n = calls.parent.size
    indptr, child = calls.children
    child = child.copy()
    rooted = until == "root"
    none = np.zeros(0, np.int32), np.zeros(0, np.uint8)
    cause, how = none if rooted else causes(calls, across=across)
    n_segments = 2 * n + 16
    while True:
        row, waits = np.zeros(n_segments, np.int32), np.zeros(n_segments, np.uint8)
        low, high = np.zeros(n_segments, np.int64), np.zeros(n_segments, np.int64)
        top, bounds = np.zeros(begin.size, np.int32), np.zeros(begin.size + 1, np.int32)
        frames = [np.zeros(n + 1, t) for t in (np.int32, np.int32, np.int64, np.int64)]
        scratch = np.zeros(n, np.uint8), calls.start, calls.end
        seen = np.zeros(0 if rooted else n, np.int32)
        count = paths(
            indptr, child, *scratch, begin, cause, how, seen, top, *frames, row, low, high, waits,
            bounds,
        )  # fmt: skip
        if count >= 0:
            break
        n_segments *= 4
        if n_segments > SEGMENTS_MAX:
            raise LimitError(
                f"paths across traces have more than {SEGMENTS_MAX // 4:,} segments",
                hint="leave links to other traces out",
            )
    return Paths(
        calls=calls, until=until, row=row[:count], low=low[:count], high=high[:count],
        waits=waits[:count], bounds=bounds, begin=begin, top=top,
    )  # fmt: skip


def causes(calls: Calls, *, across: bool) -> tuple[Int32, Bytes]:
    """(int32[n]: the row that set each one off, or −1; uint8[n]: FORK or MESSAGE).

    A parent that was running then is a FORK: it came to the point where it began the child.
    A CONSUMER of a PRODUCER, a child begun after its parent's end and a span that links have
    a MESSAGE as cause; of several that began before it, the last to begin, since that was
    waited for. Links come before a running parent for CONSUMER spans alone.
    """
    from spanproof.kernels.critical_path import FORK, MESSAGE

    identity, start = calls.identity, calls.start
    up = np.maximum(calls.above, 0)
    parented = (calls.above >= 0) & calls.usable & calls.usable[up]
    kind = identity.table.numbers("spans", "kind")
    handed_over = (kind == SpanKind.CONSUMER) & (kind[up] == SpanKind.PRODUCER)
    running = parented & (start < calls.end[up]) & ~handed_over
    # The arrays above are by row. These are by link, and shrink to the links that can be causes.
    owner, target = identity.table.numbers("links", "parent_id"), identity.target
    good = (target >= 0) & (target != owner) & calls.usable[owner]
    good[good] = calls.usable[target[good]]
    if not across:
        good[good] = identity.trace[owner[good]] == identity.trace[target[good]]
    owner, target = owner[good], target[good]
    listens = ~running[owner] | (kind[owner] == SpanKind.CONSUMER)
    owner, target = owner[listens], target[listens]
    apart = np.flatnonzero(parented & ~running).astype(np.int32)
    effect, source = np.concatenate([owner, apart]), np.concatenate([target, calls.above[apart]])
    # `effect` and `source` have the rows of each possible MESSAGE edge. They are sorted so that an
    # effect's best source comes last: the last that began in time, or else the first to begin.
    late = start[source] > start[effect]
    by = np.lexsort((-source, np.where(late, -start[source], start[source]), ~late, effect))
    cause = np.where(running, calls.above, -1).astype(np.int32)
    how = np.where(running, FORK, 0).astype(np.uint8)
    effect, source = effect[by], source[by]
    best = np.flatnonzero(np.append(np.diff(effect) != 0, np.ones(min(effect.size, 1), np.bool_)))
    cause[effect[best]] = source[best]
    how[effect[best]] = MESSAGE
    return cause, how
