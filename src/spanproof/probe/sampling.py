"""Names the function that runs between two calls, and the one that blocks an event loop.

All of this runs on the program's own threads. A hook that `watch`es marks its frame, and the
`sampler` copies each stack that has such a frame. A task that waits has no stack, so its coroutines
are looked at just before it resumes.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from types import CoroutineType, FrameType
from typing import TYPE_CHECKING, Any, Final

from . import sampler, spool
from .files import LIBRARY, USER
from .guard import Call, guarded
from .import_hooks import hide_frame
from .places import NOWHERE, Place, rank_path
from .scheduler import UNCLEAR, Reading, measure_usage, read_thread
from .system import Held, read_clock
from .weights import BLOCKED_NS, Step, measure_block, measure_unclear, weigh_step

if TYPE_CHECKING:
    from .spans import Span, Work

# These stand for all samples of work that is expected to be slow.
IMPORT: Final = Place(USER, function="import")
DEBUGGER: Final = Place(USER, function="debugger")
PASSWORD: Final = Place(USER, function="hash password")

_YOUNG_NS: Final = 3 * 10**7  # most requests end before they are sampled
_WAIT_NS: Final = 10**6  # a shorter wait is not looked at
_WAITS_FOR_OTHERS: Final = ("selectors.py", "subprocess.py", "threading.py")
_BLOCKED: Final = "spanproof.blocked_loop"
_ON_LOOP: Final = " on a loop"  # a mark is the id of a request's span, perhaps followed by this


@contextmanager
def watch(call: Call, span: Span) -> Iterator[None]:
    """Within a hook: what its call runs meanwhile works for this span's request."""
    work = span.work
    if work is None or not spool.folder:
        yield
    elif call.is_async:
        call.drive = partial(_Driver, work.root)
        yield
    else:
        frame: Any = sys._getframe()
        while frame.f_code.co_name != "run_hooked":
            frame = frame.f_back
        key = id(frame)
        del frame
        try:
            _mark_frame(work, key)
            yield
        finally:
            _unmark_frame(work, key)


def _mark_frame(work: Work, key: int, suffix: str = "") -> None:
    if not work.root.is_finished:
        work.marked.add(key)
        sampler.marks[key] = work.root.span_id + suffix
        sampler.due[key] = Held.counter() - (read_clock() - work.root.start) + _YOUNG_NS
        sampler.start()


def _unmark_frame(work: Work, key: int) -> None:
    sampler.marks.pop(key, None)
    sampler.due.pop(key, None)
    work.marked.discard(key)
    work.ran_until = read_clock()


def stop_watching(work: Work) -> None:
    """A thread may outlive its request, and must not keep the sampler running."""
    for key in work.marked.copy():
        _unmark_frame(work, key)


def list_seen(mark: str, since: int, until: int) -> Iterator[tuple[Place, Place | None, Step]]:
    """Yield each sample's place, its expected work if any, and its time in this period.

    A sample stands for the time since the one before it, because C code that holds the GIL allows
    only one, at its end.
    """
    offset = read_clock() - Held.counter()
    samples: list[sampler.Sample] = []
    samples += sampler.samples  # in one step, which the sampler cannot interrupt
    for (before, ran_before, _), (taken, ran, stacks) in zip(samples, samples[1:]):
        elapsed = min(taken + offset, until) - max(before + offset, since)
        for marks, items in stacks if elapsed > 0 else ():
            depth, innermost = next((n, one) for n, one in enumerate(marks) if one)
            if innermost.startswith(mark):
                paths, lines, functions = (items[at : 3 * depth : 3] for at in range(3))
                if (place := _choose_place(zip(paths, lines, functions))).path:
                    running = (ran - ran_before) * elapsed // (taken - before)
                    step = Step(elapsed, running, os.path.basename(paths[0]) in _WAITS_FOR_OTHERS)
                    yield place, _find_expected_work(functions), step


def _choose_place(frames: Iterable[tuple[str, int, str]]) -> Place:
    """The innermost frame of the best rank. A compiled template has other lines than its file."""
    best = NOWHERE
    for path, line, function in frames:
        if (rank := rank_path(path)) > LIBRARY:
            break
        if rank < best.rank and os.path.splitext(path)[1] in ("", ".py", ".pyw", ".wsgi"):
            best = Place(rank, path, line or 0, function)
    return best


def _find_expected_work(functions: Iterable[str]) -> Place | None:
    """An import happens once, pdb waits for its user, and a password's hash is slow on purpose."""
    for name in functions:
        if name == "_find_and_load":
            return IMPORT
        if name in ("Pdb._cmdloop", "_cmdloop"):
            return DEBUGGER
        if "password" in name and any(verb in name for verb in ("check", "hash", "make", "verify")):
            return PASSWORD
    return None


def _make_step(resume: Callable[..., Any]) -> Callable[..., Any]:
    def step(driver: _Driver, *values: Any) -> Any:
        __tracebackhide__ = True
        key, start, first = id(sys._getframe()), read_clock(), None
        try:
            first = _begin_step(driver, key, start)
            return resume(driver.coroutine, *(values or (None,)))
        except BaseException as error:
            hide_frame(error)
            raise
        finally:
            del values  # the traceback of a thrown error may refer to this frame
            _end_step(driver.work, key, start, first)

    return step


class _Driver:
    """Awaits a coroutine, and times its steps. During a step, its loop runs nothing else."""

    def __init__(self, root: Span, coroutine: Any) -> None:
        self.work: Any = root.work
        self._root, self.coroutine = root, coroutine  # the work needs its root to stay

    def __getattr__(self, name: str) -> Any:
        """For `close`, and for tools that follow a task's coroutines."""
        return getattr(self.coroutine, name)

    def __await__(self) -> Any:
        return self

    __next__ = send = _make_step(CoroutineType.send)
    throw = _make_step(CoroutineType.throw)


@guarded
def _begin_step(driver: _Driver, key: int, now: int) -> Reading:
    """The wait counts from when any thread, task or call of the request was last active."""
    work = driver.work
    waited = now - max(work.ran_until, work.idle_since)
    if waited >= _WAIT_NS and not (work.marked or work.open_calls or work.is_answered):
        frames = (
            (code.co_filename, frame.f_lineno, getattr(code, "co_qualname", code.co_name))
            for frame in _list_awaited(driver)
            for code in [frame.f_code]
        )
        if (place := _choose_place(frames)).path:
            work.waits[place] = work.waits.get(place, 0) + waited
    _mark_frame(work, key, _ON_LOOP)
    return read_thread(now)


def _list_awaited(awaited: Any) -> list[FrameType]:
    """The frames of a waiting coroutine, the innermost first."""
    frames = []
    while issubclass(type(awaited), (CoroutineType, _Driver)):
        if awaited.cr_frame:
            frames.append(awaited.cr_frame)
        awaited = awaited.cr_await
    return frames[::-1]


@guarded
def _end_step(work: Work, key: int, start: int, first: Reading | None) -> None:
    """The request gets one event for each step that keeps the loop from turning."""
    _unmark_frame(work, key)
    if work.blocked_until > start:  # an inner hook has seen a part of it
        start, first = work.blocked_until, work.blocked_reading
    if (end := work.ran_until) - start < BLOCKED_NS:
        return
    usage = measure_usage(first, start, end)
    seen = [*list_seen(work.root.span_id + _ON_LOOP, start, end)]
    places: Counter[Place] = Counter()
    excused = work.measure_holds(start, end)
    for place, expected, step in seen:
        if expected in (IMPORT, DEBUGGER):
            excused += weigh_step(step, usage)
        else:
            places[place] += weigh_step(step, usage)
    steps = [step for *_, step in seen]
    unclear = measure_unclear(usage, steps, counts_other_threads=False)
    blocked, unclear = measure_block(usage, unclear, excused)
    # Samples miss the step's last moments, and do not count the time in the framework alone.
    if blocked and sum(places.values()) >= BLOCKED_NS / 2:
        # With a number, `most_common` imports `heapq`, which the program could see.
        attributes = {f"{_BLOCKED}.ms": blocked // 10**6, **places.most_common()[0][0].describe()}
        if unclear:
            attributes[UNCLEAR] = -(-unclear // 10**6)
        work.root.events += ((_BLOCKED, start, attributes),)
        work.blocked_until, work.blocked_reading = end, read_thread(end)
