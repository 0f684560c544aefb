"""How far a search may go, and what it says on the way."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from io import FileIO
from time import monotonic
from typing import Final

from spanproof.errors import SpanproofError

PACKED_STATES: Final = 50_000_000  # default where a state is a few bytes in a kernel's table
TERM_STATES: Final = 500_000  # default where a state is a Python value
MEMORY: Final = 4 << 30
_STATES_MAX: Final = 2**31 - 2  # states are numbered in 32 bits


class BoundError(SpanproofError):
    """A search reached a bound. Whoever asked a question answers *unknown*, with this reason."""


def _quiet(_what: str) -> None:
    """Progress that nobody looks at."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Bounds:
    """Limits for each search.

    - `states`: the maximum number of states, or None for the defaults.
    - `memory`: the maximum memory of the whole Python process, in bytes.
    - `progress`: a function that is called with progress messages.
    """

    states: int | None = None
    memory: int = MEMORY
    progress: Callable[[str], None] = _quiet
    _began: dict[str, tuple[float, int]] = field(  # each activity's first time and count
        default_factory=dict, init=False, repr=False, compare=False
    )

    def limit(self, *, terms: bool = False) -> int:
        """Return the maximum number of states that one search may hold."""
        return min(self.states or (TERM_STATES if terms else PACKED_STATES), _STATES_MAX)

    def check(self, what: str, n_states: int, n_bytes: int = 0, *, terms: bool = False) -> None:
        """Report progress, and check the limits before `n_bytes` more bytes are allocated.

        `what` describes the activity, such as "exploring Buffer". Each call makes a system call, so
        do not call it for every state. Raises BoundError if a limit would be exceeded.
        """
        resident = _resident()
        if self.progress is not _quiet:
            self.progress(self._describe(what, n_states, resident))
        if n_states > (limit := self.limit(terms=terms)):
            raise BoundError(f"{what} needs more than {limit:,} states (raise --max-states)")
        if resident + n_bytes > self.memory:
            raise BoundError(
                f"{what} needs more than {self.memory / 2**20:,.0f} MB (raise --max-memory)"
            )

    def _describe(self, what: str, n_states: int, resident: int) -> str:
        now = monotonic()
        then, n_then = self._began.setdefault(what, (now, n_states))
        if n_states < n_then:  # another search
            then, n_then = self._began[what] = now, n_states
        parts = [f"{n_states:,} states"]
        if n_states > n_then and now > then:
            parts.append(f"{(n_states - n_then) / (now - then):,.0f}/s")
        if resident:
            parts.append(f"{resident / 2**20:,.0f} MB")
        return f"{what}: {', '.join(parts)}"


def _resident() -> int:
    """Bytes that this process holds now (proc_pid_statm(5)); 0 where the system does not say."""
    if sys.platform != "linux":
        return 0
    try:
        with FileIO("/proc/self/statm") as file:  # unbuffered: this is asked often
            return int(file.read(256).split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except OSError:
        return 0


DEFAULT: Final = Bounds()
