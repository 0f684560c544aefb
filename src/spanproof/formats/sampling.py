"""How many bytes of table a byte of a file gives, judged by the file's beginning or its footer."""

from __future__ import annotations

from contextlib import suppress
from os import SEEK_END
from typing import Final

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.otlp import frames
from spanproof.formats.recognition import may_be_text
from spanproof.formats.source import compression_of, source_of
from spanproof.formats.storage import open_binary

# Bytes of table for each unpacked byte. The examples give 0.3 to 0.6, and 1.1.
_TEXT_EXPANSION: Final = 0.55
_BINARY_EXPANSION: Final = 1.3
_SAMPLE_BYTES: Final = 2**18  # twice a block of zstd


def estimate_expansion(path: str) -> float:
    """Bytes of table for each stored byte. Raises UsageError if the file cannot be opened."""
    with open_binary(path) as file:
        head = file.read(_SAMPLE_BYTES)
        with suppress(TraceError):
            if head.startswith(b"PAR1"):
                from spanproof.formats.pieces.parquet import measure

                unpacked = sum(group.unpacked_bytes for group in measure(file))
                return unpacked / file.seek(0, SEEK_END)
    is_within_frame = int.from_bytes(head[:4]) + 4 > len(head)
    if is_within_frame and compression_of(head[4:8]) == "zstd":  # no frame of the sample is whole
        head = head[4:]
    data = np.frombuffer(head, np.uint8)
    with suppress(TraceError):
        data = source_of(path, head, keep_going=True).data
        if data.size and frames.recognise(data) == frames.BE32_ZSTD:
            data = frames.cut(data, frames.BE32_ZSTD, max_bytes=None, keep_going=True).data
    expansion = _TEXT_EXPANSION if may_be_text(data) else _BINARY_EXPANSION
    return expansion * max(data.size / max(len(head), 1), 1)
