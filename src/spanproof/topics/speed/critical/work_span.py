"""Work, slack, drag and what-if: the activity graph behind the roots' critical paths.

*Work* (T₁) is the elapsed time in which spans were not waiting for a call, summed over the spans
that the root may have waited for (until the last end: over the whole trace). *Span* (T∞) is the
length of the path, and work / span is the average parallelism, which can be below 1 while messages
are in flight. While a call runs that nothing waited for, its parent's time counts as the parent's
own on the path, as in CRISP, but not as work.

The graph is built from the recorded times. A span's *program* is the sequence of its events: calls
begun, calls whose end it has seen, and its own end. The time before a call begins, or before the
span ends, is an activity of the span. Seeing a call's end is a join, which waits for the call and
for the previous event. The longest path of this graph is the root's duration.

- The *slack* of a span is how far its end can move without moving the root's end.
- The *drag* of a span is how much earlier the root ends if the span's activities take no time.
- *What-if* scales a span's activities and recomputes the graph.

All figures are exact for this graph, but the graph rests on CRISP's assumption that what began
after something ended waited for it. O(spans · log spans) for all spans together.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, Nanoseconds
from spanproof.calls.trees import Calls, calls_of
from spanproof.errors import UsageError
from spanproof.table.identity import Identity

WHOLE: Final = 1_000_000
UNREACHED: Final = -1


@dataclass(frozen=True)
class WorkSpan:
    """The spans that may have delayed each trace's root, as returned by `work_span`.

    - `order`, int32[k]: the rows reached from the roots, with callers before their calls.
    - `low`, `high`, int64[n]: the start and end of each span, clipped to its callers, or −1 if the
      span was not reached.
    - `within`, int32[n]: the trace in which each row was reached. It has no meaning for other rows.
    - `bounds`, int32[k+1]: for each entry of `order`, the index of its first event.
    - `event`, int32[e]: `row` for the start of that call, and `~row` for its end.
    - `own_ns`, int64[n]: each span's self time, during which none of its calls was running.
    """

    calls: Calls
    order: Int32
    low: Nanoseconds
    high: Nanoseconds
    within: Int32
    bounds: Int32
    event: Int32
    own_ns: Nanoseconds

    @property
    def reached(self) -> Mask:
        """bool[n]: whether each span may have delayed its root."""
        return self.low >= 0

    @property
    def slack_ns(self) -> Nanoseconds:
        """int64[n]: how much later each span could end without delaying its root.

        It is `UNREACHED` (−1) for a span that its root did not wait for, which has unlimited slack.
        """
        return self._slack_drag[0]

    @property
    def drag_ns(self) -> Nanoseconds:
        """int64[n]: how much earlier the root would end if each span had no self time.

        The span's calls keep their durations. The drag of a span that is not on the critical path
        is 0.
        """
        return self._slack_drag[1]

    @cached_property
    def _slack_drag(self) -> tuple[Nanoseconds, Nanoseconds]:
        from spanproof.kernels.work_span import FREE, slack_and_drag

        n = self.low.size
        slack, drag, length, at = (np.zeros(n, np.int64) for _ in range(4))
        most = np.full(n, FREE, np.int64)
        slack_and_drag(
            self.order, self.order.size, self.bounds, self.event, self.low, self.high, slack,
            most, drag, length, at, np.zeros(n, np.int32), np.zeros(n, np.int32),
        )  # fmt: skip
        slack[~self.reached] = UNREACHED
        return slack, drag

    def what_if(self, millionths: Int64) -> Nanoseconds:
        """Return int64[traces]: how much earlier each root would end if spans were faster.

        `millionths`, int64[n], gives the share of each span's self time that remains. Each stretch
        of self time is rounded down to whole nanoseconds.

        Raises UsageError for a share that is out of range. O(spans).
        """
        from spanproof.kernels.work_span import lengths

        n = self.low.size
        if n and not 0 <= int(millionths.min()) <= int(millionths.max()) <= WHOLE:
            raise UsageError("shares are 0 to 1,000,000 millionths")
        length, at = np.zeros(n, np.int64), np.zeros(n, np.int64)
        lengths(
            self.order, self.order.size, self.bounds, self.event, self.low, self.high,
            millionths.astype(np.int32), length, at,
        )  # fmt: skip
        gain = np.zeros(self.calls.n_traces, np.int64)
        there = np.flatnonzero(self.calls.roots >= 0)
        root = self.calls.roots[there]
        gain[there] = self.high[root] - self.low[root] - length[root]
        return gain


def work_span(source: Identity | Calls, *, until: str = "root") -> WorkSpan:
    """Build the activity graph of each trace's root, for work, slack, drag and what-if.

    With `until="last"`, all usable spans are reached and none is clipped to its callers. Only
    `own_ns` is meaningful in that case. O(spans · log spans).
    """
    from spanproof.kernels.work_span import programs, windows

    calls = source if isinstance(source, Calls) else calls_of(source)
    n = calls.parent.size
    indptr, child = calls.children
    order, within, stack = (np.zeros(n, np.int32) for _ in range(3))
    low, high = np.full(n, UNREACHED, np.int64), np.full(n, UNREACHED, np.int64)
    if until == "root":
        count = windows(
            indptr, child, calls.start, calls.end, calls.roots, order, low, high, within, stack
        )
    else:
        rows = np.flatnonzero(calls.usable)
        count = rows.size
        order[:count], within[rows] = rows, calls.identity.trace[rows]
        low[rows], high[rows] = calls.start[rows], calls.end[rows]
    bounds, own = np.zeros(n + 1, np.int32), np.zeros(n, np.int64)
    event = np.zeros(2 * child.size, np.int32)
    used = programs(order, count, indptr, child, calls.start, low, high, bounds, event, own)
    return WorkSpan(
        calls, order[:count].copy(), low, high, within, bounds[: count + 1].copy(),
        event[:used].copy(), own,
    )  # fmt: skip
