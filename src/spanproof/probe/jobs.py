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
from types import FrameType
from typing import Final

from . import otlp, spool
from .files import APPLICATION, DISPATCHER, LIBRARY, UNHOOKED_WORKERS, USER, find_installed
from .frame_notes import get_notes
from .libraries import UNHOOKED_QUEUES
from .places import Place, rank_path, walk_frames
from .spans import INTERNAL, Span, Work
from .system import read_clock

# `dev` stores a job's root when no new version has come for 10 s, and checks it within a minute.
_PAUSE_NS: Final = 5 * 10**9
_AGE_NS: Final = 30 * 10**9
_ROWS_STEP: Final = 100
_TYPED: Final = ("<string>", "<stdin>")
_STARTERS: Final = frozenset(  # by which Starlette, FastAPI, Flask and gunicorn start applications
    {"_startup", "lifespan", "load_wsgiapp", "locate_app", "merged_lifespan", "startup"}
)
_TEST_CALLERS: Final = ("pytest_pyfunc_call", "_callTestMethod")  # of pytest and unittest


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
        self.open_calls.discard(span)
        self.root.end = max(self.root.end, span.end)
        otlp.write_with_open_root(span, self.root)


def find_job(place: Place, *, is_lazy_load: bool = False) -> Span | None:
    """Return the root of the running job, which begins now if necessary."""
    frame, test = _find_outermost()
    if test and (not frame or place.path == test.f_code.co_filename or _is_test_code(place.path)):
        frame = (frame or test) if is_lazy_load else None
    elif frame and _is_test_code(frame.f_code.co_filename) and not test and _are_tests_running():
        frame = None  # an asynchronous fixture
    if frame is None or _is_imported(frame):
        return None
    notes = get_notes(frame)
    job = notes.get(Job)
    if job is None or job.is_over():
        job = notes[Job] = Job(Span(_name_job(frame), INTERNAL, {}))
        job.spare_ids = iter(())  # a job goes on in a fork, which would use the same ones
        job.root.begin()
    return job.root


def end_job() -> None:
    """The running function waits for its next message, which is another job."""
    if frame := _find_outermost()[0]:
        get_notes(frame).pop(Job, None)


def _is_imported(frame: FrameType) -> bool:
    return frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") != "__main__"


def _are_tests_running() -> bool:
    return "_pytest" in sys.modules or "unittest.async_case" in sys.modules


def _find_outermost() -> tuple[FrameType | None, FrameType | None]:
    """(the outermost frame of the user, or else of an application; the test that called it)."""
    frames: dict[int, list[FrameType]] = {USER: [], APPLICATION: []}
    test = None
    for frame in walk_frames(sys._getframe(1)):
        code = frame.f_code
        rank = rank_path(code.co_filename)
        if code.co_filename in _TYPED and frame.f_back is None:
            frames[APPLICATION].append(frame)
        elif rank >= LIBRARY and code.co_name in _STARTERS:
            return None, None
        elif rank == DISPATCHER:
            _report_worker(code.co_filename)
            break
        elif rank > DISPATCHER:
            if code.co_name not in _TEST_CALLERS or not frames[USER]:
                return None, None
            test = frames[USER].pop()
            break
        elif rank < LIBRARY:
            if code.co_name.startswith("test") and _is_test_code(code.co_filename):
                test = frame  # an asynchronous one has no runner on its stack
                break
            frames[rank].append(frame)
    return next(reversed(frames[USER] or frames[APPLICATION]), None), test


@cache
def _report_worker(path: str) -> None:
    """Say so if this dispatcher is the worker of a queue that has no hook."""
    if (within := find_installed(path)).startswith(tuple(UNHOOKED_WORKERS.split())):
        module = within.replace("/", ".")
        name = next(name for key, name in UNHOOKED_QUEUES.items() if module.startswith(key))
        spool.notify("unseen", f"a worker of {name} runs, but its jobs are not traced")


def _is_test_code(path: str) -> bool:
    folder, name = os.path.split(path)
    is_named = name.startswith(("test", "conftest")) or name.endswith(("_test.py", "_tests.py"))
    return is_named or os.path.basename(folder) in ("test", "tests")


def _name_job(frame: FrameType) -> str:
    code = frame.f_code
    if code.co_name != "<module>":
        return str(getattr(code, "co_qualname", code.co_name)).partition(".<locals>.<")[0]
    name = os.path.basename(code.co_filename)
    return " ".join([name, *sys.argv[1:2]]) if name == "manage.py" else name
