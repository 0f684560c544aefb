"""One clock set once: which of its spans were timed before that, and which after.

A clock that is set is two clocks. It timed each of its spans wholly before, or wholly after, or
across: the start before and the end after. What cannot be is struck out, for all spans at once,
until nothing changes; what is certain then bounds both clocks. The order of time comes by itself:
all that the clock before shows is before all that the clock after shows.

Sound, with one assumption about calls that ran when the clock was set: others saw them run about
then, and their way there and back took no more than `_LONGER` times the longest of all others.
Else it were always open whether calls took as much longer as the clock was set back. Refuses to
know drift, and which clock to suspect.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.errors import LimitError
from spanproof.guards.budget import check_deadline
from spanproof.order.skew.exchanges import FAR, Bounds, Exchanges
from spanproof.order.skew.offsets import Graph, Offsets, graph_among, offsets_of

BEFORE, ACROSS, AFTER = range(3)
_GUESSES: Final = 64
_LONGER: Final = 10
_EFFORT: Final = 3 * 10**8  # constraints looked at for all clocks: some ten seconds
_LOOK: Final = 20_000  # what to look at a few costs
_ORDER: Final = -1  # the edge that says that the clock before comes first


class Effort:
    """What a search may cost altogether."""

    def __init__(self) -> None:
        self._left = _EFFORT

    def spend(self, constraints: int) -> None:
        """Raises LimitError when all is spent."""
        self._left -= max(constraints, _LOOK)
        if self._left < 0:
            raise LimitError("too large to search", hint="check fewer spans at a time")


class Split(NamedTuple):
    """The suspect as two clocks: `domain` before it was set, number d after.

    rest            constraints between the other clocks, which have offsets
    late, early     of what it timed in the wrong order itself: the latest cause, and the
                    earliest effect; −FAR and FAR where there is none
    possible        bool[3, k]  sides of its spans that this leaves
    resolution_ns   what may be added to its times
    effort          shared with other suspects
    """

    domain: int
    own: Exchanges
    rest: Graph
    late: int
    early: int
    possible: Mask
    resolution_ns: int
    effort: Effort

    @property
    def d(self) -> int:
        return self.rest.n

    def taken(self, may: Mask) -> tuple[Mask, Mask]:
        """bool[m]: constraints that are certain to be of the clock before, and after."""
        before, across, after = may[:, self.own.span]
        return (
            np.where(self.own.ends, ~across & ~after, ~after),
            np.where(self.own.ends, ~before, ~before & ~across),
        )

    def ends(self, may: Mask) -> tuple[int, int]:
        """The last that the clock is certain to have shown before, and the first after."""
        before, after = self.taken(may)
        return (
            max(int(self.own.shown[before].max(initial=-FAR)), self.late),
            min(int(self.own.shown[after].min(initial=FAR)), self.early),
        )

    def offsets(self, may: Mask) -> Offsets:
        """What the constraints that are certain say. Edges are numbered by them, or below 0."""
        own, rest = self.own, self.rest
        self.effort.spend(own.slack.size + rest.source.size)
        columns: list[tuple[Integers, Integers, Int64, Int64]] = [
            (rest.source, rest.target, rest.weight, np.full(rest.source.size, _ORDER - 1))
        ]
        across = (own.lasting & (may.sum(axis=0) == 1)[own.span]) & may[ACROSS, own.span]
        for taken, clock in zip(self.taken(may), (self.domain, self.d), strict=True):
            rows = np.flatnonzero(taken)
            into, other = own.into[rows], own.other[rows]
            ends = np.where(into, other, clock), np.where(into, clock, other)
            columns.append((*ends, own.slack[rows], rows))
            columns.append(self._no_longer(rows[across[rows]], clock))
        late, early = self.ends(may)
        if late > -FAR and early < FAR:
            apart = early + self.resolution_ns - late
            step = np.array([[self.domain], [self.d], [apart], [_ORDER]])
            columns.append((step[0], step[1], step[2], step[3]))
        source, target, slack, rows = (np.concatenate(part) for part in zip(*columns, strict=True))
        graph = graph_among(source, target, slack, rows, self.d + 1)
        return offsets_of(graph, np.ones(self.d + 1, np.int64), self.domain)

    def _no_longer(self, rows: Int64, clock: int) -> tuple[Int64, Int64, Int64, Int64]:
        """The way there and back took only so long of calls that ran when the clock was set."""
        own = self.own
        rows = rows if own.latency_ns else rows[:0]
        into, other, slack = own.into[rows], own.other[rows], own.slack[rows]
        apart = (own.shown - own.there)[rows] * np.where(into, 1, -1)
        source, target = np.where(into, clock, other), np.where(into, other, clock)
        most = _LONGER * own.latency_ns + (slack - apart) - apart  # loosened as the slack is
        return source, target, most, np.full(rows.size, _ORDER - 1)

    def around(self, offsets: Offsets, clock: int) -> Bounds:
        told = [offsets.between(clock, other) or (None, None) for other in range(self.d + 1)]
        low = [-FAR if least is None else max(least, -FAR) for least, _most in told]
        high = [FAR if most is None else min(most, FAR) for _least, most in told]
        return Bounds(np.array(low, np.int64), np.array(high, np.int64))

    def closed(self, may: Mask) -> tuple[Mask, Offsets] | None:
        """Sides that remain, and what they say for certain; None: no step is like that."""
        while may.any(axis=0).all():
            check_deadline()
            offsets = self.offsets(may)
            if not offsets.feasible.all():
                return None
            left = may & ~self._struck(may, offsets)
            if (left == may).all():
                return may, offsets
            may = left
        return None

    def _struck(self, may: Mask, offsets: Offsets) -> Mask:
        """bool[3, k]: what cannot be."""
        own, found = self.own, np.zeros_like(may)
        was, now = (self.around(offsets, clock) for clock in (self.domain, self.d))
        early, late = was.broken(own), now.broken(own)
        found[BEFORE, own.span[early]] = True
        found[AFTER, own.span[late]] = True
        found[ACROSS, own.span[np.where(own.ends, late, early)]] = True
        least, most = int(was.low[self.d]), int(was.high[self.d])  # of the step
        last, first = self.ends(may)
        if least > -FAR:  # what comes later shows as much more, or not as much less
            room = self.resolution_ns - least
            found[BEFORE] |= own.last > first + room
            found[AFTER] |= own.first < last - room
            found[ACROSS] |= (own.first > first + room) | (own.last < last - room)
            found[ACROSS] |= own.last - own.first < -room
        if most < 0:
            away = own.ordinary & ~self._running(was, last, first + self.resolution_ns - least)
            found[ACROSS] |= away & (may[BEFORE] | may[AFTER])
        return found

    def _running(self, was: Bounds, low: int, high: int) -> Mask:
        """bool[k]: spans that other clocks saw run when the clock before showed from `low` to
        `high`, or not long before or after."""
        own = self.own
        begun = own.by_span(np.minimum, own.there - was.high[own.other], FAR)
        ended = own.by_span(np.maximum, own.there - was.low[own.other], -FAR)
        return (begun - own.latency_ns <= high) & (ended + own.latency_ns >= low)

    def guesses(self) -> Iterator[Mask]:
        """Sides to begin with, of which one is true if this clock was set once.

        Of a cycle that the suspect closes as one clock, one constraint leads to it and one
        away: those were timed on different sides, or across.
        """
        whole = np.zeros_like(self.possible)
        whole[BEFORE] = True
        offsets = self.offsets(whole)
        if self.late > -FAR or offsets.feasible.all():
            yield self.possible
            return
        edges = offsets.circle(int(np.flatnonzero(~offsets.feasible)[0]))
        rows = [row for row in offsets.graph.row[edges].tolist() if row >= 0]
        spans = list(dict.fromkeys(self.own.span[rows].tolist()))
        if len(spans) == 2:
            for one, other in (spans, spans[::-1]):
                yield only(only(self.possible, one, BEFORE), other, AFTER)
        for span in spans:
            if self.possible[ACROSS, span]:
                yield only(self.possible, span, ACROSS)

    def decided(self, may: Mask, offsets: Offsets) -> Mask | None:
        """One side for every span, so that all constraints can be met; None: not found.

        What is open is guessed; where that contradicts itself, a span of the contradiction
        loses the side that it was given.
        """
        for _ in range(_GUESSES):
            given = self._guessed(may, offsets)
            tried = self.offsets(given)
            if tried.feasible.all():
                return given
            span = next((k for k in self._on_circle(given, tried) if may[:, k].sum() > 1), None)
            if span is None:
                return None
            left = self.closed(may & ~only(np.zeros_like(may), span, int(given[:, span].argmax())))
            if left is None:
                return None
            may, offsets = left
        return None

    def _guessed(self, may: Mask, offsets: Offsets) -> Mask:
        """For a clock set back, which shows times twice, the side on which a span is nearer to
        its partners; else by its own times."""
        own = self.own
        size = offsets.between(self.domain, self.d) or (None, None)
        if size[1] is not None and size[1] < 0:
            point = np.array([x or 0 for x in offsets.point], np.int64)
            apart = own.shown - own.there + point[own.other]
            was, now = (
                own.by_span(np.maximum, np.abs(apart - point[clock]), 0)
                for clock in (self.domain, self.d)
            )
            wanted = np.where(was <= now, BEFORE, AFTER)
        else:
            last, first = self.ends(may)
            middle = (last + first) // 2
            wanted = np.where(own.last <= middle, BEFORE, ACROSS)
            wanted[own.first > middle] = AFTER
        spans = np.arange(own.k)
        side = np.where(may[wanted, spans], wanted, may.argmax(axis=0))
        given = np.zeros_like(may)
        given[side, spans] = True
        return given

    def _on_circle(self, may: Mask, offsets: Offsets) -> Iterator[int]:
        """Spans that take part in a contradiction."""
        edges = offsets.circle(int(np.flatnonzero(~offsets.feasible)[0]))
        for row in offsets.graph.row[edges].tolist():
            if row >= 0:
                yield int(self.own.span[row])
            elif row == _ORDER:
                for taken, of in zip(self.taken(may), (np.argmax, np.argmin), strict=True):
                    rows = np.flatnonzero(taken)
                    if rows.size:
                        yield int(self.own.span[rows[of(self.own.shown[rows])]])


def only(may: Mask, span: int, side: int) -> Mask:
    """The same with one side for a span."""
    found = may.copy()
    found[:, span] = False
    found[side, span] = True
    return found
