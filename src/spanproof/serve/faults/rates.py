"""The rate of a fault over all windows. It is the one that `check` gives for the same spans."""

from __future__ import annotations

from collections import Counter

import msgspec
from msgspec.structs import replace

from spanproof.findings.rates import Entered, Rate, Receiver, find_rate


class Suffered(msgspec.Struct, frozen=True):
    """How many of the requests that entered the system have a fault; more unless it `is_exact`."""

    counts: dict[Receiver, float] = {}
    is_exact: bool = True

    @staticmethod
    def of(entered: Entered) -> Suffered:
        return Suffered(dict(entered.count_by_receiver()), entered.is_exact)

    def plus(self, other: Suffered) -> Suffered:
        both = self.counts | other.counts
        counts = {key: self.counts.get(key, 0) + other.counts.get(key, 0) for key in both}
        return Suffered(counts, self.is_exact and other.is_exact)

    def times(self, share: float) -> Suffered:
        return replace(self, counts={key: n * share for key, n in self.counts.items()})


class Received(msgspec.Struct):
    """The requests of the `closed` windows and of the `open` one. A user has `hidden` some."""

    closed: dict[Receiver, int] = {}
    open: dict[Receiver, int] = {}
    hidden: dict[Receiver, int] = {}

    def extend_window(self, more: Counter[Receiver]) -> None:
        self.open = dict(Counter(self.open) + more)

    def close_window(self) -> None:
        self.closed, self.open = dict(Counter(self.closed) + Counter(self.open)), {}

    def find_rate(self, suffered: Suffered) -> Rate | None:
        """None if no request was counted."""
        shown = Counter(self.closed) + Counter(self.open) - Counter(self.hidden)
        affected = {key: max(round(n), 1) for key, n in suffered.counts.items()}
        return find_rate(affected, shown, is_exact=suffered.is_exact)
