"""All that the judge must know to go on after a restart."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

import msgspec

from spanproof.findings.printable import printable
from spanproof.serve.judge.messages import Unchecked
from spanproof.serve.judge.pending import Entry, Pending
from spanproof.serve.judge.window import Window

_HISTORY_SPANS_MAX: Final = 100_000  # at once
_HISTORY_SPANS_A_SECOND: Final = 2_000  # their checks are ten times slower than the others
_REASONS_MAX: Final = 100
_REASON_MAX: Final = 300


class Incident(msgspec.Struct):
    """Times are those of spans, in nanoseconds.

    name           the id of its fault
    baseline       the good period
    places         the services and operations at which it has shown
    request        the kind of request that it hurts most
    n_hurt_most    in its worst half minute, in which that kind had `n_requests`
    hurt_until     the start of the last hurt request
    n_clean        requests of that kind since then, of which the last began at `counted_until`
    ended          0 while it goes on
    """

    name: str
    baseline: tuple[int, int]
    began: int
    places: list[tuple[str, str]]
    request: str
    n_hurt_most: int = 0
    n_requests: int = 0
    hurt_until: int = 0
    n_clean: int = 0
    counted_until: int = 0
    ended: int = 0


class State(msgspec.Struct):
    """Its size is bounded by those of `Pending` and `Window`.

    position         of the next record to read
    ready            complete, and in no window yet
    spans_read       with those that were evicted unread
    spans_checked    in closed windows
    first_stored     the position of the store's oldest record, since the last eviction
    evicted_until    the arrival of the newest evicted record, or 0
    unchecked        in closed windows
    open_unchecked   in the open window, by the part of its checks
    open_mistakes    of those, the check and the reason if a mistake in a user's check stopped it
    large_traces     the ids of the last traces that grew too large to be checked
    history_credit   how many spans the checks of histories may still be given, and since when
    hidden_end       the position before which a user has hidden all; `deleted_end` likewise
    incidents        those that go on, or may come back
    """

    position: int = 0
    pending: Pending = msgspec.field(default_factory=Pending)
    ready: list[Entry] = []
    window: Window = msgspec.field(default_factory=Window)
    spans_read: int = 0
    spans_checked: int = 0
    first_stored: int = 0
    evicted_until: int = 0
    unchecked: list[Unchecked] = []
    open_unchecked: dict[str, list[Unchecked]] = {}
    large_traces: dict[bytes, None] = {}
    history_credit: tuple[int, int] = (_HISTORY_SPANS_MAX, 0)
    hidden_end: int = 0
    deleted_end: int = 0
    incidents: list[Incident] = []
    open_mistakes: dict[str, list[tuple[str, str]]] = {}

    def add_unchecked(self, check: str, reason: str, spans: int) -> None:
        if spans > 0:
            self.unchecked = _add_up([*self.unchecked, Unchecked(check, reason, spans)])

    def list_unchecked(self) -> list[Unchecked]:
        """Those of all windows."""
        return _add_up(chain(self.unchecked, *self.open_unchecked.values()))

    def list_mistakes(self) -> Iterator[tuple[str, str]]:
        """Yield each check that a mistake has stopped in the open window, with the reason."""
        for part in self.open_unchecked:
            yield from self.open_mistakes.get(part, ())

    def count_history_credit(self, arrival: int) -> int:
        """The credit grows with arrival time, so that it is the same when the log is read again."""
        credit, since = self.history_credit
        earned = max(arrival - since, 0) * _HISTORY_SPANS_A_SECOND // 10**9
        return min(credit + earned, _HISTORY_SPANS_MAX)


def _add_up(rows: Iterable[Unchecked]) -> list[Unchecked]:
    """One for each check and reason; reasons beyond the first hundred are counted together."""
    totals: dict[tuple[str, str], int] = {}
    for check, reason, spans in rows:
        key = check, printable(reason, _REASON_MAX)
        if key not in totals and len(totals) >= _REASONS_MAX:
            key = check, "other reasons"
        totals[key] = totals.get(key, 0) + spans
    return [Unchecked(*key, spans) for key, spans in totals.items()]
