"""Replays stand still while the application answers a request.

A low priority would not do. Linux weighs priorities on each core apart, so a replay can keep a
whole core while the request shares another with the checks of `dev`. And beside a compiler, a
replay would get next to nothing, with no right to raise its priority again.

The signal is the modification time of `dev`'s socket, which the application sets to the end of its
claim. That needs no descriptor, and the claim of a process that is killed runs out by itself. One
process can cut short the claim of another, which costs only time.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Final

from ... import spool
from ...system import Held, read_clock
from ..processes import wait_for_input

CLAIM_NS: Final = 10**9  # a longer request is waiting for something, or is a stream
_CREDIT_NS_MAX: Final = 5 * 10**8
_TICK_SECONDS: Final = 0.006


def claim_processors(until_ns: int) -> None:
    """A time in the past ends the claim."""
    with suppress(OSError):
        Held.utime(spool.races, ns=(until_ns, until_ns))


def are_processors_claimed() -> bool:
    try:
        # If the clock was set back, an older process claims a time that is far ahead of ours.
        return 0 < os.stat(spool.races).st_mtime_ns - read_clock() <= 2 * CLAIM_NS
    except OSError:
        return False


class Courtesy:
    """A supervisor stands still for only as long as the application has been idle before.

    So a person's request comes first, but a script that never pauses does not stop the replays.
    """

    def __init__(self) -> None:
        self._credit_ns, self._last_ns = _CREDIT_NS_MAX, read_clock()

    def give_way(self) -> None:
        """While they get no answer, all workers soon stop: at a statement, or in the sandbox."""
        before_ns, self._last_ns = self._last_ns, read_clock()
        if not are_processors_claimed():
            self._credit_ns = min(self._credit_ns + self._last_ns - before_ns, _CREDIT_NS_MAX)
            return
        while self._credit_ns > 0 and are_processors_claimed():
            wait_for_input([], _TICK_SECONDS)
            before_ns, self._last_ns = self._last_ns, read_clock()
            self._credit_ns -= self._last_ns - before_ns
