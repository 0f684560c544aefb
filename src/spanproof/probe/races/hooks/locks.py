"""Follows the uses of locks: for `held_locks`, and of those that a worker makes for `lazy_locks`.

A factory such as `defaultdict(threading.Lock)` was chosen before the fork, and before Python 3.10
the collector does not know plain locks. So the hooks are in the classes of the locks. Those of C
forbid that, but `with` and attributes look in a class's dictionary, which can be reached.
Sources: CPython 3.9 to 3.14, `Modules/_threadmodule.c`, and `PyType_Modified` in the C API.
"""

from __future__ import annotations

import _thread
import asyncio
import contextvars
import ctypes
import gc
import os
import sys
import threading
from collections import Counter
from collections.abc import Callable
from types import FrameType, MethodType
from typing import Any, Final, NamedTuple, NoReturn

from ..gate import Gate
from ..held_locks import Locks, is_locked
from ..model import Answer, Frame
from ..steps import choose_place, read_stack
from ..stopwatch import Stopwatch
from .threads import make_loop

_ACQUIRING: Final = ("acquire", "__enter__", "_acquire_restore")  # the last ends a `wait`
_CLASSES: Final = (
    *(_thread.LockType, _thread.RLock, threading.Semaphore),
    *(asyncio.Lock, asyncio.Semaphore),
)
_TICK_SECONDS: Final = 0.005


class Moment(NamedTuple):
    """Something happens at this line of the application, after so many earlier times."""

    place: Frame
    n_earlier: int


class LockName(NamedTuple):
    """When a function first uses a lock, and which line of any code does. It fits each run."""

    moment: Moment
    caller: tuple[str, int]


class _Names:
    """Those of one function's locks. It keeps them alive, so that no other gets their ids."""

    def __init__(self) -> None:
        self.locks: dict[int, tuple[Any, LockName]] = {}
        self._n_named: Counter[object] = Counter()

    def name(self, lock: Any, frame: FrameType) -> LockName:
        if id(lock) not in self.locks:
            place, caller = choose_place(read_stack()), (frame.f_code.co_filename, frame.f_lineno)
            self.locks[id(lock)] = (
                lock,
                LockName(Moment(place, self._n_named[place, caller]), caller),
            )
            self._n_named[place, caller] += 1
        return self.locks[id(lock)][1]


def share_lock(names: dict[str, LockName], old: list[Any], _module: Any, gate: Gate) -> None:
    """Make a lock of each worker count as one. `old` are those that have existed at the fork."""
    own = _Names()

    def note(lock: Any, frame: FrameType) -> None:
        if id(lock) not in own.locks and own.name(lock, frame) == names[gate.name]:
            gate.locks.add(lock)

    _follow_locks(note, old)


class Meeting:
    """Runs a second function in the process of the first, while that one pauses before a step.

    The worker then reports the two names of a new lock which the first holds and the second wants,
    or else None. The second stops before the step `end`, at which it would wait for the first.
    """

    def __init__(
        self, second: Callable[[], object], pause: Moment, end: Moment | None, seconds_max: float
    ) -> None:
        self._second, self._end, self._seconds_max = second, end, seconds_max
        self._next_stop: Moment | None = pause
        self._names = _Names()
        self._n_steps: Counter[Frame] = Counter()
        self._held: dict[int, LockName] = {}  # by the first at its pause
        self._first_threads: set[int] = set()

    def install(self, old: list[Any], _module: Any, gate: Gate) -> None:
        self._gate = gate
        gate.before_run.append(self._copy_context)
        gate.before_step.append(self._note_step)
        _follow_locks(self._note_lock, old)

    def _copy_context(self) -> None:
        """A test keeps some of its fixtures there. It has nothing of the first function yet."""
        self._context = contextvars.copy_context()

    def _note_step(self) -> None:
        if threading.get_ident() in self._first_threads:
            threading.Event().wait()  # the pause holds for all of them
        place = choose_place(read_stack())
        moment = Moment(place, self._n_steps[place])
        self._n_steps[place] += 1
        if moment != self._next_stop:
            return
        if self._held:  # it is the second's
            self._report(None)
        self._pause()

    def _note_lock(self, lock: Any, frame: FrameType) -> None:
        if threading.get_ident() not in self._first_threads:
            name = self._names.name(lock, frame)
            if id(lock) in self._held:
                self._report((self._held[id(lock)], name))

    def _pause(self) -> NoReturn:
        self._first_threads = set(sys._current_frames())
        used = [*self._names.locks.values()]
        self._held = {id(lock): name for lock, name in used if is_locked(lock)}
        if self._held:
            self._first_names, self._names = self._names, _Names()  # it keeps their locks alive
            self._next_stop, self._n_steps = self._end, Counter()
            make_loop.cache_clear()  # the first one's pause may hold up its loop
            watch = Stopwatch(os.getpid())
            thread = threading.Thread(target=self._context.run, args=[self._second], daemon=True)
            thread.start()
            # It may wait for something else that the first has, such as a pool's last connection.
            while thread.is_alive() and watch.pause(self._seconds_max, _TICK_SECONDS):
                pass
        self._report(None)

    def _report(self, names: tuple[LockName, LockName] | None) -> NoReturn:
        self._gate.send("report", names)
        self._gate.ask("answer", Answer(()), [], False)
        os._exit(1)


def _follow_locks(note: Callable[[Any, FrameType], None], old: list[Any]) -> None:
    """Call `note` before each use of a lock that is not among the old ones, with its caller."""
    old_ids = set(map(id, old))

    def use(lock: Any) -> None:
        if id(lock) not in old_ids and _can_exclude(lock, caller := sys._getframe(2)):
            note(lock, caller)

    _hook_methods((*_ACQUIRING, "locked"), use)


def _hook_methods(names: tuple[str, ...], note: Callable[[Any], None]) -> None:
    def wrap(original: Callable[..., Any]) -> Callable[..., Any]:
        def use_lock(lock: Any, /, *args: Any, **kwargs: Any) -> Any:
            note(lock)
            return original(lock, *args, **kwargs)

        return use_lock

    for kind in _CLASSES:
        [members] = gc.get_referents(vars(kind))
        for name in members.keys() & names:
            members[name] = wrap(members[name])
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(kind))


def _forward_to_lock(condition: type, name: str) -> None:
    """A condition keeps the methods that its lock had when it was made, which have no hooks."""
    default: Any = vars(condition).get(name)

    def find(own: Any) -> Any:
        return getattr(own._lock, name, None) or MethodType(default, own)

    setattr(condition, name, property(find, lambda _own, _method: None))


def _hook_locks(_module: Any, gate: Gate) -> None:
    _hook_methods(_ACQUIRING, gate.locks.note_use)
    _forward_to_lock(threading.Condition, "acquire")
    _forward_to_lock(threading.Condition, "_acquire_restore")
    _forward_to_lock(asyncio.Condition, "acquire")


def _can_exclude(lock: Any, caller: FrameType) -> bool:
    """Return whether this use of a lock can keep another request out."""
    module = caller.f_globals.get("__name__") or ""
    if module.startswith(("importlib.", "_frozen_importlib", Gate.__module__, Locks.__module__)):
        return False
    if module == "concurrent.futures.thread":  # its semaphore counts idle threads
        return False
    if module == "threading":  # it uses locks as signals, except in `with condition`
        return caller.f_code.co_name == "__enter__"
    # All requests on an event loop have the same thread, and so each can enter an RLock.
    return not (isinstance(lock, _thread.RLock) and asyncio._get_running_loop())


HOOKS: Final = {"_thread": _hook_locks}
