"""Requests and responses of the page and the API, without I/O."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

import msgspec

FILE_TYPE: Final = "application/octet-stream"


@dataclass(frozen=True, slots=True)
class Request:
    """`path` is still percent-encoded, since a service's name may contain a slash."""

    method: str
    path: str
    query: Mapping[str, list[str]] = field(default_factory=dict)
    body: bytes = b""  # only of a POST
    parts: Mapping[str, str] = field(default_factory=dict)  # the path's parameters, decoded


@dataclass(frozen=True, slots=True)
class Response:
    """A body that `is_static` is the same for as long as the server runs."""

    status: int
    content_type: str
    body: bytes
    headers: tuple[tuple[str, str], ...] = ()
    is_static: bool = False


def json_response(value: object, status: int = 200) -> Response:
    return Response(status, "application/json", msgspec.json.encode(value))


def error_response(status: int, message: str) -> Response:
    """An error in the form of Jaeger's API v3."""
    return json_response({"error": {"httpCode": status, "message": message}}, status)
