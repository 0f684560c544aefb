"""What a sender is answered: a response or a `google.rpc.Status`, in protobuf or JSON.

Source: OTLP specification, "OTLP/gRPC Response" and "OTLP/HTTP Response".
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Final

import msgspec

from spanproof.formats.otlp.wire import number, text
from spanproof.vocabulary.protobuf import block

PROTOBUF: Final = "application/x-protobuf"
JSON: Final = "application/json"
NDJSON: Final = "application/x-ndjson"  # opentelemetry-php, src/Contrib/Otlp/ProtobufSerializer.php
MEDIA_TYPES: Final = (PROTOBUF, JSON, NDJSON)
RETRY_SECONDS: Final = 1
_MESSAGE_MAX: Final = 400  # characters; gRPC sends them twice, in headers that clients limit
_RETRY_INFO: Final = "type.googleapis.com/google.rpc.RetryInfo"
_REJECTED: Final = {
    "traces": "rejectedSpans", "metrics": "rejectedDataPoints", "logs": "rejectedLogRecords",
}  # fmt: skip


class Reason(Enum):
    """Why a request is refused: its label in the counts, its HTTP status and its gRPC code."""

    MALFORMED = "malformed", 400, 3
    INCOMPLETE = "incomplete", 400, 3
    WRONG_SIGNAL = "wrong_signal", 400, 3
    UNAUTHENTICATED = "unauthenticated", 401, 16
    FORBIDDEN = "forbidden", 403, 7
    WRONG_PATH = "wrong_path", 404, 12
    PROFILES = "profiles", 404, 12
    WRONG_METHOD = "wrong_method", 405, 12
    TOO_SLOW = "too_slow", 408, 4
    TOO_LARGE = "too_large", 413, 8
    UNSUPPORTED = "unsupported", 415, 12
    INTERNAL = "internal", 500, 13
    OVERLOADED = "overloaded", 503, 14
    NOT_STORED = "not_stored", 503, 14

    def __init__(self, label: str, http_status: int, grpc_code: int) -> None:
        self.label, self.http_status, self.grpc_code = label, http_status, grpc_code

    @property
    def is_retryable(self) -> bool:
        return self.http_status == 503


class RefusalError(Exception):
    """Nothing of the request is acknowledged."""

    def __init__(self, reason: Reason, message: str) -> None:
        super().__init__(reason, message)
        self.reason = reason
        self.message = message[:_MESSAGE_MAX].encode(errors="replace").decode()

    def encode(self, media_type: str) -> bytes:
        """Return a `google.rpc.Status`, with RetryInfo where a retry can succeed."""
        code, retry = self.reason.grpc_code, self.reason.is_retryable
        if media_type != PROTOBUF:
            details = [{"@type": _RETRY_INFO, "retryDelay": f"{RETRY_SECONDS}s"}] if retry else []
            return msgspec.json.encode({"code": code, "message": self.message, "details": details})
        status = number(1, code) + text(2, self.message)
        if retry:
            status += block(3, text(1, _RETRY_INFO) + block(2, block(1, number(1, RETRY_SECONDS))))
        return status


@dataclass(frozen=True, slots=True)
class Success:
    """All is stored but `rejected` items. A message without rejected items is a warning."""

    rejected: int = 0
    message: str = ""
    signal: str = "traces"

    def encode(self, media_type: str) -> bytes:
        """Return the signal's `Export…ServiceResponse`."""
        if not self.message:
            return b"" if media_type == PROTOBUF else b"{}"
        if media_type != PROTOBUF:
            count = {_REJECTED[self.signal]: str(self.rejected)} if self.rejected else {}
            return msgspec.json.encode({"partialSuccess": {**count, "errorMessage": self.message}})
        return block(1, number(1, self.rejected) + text(2, self.message))
