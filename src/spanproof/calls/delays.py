"""The time that a busy machine took from spans, as the probes of `dev` measure it.

    elapsed  ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
             own         unclear    lost

*Lost* time is a wait for a processor. *Unclear* time was spent asleep, perhaps because another
thread or a child waited for one. Spans without these attributes have neither. A wait for
`dev --races` is subtracted as lost time is (calls/racing.py).

The other side of a call may have waited too, but nothing measures that. So a call's length is all
but its lost time: if doubt excused a call, load would let every slow one pass.
"""

from __future__ import annotations

from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, Numbers
from spanproof.calls.attributes import CallAttributes
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.thresholds import MS

_KEYS: Final = *names.LOST_MS, *names.UNCLEAR_MS, *names.LOST_BEFORE_MS, *names.UNCLEAR_BEFORE_MS
_MS_MAX: Final = 10**9
_ROUND_TRIP_NS: Final = 100 * MS  # which another thread may wait for its turn before it answers
_DELAYED_NS: Final = 100 * MS  # no finding about time needs less
_DELAYED_SHARE: Final = 2 / 3


class Times(NamedTuple):
    """Nanoseconds by case."""

    elapsed: Int64
    lost: Int64
    unclear: Int64

    @staticmethod
    def of(elapsed: Int64, lost: Int64, unclear: Int64) -> Times:
        """The parts are cut to fit into the whole."""
        lost = np.minimum(lost, elapsed.clip(0))
        return Times(elapsed, lost, np.minimum(unclear, (elapsed - lost).clip(0)))

    @property
    def least(self) -> Int64:
        """What is surely the application's own time."""
        return self.elapsed - self.lost - self.unclear

    @property
    def most(self) -> Int64:
        """What may be its own."""
        return self.elapsed - self.lost

    @property
    def likely(self) -> Int64:
        """What is left if the other thread waited for a processor about as long as this one."""
        return self.most - np.minimum(self.unclear, self.lost + _ROUND_TRIP_NS)

    def choose(self, limit: Numbers | float) -> Int64:
        """The time to report: the least if that reaches the limit, and else the most."""
        return np.where(self.least >= limit, self.least, self.most)

    def take(self, cases: Integers | Mask) -> Times:
        return Times(*(column[cases] for column in self))


class Delays:
    """By row. A span's *pause* is the time since a span of its request last ended or began."""

    def __init__(
        self, attributes: CallAttributes, duration: Int64, is_call: Mask, held: Int64 | None
    ) -> None:
        self._attributes, self._duration, self._is_call = attributes, duration, is_call
        self.has_any = held is not None or bool(attributes.find_keys(_KEYS.__contains__))
        self.held = np.broadcast_to(np.int64(0), duration.shape) if held is None else held

    def time_spans(self, rows: Integers, elapsed: Int64 | None = None) -> Times:
        """`elapsed` is a part of each span that has all its delay; by default, the whole."""
        elapsed = self._duration[rows] if elapsed is None else elapsed
        lost = self._lost[rows] + self.held[rows]
        return Times.of(elapsed, lost, self._unclear[rows] * ~self._is_call[rows])

    def doubt_calls(self, rows: Integers) -> Times:
        """With the time for which the other side of each may have waited for a processor."""
        lost = self._lost[rows] + self.held[rows]
        return Times.of(self._duration[rows], lost, self._unclear[rows])

    def time_pauses(self, rows: Integers, elapsed: Int64) -> Times:
        """Of the given times before these spans."""
        return Times.of(elapsed, self._lost_before[rows], self._unclear_before[rows])

    @cached_property
    def are_delayed(self) -> Mask:
        """The spans whose length says more about the machine than about the application."""
        if not self.has_any:
            return np.zeros(self._duration.size, np.bool_)
        return np.asarray(self._lost >= np.maximum(_DELAYED_NS, _DELAYED_SHARE * self._duration))

    @cached_property
    def _lost(self) -> Int64:
        return self._read(names.LOST_MS)

    @cached_property
    def _unclear(self) -> Int64:
        return self._read(names.UNCLEAR_MS)

    @cached_property
    def _lost_before(self) -> Int64:
        return self._read(names.LOST_BEFORE_MS)

    @cached_property
    def _unclear_before(self) -> Int64:
        return self._read(names.UNCLEAR_BEFORE_MS)

    def _read(self, keys: tuple[str, ...]) -> Int64:
        if not self.has_any:
            return np.broadcast_to(np.int64(0), self._duration.shape)
        return self._attributes.counts(keys).clip(0, _MS_MAX) * MS
