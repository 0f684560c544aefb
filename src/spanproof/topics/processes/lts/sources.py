"""Models as text: how their files are read, and how a mistake in one is placed."""

from __future__ import annotations

from typing import NamedTuple

from spanproof.errors import TraceError
from spanproof.guards.reading import read_bounded
from spanproof.guards.text import decode, hint_at_encoding


class ModelError(TraceError):
    """A model or a formula is wrong; its `place` is LINE:COLUMN."""


class Source(NamedTuple):
    """A text, and the name that errors give it."""

    path: str
    text: str

    def line(self, offset: int) -> int:
        return self.text.count("\n", 0, offset) + 1

    def error(self, offset: int, found: str, hint: str = "") -> ModelError:
        """The mistake at a character of the text."""
        column = offset - self.text.rfind("\n", 0, offset)
        hint = hint_at_encoding(self.text, self.line(offset)) or hint
        return ModelError(found, f"{self.line(offset)}:{column}", hint, self.path)


def read_source(path: str) -> Source:
    """A file ("-": standard input), as `decoded`. Raises TraceError."""
    try:
        return Source(path, decoded(read_bounded(path)))
    except (OSError, ValueError) as error:
        found = getattr(error, "strerror", None) or str(error)
        raise ModelError(found, hint="check the path", path=path) from None


def decoded(data: bytes) -> str:
    """The text, in which every line ends in a line feed."""
    return decode(data).replace("\r\n", "\n").replace("\r", "\n")
