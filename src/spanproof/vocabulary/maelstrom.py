"""The words of Maelstrom's protocol: jepsen-io/maelstrom, doc/protocol.md, as of November 2025."""

from __future__ import annotations

from enum import IntEnum
from typing import Any, Final

Body = dict[str, Any]
DATA: Final = "SPANPROOF_DATA"  # in a node's environment: a directory that survives its kill
WORKLOAD: Final = "SPANPROOF_WORKLOAD"


class Error(IntEnum):
    TIMEOUT = 0
    NODE_NOT_FOUND = 1
    NOT_SUPPORTED = 10
    TEMPORARILY_UNAVAILABLE = 11
    MALFORMED_REQUEST = 12
    CRASH = 13
    ABORT = 14
    KEY_DOES_NOT_EXIST = 20
    KEY_ALREADY_EXISTS = 21
    PRECONDITION_FAILED = 22
    TXN_CONFLICT = 30


DEFINITE: Final = tuple(code for code in Error if code not in (Error.TIMEOUT, Error.CRASH))
"""After these the request has had no effect, and never will. Any other code leaves that open."""


def error(code: Error, text: str) -> Body:
    return {"type": "error", "code": int(code), "text": text}
