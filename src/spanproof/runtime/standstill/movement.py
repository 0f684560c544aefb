"""Who moves, from one look at the threads and tasks to the next.

A party *stands* if it has been at one line for the limit without a recorded operation, *runs* if
only its line changes, and *polls* if it is always found resting at one line. Else it moves.

A look is a sample, and may catch a waiting party *astray*: between two polls, or on its way into a
signal handler. It seems to move then, but it has not left the loop or the line where it waits.
"""

from __future__ import annotations

from enum import Enum, auto
from types import CodeType
from typing import NamedTuple

from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.control_flow import list_loop_lines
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


class _Call(NamedTuple):
    """Where a frame was. The frame itself would keep the program's objects alive."""

    frame_id: int
    code: CodeType
    offset: int
    line: int


class _WaitingPlace(NamedTuple):
    """Where a party waited: the program's calls if it rested, else only the innermost frame."""

    rested: bool
    calls: list[_Call]  # innermost first

    @classmethod
    def of(cls, party: Party, state: State) -> _WaitingPlace:
        rested = state is State.POLLS or rests(party)
        stack = party.stack[:1]
        if rested:
            stack = list(filter(frames.is_program, party.stack)) or party.stack
        return cls(rested, [_Call(id(f), f.f_code, f.f_lasti, f.f_lineno) for f in stack])

    def contains(self, party: Party) -> bool:
        """Return whether it is still in the loop around its rest, or else at the same line."""
        lines_now = {(id(frame), id(frame.f_code)): frame.f_lineno or 0 for frame in party.stack}
        for call in self.calls if self.rested else ():
            loop = list_loop_lines(call.code, call.offset)
            if loop - {call.line, 0}:  # an `await` alone is a loop too, within its line
                return lines_now.get((call.frame_id, id(call.code))) in loop
        return any(lines_now.get((c.frame_id, id(c.code))) == c.line for c in self.calls[:1])


class Movement:
    """`quiet` has those that do not move, by name, and `since_s` when the last of them stopped."""

    def __init__(self, limit_s: float) -> None:
        self._limit_s = limit_s
        self._seen: dict[str, _Seen] = {}
        self._places: dict[str, _WaitingPlace] = {}
        self.quiet: dict[str, State] = {}
        self.since_s = 0.0

    def see(self, found: list[Party], now_s: float, changed_s: float) -> None:
        """One more look. What has made progress since the last is taken to have at `changed_s`."""
        # Nothing is changed in place, so a look can be tried on a shallow copy.
        self._seen = {party.name: self._noted(party, now_s, changed_s) for party in found}
        states = ((party.name, self._state(party, now_s)) for party in found)
        self.quiet = {name: state for name, state in states if state is not None}
        since = (
            self._seen[name].position_s if state is State.POLLS else self._seen[name].progress_s
            for name, state in self.quiet.items()
        )
        self.since_s = max(since, default=now_s)
        self._places = {
            party.name: self._locate(party)
            for party in found
            if self.quiet.get(party.name) in (State.STANDS, State.POLLS)
        }

    def differs_by_strays(self, later: Movement, found: list[Party]) -> bool:
        """Return whether a later look, which has `found` these, differs only by parties astray."""
        changed = [p for p in found if self.quiet.get(p.name) is not later.quiet.get(p.name)]
        return (
            bool(changed)
            and self.quiet.keys() <= {party.name for party in found}
            and all(self._is_astray(party, later.quiet.get(party.name)) for party in changed)
        )

    def _locate(self, party: Party) -> _WaitingPlace:
        state, known = self.quiet[party.name], self._places.get(party.name)
        if known and state is State.STANDS and party.is_suspended:  # there may be thousands
            return known
        return _WaitingPlace.of(party, state)

    def _is_astray(self, party: Party, state: State | None) -> bool:
        place = self._places.get(party.name)
        if place is None:
            return False
        # Only a poller makes recorded operations without getting anywhere.
        return (state is State.RUNS or (state is None and place.rested)) and place.contains(party)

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
