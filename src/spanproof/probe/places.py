"""Where in the program a call is made: a line of Python or of a template.

The place is the innermost frame of the user's code below the request's dispatcher. Without one it
is the line that handed the work to this thread or task, the request's handler, or the innermost
frame of an installed application.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple, Optional

from .bytecode import find_loop
from .files import APPLICATION, LIBRARY, TOOL, USER, find_installed, rank_file
from .guard import switch_off
from .objects import (
    Notes,
    get_class_name,
    get_module_name,
    get_qualified_name,
    is_a,
    peek,
    peek_first,
    read_text,
)
from .system import Held, is_from_signal_handler
from .tests import RunningTest, is_test_code


class Place(NamedTuple):
    """Places compare by their rank first. `loop` has the attributes of the loop around it."""

    rank: int
    path: str = ""
    line: int = 0
    function: str = ""
    loop: tuple[tuple[str, str], ...] = ()

    def describe(self) -> dict[str, Any]:
        """Return it as attributes."""
        _rank, path, line, function, loop = self
        if not path:
            return {}
        attributes = {"code.file.path": path, "code.line.number": line}
        if function:
            attributes["code.function.name"] = function
        if loop:
            attributes.update(loop)
        return attributes


Reader = Callable[[FrameType, "dict[str, Any]"], Optional[Place]]
"""Gets a frame, and may add attributes to the call. It returns the place that the frame runs."""

TEST_CALLERS: Final = ("pytest_pyfunc_call", "_callTestMethod")  # of pytest and unittest
NOWHERE: Final = Place(LIBRARY)
caller: Final[ContextVar[Place]] = ContextVar("spanproof.caller", default=NOWHERE)
made_at: Final[Notes[Place]] = Notes()  # by handler, if a line makes it of a library's class

_FILES_MAX: Final = 2**14
_SOURCE_BYTES_MAX: Final = 2**22
_PLAIN_LIBRARY: Final = LIBRARY, None
_readers: Final[dict[str, dict[str, Reader]]] = {}  # by the end of a path, and function
_files: Final[dict[str, tuple[int, dict[str, Reader] | None]]] = {}


def read_frames(file: str, *functions: str) -> Callable[[Reader], Reader]:
    """Return a decorator for the reader of these functions of an installed file."""

    def register(reader: Reader) -> Reader:
        _readers.setdefault(file, {}).update(dict.fromkeys(functions, reader))
        _files.clear()
        return reader

    return register


def walk_frames(frame: FrameType | None) -> Iterator[FrameType]:
    """Outwards, and on through the frames that wait for them."""
    while frame is not None:
        yield frame
        frame = frame.f_back or find_waiting_frame(frame)


def find_waiting_frame(last: FrameType) -> FrameType | None:
    """SQLAlchemy's asyncio extension queries in a greenlet, whose parent waits for it."""
    greenlet = getattr(sys.modules.get("greenlet"), "getcurrent", lambda: None)()
    if "sqlalchemy" not in get_module_name(type(greenlet)):
        return None
    first = frame = peek(greenlet, "parent", "gr_frame")
    while frame is not None and frame is not last:  # whether the walk has passed the parent already
        frame = frame.f_back
    # The first is left out: a driver that `greenlet_spawn` runs is a tool's.
    return first.f_back if first and frame is None else None


def find_caller(attributes: dict[str, Any], frame: FrameType | None = None) -> Place:
    """Return the place of the running code, or else that of the code that handed it over.

    Its rank is TOOL if a tool makes the call. The search begins at `frame`, if that is given.
    """
    best, sender, frame = NOWHERE, None, frame or sys._getframe(1)
    while frame is not None:  # as `walk_frames`, but this is the probe's hottest loop
        code = frame.f_code
        known = _files.get(code.co_filename) or _examine(code.co_filename)
        if known is not _PLAIN_LIBRARY:
            (rank, readers), place = known, None
            if readers and (reader := readers.get(code.co_name)):
                try:
                    place = reader(frame, attributes)
                except Exception as error:  # noqa: BLE001 - the call is recorded in any case
                    if switch_off(reader, error):
                        readers.pop(code.co_name, None)
            elif rank > LIBRARY:
                if rank == TOOL:
                    return Place(TOOL)
                break
            elif rank < best.rank:
                place = _locate_frame(frame, rank)
            if place is not None and place.rank < best.rank:
                best, sender = place, frame
                if place.rank == USER:
                    break
        frame = frame.f_back or find_waiting_frame(frame)
    if best.rank != USER and caller.get().rank < best.rank:
        return caller.get()
    if sender is None or "spanproof.orm.origin" in attributes:
        return best
    return Place(*best[:4], _describe_loop(sender, best.rank))


def _describe_loop(sender: FrameType, rank: int) -> tuple[tuple[str, str], ...]:
    """If the sender's function does not have the loop, the line that calls it is given too."""
    passed: list[FrameType] = []
    if not (loop := _find_loop(sender, rank, passed)):
        return ()
    places = {"spanproof.loop.line": loop}
    if passed:
        places["spanproof.loop.caller"] = _locate_frame(passed[1], rank) if passed[1:] else loop
    return tuple((key, f"{place.path}:{place.line}") for key, place in places.items())


def _find_loop(sender: FrameType, own_rank: int, passed: list[FrameType]) -> Place | None:
    """Return the innermost running loop of the program, and collect its frames within that."""
    ends_at_test = RunningTest.name and not is_test_code(sender.f_code.co_filename)
    for frame in walk_frames(sender):
        code = frame.f_code
        if (rank := rank_path(code.co_filename)) <= own_rank:
            if ends_at_test and is_test_code(code.co_filename):
                break
            if line := find_loop(code, frame.f_lasti):
                return _locate_frame(frame, rank, line)
            passed.append(frame)
        elif rank > LIBRARY:
            break
        elif code.co_name == "render" and "loopvars" in code.co_names:  # Django's `{% for %}`
            if find_loop(code, frame.f_lasti):
                read_node = _readers.get("django/template/base.py", {}).get("render_annotated")
                place = read_node(frame, {}) if read_node else None
                return place if place and place.rank <= own_rank else None
        elif code.co_name == "to_representation" and "iterable" in code.co_varnames:
            break  # REST framework loops over a list
    return None


def is_outside_jobs(frame: FrameType | None) -> bool:
    """Return whether this frame certainly runs for a tool, a fixture or a test's own line.

    This is a shortcut for the commonest cases in which `jobs.find_job` would find none.
    """
    has_only_libraries = True
    while frame is not None:
        code = frame.f_code
        known = _files.get(code.co_filename) or _examine(code.co_filename)
        if known is not _PLAIN_LIBRARY:
            rank, name = known[0], code.co_name
            if rank > LIBRARY:
                return rank == TOOL and name not in TEST_CALLERS
            if name.startswith("test"):
                return has_only_libraries and rank == USER and is_test_code(code.co_filename)
            if name == "refresh_from_db":  # its reader must run, to forget the object's origin
                break
            if rank < LIBRARY or name == "render_annotated":  # a template of Django
                has_only_libraries = False
        frame = frame.f_back
    return False


def rank_path(path: str) -> int:
    """As `rank_file`, but remembered."""
    return (_files.get(path) or _examine(path))[0]


def _examine(path: str) -> tuple[int, dict[str, Reader] | None]:
    if len(_files) >= _FILES_MAX:
        _files.clear()
    within = find_installed(path) or path.replace("\\", "/")
    readers = next((own for file, own in _readers.copy().items() if within.endswith(file)), None)
    rank = rank_file(path)
    if readers and rank == USER:  # a checkout of the library
        rank = LIBRARY
    known = _files[path] = (rank, readers) if readers or rank != LIBRARY else _PLAIN_LIBRARY
    return known


def _locate_frame(frame: FrameType, rank: int, line: int = 0) -> Place:
    """Jinja compiles a template to Python, under the template's own path."""
    code, line = frame.f_code, line or frame.f_lineno or 0
    if (template := frame.f_globals.get("__jinja_template__")) is not None:
        lines = read_text(peek(template, "_debug_info"))
        return Place(rank, code.co_filename, _find_template_line(lines, line))
    return Place(rank, code.co_filename, line, getattr(code, "co_qualname", code.co_name))


def locate_caller(frame: FrameType) -> Place:
    return _locate_frame(frame, USER)


@lru_cache(1024)
def _find_template_line(lines: str, compiled: int) -> int:
    """`lines` is like "1=12&3=17": line 3 of the template begins at line 17 of its code."""
    pairs = (pair.split("=") for pair in reversed(lines.split("&")) if pair)
    return next((int(own) for own, start in pairs if int(start) <= compiled), 1)


def locate_definition(handler: Any) -> Place:
    """Return the first line of a function or class, if it is the user's or an application's."""
    if place := made_at.get(handler):
        return place
    for _ in range(20):  # decorators, methods and partial functions
        if (inner := peek_first(handler, "__func__", "__wrapped__", "func")) is None:
            break
        handler = inner
    if is_a(code := peek(handler, "__code__"), CodeType):
        path, line = code.co_filename, code.co_firstlineno
        name = read_text(peek(handler, "__qualname__"))
    else:
        kind = handler if is_a(handler, type) else type(handler)
        path = read_text(peek(sys.modules.get(get_module_name(kind)), "__file__")) or "<unknown>"
        line, name = _find_class(path, get_class_name(kind)), get_qualified_name(kind)
    rank = rank_path(path)
    return Place(rank, path, line, name) if line and rank <= APPLICATION else NOWHERE


@lru_cache(1024)
def _find_class(path: str, name: str) -> int:
    """Classes know their line only since Python 3.13. A test may have replaced `open`."""
    try:
        file = Held.open(path, os.O_RDONLY)
        try:
            source = Held.read(file, _SOURCE_BYTES_MAX)
        finally:
            Held.close(file)
    except OSError as error:
        if is_from_signal_handler(error):
            raise
        return 0
    starts = (f"class {name}(".encode(), f"class {name}:".encode())
    lines = enumerate(source.splitlines(), 1)
    return next((number for number, line in lines if line.lstrip().startswith(starts)), 0)
