"""A text as a stream of tokens, for small recursive-descent parsers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import cached_property
from typing import Final, TypeVar

from spanproof.errors import TraceError
from spanproof.findings.printable import printable
from spanproof.guards.repeats import repeat_possessively
from spanproof.topics.processes.lts.sources import ModelError, Source
from spanproof.topics.processes.lts.typeset import (
    BEYOND_ASCII,
    SYMBOLS,
    Name,
    described,
    read_name,
    unaccented,
)

T = TypeVar("T")
NESTING_MAX: Final = 100
NEW: Final = "ν"
OPEN_NEW: Final = "(ν"  # of (νx)P, and not of (νx.P)
_NAMES: Final = repeat_possessively(rf"[A-Za-z0-9_'\s,]++|{BEYOND_ASCII}")
RESTRICTION: Final = rf"\(\s*(?:[ν𝜈]|new\b)(?={_NAMES}\))|[ν𝜈]"
_NAME: Final = re.compile(rf"'?(?:\w|{BEYOND_ASCII})")


class Tokens:
    """Group 1 of `pattern` is a token; a match without it is a comment. The last token is "".

    `next` is spelt as in ASCII and without bars, and `barred` is as in `typeset.Name`.
    """

    def __init__(
        self, source: Source, pattern: re.Pattern[str], symbols: Mapping[str, str] = SYMBOLS
    ) -> None:
        self.source, self._pattern, self._symbols = source, pattern, symbols
        self._matches = (match for match in pattern.finditer(source.text) if match[1])
        self._nesting = 0
        self.next, self.written, self.offset, self.barred = "", "", 0, 0
        self.take()

    def take(self) -> str:
        taken, match = self.next, next(self._matches, None)
        end = self.offset + len(self.written)
        self.written, self.offset = (match[1], match.start(1)) if match else ("", end)
        self.next, self.barred = self._read(self.written, self.offset)
        plain = self.next if self.next.isascii() else unaccented(self.next)
        if plain != self.next and plain in self._used:
            hint = f"rename it, or write the co-name with a bar: {plain[:1]}\u0304{plain[1:]}"
            found = f"{self.next} and {plain} differ only by an accent"
            raise self.source.error(self.offset, found, hint)
        return taken

    def _read(self, written: str, offset: int) -> Name:
        if written[:1] == "(" and written != "(":
            return Name(OPEN_NEW, 0)
        if written in (NEW, "𝜈"):
            return Name(NEW, 0)
        if written in self._symbols or written.isascii() or not _NAME.match(written):
            return Name(self._symbols.get(written, written), 0)
        try:
            return read_name(written)
        except TraceError as error:
            raise self.source.error(offset, error.found, error.hint) from None

    @cached_property
    def _used(self) -> set[str]:
        """The names of the text, except where they follow ν; x̄y counts as x and y too."""
        used, before = set[str](), ""
        for match in filter(lambda match: match[1], self._pattern.finditer(self.source.text)):
            name, barred = self._read(match[1], match.start(1))
            if before not in (NEW, OPEN_NEW):
                used |= {name, name[:barred], name[barred:]}
            before = name
        return used

    def restricted(self, name: Callable[[], str]) -> list[str]:
        """The names of `(νx, y)`, `(ν x y)`, `νx.` or `νx`, which is next."""
        enclosed = self.take() == OPEN_NEW
        if len(self.next) > 1 and self.next not in self._used and self._used >= set(self.next):
            hint = f"separate names by commas: (ν{', '.join(self.next)})"
            raise self.source.error(self.offset, f"the name {self.next} is not used", hint)
        names = self.separated(",", name)
        while enclosed and not self.skip(")"):
            names += self.separated(",", name)
        self.skip(".")
        return names

    def skip(self, token: str) -> bool:
        """Take the next token if it is this one."""
        return self.next == token and not self.barred and bool(self.take())

    def expect(self, token: str, hint: str = "") -> None:
        if not self.skip(token):
            raise self.unexpected(f"`{token}`", hint)

    def separated(self, separator: str, item: Callable[[], T]) -> list[T]:
        """One item or more."""
        items = [item()]
        while self.skip(separator):
            items.append(item())
        return items

    @contextmanager
    def parenthesised(self) -> Iterator[None]:
        if self._nesting == NESTING_MAX:
            raise self.source.error(
                self.offset,
                f"more than {NESTING_MAX} nested parentheses",
                "move a part into a definition",
            )
        self.expect("(")
        self._nesting += 1
        yield
        self._nesting -= 1
        self.expect(")")

    def unexpected(self, expected: str, hint: str = "") -> ModelError:
        found = f"`{printable(self.written, 40)}`" if self.next else "the end of the input"
        if len(self.next) == 1 and not self.next.isascii():
            found += f", {described(self.next)}"
        return self.source.error(self.offset, f"expected {expected}, found {found}", hint)
