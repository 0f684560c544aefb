"""Which trace a call belongs to if no request is running.

One call of the program's outermost function is a *job*: a script, a thread's function, or a
function that a test calls. So a test or a worker that calls a function in a loop has no N+1, but
that function may. What tests do themselves, their fixtures, migrations and a server's start-up
belong to no job.
"""

from __future__ import annotations

import os
import sys
from functools import cache
from itertools import takewhile
from types import FrameType
from typing import Final

from . import otlp, spool
from .files import APPLICATION, DISPATCHER, LIBRARY, UNHOOKED_WORKERS, USER, find_installed
from .frame_notes import get_notes
from .libraries import UNHOOKED_QUEUES
from .objects import find_in_class
from .places import TEST_CALLERS, Place, rank_path, walk_frames
from .sites import find_owner
from .spans import INTERNAL, Span, Work
from .system import read_clock
from .tests import RunningTest, is_test_code

# `dev` stores a job's root when no new version has come for 10 s, and checks it within a minute.
_PAUSE_NS: Final = 5 * 10**9
_AGE_NS: Final = 30 * 10**9
_ROWS_STEP: Final = 100
_TYPED: Final = ("<string>", "<stdin>")
# By these, Starlette, FastAPI, Flask and gunicorn start applications. So they do by any function
# with `lifespan` in its name, which FastAPI changes from release to release.
_STARTERS: Final = frozenset({"_startup", "load_wsgiapp", "locate_app", "startup"})


class Job(Work):
    """No hook sees its end, so each call is written at once, with the root as it is so far."""

    def explain_time(self, until: int) -> None:
        """Nobody waits for a job, so its time needs no explanation."""

    def is_over(self) -> bool:
        now, root = read_clock(), self.root
        return now > (root.end or root.start) + _PAUSE_NS or now > root.start + _AGE_NS

    def announce(self, span: Span) -> None:
        """A job is never unfinished."""

    def note_fetched(self, span: Span, n_rows: int, *, is_in_loop: bool) -> None:
        """No end of the request carries the count, so it is written now; in a loop, seldom."""
        if not is_in_loop or n_rows % _ROWS_STEP == 0:
            otlp.write_with_open_root(span, self.root)

    def add(self, span: Span, _state: str) -> None:
        self.open_calls.discard(id(span))
        self.note_end(span)
        root = self.root
        root.end = max(root.end, span.end)
        otlp.write_with_open_root(span, root)


def find_job(place: Place, *, is_lazy_load: bool = False) -> Span | None:
    """Return the root of the running job, which begins now if necessary."""
    stack, test = _list_callers()
    frame = _choose_outermost(stack)
    if frame and not test and is_test_code(frame.f_code.co_filename):
        if _works_for_test(frame):
            stack, test = stack[: stack.index(frame)], frame
        elif _are_tests_running():
            return None  # an asynchronous fixture
    if test:
        frame = _find_tested(stack, test, place, is_lazy_load=is_lazy_load)
    if frame is None or _is_imported(frame):
        return None
    notes = get_notes(frame)
    root: Span | None = notes.get(Job)
    if not (root and root.work) or root.work.is_over():
        root = notes[Job] = Span(_name_job(frame, place), INTERNAL, {})
        job = Job(root)
        job.spare_ids = iter(())  # a job goes on in a fork, which would use the same ones
        root.begin()
    return root


def end_job() -> None:
    """The running function waits for its next message, which is another job."""
    stack, test = _list_callers()
    if frame := _choose_outermost([one for one in stack if not _is_of_test(one, test)]):
        get_notes(frame).pop(Job, None)


def is_made_by_test(place: Place) -> bool:
    """Return whether a test makes the running lazy load itself, outside the application's code."""
    stack, test = _list_callers()
    return bool(test and not _find_tested(stack, test, place, is_lazy_load=True))


def _find_tested(
    stack: list[FrameType], test: FrameType, place: Place, *, is_lazy_load: bool
) -> FrameType | None:
    """Return the call by which the test, or a helper of it, has entered the application."""
    called = [*takewhile(lambda frame: not _is_of_test(frame, test), stack)]
    if place.path == test.f_code.co_filename or is_test_code(place.path):
        # An installed application has no better place than the test's line.
        return _choose_outermost(called) if is_lazy_load else None
    if called and len(called) < len(stack) and _is_saving(called):
        return None  # a helper prepares data, as a factory does
    frame = _choose_outermost([frame for frame in stack if not _is_of_test(frame, test)])
    if frame is None and called and place.path:
        return called[-1]  # a library renders a template
    return frame


def _is_saving(called: list[FrameType]) -> bool:
    """Whether the application runs only because test code saves an object, as its signals do."""
    for frame in reversed(called):
        code = frame.f_code
        if rank_path(code.co_filename) < LIBRARY:
            owner = find_owner(code, frame.f_globals) if code.co_name == "save" else None
            return owner is not None and find_in_class(owner, "save_base") is not None
        if code.co_name in ("save_base", "flush"):  # of Django and SQLAlchemy
            return True
    return False


def _is_of_test(frame: FrameType, test: FrameType | None) -> bool:
    path = frame.f_code.co_filename
    if test is None or rank_path(path) != USER:
        return False
    return path == test.f_code.co_filename or is_test_code(path)


def _is_imported(frame: FrameType) -> bool:
    return frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") != "__main__"


def _works_for_test(frame: FrameType) -> bool:
    """Whether this test code runs on a task or a thread of the test itself."""
    is_fixture = frame.f_code.co_name in ("asyncSetUp", "asyncTearDown")
    return RunningTest.is_called and not is_fixture


def _are_tests_running() -> bool:
    return "_pytest" in sys.modules or "unittest.async_case" in sys.modules


def _list_callers() -> tuple[list[FrameType], FrameType | None]:
    """(the frames that may belong to a job, outwards; the test that called them)."""
    stack: list[FrameType] = []
    for frame in walk_frames(sys._getframe(2)):
        code = frame.f_code
        rank = rank_path(code.co_filename)
        if rank >= LIBRARY and (code.co_name in _STARTERS or "lifespan" in code.co_name):
            return [], None
        if rank == DISPATCHER:
            _report_worker(code.co_filename)
            break
        if rank > DISPATCHER:
            test = _choose_outermost(stack) if code.co_name in TEST_CALLERS else None
            if test is None or rank_path(test.f_code.co_filename) != USER:
                return [], None
            return stack[: stack.index(test)], test
        if rank < LIBRARY and code.co_name.startswith("test") and is_test_code(code.co_filename):
            return stack, frame  # an asynchronous one has no runner on its stack
        stack.append(frame)
    return stack, None


def _choose_outermost(stack: list[FrameType]) -> FrameType | None:
    """Return the outermost frame of the user, or else of an application."""
    found = None
    for frame in reversed(stack):
        rank = rank_path(path := frame.f_code.co_filename)
        if rank == USER:
            return frame
        if found is None and (rank == APPLICATION or (path in _TYPED and frame.f_back is None)):
            found = frame
    return found


@cache
def _report_worker(path: str) -> None:
    """Say so if this dispatcher is the worker of a queue that has no hook."""
    if (within := find_installed(path)).startswith(tuple(UNHOOKED_WORKERS.split())):
        module = within.replace("/", ".")
        name = next(name for key, name in UNHOOKED_QUEUES.items() if module.startswith(key))
        spool.notify("unseen", f"a worker of {name} runs, but its jobs are not traced")


def _name_job(frame: FrameType, place: Place) -> str:
    """Return the name of its template, function or script."""
    code = frame.f_code
    if rank_path(code.co_filename) == LIBRARY and code.co_filename not in _TYPED:
        return os.path.basename(place.path)
    if code.co_name != "<module>":
        return str(getattr(code, "co_qualname", code.co_name)).partition(".<locals>.<")[0]
    name = os.path.basename(code.co_filename)
    return " ".join([name, *sys.argv[1:2]]) if name == "manage.py" else name
