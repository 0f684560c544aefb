"""Pixels → a PNG file. Source: W3C, Portable Network Graphics (PNG) Specification, 3rd edition."""

from __future__ import annotations

import struct
import zlib
from typing import Any

import numpy as np

from spanproof.arrays import Bytes


def png(pixels: Bytes, scale: int = 1) -> bytes:
    """An image of uint8[height, width, 3]; each pixel a square of `scale`. O(pixels · scale²)."""
    large: Any = pixels.repeat(scale, axis=0).repeat(scale, axis=1)
    height, width, _colours = large.shape
    rows = np.zeros((height, 1 + 3 * width), np.uint8)  # each begins with its filter: none
    rows[:, 1:] = large.reshape(height, 3 * width)
    header = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    parts = ((b"IHDR", header), (b"IDAT", zlib.compress(rows.tobytes(), 9)), (b"IEND", b""))
    return b"\x89PNG\r\n\x1a\n" + b"".join(_chunk(*part) for part in parts)


def _chunk(kind: bytes, content: bytes) -> bytes:
    check = zlib.crc32(kind + content)
    return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", check)
