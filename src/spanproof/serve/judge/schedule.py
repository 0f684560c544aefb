"""When the open window is checked as a whole, and when only its new traces are.

Checking all of it again after every second would decode each span about twenty times. So that is
done when it has doubled, when its new traces show something new, when traffic pauses, and now and
then. A window that closes is always checked as a whole, so its findings do not depend on this.
"""

from __future__ import annotations

from typing import Final, Literal

from spanproof.serve.judge.window import Window

Step = Literal["whole", "new", "histories"]
SMALL_WEIGHT: Final = 2_000  # checking that much costs little more than checking anything
_BEAT_NS: Final = 10**9
_IDLE_NS: Final = 3 * 10**9
# Each pause as a multiple of what the step last took, and the most that it lasts.
_PAUSES: Final = {
    "whole": (4, 60 * 10**9),
    "new": (50, 5 * 10**9),
    "histories": (8, 60 * 10**9),
    "refresh": (100, 60 * 10**9),
}


class Schedule:
    """Set `is_urgent` if the window's findings are known to be out of date."""

    def __init__(self) -> None:
        self._pauses = dict.fromkeys(_PAUSES, range(0))
        self._weight = 0  # of the window when it was last checked as a whole
        self.is_urgent = False

    def choose(self, window: Window, now: int, *, is_waiting: bool) -> Step | None:
        """For a window with entries that its last whole check has not seen.

        `is_waiting` says whether further traces are under way.
        """
        is_small = window.weight <= SMALL_WEIGHT and not window.context
        has_doubled = window.weight >= self._weight + max(self._weight, SMALL_WEIGHT)
        is_idle = not is_waiting and abs(now - window.arrival) >= _IDLE_NS
        is_due = is_small or has_doubled or is_idle or self.is_urgent or not window.n_checked
        if is_due or self.is_over("refresh", now):
            return "whole" if self.is_over("whole", now) else None
        has_new = window.n_seen < len(window.entries)
        return "new" if has_new and self.is_over("new", now) else None

    def is_over(self, pause: str, now: int) -> bool:
        return now not in self._pauses[pause]

    def record(self, step: Step, window: Window, started: int, ended: int) -> None:
        paused: list[str] = [step]
        if step == "whole":
            self._weight, self.is_urgent = window.weight, False
            paused += ["refresh"]
            self._pauses["new"] = range(ended, ended + max(len(self._pauses["new"]), _BEAT_NS))
        for pause in paused:
            factor, most_ns = _PAUSES[pause]
            length_ns = min(max(factor * (ended - started), _BEAT_NS), most_ns)
            self._pauses[pause] = range(ended, ended + length_ns)
