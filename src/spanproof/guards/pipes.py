"""Standard input and other pipes can be read only once: this lets a command look at them first.

Whoever reads a command's input from something that may be a pipe opens it with `open_input`.
"""

from __future__ import annotations

import sys
from contextlib import AbstractContextManager, ExitStack, nullcontext
from io import BufferedReader, BytesIO, RawIOBase
from pathlib import Path
from typing import IO, Any, Final

_substitutes: Final[dict[str, IO[bytes]]] = {}


def open_input(path: str) -> AbstractContextManager[IO[bytes]]:
    """Standard input for "-", which stays open. Raises OSError and ValueError."""
    if path in _substitutes:
        return nullcontext(_substitutes[path])
    return nullcontext(sys.stdin.buffer) if path == "-" else Path(path).open("rb")


def substitute(path: str, file: IO[bytes], stack: ExitStack) -> None:
    """Until the stack is closed, whoever opens the path reads this file."""
    _substitutes[path] = file
    stack.callback(_substitutes.pop, path, None)


def peek(path: str, n_bytes: int, stack: ExitStack) -> bytes:
    """The first bytes, which can be read again until the stack is closed.

    Raises OSError and ValueError.
    """
    pipe = stack.enter_context(open_input(path))
    head = pipe.read(n_bytes)
    has_ended = len(head) < n_bytes  # a terminal would wait for a second Ctrl-D
    substitute(path, BytesIO(head) if has_ended else BufferedReader(_Resumed(head, pipe)), stack)
    return head


class _Resumed(RawIOBase):
    """What was read from a pipe, and then the rest of it."""

    def __init__(self, head: bytes, pipe: Any) -> None:
        self._head, self._pipe = BytesIO(head), pipe

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._head.readinto(buffer) or self._pipe.readinto(buffer)
