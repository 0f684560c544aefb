"""Where in the program a traced operation stands: the caller's file and line, or its stack.

Decides which frames are the program's: those of the standard library's synchronisation and of
our own runtime are not, since nobody looks for a mistake there.
"""

from __future__ import annotations

import sys
from traceback import walk_tb
from types import CodeType, FrameType
from typing import Final

__all__ = ["FRAMES_MAX", "Place", "place", "raised_at", "stack"]

Place = tuple[str, int]

FRAMES_MAX: Final = 32
_OURS: Final = ("spanproof.runtime.", "spanproof.framework.")
_HANDS_ON: Final = frozenset(
    {"concurrent.futures._base", "sched", "spanproof.runtime.locks.signals"}
)
# Packages whose frames only lead to the program's.
_PASSED_OVER: Final = frozenset(
    {
        "_frozen_importlib",
        "_frozen_importlib_external",
        "asyncio",
        "concurrent",
        "contextlib",
        "importlib",
        "queue",
        "threading",
    }
)


def place() -> Place:
    """File and line of the innermost frame that is the program's; ("", 0) where none is."""
    frame = _program(sys._getframe(1))  # noqa: SLF001 - as `inspect` does, without its cost
    return (frame.f_code.co_filename, frame.f_lineno) if frame else ("", 0)


def raised_at(error: BaseException) -> str:
    """`file:line` of the innermost frame of the program that the error has passed; else ""."""
    lines = [at for at in walk_tb(error.__traceback__) if _program(at[0]) is at[0]]
    return f"{lines[-1][0].f_code.co_filename}:{lines[-1][1]}" if lines else ""


def hands_on() -> bool:
    """Whether the lock that is being made protects what one task leaves there for another, and
    the program does not see: the state of a future, or who has come to a barrier."""
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001
    while frame is not None:
        module = str(frame.f_globals.get("__name__"))
        if module in _HANDS_ON:
            return True
        if module != "threading" and not module.startswith(_OURS):
            return False
        frame = frame.f_back
    return False


def is_awaited() -> bool:
    """Whether the wait that begins is one of `aio`: no cancellation ends one that blocks."""
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001
    while frame is not None and _program(frame) is not frame:
        module = str(frame.f_globals.get("__name__"))
        if module.startswith(("spanproof.runtime.aio.", "spanproof.runtime.locks.")):
            return module.startswith("spanproof.runtime.aio.")
        frame = frame.f_back
    return False


def stack() -> str:
    """The program's frames, innermost first, a line each: `file:line in function`.

    At most FRAMES_MAX; no source text, which would have to be read from disk.
    """
    lines: list[str] = []
    frame = _program(sys._getframe(1))  # noqa: SLF001
    while frame is not None and len(lines) < FRAMES_MAX:
        code = frame.f_code
        lines.append(f"{code.co_filename}:{frame.f_lineno} in {code.co_qualname}")
        frame = _program(frame.f_back)
    return "\n".join(lines)


_ours: Final[dict[int, CodeType]] = {}  # by id, functions known not to be the program's


def _program(frame: FrameType | None) -> FrameType | None:
    while frame is not None:
        code = frame.f_code
        if id(code) not in _ours:  # to hash it takes longer than all else here
            module = str(frame.f_globals.get("__name__"))
            if module.partition(".")[0] not in _PASSED_OVER and not module.startswith(_OURS):
                return frame
            _ours[id(code)] = code
        frame = frame.f_back
    return None
