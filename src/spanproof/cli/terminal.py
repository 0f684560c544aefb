"""The console that text goes to: a terminal, or a pipe that may close."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, NoReturn

if TYPE_CHECKING:
    from rich.console import Console


def console() -> Console:
    """Standard output as rich writes to it; plain where it is no terminal."""
    from rich.console import Console

    class _Console(Console):
        """Leaves a closed pipe to the one who knows the exit status."""

        def on_broken_pipe(self) -> NoReturn:
            raise BrokenPipeError

    return _Console(file=sys.stdout)


def fitting(text: str) -> str:
    """Text for standard output: folded to its width if that is a terminal, else unchanged."""
    if not sys.stdout.isatty():
        return text
    from shutil import get_terminal_size

    from spanproof.drawing.tables import folded

    return folded(text, get_terminal_size().columns)


def complain(text: str) -> None:
    """Write to standard error: folded to its width if that is a terminal, else unchanged."""
    if sys.stderr.isatty():
        from spanproof.drawing.tables import folded

        asked = os.environ.get("COLUMNS", "")
        with suppress(OSError):  # shutil would measure standard output, which may be a pipe
            width = int(asked) if asked.isdecimal() else 0
            text = folded(text, width or os.get_terminal_size(sys.stderr.fileno()).columns or 80)
    sys.stderr.write(text)


def is_plain() -> bool:
    """Whether the console would surely write plain text, so that it need not be loaded."""
    return not (sys.stdout.isatty() or {"FORCE_COLOR", "TTY_COMPATIBLE"} & os.environ.keys())


def speaks_unicode() -> bool:
    """Whether standard output can say the characters of a drawing."""
    try:
        "█▏·µ…✗┃┌╌▶".encode(sys.stdout.encoding or "ascii")
    except (UnicodeEncodeError, LookupError):
        return False
    return True
