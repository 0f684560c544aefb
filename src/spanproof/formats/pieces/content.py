"""The unpacked bytes of a file, read by offset without holding them all."""

from __future__ import annotations

from codecs import BOM_UTF8
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import repeat
from os import SEEK_END
from pathlib import Path
from shutil import copyfileobj
from tempfile import SpooledTemporaryFile
from typing import IO, Final, NamedTuple

from spanproof.errors import LimitError, TraceError
from spanproof.formats import framed_json, source
from spanproof.formats.how import How
from spanproof.formats.storage import open_binary
from spanproof.guards.text import HEAD_BYTES, as_utf8, is_marked

END: Final = 2**62  # an offset beyond every file
_LIMIT_MIN: Final = 4 * 2**20
_SEARCHED_MAX: Final = 2**20  # bytes at a time

_Chunks = Iterator[tuple[bytes, int]]  # unpacked bytes, and the offset reached in the packed ones


class Room(NamedTuple):
    """Sizes in unpacked bytes: that of a usual piece, and the most that is read at once."""

    target: int
    limit: int
    folder: str | None = None  # for temporary files

    @classmethod
    def of(cls, piece_bytes: int, folder: str | None = None) -> Room:
        """The room for readings of at most about `piece_bytes` of table."""
        return cls(max(piece_bytes // 2, 1), max(piece_bytes * 3 // 4, _LIMIT_MIN), folder)

    def open_temporary(self) -> IO[bytes]:
        """A file without a name, in memory while it is small. A worker may lack the folder."""
        folder = self.folder if self.folder and Path(self.folder).is_dir() else None
        return SpooledTemporaryFile(self.target + self.target // 4, dir=folder)

    def refuse(self, what: str, place: str = "") -> LimitError:
        """The error for something that cannot be cut, and is larger than `limit`."""
        found = f"{what} cannot be read in pieces, and is larger than {self.limit:,} bytes"
        return LimitError(found, place, "raise --memory, or use --engine memory")


class Content:
    """An uncompressed file. `notes` and `left_out` are those of unpacking."""

    is_seekable = True  # whether reading can begin anywhere

    def __init__(self, file: IO[bytes], stored_bytes: int, compression: str = "") -> None:
        self.file, self.stored_bytes, self.compression = file, stored_bytes, compression
        self.notes: Counter[str] = Counter()
        self.left_out: list[TraceError] = []
        self._begin, self._end = 0, stored_bytes  # the offsets of the file's ends

    def read(self, at: int, size: int) -> bytes:
        """Fewer bytes only at the end."""
        self.file.seek(at - self._begin)
        return self.file.read(size)

    def skip(self, n_bytes: int) -> None:
        """Count all offsets from behind the first bytes."""
        self._begin, self._end = self._begin - n_bytes, self._end - n_bytes

    def clamp(self, at: int) -> int:
        """The offset, or the end of the content if that comes first."""
        return min(at, self._end)

    def release(self, at: int) -> None:
        """Nothing before this offset will be read again."""

    def drain(self) -> None:
        """Unpack the rest, for its errors and notes."""

    def find(self, text: bytes, at: int, end: int = END) -> int:
        """The offset behind the first `text` that begins in [at, end); −1 if there is none."""
        size = 2**12
        while at < end and (block := self.read(at, min(size, end - at) + len(text) - 1)):
            if (found := block.find(text)) >= 0:
                return at + found + len(text)
            at, size = at + size, min(2 * size, _SEARCHED_MAX)
        return -1

    def skip_space(self, at: int) -> int:
        """The offset of the next byte that is not JSON's white space, or of the end."""
        while block := self.read(at, 2**12):
            rest = block.lstrip(b" \t\r\n")
            at += len(block) - len(rest)
            if rest:
                break
        return at

    def count_lines(self, at: int, end: int) -> int:
        """The line feeds between two offsets."""
        starts = range(at, end, _SEARCHED_MAX)
        return sum(self.read(i, min(_SEARCHED_MAX, end - i)).count(b"\n") for i in starts)


class _Unpacked(Content):
    """A packed file. What is unpacked and not yet released waits in a temporary file."""

    is_seekable = False

    def __init__(
        self, packed: Content, chunks: _Chunks, compression: str, how: How, room: Room
    ) -> None:
        super().__init__(room.open_temporary(), packed.stored_bytes, compression)
        self.notes, self.left_out = packed.notes, packed.left_out
        self._chunks, self._room, self._how = chunks, room, how
        self._end = 0
        self._allowed = how.max_bytes or source.allowance(self.stored_bytes, None, most=END)

    def read(self, at: int, size: int) -> bytes:
        assert at >= self._begin, "it was released"
        if at + size > self._end:
            self.clamp(at + size)
        return super().read(at, size)

    def clamp(self, at: int) -> int:
        self.file.seek(0, SEEK_END)
        while self._end < at and (chunk := self._unpack()):
            self._end += self.file.write(chunk)
        return min(at, self._end)

    def drain(self) -> None:
        while chunk := self._unpack():
            self._end += len(chunk)

    def close(self) -> None:
        self.file.close()

    def _unpack(self) -> bytes:
        try:
            chunk, at = next(self._chunks, (b"", 0))
        except TraceError as error:
            if not (self._how.keep_going and self._end):
                raise
            self.left_out.append(TraceError(error.found, error.place))
            return b""
        if (total := self._end + len(chunk)) > self._allowed:
            explicit = self._how.max_bytes is not None
            raise source.unpacks_too_far(self._allowed, total, at, explicit=explicit)
        return chunk

    def release(self, at: int) -> None:
        if (at := min(at, self._end)) - self._begin > self._end - at:  # copying stays linear
            with self.file as old:
                self.file = self._room.open_temporary()
                old.seek(at - self._begin)
                copyfileobj(old, self.file)
            self._begin = at


def _decompress(packed: Content, compression: str) -> _Chunks:
    if compression == "gzip":
        return source.gunzip(packed.read, packed.stored_bytes, packed.notes)
    packed.file.seek(0)
    return source.unzstd_file(packed.file, packed.stored_bytes)


def _unframe(packed: Content, how: How) -> _Chunks:
    left_out = packed.left_out if how.keep_going else None
    for chunk, at in framed_json.unpack_lines(packed.read, left_out):
        packed.release(at)
        yield chunk, at


def _read_pieces(content: Content) -> Iterator[bytes]:
    at = 0
    while piece := content.read(at, _SEARCHED_MAX):
        content.release(at := at + len(piece))
        yield piece


@contextmanager
def open_content(path: str, how: How, room: Room) -> Iterator[Content]:
    """Raises UsageError if the file cannot be opened, and LimitError beyond `how.max_bytes`."""
    with ExitStack() as stack:
        file = stack.enter_context(open_binary(path, room.target))
        content = Content(file, size := file.seek(0, SEEK_END))
        if how.max_bytes and size > how.max_bytes:
            raise source.over_limit(f"a file of {size:,} bytes", how.max_bytes)
        if compression := source.compression_of(content.read(0, 4)):
            content = _Unpacked(content, _decompress(content, compression), compression, how, room)
            stack.callback(content.close)
        if (framed := framed_json.recognise_compression(content.read)) is not None:
            content = _Unpacked(content, _unframe(content, how), compression or framed, how, room)
            stack.callback(content.close)
        elif is_marked(head := content.read(0, HEAD_BYTES)):
            content.notes["byte_order_mark"] = 1
            if head.startswith(BOM_UTF8):  # it can still be read in shares
                content.skip(len(BOM_UTF8))
            else:
                chunks = zip(as_utf8(_read_pieces(content)), repeat(size))
                content = _Unpacked(content, chunks, compression, how, room)
                stack.callback(content.close)
        yield content
