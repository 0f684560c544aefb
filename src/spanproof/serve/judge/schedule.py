"""When the open window is checked as a whole, and when only its new traces are.

Checking all of it again after every second would decode each span about twenty times. So that is
done when it has doubled, when traffic pauses, and now and then. A window that closes is always
checked as a whole, so its findings do not depend on this.
"""

from __future__ import annotations

from typing import Final, Literal

from spanproof.serve.judge.window import WEIGHT_MAX, Window

Step = Literal["whole", "new", "histories"]
SMALL_WEIGHT: Final = 2_000  # checking that much costs little more than checking anything
_SECOND_NS: Final = 10**9
_IDLE_NS: Final = 3 * _SECOND_NS
_STREAM_CHECKS: Final = 10  # in a row, each due as soon as the pause before it was over
_STREAM_GAP_NS: Final = _SECOND_NS // 3
_STREAM_PAUSE_NS: Final = 800_000_000
# For each pause: the step that begins it, its length as a multiple of that step's, and its most.
_PAUSES: Final = {
    "new": ("new", 80, 8),
    "histories": ("histories", 8, 60),
    "due": ("whole", 4, 60),
    "amid requests": ("whole", 15, 5),
    "no request": ("whole", 40, 15),
    "out of date": ("whole", 80, 45),
    "now and then": ("whole", 150, 60),
}


class Schedule:
    """Set `is_out_of_date` if a check of the whole window may withdraw or settle a finding.
    Set `is_ending` when `dev` waits for the last findings.

    If it `is_watched`, new traces wait only for as long as their last check took. In a
    steady stream that would take half a processor, so there they wait for most of a second.
    """

    def __init__(self, *, is_watched: bool = False) -> None:
        self._is_watched = is_watched
        self._pauses = dict.fromkeys(_PAUSES, range(0))
        self._checked = -1, 0  # the number and the weight of the last window checked as a whole
        self._n_in_a_row = 0
        self.is_out_of_date = self.is_ending = False

    def choose(self, window: Window, now: int, *, is_waiting: bool) -> Step | None:
        """For a window whose last whole check is not final.

        `is_waiting` says whether further traces are under way.
        """
        before = self._checked[1] if self._checked[0] == window.number else 0
        has_doubled = 2 * max(before, SMALL_WEIGHT) <= window.weight <= WEIGHT_MAX / 2
        is_small = window.weight <= SMALL_WEIGHT and not window.context
        is_idle = not is_waiting and abs(now - window.arrival) >= _IDLE_NS
        pause = "out of date" if self.is_out_of_date else "now and then"
        if is_small or has_doubled or is_idle or self.is_over(pause, now):
            if self.is_over(self._choose_pause(window, is_idle=is_idle), now):
                return "whole"
            if not self._is_watched:
                return None
        has_new = window.n_seen < len(window.entries)
        return "new" if has_new and self.is_over("new", now) else None

    def _choose_pause(self, window: Window, *, is_idle: bool) -> str:
        """Under `dev`, the application and its replays need the processors too."""
        if not (window.version and window.n_checked):  # no probe's request has been checked
            return "due"
        if self.is_ending or self.is_out_of_date:
            return "due"
        if not any(entry.version for entry in window.entries[window.n_checked :]):
            return "no request"  # the results of replays come one by one, for minutes
        return "due" if is_idle else "amid requests"

    def is_over(self, pause: str, now: int) -> bool:
        return now not in self._pauses[pause]

    def record(self, step: Step, window: Window, started: int, ended: int) -> None:
        if step == "new":
            is_next = started < self._pauses["new"].stop + _STREAM_GAP_NS
            self._n_in_a_row = self._n_in_a_row + 1 if is_next else 1
        if step == "whole":  # which has seen the new traces too
            self._checked, self.is_out_of_date = (window.number, window.weight), False
            self._pauses["new"] = range(ended, ended + len(self._pauses["new"]))
        for pause, (after, factor, most_s) in _PAUSES.items():
            if after == step:
                length_ns = min(max(factor * (ended - started), _SECOND_NS), most_s * _SECOND_NS)
                if self._is_watched and pause == "new":
                    is_stream = self._n_in_a_row >= _STREAM_CHECKS
                    length_ns = max(ended - started, _STREAM_PAUSE_NS * is_stream)
                self._pauses[pause] = range(ended, ended + length_ns)
