"""A path → its unpacked bytes, within limits.

Decides how much may unpack and what a compressed file that breaks off is. JSON messages behind
their lengths unpack to lines, and UTF-16 to UTF-8. Refuses to know what the bytes mean.
"""

from __future__ import annotations

import os
import zlib
from codecs import BOM_UTF8
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final, TypeGuard

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import LimitError, TraceError, UsageError, exceeded_size
from spanproof.formats import framed_json
from spanproof.guards.pipes import open_input
from spanproof.guards.reading import BYTES_MAX, read_remote_file, too_large
from spanproof.guards.text import HEAD_BYTES, decode, is_marked

if TYPE_CHECKING:
    from spanproof.guards.urls import Remote

MAX_BYTES: Final = 2**30
LONG_BYTES: Final = 16 * 2**20
RATIO_MAX: Final = 250  # OTLP packs 10 to 50 times; gzip's own limit is 1,032
_RATIO_FROM: Final = 32 * 2**20
_MEASURED_FROM: Final = 128 * 2**20  # above this the rest is measured before it is kept
_CHUNK: Final = 2**20
_AGAIN: Final = "fetch it again, or --keep-going checks what came before"
SEGMENT_MAGIC: Final = b"\x89SPANSEG"
_GZIP: Final = b"\x1f\x8b"
_ZSTD: Final = b"\x28\xb5\x2f\xfd"
_SKIPPABLE: Final = b"\x2a\x4d\x18"  # behind 50 to 5f: a zstd frame without content
_pipes: Final[dict[str, Bytes]] = {}  # what came through them, if that is kept
_MEMBER_CHUNK: Final = 2**14  # of gzip read at once: what a member leaves unread is copied


@dataclass(slots=True, kw_only=True)
class Source:
    """What one path held: its bytes unpacked, and how they were stored."""

    path: str
    data: Bytes
    compression: str  # "", "gzip", "zstd"
    stored_bytes: int
    notes: Counter[str] = field(default_factory=Counter)
    left_out: list[TraceError] = field(default_factory=list)


def open_source(path: str, *, max_bytes: int | None = None, keep_going: bool = False) -> Source:
    """Read a file, a URL, a URI, or standard input for "-", and unpack gzip or zstd.

    `max_bytes` bounds the unpacked size; by default 1 GiB, and for packed input 250 times
    its size where that is less (but never less than 32 MiB). With `keep_going`, of data that
    breaks off what came before is kept. Raises TraceError, LimitError with the offset in the
    stored file, UsageError where there is no such file.
    """
    stored = _stored(path := locate(path), max_bytes or MAX_BYTES)
    return _unpacked(str(path), stored, max_bytes, keep_going=keep_going)


def locate(path: str | os.PathLike[str]) -> str:
    """The path; a URL as a `Remote` and object storage as a `Uri`, whose texts have no secrets."""
    if "://" not in (path := os.fspath(path)):
        return path
    from spanproof.formats import storage
    from spanproof.guards.urls import parse_remote

    return parse_remote(path) or storage.locate(path)


def is_remote(path: str) -> TypeGuard[Remote]:
    """Whether a located path is fetched over HTTP. Other paths load no module."""
    if "://" not in path:
        return False
    from spanproof.guards.urls import Remote

    return isinstance(path, Remote)


def is_stored(path: str | os.PathLike[str]) -> bool:
    """Whether it is a server's directory or one of its segments. Other paths load no module."""
    if "://" in (path := os.fspath(path)):
        return path.endswith(".segment") and not is_remote(locate(path))
    try:
        if path == "-" or not Path(path).is_file():
            return has_store(Path(path))
        with Path(path).open("rb") as file:
            return file.read(len(SEGMENT_MAGIC)) == SEGMENT_MAGIC
    except (OSError, ValueError):
        return False


def is_long_file(path: str, max_bytes: int | None) -> bool:
    """Whether it is a local file within the limit that is worth reading a little at a time."""
    try:
        is_file = path != "-" and "://" not in path and Path(path).is_file()
        return is_file and LONG_BYTES < Path(path).stat().st_size <= (max_bytes or MAX_BYTES)
    except (OSError, ValueError):
        return False


def has_store(directory: Path) -> bool:
    """Whether a server wrote the directory. No module is loaded for one that cannot be a store."""
    if not any(os.path.isfile(directory / name) for name in ("FORMAT", "LOCK")):  # noqa: PTH113 - it raises nothing
        return False
    from spanproof.formats.store.directory import has_server_files, is_store

    return is_store(directory) or has_server_files(directory)


def read_unpacked(path: str) -> str:
    """A text that is no recording but may be packed, within the limit of all such files."""
    try:
        return decode(open_source(path, max_bytes=BYTES_MAX).data.tobytes())
    except LimitError:
        raise too_large(path) from None
    except TraceError as error:
        raise TraceError(error.found, error.place, path=path) from None


def source_of(
    name: str, content: bytes, *, max_bytes: int | None = None, keep_going: bool = False
) -> Source:
    """The same of a file that is in memory."""
    if len(content) > (limit := max_bytes or MAX_BYTES):
        raise over_limit(f"{len(content):,} bytes", limit)
    return _unpacked(name, np.frombuffer(content, np.uint8), max_bytes, keep_going=keep_going)


def _unpacked(path: str, stored: Bytes, max_bytes: int | None, *, keep_going: bool) -> Source:
    source = Source(path=path, data=stored, compression="", stored_bytes=stored.size)
    source.compression = compression_of(stored[:4].tobytes())
    allowed, explicit = allowance(stored.size, max_bytes), max_bytes is not None
    broken = source.left_out if keep_going else None
    if source.compression == "gzip":
        pieces = partial(gunzip, _make_reader(stored), stored.size, source.notes)
        source.data = _kept(pieces, allowed, explicit, broken)
    elif source.compression == "zstd":
        source.data = _kept(partial(unzstd, stored), allowed, explicit, broken)
    read = _make_reader(source.data)
    if (compression := framed_json.recognise_compression(read)) is not None:
        source.compression = source.compression or compression
        pieces = partial(framed_json.unpack_lines, read, broken)
        source.data = _kept(pieces, allowed, explicit, broken)
        # Measuring a long text meets its broken messages a second time.
        source.left_out = list({error.args: error for error in source.left_out}.values())
    elif is_marked(head := read(0, HEAD_BYTES)):
        source.notes["byte_order_mark"] = 1
        if head.startswith(BOM_UTF8):  # without a copy
            source.data = source.data[len(BOM_UTF8) :]
        else:
            source.data = np.frombuffer(decode(source.data.tobytes()).encode(), np.uint8)
    return source


def _make_reader(data: Bytes) -> framed_json.Read:
    view = data.data
    return lambda at, n: bytes(view[at : at + n])


def compression_of(head: bytes) -> str:
    """The compression that a file's first four bytes show: "gzip", "zstd" or ""."""
    if head[:2] == _GZIP:
        return "gzip"
    return "zstd" if head == _ZSTD or (head[1:] == _SKIPPABLE and 0x50 <= head[0] <= 0x5F) else ""


@contextmanager
def pipes_kept() -> Iterator[None]:
    """Within this, standard input, pipes and URLs can be read more than once."""
    _pipes[""] = np.zeros(0, np.uint8)
    try:
        yield
    finally:
        _pipes.clear()


def _piped(path: str, data: Bytes) -> Bytes:
    return _pipes.setdefault(path, data) if _pipes else data


def _stored(path: str, limit: int) -> Bytes:
    if path and path in _pipes:
        return _pipes[path]
    if is_remote(path):
        return _piped(path, np.frombuffer(read_remote_file(path, limit), np.uint8))
    if "://" in path and (fetched := _fetch(path, limit)) is not None:
        return fetched
    try:
        if path != "-" and Path(path).is_file():
            size = Path(path).stat().st_size
            if size > limit:
                raise over_limit(f"a file of {size:,} bytes", limit)
            data = np.fromfile(path, np.uint8, count=size + 1)  # asks for that much memory
            if data.size <= size:
                return data
        with open_input(path) as file:  # a pipe, a device, a file that grows
            return _piped(path, _read(file, limit))
    except IsADirectoryError:
        raise UsageError(
            f"{path} is a directory", "name a file, or its files: DIR/*.json"
        ) from None
    except OSError as error:
        where = "standard input" if path == "-" else path
        raise UsageError(f"{where}: {error.strerror or error}", "check the path") from None
    except ValueError as error:  # a null byte, or what the file system cannot spell
        raise UsageError(f"{path!r}: {error}", "check the path") from None


def _fetch(path: str, limit: int) -> Bytes | None:
    """None for a local file."""
    from spanproof.formats.storage import Uri, read_object, stamp_of

    if not isinstance(path, Uri):
        return None
    if (size := stamp_of(path)[0]) > limit:
        raise over_limit(f"a file of {size:,} bytes", limit)
    return np.frombuffer(read_object(path, size), np.uint8)


def _read(file: IO[bytes], limit: int) -> Bytes:
    data = file.read(limit + 1)
    if len(data) > limit:
        raise over_limit("more input", limit)
    return np.frombuffer(data, np.uint8)


def over_limit(what: str, limit: int) -> LimitError:
    return exceeded_size(
        f"{what}, over the limit of {limit:,} bytes",
        "byte 0",
        "--max-bytes N raises the limit",
        max_bytes=limit,
    )


def _kept(
    unpack: Callable[[], Iterator[tuple[bytes, int]]],
    allowed: int,
    explicit: bool,
    broken: list[TraceError] | None,
) -> Bytes:
    """All pieces put together; a stream that grows large is measured whole before it is kept.

    Where `broken` is given, an end before its time is put there, and the pieces before it kept.
    """
    kept, measured = bytearray(), False
    try:
        for piece, _at in unpack():
            if len(kept) + len(piece) > min(_MEASURED_FROM, allowed) and not measured:
                _measure(unpack(), allowed, explicit=explicit)
                measured = True
            kept += piece
    except LimitError:
        raise
    except TraceError as error:
        if broken is None or not kept:
            raise
        broken.append(TraceError(error.found, error.place))
    return np.frombuffer(kept, np.uint8)


def allowance(stored: int, limit: int | None, most: int = MAX_BYTES) -> int:
    """How many bytes may come of so many stored ones: the limit, where one was named."""
    return limit or min(most, max(_RATIO_FROM, RATIO_MAX * stored))


def _measure(pieces: Iterator[tuple[bytes, int]], allowed: int, *, explicit: bool) -> None:
    """Raise LimitError if more than `allowed` bytes come; keeps none of them."""
    total = 0
    for piece, at in _until_broken(pieces):
        total += len(piece)
        if total > allowed:
            raise unpacks_too_far(allowed, total, at, explicit=explicit)


def unpacks_too_far(allowed: int, total: int, at: int, *, explicit: bool) -> LimitError:
    """The error for `total` bytes that came of the first `at` stored ones."""
    ratio = "" if explicit else f", {total // max(at, 1):,} times what was read so far"
    return exceeded_size(
        f"unpacks to over {allowed:,} bytes{ratio}",
        f"byte {at}",
        "--max-bytes N lets it unpack to N bytes, if you trust the file",
        max_bytes=allowed,
    )


def _until_broken(pieces: Iterator[tuple[bytes, int]]) -> Iterator[tuple[bytes, int]]:
    """What comes before the data breaks off; that it does is told when it is kept."""
    try:
        yield from pieces
    except LimitError:
        raise
    except TraceError:
        return


def gunzip(
    read: Callable[[int, int], bytes], size: int, notes: Counter[str]
) -> Iterator[tuple[bytes, int]]:
    """(piece, offset reached in the file); several members are one stream, as gzip has it."""
    at = 0
    while at < size:
        if at and read(at, 2) != _GZIP:
            notes["trailing_bytes"] = size - at
            return
        unpack = zlib.decompressobj(wbits=31)
        begin = at
        try:
            while not unpack.eof:
                rest = unpack.unconsumed_tail or read(at, _MEMBER_CHUNK)
                if not rest:
                    raise TraceError("gzip data cut off", f"byte {size}", _AGAIN)
                fresh = not unpack.unconsumed_tail
                piece = unpack.decompress(rest, _CHUNK)
                at += len(rest) if fresh else 0
                if piece:
                    yield piece, at
        except zlib.error as error:
            place = at if "check" not in str(error) else max(begin, size - 8)
            raise TraceError(f"broken gzip data ({error})", f"byte {place}", _AGAIN) from None
        at -= len(unpack.unused_data)


def unzstd(stored: Bytes) -> Iterator[tuple[bytes, int]]:
    """(piece, offset reached in the file) of one or more zstd frames."""
    import pyarrow as pa

    return unzstd_file(pa.BufferReader(pa.py_buffer(stored)), stored.size)


def unzstd_file(raw: IO[bytes], size: int) -> Iterator[tuple[bytes, int]]:
    """The same of an open file of that size, which it closes."""
    import pyarrow as pa

    try:
        with pa.CompressedInputStream(raw, "zstd") as stream:
            while piece := stream.read(_CHUNK):
                yield piece, raw.tell()
    except OSError as error:
        at = min(raw.tell(), size) if not raw.closed else size
        raise TraceError(f"broken or cut off zstd data ({error})", f"byte {at}", _AGAIN) from None
