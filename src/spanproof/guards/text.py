"""Bytes → text, for every reader: UTF-8, or UTF-16 as Windows PowerShell's `>` writes it."""

from __future__ import annotations

import codecs
import json
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

# An undecodable byte becomes its escape, such as \xe9. U+FFFD would make different names equal.
ERRORS: Final = "backslashreplace"


def decode_pieces(pieces: Iterable[bytes]) -> Iterator[str]:
    """The text of a file that arrives in pieces, without its byte order mark."""
    head = next(rest := iter(pieces), b"")
    return codecs.iterdecode(chain([head], rest), json.detect_encoding(head), ERRORS)


def decode(data: bytes) -> str:
    """The text of a whole file, or of its beginning."""
    return "".join(decode_pieces([data]))
