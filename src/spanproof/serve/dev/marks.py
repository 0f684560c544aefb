"""Adds to the span of each request what only `dev` knows, for Python and Node alike.

That is the version of its code, its number of queries, and whether it is a first request.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

import msgspec

from spanproof.vocabulary.calls import CODE_VERSION, FIRST_REQUEST, N_QUERIES
from spanproof.vocabulary.otlp import SpanKind

if TYPE_CHECKING:
    from spanproof.serve.dev.versions import CodeVersions

_SEEN_MAX: Final = 100_000
# A version is text of a fixed length, so that it is found in JSON and protobuf without decoding.
_VERSION: Final = re.compile(re.escape(CODE_VERSION[0].encode()) + rb"\D{1,30}(\d{19})")
_STATEMENT: Final = re.compile(rb'"key":"db\.(?:query\.text|statement)"')
_SET_UP: Final = re.compile(rb'"name":"PRAGMA"')  # of a connection, in only some requests


class _Ids(msgspec.Struct, rename="camel"):
    span_id: str
    parent_span_id: str | None = None


def read_version(spans: bytes | memoryview) -> int:
    """Return the greatest version in these encoded spans, or 0."""
    return max(map(int, _VERSION.findall(spans)), default=0)


def add_attribute(span: bytes, key: str, value: dict[str, str]) -> bytes:
    """For the OTLP/JSON of a span with attributes, as the probe writes it; it is not decoded."""
    start = b'"attributes":['
    return span.replace(start, start + msgspec.json.encode({"key": key, "value": value}) + b",", 1)


class Marker:
    def __init__(self, versions: CodeVersions) -> None:
        self._versions = versions
        self._seen: set[tuple[str, str]] = set()  # each process, alone and with its routes

    def mark(self, writer: str, root: bytes, spans: list[bytes]) -> bytes:
        """Return the root with its marks. All spans are OTLP/JSON."""
        fields: dict[str, Any] = msgspec.json.decode(root)
        if fields["kind"] not in (SpanKind.SERVER, SpanKind.CONSUMER):
            return root
        version = self._versions.find_version(writer, int(fields["startTimeUnixNano"]))
        self._versions.keep_sources(version, spans)
        marks = {
            CODE_VERSION[0]: {"stringValue": f"{version:019}"},
            N_QUERIES[0]: {"intValue": str(_count_queries(spans))},
        }
        for kind, key in (("route", (writer, fields["name"])), ("process", (writer, ""))):
            if key not in self._seen and len(self._seen) < _SEEN_MAX:
                self._seen.add(key)
                marks[FIRST_REQUEST[0]] = {"stringValue": kind}
        fields["attributes"] += ({"key": key, "value": value} for key, value in marks.items())
        return msgspec.json.encode(fields)


def _count_queries(spans: Iterable[bytes]) -> int:
    """In Node, Mongoose and its driver have a span each."""
    own = (span for span in spans if _STATEMENT.search(span) and not _SET_UP.search(span))
    queries = [msgspec.json.decode(span, type=_Ids) for span in own]
    return len({one.span_id for one in queries} - {one.parent_span_id for one in queries})
