"""What becomes of recorders when their process forks, ends, or is told to end.

Decides who is told and in which way, once for all recorders. A signal handler runs between any
two steps of the main thread, perhaps while that holds a lock, so it takes none: it has a new
thread do the work. A handler of the application's own is left in its place, and ours are taken
back when the last recorder that needs them is shut down.
"""

from __future__ import annotations

import atexit
import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from signal import getsignal  # the plain one, whoever replaces it later
from types import FrameType
from typing import Any, Final, Protocol
from weakref import WeakSet, ref

from spanproof.runtime.recorder.signal_table import replace_handler
from spanproof.runtime.recorder.termination import Termination
from spanproof.runtime.system import start_thread

_LAST: Final = -1000  # among the finalisers of `multiprocessing`: after its queues and children


class Mortal(Protocol):
    """What has something to lose."""

    def interrupted(self, number: int, frame: FrameType | None) -> None:
        """A signal has come, in that frame if this is its handler."""

    def dump(self) -> None:
        """Write everything, and go on."""

    def shutdown(self) -> None:
        """Write everything for the last time."""

    def begin_anew(self) -> None:
        """Forget everything: this is a forked child, and nothing has run in it yet."""


_known: Final[list[ref[Mortal]]] = []
_writing: Final[WeakSet[Mortal]] = WeakSet()


def know(recorder: Mortal) -> None:
    """From now on it is told of forks, and of the process's end if `arrange` was called."""
    _known.append(ref(recorder, _known.remove))
    _arrange_forks()


def arrange(recorder: Mortal) -> None:
    """See to it that what ends the process tells the recorders first."""
    _writing.add(recorder)
    _arrange_exit()
    if getsignal(signal.SIGTERM) is signal.SIG_DFL:
        with suppress(ValueError):  # outside the main thread
            termination.stand_in()


def release(recorder: Mortal) -> None:
    """It has nothing more to lose."""
    _writing.discard(recorder)
    termination.catch_up()  # or the program might exit first, as if no signal had come
    if not _writing and termination.stands_in:
        _handle(signal.SIGTERM, signal.SIG_DFL)


def on_signal(
    number: signal.Signals, action: Callable[[signal.Signals], None]
) -> Callable[[], None] | None:
    """Have another thread do it whenever the signal comes, until what is returned is called.

    None outside the main thread: Python lets no other set handlers.
    """
    before = getsignal(number)

    def handler(_number: int, _frame: object) -> None:
        start_thread(action, number)

    def give_back() -> None:
        if getsignal(number) is handler:
            _handle(number, before)

    return give_back if _handle(number, handler) else None


def _handle(number: signal.Signals, handler: Any) -> bool:
    try:
        replace_handler(number, signal.SIG_DFL if handler is None else handler)
    except ValueError:
        return False
    return True


@cache
def _arrange_forks() -> None:
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(
            before=termination.before_fork,
            after_in_parent=termination.after_fork,
            after_in_child=_fork,
        )


@cache
def _arrange_exit() -> None:
    atexit.register(_end)
    processes = sys.modules.get("multiprocessing.process")
    if processes is not None and processes.parent_process() is not None:
        _end_with_process(_end)


def _end_with_process(end: Callable[[], None]) -> None:
    """Children of `multiprocessing` may leave without `atexit`."""
    sys.modules["multiprocessing.util"].Finalize(None, end, exitpriority=_LAST)


def _recorders() -> Iterator[Mortal]:
    return (recorder for known in _known[:] if (recorder := known()) is not None)


def _end() -> None:
    """One Ctrl-C meanwhile is passed over: who presses it twice wants the end, not a loss."""
    before = getsignal(signal.SIGINT)
    give_back = partial(_handle, signal.SIGINT, before)
    _handle(signal.SIGINT, lambda _number, _frame: give_back())
    try:
        for recorder in _recorders():
            recorder.shutdown()
    finally:
        give_back()


def _fork() -> None:
    termination.begin_anew()
    for recorder in _recorders():
        recorder.begin_anew()
    if processes := sys.modules.get("multiprocessing.util"):  # it forgets what was arranged before
        _end_in_descendants(processes)
    termination.after_fork()


@cache
def _end_in_descendants(processes: Any) -> None:
    processes.register_after_fork(_end, _end_with_process)


def notice(number: int, frame: FrameType | None) -> None:
    """A signal has come that may end the program."""
    for recorder in _recorders():
        recorder.interrupted(number, frame)


def save() -> None:
    """Write all spans, including open ones, before the process ends without `atexit`.

    Recording continues afterwards. A signal handler may call this.
    """
    for recorder in _recorders():
        with suppress(Exception):  # the program must still exit
            recorder.dump()


termination: Final = Termination(notice, save)
