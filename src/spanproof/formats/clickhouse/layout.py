"""The columns of `otel_traces`, and how an export of them is recognised. Loads nothing.

Source: opentelemetry-collector-contrib, exporter/clickhouseexporter (traces_table.sql and
traces_json_table.sql).
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

JSON: Final = "clickhouse-json"
CSV: Final = "clickhouse-csv"
PARQUET: Final = "clickhouse-parquet"

REQUIRED: Final = ("Timestamp", "TraceId", "SpanId", "ParentSpanId", "Duration")
NESTED: Final = {  # their fields in the order of a tuple
    "Events": ("Timestamp", "Name", "Attributes"),
    "Links": ("TraceId", "SpanId", "TraceState", "Attributes"),
}
TEXTS: Final = (
    "TraceState", "SpanName", "SpanKind", "ServiceName", "ScopeName", "ScopeVersion", "StatusCode",
    "StatusMessage",
)  # fmt: skip
COLUMNS: Final = (
    *REQUIRED,
    *TEXTS,
    "ResourceAttributes",
    "SpanAttributes",
    *NESTED,
    *(f"{name}.{field}" for name, fields in NESTED.items() for field in fields),
)
_OF_SPANS: Final = frozenset({"ParentSpanId", "SpanName", "SpanKind", "SpanAttributes", "Duration"})
_HEADER: Final = re.compile(rb"(?m)^(?![|{\[])([^\r\n]{0,4096}?\bSpanId\b[^\r\n]{0,4096}+)\r?$")
_SEPARATORS: Final = ",\t;|"
_TITLE_MAX: Final = 4096  # bytes before the header
_WORD: Final = re.compile(rb'"(\w++)"')


class Header(NamedTuple):
    """The line of names in a CSV or TSV file."""

    names: list[str]
    separator: str
    start: int
    end: int


def looks_like(names: Iterable[str]) -> bool:
    """Whether these are its columns; records of a log may have the two ids as well."""
    known = set(names)
    return {"TraceId", "SpanId"} <= known and len(known & _OF_SPANS) > 1


def names_columns(head: bytes) -> bool:
    """Whether JSON begins with the names of its columns: under `meta`, or as the first row."""
    opening = re.match(rb'\{\s*+"meta"\s*+:[^\]]*+|\[\s*+"[^\]]*+', head)
    return bool(opening and looks_like(word.decode() for word in _WORD.findall(opening[0])))


def header_of(head: bytes) -> Header | None:
    """The header among the first lines of a text."""
    line = _HEADER.search(head, 0, 3 * _TITLE_MAX)
    if line is None or line.start() > _TITLE_MAX:
        return None
    for separator in _SEPARATORS:
        names = [name.strip(' "') for name in line[1].decode(errors="replace").split(separator)]
        if looks_like(names):
            return Header(names, separator, line.start(1), line.end())
    return None
