"""Which of the program's locks in memory a worker holds at a step, and held on its way there.

A worker stops only before a step, and by then it has taken the lock around that step. But it shares
no memory, so to pause there is the same as to pause at any moment since its last step:

    with lock: check()      step 0
                            a pause here holds no lock, though both steps do
    with lock: write()      step 1
"""

from __future__ import annotations

import _thread
import sys
import threading
from collections.abc import Iterable
from itertools import chain, compress, count
from typing import Any, Final

_IS_OWNED: Final = vars(_thread.RLock)["_is_owned"]  # by the calling thread


class Locks:
    """A large application has hundreds. Each has a number, which is the same in each worker."""

    def __init__(self, locks: list[Any]) -> None:
        self._plain = [lock for lock in locks if type(lock) is _thread.LockType]
        self._reentrant = [lock for lock in locks if type(lock) is _thread.RLock]
        self._others = [
            lock for lock in locks if type(lock) not in (_thread.LockType, _thread.RLock)
        ]
        self._all = [*self._plain, *self._reentrant, *self._others]
        self._numbers = dict(zip(map(id, self._all), count()))
        self.idle: set[int] = set()  # the threads that are known to hold none
        self._maybe_held: frozenset[int] = frozenset()
        self._taken: set[int] = set()  # since the last step
        self._moments: set[frozenset[int]] = set()  # what it held before it took each of those

    def add(self, lock: Any) -> None:
        """With the next number, it counts as the one that the other worker adds."""
        self._numbers[id(lock)] = len(self._all)
        self._all.append(lock)
        self._others.append(lock)

    def note_use(self, lock: Any) -> None:
        """Call it before any lock is acquired."""
        number = self._numbers.get(id(lock))
        if number is None or is_locked(lock):
            return
        self._moments.add(self._keep_held(self._maybe_held))
        self._maybe_held |= {number}
        self._taken.add(number)

    def pop_just_taken(self) -> set[int]:
        """Return the held locks that it has taken for this step, and could wait without."""
        taken, moments = self._taken, self._moments
        self._taken, self._moments = set(), set()
        held = self._maybe_held = self._keep_held(self._maybe_held)
        # It may have taken one lock before it released another. Then it was never without both.
        fitting = (moment for moment in moments.copy() if moment <= held)
        return taken & held - min(fitting, key=len, default=held)

    def list_held(self) -> set[int]:
        is_alone = sys._current_frames().keys() <= {threading.get_ident()} | self.idle
        states = chain(
            map(_thread.LockType.locked, self._plain),
            map(_IS_OWNED if is_alone else is_locked, self._reentrant),
            map(is_locked, self._others),
        )
        return set(compress(count(), states))

    def _keep_held(self, numbers: Iterable[int]) -> frozenset[int]:
        return frozenset(number for number in numbers if is_locked(self._all[number]))


def is_locked(lock: Any) -> bool:
    """A semaphore is locked once it is used up. An RLock has `locked` only since Python 3.14."""
    if isinstance(lock, threading.Semaphore):
        return not lock._value
    return lock.locked() if hasattr(lock, "locked") else repr(lock).startswith("<locked")
