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

from .files import APPLICATION, LIBRARY, TOOL, USER, find_installed, rank_file
from .guard import switch_off
from .objects import (
    get_class_name,
    get_module_name,
    get_qualified_name,
    is_a,
    peek,
    peek_first,
    read_text,
)
from .system import Held, is_from_signal_handler


class Place(NamedTuple):
    """Places compare by their rank first."""

    rank: int
    path: str = ""
    line: int = 0
    function: str = ""

    def describe(self) -> dict[str, Any]:
        """Return it as attributes."""
        if not self.path:
            return {}
        named = {"code.function.name": self.function} if self.function else {}
        return {"code.file.path": self.path, "code.line.number": self.line, **named}


Reader = Callable[[FrameType, "dict[str, Any]"], Optional[Place]]
"""Gets a frame, and may add attributes to the call. It returns the place that the frame runs."""

NOWHERE: Final = Place(LIBRARY)
caller: Final[ContextVar[Place]] = ContextVar("spanproof.caller", default=NOWHERE)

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
        frame = frame.f_back or _find_waiting_frame(frame)


def _find_waiting_frame(last: FrameType) -> FrameType | None:
    """SQLAlchemy's asyncio extension queries in a greenlet, whose parent waits for it."""
    greenlet = getattr(sys.modules.get("greenlet"), "getcurrent", lambda: None)()
    if "sqlalchemy" not in get_module_name(type(greenlet)):
        return None
    first = frame = peek(greenlet, "parent", "gr_frame")
    while frame is not None and frame is not last:  # whether the walk has passed the parent already
        frame = frame.f_back
    # The first is left out: a driver that `greenlet_spawn` runs is a tool's.
    return first.f_back if first and frame is None else None


def find_caller(attributes: dict[str, Any], n_skipped: int = 1) -> Place:
    """Return the place of the running code, or else that of the code that handed it over.

    Its rank is TOOL if a tool makes the call. `n_skipped` frames are known to be the probe's.
    """
    best = NOWHERE
    frame: FrameType | None = sys._getframe(n_skipped)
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
            if place is not None and place.rank < best.rank and (best := place).rank == USER:
                return best
        frame = frame.f_back or _find_waiting_frame(frame)
    return caller.get() if caller.get().rank < best.rank else best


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


def _locate_frame(frame: FrameType, rank: int) -> Place:
    """Jinja compiles a template to Python, under the template's own path."""
    code, line = frame.f_code, frame.f_lineno or 0
    if (template := frame.f_globals.get("__jinja_template__")) is not None:
        lines = read_text(peek(template, "_debug_info"))
        return Place(rank, code.co_filename, _find_template_line(lines, line))
    return Place(rank, code.co_filename, line, getattr(code, "co_qualname", code.co_name))


@lru_cache(1024)
def _find_template_line(lines: str, compiled: int) -> int:
    """`lines` is like "1=12&3=17": line 3 of the template begins at line 17 of its code."""
    pairs = (pair.split("=") for pair in reversed(lines.split("&")) if pair)
    return next((int(own) for own, start in pairs if int(start) <= compiled), 1)


def locate_definition(handler: Any) -> Place:
    """Return the first line of a function or class, if it is the user's or an application's."""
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
