"""Text behind a byte order mark, as the plain UTF-8 that the readers of bytes parse.

Like gzip, the mark says only how a text is stored. Other bytes may be binary, and stay as they are.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator
from itertools import chain
from typing import Final

from spanproof.guards.text import decode_pieces

HEAD_BYTES: Final = 4096
UTF8_MARK: Final = codecs.BOM_UTF8
_MARKS: Final = (UTF8_MARK, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
# A message's length may begin as a mark does. The tag of field 1 follows, and soon that of another.
_DELIMITED_PROTOBUF: Final = re.compile(rb"(?s)[\x80-\xff]{2,4}[\x01-\x7f]\n.*?[\x10-\x1a]")


def is_marked(head: bytes) -> bool:
    return head.startswith(_MARKS) and not _DELIMITED_PROTOBUF.match(head, 0, HEAD_BYTES)


def as_utf8(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """The pieces of a file. Those of UTF-8 are not decoded, so a reader can place a wrong byte."""
    head = next(pieces, b"")
    if not is_marked(head):
        return chain([head], pieces)
    if head.startswith(UTF8_MARK):
        return chain([head.removeprefix(UTF8_MARK)], pieces)
    return map(str.encode, decode_pieces(chain([head], pieces)))
