"""Compresses an answer as the client allows, and lets it keep the page's files.

Source: RFC 9110, sections 12.5.3 (Accept-Encoding), 13.1.2 (If-None-Match) and 15.4.5 (304).
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache
from hashlib import blake2b
from typing import Final

import pyarrow as pa

from spanproof.serve.web import Response

_BYTES_MIN: Final = 1000
# From here on, speed counts. A megabyte of a trace takes 36 ms with gzip at level 6, 7 ms at
# level 1, and 1.3 ms with zstd at level 1.
_LARGE_BYTES: Final = 256 << 10
_STATIC_FILES_MAX: Final = 1024
_GZIP_WINDOW: Final = 16 + zlib.MAX_WBITS  # its header has no time and no name
_ZERO_WEIGHT: Final = re.compile(r"\s*q\s*=\s*0(\.0*)?\s*")
_VARY: Final = ("vary", "Accept-Encoding")


def encode_response(response: Response, request_headers: Mapping[str, str]) -> Response:
    """What is to be sent. Takes time in proportion to the body."""
    body, headers = response.body, response.headers
    may_compress = len(body) >= _BYTES_MIN
    if may_compress:
        headers += (_VARY,)
    if response.is_static:
        tag = _compute_tag(body)
        headers += (("etag", f"W/{tag}"), ("cache-control", "no-cache"))  # for every coding
        known = request_headers.get("if-none-match", "")
        if tag in known or known == "*":
            return Response(304, "", b"", headers)
    if may_compress and (coding := _choose_coding(request_headers, len(body))):
        body = (_compress_once if response.is_static else _compress)(body, coding)
        headers += (("content-encoding", coding),)
    return replace(response, body=body, headers=headers)


def _choose_coding(request_headers: Mapping[str, str], size: int) -> str | None:
    """A client that says nothing gets none. `*` stands only for gzip, which all can read."""
    allows = {}
    for entry in request_headers.get("accept-encoding", "").lower().split(","):
        name, _, weight = entry.partition(";")
        allows[name.strip()] = not _ZERO_WEIGHT.fullmatch(weight)
    allows.setdefault("gzip", allows.get("*", False))
    codings = ("zstd", "gzip") if size >= _LARGE_BYTES else ("gzip", "zstd")
    return next(filter(allows.get, codings), None)


def _compress(body: bytes, coding: str) -> bytes:
    if coding == "zstd":
        return pa.Codec("zstd", 1).compress(body, asbytes=True)
    return zlib.compress(body, 1 if len(body) >= _LARGE_BYTES else 6, _GZIP_WINDOW)


_compress_once = lru_cache(_STATIC_FILES_MAX)(_compress)


@lru_cache(_STATIC_FILES_MAX)
def _compute_tag(body: bytes) -> str:
    return f'"{blake2b(body, digest_size=12).hexdigest()}"'
