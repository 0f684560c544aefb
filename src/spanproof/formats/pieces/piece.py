"""A piece of a file that a reader takes as if it were a file, and its errors placed in the file."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import accumulate
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import TraceError, copy_error
from spanproof.formats.incomplete import IncompleteError
from spanproof.formats.left_out_bytes import LeftOutBytesError, report_left_out

_LINE: Final = re.compile(r"(?:^|(?<= at or before ))line (\d+)")
_BYTE: Final = re.compile(r"byte (\d+)")
_INDEX: Final = re.compile(r"\[(\d+)\]")


class Segment(NamedTuple):
    """Bytes, and the offset in the file that they stand at or stand for."""

    offset: int
    data: bytes


class Line(NamedTuple):
    """A line that is cut into pieces. `separator` stands between its number and a path."""

    number: int
    offset: int
    separator: str


@dataclass(slots=True, kw_only=True)
class Piece:
    """Whole lines, or some items of a list within copies of the messages or objects around them.

    - `anchors`: (offset in `data`, offset in the file), ascending.
    - `lines_before`: what to add to the number of a line, if it has whole lines.
    - `path`: the keys that lead to the items; for a list, the index of the first item in `data`.
    - `repeated`: a document of what an earlier piece had too, and must not be counted again.
    """

    data: Bytes
    anchors: list[tuple[int, int]]
    lines_before: int | None = None
    line: Line | None = None
    path: tuple[str | int, ...] = ()
    repeated: bytes = b""

    @classmethod
    def of(cls, segments: Iterable[Segment], **others: Any) -> Piece:
        offsets, parts = zip(*segments, strict=True)
        anchors = list(zip(accumulate(map(len, parts), initial=0), offsets, strict=False))
        return cls(data=np.frombuffer(b"".join(parts), np.uint8), anchors=anchors, **others)

    def take(self) -> Bytes:
        """The bytes, which the piece lets go of."""
        data, self.data = self.data, np.zeros(0, np.uint8)
        return data

    def place(self, error: TraceError) -> TraceError:
        """An error of its reader, as the reader of the whole file would have placed it."""
        if isinstance(error, LeftOutBytesError):
            begin, end = self._locate(error.begin), self._locate(error.end)
            error = report_left_out(error.cause, begin, end, error.place)
        place = error.place
        if byte := _BYTE.fullmatch(place):
            place = f"byte {self._locate(int(byte[1]))}"
        elif self.lines_before is not None:
            return shift_lines(error, self.lines_before)
        else:
            place = self._shift_indices(place)
        return place_in_line(copy_error(error, place=place, path=""), self.line)

    def _locate(self, offset: int) -> int:
        own, in_file = self.anchors[bisect_right(self.anchors, (offset, 2**63)) - 1]
        return in_file + offset - own

    def _shift_indices(self, place: str) -> str:
        done = ""
        for step in self.path:
            pattern = re.compile(rf"\.?{re.escape(step)}\b") if isinstance(step, str) else _INDEX
            if not (found := pattern.match(place)):
                break
            done += found[0] if isinstance(step, str) else f"[{int(found[1]) + step}]"
            place = place[found.end() :]
        return done + place


def place_in_line(error: TraceError, line: Line | None) -> TraceError:
    """An error that is placed by its byte in the file or by a path, placed within a line."""
    if line is None:
        return error
    if not error.place:
        is_of_line = isinstance(error, IncompleteError)
        return copy_error(error, place=f"line {line.number}", path="") if is_of_line else error
    byte = _BYTE.fullmatch(error.place)
    within = f", byte {int(byte[1]) - line.offset}" if byte else line.separator + error.place
    return copy_error(error, place=f"line {line.number}{within}", path="")


def shift_lines(error: TraceError, n: int) -> TraceError:
    """The error, if its lines were counted without the n before them."""
    found, place = (
        _LINE.sub(lambda line: f"line {int(line[1]) + n}", text)
        for text in (error.found, error.place)
    )
    return copy_error(error, found=found, place=place)
