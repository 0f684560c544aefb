"""How many bytes of table a byte of a file gives, judged by the file's beginning."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.recognition import may_be_text
from spanproof.formats.source import source_of

# Bytes of table for each unpacked byte. Measured on the examples: 0.3 to 0.6, and 1.1.
TEXT_EXPANSION: Final = 0.55
PROTOBUF_EXPANSION: Final = 1.3
_PARQUET_EXPANSION: Final = 6.0
_SAMPLE_BYTES: Final = 2**17


def estimate_expansion(path: str) -> float:
    """Bytes of table for each stored byte. Reads 128 KiB."""
    with Path(path).open("rb") as file:
        head = file.read(_SAMPLE_BYTES)
    if head.startswith(b"PAR1"):
        return _PARQUET_EXPANSION
    try:
        data = source_of(path, head, keep_going=True).data
    except TraceError:
        data = np.frombuffer(head, np.uint8)
    expansion = TEXT_EXPANSION if may_be_text(data) else PROTOBUF_EXPANSION
    return expansion * data.size / max(len(head), 1)
