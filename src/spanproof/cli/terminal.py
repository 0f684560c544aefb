"""The console that text goes to: a terminal, or a pipe that may close."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NoReturn, TextIO

if TYPE_CHECKING:
    from rich.console import Console
    from rich.segment import Segment


class Inert:
    """A standard stream during a command: no text that is written to it controls the terminal."""

    def __init__(self, stream: TextIO) -> None:
        self.stream = stream

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)

    def write(self, text: str) -> int:
        if text.replace("\n", "").isprintable():  # so that --help loads nothing more
            return self.stream.write(text)
        from spanproof.findings.printable import inert

        return self.stream.write(inert(text))

    def flush(self) -> None:
        self.stream.flush()


def unfiltered(stream: TextIO | Inert) -> TextIO:
    """The stream for those who may write colours."""
    return stream.stream if isinstance(stream, Inert) else stream


def console(color: str = "auto", file: TextIO | None = None) -> Console:
    """Standard output, or the file, as rich writes to it. With "auto", a terminal gets colours."""
    from rich.console import Console

    from spanproof.drawing.characters import WIDTH_PIPED
    from spanproof.findings.printable import inert

    class _Console(Console):
        """Writes no escapes but its own; leaves a closed pipe to who knows the exit status."""

        def on_broken_pipe(self) -> NoReturn:
            raise BrokenPipeError

        def render(self, *what: Any, **how: Any) -> Iterator[Segment]:
            for part in super().render(*what, **how):
                yield part if part.control else part._replace(text=inert(part.text))

    settings: dict[str, Any] = {"file": unfiltered(sys.stdout)}
    if file is not None:
        settings = {"file": file, "width": WIDTH_PIPED, "force_terminal": False}
    if color != "auto":
        settings |= {"color_system": "standard" if color == "always" else None, "no_color": False}
    return _Console(**settings)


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

        text = folded(text, measure_errors())
    Inert(sys.stderr).write(text)


def measure_errors() -> int:
    """The width of standard error. shutil would measure standard output, which may be a pipe."""
    asked = os.environ.get("COLUMNS", "")
    width = int(asked) if asked.isdecimal() else 0
    with suppress(OSError):
        width = width or os.get_terminal_size(sys.stderr.fileno()).columns
    return width or 80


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
