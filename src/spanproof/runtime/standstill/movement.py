"""Who moves, from one look at the threads and tasks to the next.

A party *stands* if it has been at one line for the limit without a recorded operation, *runs* if
only its line changes, and *polls* if it is always found resting at one line. Else it moves.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.standstill.waits import rests


class State(Enum):
    """What a party does that does not move."""

    RUNS = auto()
    POLLS = auto()
    STANDS = auto()


class _Seen(NamedTuple):
    """A party's progress and position, and since when each is the same."""

    progress: object
    progress_s: float
    position: object
    position_s: float


class Movement:
    """`quiet` has those that do not move, by name, and `since_s` when the last of them stopped."""

    def __init__(self, limit_s: float) -> None:
        self._limit_s = limit_s
        self._seen: dict[str, _Seen] = {}
        self.quiet: dict[str, State] = {}
        self.since_s = 0.0

    def see(self, found: list[Party], now_s: float, changed_s: float) -> None:
        """One more look. What has made progress since the last is taken to have at `changed_s`."""
        self._seen = {party.name: self._noted(party, now_s, changed_s) for party in found}
        states = ((party.name, self._state(party, now_s)) for party in found)
        self.quiet = {name: state for name, state in states if state is not None}
        since = (
            self._seen[name].position_s if state is State.POLLS else self._seen[name].progress_s
            for name, state in self.quiet.items()
        )
        self.since_s = max(since, default=now_s)

    def _noted(self, party: Party, now_s: float, changed_s: float) -> _Seen:
        progress, position = party.progress, party.position
        before = self._seen.get(party.name)
        return _Seen(
            progress,
            before.progress_s if before and before.progress == progress else changed_s,
            position,
            before.position_s if before and before.position == position else now_s,
        )

    def _state(self, party: Party, now_s: float) -> State | None:
        seen = self._seen[party.name]
        stays = now_s - seen.position_s >= self._limit_s
        if now_s - seen.progress_s >= self._limit_s:
            return State.STANDS if stays else State.RUNS
        return State.POLLS if stays and rests(party) else None
