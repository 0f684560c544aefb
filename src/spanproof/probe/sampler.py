"""Copies the stacks of running requests every 40 ms, on a thread that runs no Python code.

A thread that runs bytecode cannot be harmless. It may be the one that collects garbage, and so
runs the program's finalizers. It may lose the GIL while it holds a frame of another thread; it
then frees that frame's objects, and on Python 3.11 it can crash.

So this thread only drains a chain of built-in iterators. Python switches threads between bytecodes
or where C code waits, so one whole turn of the chain is atomic:

1. Switch the collector off.
2. Copy the file, line and function of frames, and let go of the frames. No frame can have returned
   meanwhile, so this frees nothing of the program's.
3. Switch the collector back as it was. No other thread has run, so none has seen it off.

Between turns it waits, and allocates nothing that the collector counts. The program's own threads
interpret the copies (`sampling`). `_is_safe` lists when a turn would not be atomic.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found] # `signal` is slow to import, and gevent patches it
import atexit
import gc
import os
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import accumulate, chain, compress, repeat, starmap, takewhile, tee
from operator import attrgetter, gt, not_
from typing import Any, Final, Optional

from .system import Held, Interpreter

Marks = tuple[Optional[str], ...]  # for each frame of a stack, outwards: its value in `marks`
Frames = tuple[Any, ...]  # for each frame, outwards: three items, its file, line and function
# `Held.counter`, `Held.process_clock`, and the stacks with a mark
Sample = tuple[int, int, tuple[tuple[Marks, Frames], ...]]

PERIOD_S: Final = 0.04
_IDLE_TURNS: Final = 12  # without a mark, after which the thread ends
_SIGNALS: Final = _signal.valid_signals()
_FUNCTION: Final = "f_code.co_qualname" if sys.version_info >= (3, 11) else "f_code.co_name"

marks: Final[dict[int, str]] = {}  # by the id of a running frame
due: Final[dict[int, int]] = {}  # likewise: the `Held.counter` from which it needs samples
samples: Final[deque[Sample]] = deque(maxlen=250)  # of the last ten seconds


class _Thread:
    running: Any = None  # a lock, which the thread releases as its last step
    wake: Any = None  # a lock, which `stop` releases


def _call_forever(function: Callable[..., Any], *arguments: object) -> Iterator[Any]:
    """All calls share one tuple of arguments, so none allocates one."""
    return starmap(function, repeat(arguments))


def _map_stacks(function: Callable[..., Any], turns: Iterable[Any], *more: object) -> Iterator[Any]:
    """In C: `((function(stack, *more) for stack in turn) for turn in turns)`."""
    return map(partial(map, function), turns, *(repeat(repeat(one)) for one in more))


def _walk_stacks() -> Iterator[Any]:
    """For each turn and thread, an iterator of its frames: `top, top.f_back, …` until None."""
    tops = map(zip, map(dict.values, _call_forever(sys._current_frames)))
    steps = _map_stacks(chain, tops, repeat("f_back"))
    return _map_stacks(partial(takewhile, bool), _map_stacks(accumulate, steps, getattr))


def _take_samples() -> Iterator[Sample]:
    """One walk finds the marks. The second is lazy, and passes only the stacks that have one."""
    ids = _map_stacks(partial(map, id), _walk_stacks())
    marked, again = tee(map(tuple, _map_stacks(tuple, _map_stacks(partial(map, marks.get), ids))))
    chosen = map(compress, _walk_stacks(), _map_stacks(any, again))
    describe = partial(map, attrgetter("f_code.co_filename", "f_lineno", _FUNCTION))
    frames = _map_stacks(tuple, _map_stacks(chain.from_iterable, _map_stacks(describe, chosen)))
    stacks: Any = map(tuple, map(zip, map(partial(filter, any), marked), frames))
    return _add_clocks(stacks)


def _add_clocks(stacks: Iterator[Any]) -> Iterator[Sample]:
    return zip(_call_forever(Held.counter), _call_forever(Held.process_clock), stacks)


def _take_due_samples() -> Iterator[Sample]:
    """While no frame is due, a sample is empty, and costs no walk."""
    kinds = {True: _take_samples(), False: _add_clocks(repeat(()))}
    is_due = map(gt, _call_forever(Held.counter), _call_forever(min, due.values()))
    return map(next, map(kinds.__getitem__, is_due))


def _chain_turns() -> Iterator[object]:
    """`zip` advances its iterators in their order. It reuses its tuple if nobody keeps that."""
    n_marks = deque[int](maxlen=_IDLE_TURNS)
    was_enabled: list[bool] = []
    restore: dict[bool, Iterator[None]] = {True: _call_forever(gc.enable), False: repeat(None)}
    turns = zip(
        map(n_marks.append, _call_forever(len, marks)),
        takewhile(partial(gt, _IDLE_TURNS), _call_forever(n_marks.count, 0)),
        map(was_enabled.append, _call_forever(gc.isenabled)),
        _call_forever(gc.disable),
        map(samples.append, _take_due_samples()),
        map(next, map(restore.__getitem__, _call_forever(was_enabled.pop))),
        takewhile(not_, _call_forever(_Thread.wake.acquire, True, PERIOD_S)),
    )
    return chain(turns, starmap(_Thread.running.release, iter([()])))


def _is_safe() -> bool:
    """An audit hook or a replaced function would run within a turn.

    Threads go on during a turn if there is no GIL, or if another interpreter has its own.
    """
    used = gc.isenabled, gc.disable, gc.enable, sys._current_frames, Held.counter, Held.start_thread
    built_in = Held.process_clock, any, getattr, id, len, min, next
    is_in_c = all(type(function) is type(len) for function in (*used, *built_in))
    return is_in_c and Interpreter.allows_sampling


def start() -> None:
    """The thread is unknown to `threading`, so the program does not count it or wait for it."""
    if _Thread.running.locked() or not _is_safe():
        return
    turns = _chain_turns()
    if not _Thread.running.acquire(False):
        return
    # The first sample stands for the time since now.
    samples.append((Held.counter(), Held.process_clock(), ()))
    # The thread inherits a mask that blocks every signal, so it takes none from the program.
    set_mask = getattr(_signal, "pthread_sigmask", None)
    before = set_mask and set_mask(_signal.SIG_BLOCK, ())
    try:
        if set_mask:
            set_mask(_signal.SIG_BLOCK, _SIGNALS)
        Held.start_thread(deque[object](maxlen=0).extend, (turns,))
    except RuntimeError:  # the interpreter is ending, or has too many threads
        _Thread.running.release()
    finally:
        if set_mask:
            set_mask(_signal.SIG_SETMASK, before)


def stop() -> None:
    """Wait until the thread has ended. Python warns of a fork while another thread runs."""
    if _Thread.running.locked():
        with suppress(RuntimeError):
            _Thread.wake.release()
        if _Thread.running.acquire(timeout=1):
            _Thread.wake.acquire(False)
            _Thread.wake.acquire(timeout=0.001)  # until the system's thread has ended too
            _Thread.running.release()


def _reset() -> None:
    marks.clear()
    due.clear()
    due[0] = 2**63  # `min` needs an item
    _Thread.running, _Thread.wake = Held.make_lock(), Held.make_lock()
    _Thread.wake.acquire()


_reset()
Interpreter.stop_sampler = stop
atexit.register(Interpreter.forbid_sampling)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=stop, after_in_child=_reset)
