"""The values of Content-Encoding that the Collector can send, each unpacked within a limit.

Source: opentelemetry-collector v0.159, config/confighttp/compressor.go and compression.go. There
`deflate` is zlib's format, and `lz4` is LZ4's frame format. `snappy` is one block, but older
Collectors send the framed format under that name, so the first bytes decide.
"""

from __future__ import annotations

import zlib
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

import numpy as np
import pyarrow as pa

from spanproof.errors import TraceError
from spanproof.formats.source import gunzip, unzstd
from spanproof.serve.limits import Limits, Reservation
from spanproof.vocabulary.protobuf import read_varint

Claim: TypeAlias = Callable[[int], None]
"""Accounts for that many more unpacked bytes, or raises RefusalError."""

_PIECE_BYTES: Final = 1 << 20
_SNAPPY_START: Final = b"\xff\x06\x00\x00sNaPpY"
_SNAPPY_PACKED, _SNAPPY_PLAIN, _SNAPPY_SKIPPABLE = 0x00, 0x01, 0x80  # types of chunks
_CHECKSUM_BYTES: Final = 4


def unpack(body: bytes, compression: str, limits: Limits, reservation: Reservation) -> bytes:
    """Raises TraceError for broken data, and RefusalError at most 1 MiB beyond a limit."""
    size = 0

    def claim(n_bytes: int) -> None:
        nonlocal size
        size += n_bytes
        limits.check_size(size, " when unpacked")
        reservation.grow(n_bytes)

    if compression in _SNAPPY:
        is_framed = body.startswith(_SNAPPY_START)
        return _unpack_snappy_frames(body, claim) if is_framed else _unpack_snappy(body, claim)
    pieces = []
    for piece in _STREAMS[compression](body):
        claim(len(piece))
        pieces.append(piece)
    return b"".join(pieces)


def _read_gzip(body: bytes) -> Iterator[bytes]:
    notes: Counter[str] = Counter()
    yield from (piece for piece, _ in gunzip(lambda at, n: body[at : at + n], len(body), notes))
    if notes:
        raise TraceError("other bytes follow the gzip data")


def _read_zstd(body: bytes) -> Iterator[bytes]:
    return (piece for piece, _ in unzstd(np.frombuffer(body, np.uint8)))


def _read_zlib(body: bytes) -> Iterator[bytes]:
    stream = zlib.decompressobj()
    try:
        while not stream.eof:
            if not (piece := stream.decompress(body, _PIECE_BYTES)) and not stream.eof:
                raise TraceError("zlib data cut off")
            body = stream.unconsumed_tail
            yield piece
    except zlib.error as error:
        raise TraceError(f"broken zlib data ({error})") from None
    if stream.unused_data:
        raise TraceError("other bytes follow the zlib data")


def _read_lz4(body: bytes) -> Iterator[bytes]:
    try:
        with pa.CompressedInputStream(pa.BufferReader(body), "lz4") as stream:
            while piece := stream.read(_PIECE_BYTES):
                yield piece
    except OSError as error:
        raise TraceError(f"broken or cut off lz4 data ({error})") from None


def _unpack_snappy(block: bytes, claim: Claim) -> bytes:
    """A block begins with its unpacked size, as a varint of at most five bytes."""
    size, _after = read_varint(block, 0, 5)
    claim(size)
    try:
        data: bytes = pa.decompress(block, size, "snappy", asbytes=True)
    except (OSError, pa.ArrowInvalid):
        raise TraceError("broken or cut off snappy data") from None
    return data


def _unpack_snappy_frames(body: bytes, claim: Claim) -> bytes:
    """A chunk is a type, a length of three bytes, and its content (snappy's framing_format.txt).

    The chunks' checksums are not tested, since no dependency computes CRC-32C.
    """
    data, at = bytearray(), 0
    while at < len(body):
        kind, start = body[at], at + 4
        at = start + int.from_bytes(body[at + 1 : start], "little")
        if at > len(body):
            raise TraceError("snappy data cut off")
        if kind >= _SNAPPY_SKIPPABLE:
            continue
        if kind > _SNAPPY_PLAIN or at - start < _CHECKSUM_BYTES:
            raise TraceError("broken snappy data", f"byte {start - 4}")
        content = body[start + _CHECKSUM_BYTES : at]
        if kind == _SNAPPY_PACKED:
            content = _unpack_snappy(content, claim)
        else:
            claim(len(content))
        data += content
    return bytes(data)


_STREAMS: Final[dict[str, Callable[[bytes], Iterator[bytes]]]] = {
    "gzip": _read_gzip,
    "zstd": _read_zstd,
    "deflate": _read_zlib,
    "zlib": _read_zlib,
    "lz4": _read_lz4,
}
_SNAPPY: Final = ("snappy", "x-snappy-framed")
COMPRESSIONS: Final = (*_STREAMS, *_SNAPPY)
