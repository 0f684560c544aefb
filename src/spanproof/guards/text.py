"""Bytes → text, for every reader: UTF-8, or UTF-16 as Windows PowerShell's `>` writes it."""

from __future__ import annotations

import json
import re
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE, iterdecode
from collections.abc import Iterator
from itertools import chain
from typing import Final

# An undecodable byte becomes its escape, such as \xe9. U+FFFD would make different names equal.
ERRORS: Final = "backslashreplace"
HEAD_BYTES: Final = 4096
# A message's length may begin as a mark does. The tag of field 1 follows, and soon that of another.
_DELIMITED_PROTOBUF: Final = re.compile(rb"(?s)[\x80-\xff]{2,4}[\x01-\x7f]\n.*?[\x10-\x1a]")


def decode(data: bytes) -> str:
    """The text of a file, or of its beginning, without its byte order mark."""
    return data.decode(json.detect_encoding(data), ERRORS)


def hint_at_encoding(text: str, line: int) -> str:
    """The advice for a mistake in a line that has an undecodable byte; else ""."""
    has_escape = re.search(r"\\x[89a-f][0-9a-f]", text.split("\n")[line - 1])
    return "this line is not UTF-8; save the file as UTF-8" if has_escape else ""


def is_marked(head: bytes) -> bool:
    """Whether a file that may also be binary is text behind a byte order mark."""
    has_mark = head.startswith((BOM_UTF8, BOM_UTF16_LE, BOM_UTF16_BE))
    return has_mark and not _DELIMITED_PROTOBUF.match(head, 0, HEAD_BYTES)


def as_utf8(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """For parsers of bytes: `decode` a piece at a time. UTF-8 and binary data are not changed."""
    if not is_marked(head := next(pieces, b"")):
        return chain([head], pieces)
    if head.startswith(BOM_UTF8):
        return chain([head.removeprefix(BOM_UTF8)], pieces)
    return map(str.encode, iterdecode(chain([head], pieces), json.detect_encoding(head), ERRORS))
