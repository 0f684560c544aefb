"""Stacks of threads and coroutines that others run: whose frames they are, and what they call.

Decides which frame is shown as the place of a wait. Reads no source and no values.
"""

from __future__ import annotations

import dis
import os
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import takewhile
from types import CodeType, FrameType
from typing import Any, Final

from spanproof.runtime.tracebacks import is_ours

Stack = Sequence[FrameType]  # innermost first

FRAMES_MAX: Final = 48
_STANDARD: Final = (os.path.dirname(os.__file__) + os.sep, "<frozen ")  # noqa: PTH120 - a prefix
_BEGINS_WORKER: Final = "BaseProcess._bootstrap"
_INSTALLED: Final = ("site-packages", "dist-packages")
_NAMES: Final = ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL", "LOAD_NAME", "LOAD_DEREF", "LOAD_FAST")


def of_thread(frame: FrameType | None) -> list[FrameType]:
    """From its innermost frame; of a forked worker without those that its parent was in."""
    frames = []
    while frame is not None:
        frames.append(frame)
        frame = None if frame.f_code.co_qualname == _BEGINS_WORKER else frame.f_back
    return frames


def of_coroutine(coroutine: Any) -> list[FrameType]:
    """Of one that is suspended, and all that it awaits in turn."""
    frames = []
    while frame := getattr(coroutine, "cr_frame", None) or getattr(coroutine, "gi_frame", None):
        frames.append(frame)
        coroutine = getattr(coroutine, "cr_await", None) or getattr(coroutine, "gi_yieldfrom", None)
    return frames[::-1]


def called(frame: FrameType) -> str:
    """`module.Class.function`."""
    return f"{frame.f_globals.get('__name__')}.{frame.f_code.co_qualname}"


def _is_installed(frame: FrameType) -> bool:
    return any(folder in frame.f_code.co_filename for folder in _INSTALLED)


def _is_machinery(frame: FrameType) -> bool:
    """The standard library's, or ours."""
    standard = frame.f_code.co_filename.startswith(_STANDARD) and not _is_installed(frame)
    return standard or is_ours(frame.f_globals)


def machinery(stack: Stack) -> list[FrameType]:
    """The frames within the last call of the program, or of one of its libraries."""
    return list(takewhile(_is_machinery, stack))


def place(stack: Stack) -> FrameType | None:
    """The innermost frame of the program itself; else of a library; None without either."""
    theirs = [frame for frame in stack if not _is_machinery(frame)]
    return next(
        (frame for frame in theirs if not _is_installed(frame)), theirs[0] if theirs else None
    )


def text(stack: Stack) -> str:
    """A line a frame, `file:line in function`, without ours and those that start us."""
    return "\n".join(list(_lines(stack))[:FRAMES_MAX])


def _lines(stack: Stack) -> Iterator[str]:
    for frame in stack:
        code = frame.f_code
        if not is_ours(frame.f_globals) and frame.f_globals.get("__name__") != "runpy":
            yield f"{code.co_filename}:{frame.f_lineno} in {code.co_qualname}"


def callee(frame: FrameType) -> str:
    """The name by which the frame calls what it is in; "" where it is in no call."""
    return _callee(frame.f_code, frame.f_lasti)


@lru_cache(maxsize=1024)
def _callee(code: CodeType, offset: int) -> str:
    """Functions written in C have no frame. The last name that was loaded at the very spot where
    the call begins is theirs: `recv` of `self.socket.recv(size)`."""
    before = list(takewhile(lambda step: step.offset <= offset, dis.get_instructions(code)))
    if not before or "CALL" not in before[-1].opname or not (call := before[-1].positions):
        return ""
    for step in reversed(before):
        at = step.positions
        there = at and (at.lineno, at.col_offset) == (call.lineno, call.col_offset)
        if there and step.opname.startswith(_NAMES):
            return str(step.argval[0] if isinstance(step.argval, tuple) else step.argval)
    return ""
