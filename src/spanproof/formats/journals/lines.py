"""A log's lines, and the JSON record on each: behind a prefix too, or all in one array."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final, TypeVar

import msgspec

from spanproof.errors import TraceError
from spanproof.formats.journals.messages import message_of
from spanproof.formats.journals.panics import Panics
from spanproof.formats.source import Source
from spanproof.guards.text import ERRORS
from spanproof.journal import Journal, Writer
from spanproof.vocabulary.consensus import Kind

T = TypeVar("T")
_AGAIN: Final = "--keep-going checks the other lines"
_ESCAPE: Final = re.compile(rb"\x1b\[[0-9;]{0,32}[mK]")  # colours, and "erase the line"
_SHOWN: Final = 80  # characters of a line that cannot be read


class Lines:
    """One log. A reader reports each line that gives no event: `skip` for somebody else's, `miss`
    for one that looks like an event, `broken` for one that surely is."""

    def __init__(self, source: Source, *, keep_going: bool) -> None:
        self.text = source.data.tobytes()
        self.text = _ESCAPE.sub(b"", self.text) if b"\x1b" in self.text else self.text
        self.notes: Counter[str] = source.notes
        self._left_out = source.left_out if keep_going else None
        self.panics = Panics()
        self._missed: list[tuple[int, str]] = []
        self._record = b""

    def __iter__(self) -> Iterator[tuple[int, str]]:
        """(number from 1, line) of those that are not blank."""
        for number, line in enumerate(self.text.splitlines(), 1):
            if said := line.decode(errors=ERRORS).strip():
                yield number, said

    def records(
        self, shape: type[T], marks: tuple[bytes, ...], signs: bytes
    ) -> Iterator[tuple[int, T]]:
        """(number, record) of each line with one of the `marks`. Any other line is somebody
        else's, unless the regular expression `signs` is found in it, or it is JSON cut short."""
        decode, has_signs = msgspec.json.Decoder(shape, strict=False).decode, re.compile(signs)
        for number, line in enumerate(self._items(), 1):
            if any(map(line.__contains__, marks)):
                self._record = line if line[0] == 123 else line[max(line.find(b"{"), 0) :]
                try:
                    yield number, decode(self._record)
                except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
                    self.broken(number, str(error))
            elif text := line.decode(errors=ERRORS).strip():
                if text[0] == "{" and text[-1] != "}":
                    self.broken(number, "the JSON record does not end on its line")
                elif has_signs.search(line) or ('{"' in text and "}" not in text):
                    self.miss(number, text)
                else:
                    self.skip(number, text)

    @property
    def record(self) -> str:
        """The text of the record that `records` gave last."""
        return self._record.decode(errors=ERRORS)

    def _items(self) -> list[bytes]:
        if self.text.lstrip()[:1] == b"[":
            try:
                items = msgspec.json.decode(self.text, type=list[msgspec.Raw])
            except (msgspec.DecodeError, RecursionError):  # a prefix such as [12:00:01]
                return self.text.splitlines()
            return [bytes(item) for item in items]
        return self.text.splitlines()

    def broken(self, number: int, found: Any, hint: str = _AGAIN) -> None:
        if self._left_out is None:
            raise TraceError(f"{found!s:.300}", f"line {number}", hint)
        self._left_out.append(TraceError(f"{found!s:.300}", f"line {number}"))
        self._missed.append((number, str(found)[:_SHOWN]))

    def skip(self, number: int, line: str) -> None:
        if not self.panics.read(message_of(number, line)):
            self.notes["other_lines"] += 1

    def miss(self, number: int, line: str) -> None:
        self.notes["unread_lines"] += 1
        self._missed.append((number, line if len(line) <= _SHOWN else f"…{line[-_SHOWN:]}"))

    def list_missed(self) -> list[tuple[int, str]]:
        """Return each line that could not be read, with the value of its `events_missing`."""
        return [(number, f"line {number}: {text}") for number, text in sorted(self._missed)]

    def finish(
        self,
        writer: Writer,
        n_records: int,
        declared: frozenset[Kind],
        doubts: Mapping[Kind, str] | None = None,
        **about: Any,
    ) -> Journal:
        """The journal of these events, of the panics in skipped lines, and of the missed lines."""
        for panic in self.panics.found:
            if panic.of_library:
                writer.add(Kind.PANICKED, None, {"error": panic.error}, panic.message.line)
        for number, value in self.list_missed():
            writer.add(Kind.EVENTS_MISSING, None, {"value": value}, number)
        other = self.panics.describe_others()
        at_lines = {Kind.PANICKED: other} if other else {}
        doubts = {**(doubts or {}), **at_lines}
        return writer.journal(
            n_records,
            declared=declared,
            doubts=doubts,
            doubts_at_lines=frozenset(at_lines),
            from_log=True,
            **about,
        )


def seconds_ns(seconds: Any) -> int:
    """A time in seconds as nanoseconds; 0 for anything else."""
    return int(seconds * 1e9) if type(seconds) in (int, float) and 0 < seconds < 9e9 else 0
