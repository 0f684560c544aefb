"""The answers of the API, as Starlette's responses."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import msgspec
from starlette.responses import Response

FILE_TYPE: Final = "application/octet-stream"


def json_response(value: object, status: int = 200) -> Response:
    return Response(msgspec.json.encode(value), status, media_type="application/json")


def error_response(status: int, message: str, headers: Mapping[str, str] | None = None) -> Response:
    """An error in the form of Jaeger's API v3."""
    body = msgspec.json.encode({"error": {"httpCode": status, "message": message}})
    return Response(body, status, headers, "application/json")
