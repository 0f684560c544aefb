"""How every command answers: a table of forms, from which one is picked and written.

A command builds an `Answer`, and `Output.write` does the rest. Neither knows argparse, so anything
that can name a format can use them.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO, Final, NamedTuple

from spanproof.cli import terminal
from spanproof.errors import UsageError

if TYPE_CHECKING:
    from rich.console import Console

EXTENSIONS: Final = {
    ".json": "json", ".ndjson": "ndjson", ".svg": "svg", ".dot": "dot", ".gv": "dot",
    ".sarif": "sarif", ".xml": "junit", ".html": "html", ".htm": "html", ".edn": "edn",
    ".aut": "aut", ".parquet": "parquet",
    ".txt": "text", ".text": "text", ".log": "text", ".md": "text",
}  # fmt: skip


class Styled(NamedTuple):
    """Text with colours. `plain` is for a pipe or a file, where it saves loading rich."""

    draw: Callable[[Console], None]
    plain: Callable[[], str] | None = None


class Binary(NamedTuple):
    """Data that is written unchanged: neither escaped nor wrapped."""

    write: Callable[[BinaryIO], object]


Content = str | Iterator[str] | dict[str, Any] | Styled | Binary
"""A string; strings that are written as they are produced; a JSON object; or one of the above."""

Forms = Mapping[str, Callable[[], Content]]


class Answer(NamedTuple):
    """What a command has found.

    forms     by format, a function that makes the content; only the chosen one is called
    status    the exit status
    summary   the verdict in a few words, for the message "SUMMARY; wrote FILE: CONTENTS"
    contents  what the file holds, for the same message
    endless   the content may never end, so a file is written in place instead of replaced

    A status or summary that depends on streamed content is a function, called after writing.
    """

    forms: Forms
    status: int | Callable[[], int] = 0
    summary: str | Callable[[], str] = ""
    contents: str = ""
    endless: bool = False


class Output(NamedTuple):
    """Where an answer goes ("-" is standard output), and in which format."""

    format: str = "text"
    path: str = "-"
    color: str = "auto"
    quiet: bool = False

    def write(self, answer: Answer) -> int:
        """Write the answer's form for this format, and return the exit status."""
        content = answer.forms[self.format]()
        if isinstance(content, Styled):
            self._write_styled(content)
        elif isinstance(content, Binary):
            with self._open() as file:
                content.write(file)
        else:
            text = as_json(content) if isinstance(content, dict) else content
            self._write_text(iter([text]) if isinstance(text, str) else text, answer.endless)
        if self.path != "-":
            summary = answer.summary() if callable(answer.summary) else answer.summary
            written = ": ".join(filter(None, (f"wrote {self.path}", answer.contents)))
            self.inform("; ".join(filter(None, (summary, written))))
        return answer.status() if callable(answer.status) else answer.status

    def inform(self, message: str) -> None:
        """Write a status message to standard error, unless the output is quiet."""
        if not self.quiet:
            sys.stderr.write(f"{message}\n")

    def width(self, default: int) -> int:
        """The width of the terminal if the answer goes to one, else the default."""
        from shutil import get_terminal_size

        return get_terminal_size().columns if self.path == "-" and sys.stdout.isatty() else default

    def _write_text(self, parts: Iterator[str], in_place: bool = False) -> None:
        from spanproof.findings.printable import inert

        if self.path == "-":
            for part in parts:
                _print(inert(part), for_people=self.format == "text")
            return
        first = list(islice(parts, 1))  # an older file stays if there is nothing to write
        with Path(self.path).open("wb") if in_place else self._open() as file:
            for part in chain(first, parts):
                file.write(inert(part).encode())
                file.flush()

    def _write_styled(self, text: Styled) -> None:
        from io import StringIO

        is_plain = self.color != "always" and (self.path != "-" or terminal.is_plain())
        if text.plain and is_plain:
            self._write_text(iter([text.plain()]))
        elif self.path == "-":
            text.draw(terminal.console(self.color))
        else:
            text.draw(terminal.console(self.color, captured := StringIO()))
            with self._open() as file:
                file.write(captured.getvalue().encode())

    def _open(self) -> AbstractContextManager[BinaryIO]:
        from spanproof.recording.output import written

        return written(self.path)


def _print(text: str, *, for_people: bool) -> None:
    """Text for people fits the terminal and its encoding; every other format is UTF-8."""
    if for_people or not hasattr(sys.stdout, "buffer"):
        sys.stdout.write(terminal.fitting(text))
    else:
        sys.stdout.buffer.write(text.encode())
    sys.stdout.flush()


def format_of(path: str, formats: Sequence[str]) -> str:
    """The format that the file's extension names; without one, the first. Raises UsageError."""
    extension = Path(path).suffix.lower()
    found = EXTENSIONS.get(extension) if extension else formats[0]
    if found is None or found not in formats:
        raise UsageError(
            f"{path}: this command cannot write {extension} files",
            f"use another extension, or --format {'|'.join(formats)}",
        )
    return found


def as_json(value: object, *, indent: int | None = 2) -> str:
    """The value as a JSON document; with `indent=None`, as one line."""
    from spanproof.drawing.json_text import written

    return written(value, indent=indent, hides=False)


def as_json_lines(values: Iterable[object]) -> Iterator[str]:
    return (as_json(value, indent=None) for value in values)


def as_text(lines: Iterable[str], length_max: int | None = None) -> str:
    """Lines that may hold text from the input, each made safe to show and cut to the length."""
    from spanproof.findings.printable import printable

    return "".join(f"{printable(line, length_max or len(line))}\n" for line in lines)
