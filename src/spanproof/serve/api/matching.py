"""Which spans a search asks for. One span must meet every condition.

Source: jaeger-idl, proto/api_v3/query_service.proto, `TraceQueryParameters`. The tags that stand
for a span's fields are those of `formats.jaeger.writer`, so what an answer shows can be searched.
"""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.findings.printable import printable
from spanproof.page.signals import KINDS, UNKNOWN_SERVICE
from spanproof.serve.query.language import Term
from spanproof.serve.query.selection import (
    Condition,
    Test,
    by_operation,
    by_text,
    choose_all,
    choose_none,
)
from spanproof.serve.query.spans import FileSpans
from spanproof.table import Table, views
from spanproof.table.values import python_value
from spanproof.vocabulary.otlp import StatusCode, ValueType

TIME_END: Final = 2**64
_INTEGER: Final = re.compile(r"-?[0-9]{1,19}")
_MAYBE_NOT_TEXT: Final = re.compile(
    r"true|false|([0-9a-f]{2})*|[\[{].*|([A-Za-z0-9+/=]{4})*", re.DOTALL
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Query:
    """An empty name matches all. Times are in ns; a span starts from `since` to before `until`."""

    service: str = ""
    operation: str = ""
    attributes: Mapping[str, str] = field(default_factory=dict)
    since: int = 0
    until: int = TIME_END
    duration_min: int = 0
    duration_max: int = TIME_END
    limit: int = 100
    terms: Sequence[Term] = ()


class Shown(str):
    """A text as the page shows it. It also matches the texts that `printable` turns into it."""

    __slots__ = ()

    @property
    def prefix(self) -> str:
        """What all those texts begin with."""
        return self.removesuffix("…").partition("\\")[0]

    def matches(self, text: str) -> bool:
        if not text.startswith(self.prefix):
            return False
        spelled = printable(text, len(self) + 1)
        return self in (text, spelled) or (self.endswith("…") and spelled.startswith(self[:-1]))

    def matches_exactly(self, text: str) -> bool:
        """A text without an escape or an ellipsis matches only itself."""
        return text == self if self.prefix == self else self.matches(text)


def list_conditions(query: Query) -> list[Condition]:
    """Those of Jaeger's parameters, the cheapest first."""
    conditions = []
    if query.service:
        is_wanted = by_text("service", lambda name: (name or UNKNOWN_SERVICE) == query.service)
        conditions.append(Condition(is_wanted))
    if query.operation:
        conditions.append(Condition(by_text("name", query.operation.__eq__)))
    tags = [make_tag_condition(key, value) for key, value in query.attributes.items()]
    return [*conditions, *tags, *list_time_conditions(query)]


def list_time_conditions(query: Query) -> list[Condition]:
    """None if the query limits neither start nor duration."""
    if (query.since, query.until, query.duration_min, query.duration_max) == (0, TIME_END) * 2:
        return []
    return [Condition(lambda file, at: match_times(query, file.start[at], file.end[at]))]


def make_tag_condition(key: str, value: str | None) -> Condition:
    """As `match_tag`. A key that stands for a field may be that of an attribute too."""
    texts = [] if key in _FIELDS else [key]
    is_text = value and _parse_number(value) is None and not _MAYBE_NOT_TEXT.fullmatch(value)
    texts += [value] if value and is_text and texts else []
    required = [(text.prefix if isinstance(text, Shown) else text).encode() for text in texts]
    test = Test(
        _may_have_error_key if key == "error" else choose_all,
        lambda data: all(text in data for text in required),
        lambda table: match_tag(table, key, value),
    )
    if key not in _INDEXED_FIELDS:
        return Condition(choose_none, test)
    return Condition(by_operation(lambda file: _match_field(file.operations, key, value)), test)


def _may_have_error_key(file: FileSpans, places: Int64) -> Mask:
    keys = file.columns.read_error_keys()
    return np.isin(places, keys) if keys.size else choose_none(file, places)


def _match_field(operations: np.ndarray, key: str, value: str | None) -> Mask:
    """For one of `_INDEXED_FIELDS`."""
    if value is None:
        return ~_match_field(operations, key, _UNSET.get(key, ""))
    if key == "span.kind":
        return np.asarray(operations["kind"] == KINDS.get(value, -1))
    if key == "otel.status_code":
        return np.asarray(
            operations["status"] == int(StatusCode.__members__.get(value.upper(), -1))
        )
    failed = operations["status"] == StatusCode.ERROR
    return np.asarray((failed & (value == "true")) | (~failed & (value == "false")))


def match_tag(table: Table, key: str, value: str | None) -> Mask:
    """The spans with this attribute, or with a field of `_FIELDS`. None is any value."""
    found = _match_attribute(table, key, value)
    if key not in _FIELDS:
        return found
    if value is not None:
        return found | _FIELDS[key](table, value)
    if key == "event":
        return found | _find_spans(table, "events", np.ones(table.events.num_rows, np.bool_))
    return found | ~_FIELDS[key](table, "")


def match_times(query: Query, starts: Integers, ends: Integers) -> Mask:
    """A span that ends before its start lasts 0 ns. Times from the year 2262 on count as equal."""
    starts, ends = (np.minimum(times, 2**63 - 1).astype(np.int64) for times in (starts, ends))
    durations = np.maximum(ends - starts, 0)
    started = (starts >= query.since) & (starts < query.until)
    return started & (durations >= query.duration_min) & (durations <= query.duration_max)


def _match_attribute(table: Table, key: str, value: str | None) -> Mask:
    """The spans that have it themselves, or whose resource, scope, event or link has it."""

    def find_owners(owner: str) -> Mask:
        batch = f"{owner}_attributes"
        rows = np.flatnonzero(match_text(table, batch, "key", key))
        owners = np.zeros(getattr(table, f"{owner}s").num_rows, np.bool_)
        if rows.size and value is not None:
            rows = rows[_match_values(table, batch, rows, value)]
        owners[table.numbers(batch, "parent_id")[rows]] = True
        return owners

    scopes = find_owners("scope") | find_owners("resource")[table.numbers("scopes", "resource")]
    spans: Mask = find_owners("span") | scopes[table.numbers("spans", "scope")]
    for owner in ("event", "link"):
        spans |= _find_spans(table, f"{owner}s", find_owners(owner))
    return spans


def _match_values(table: Table, batch: str, rows: Integers, text: str) -> Mask:
    """Numbers are compared as numbers, bytes as base64, and lists and maps as compact JSON.

    A `Shown` text also matches bytes, lists and maps as the page writes them.
    """
    types = table.numbers(batch, "type")[rows]
    found: Mask = (types == ValueType.STR) & match_text(table, batch, "str", text)[rows]
    scalars = [
        (ValueType.INT, "int", int(text) if _INTEGER.fullmatch(text) else None),
        (ValueType.DOUBLE, "double", _parse_number(text)),
        (ValueType.BOOL, "bool", {"true": True, "false": False}.get(text)),
    ]
    for kind, column, value in scalars:
        if value is not None:
            found |= (types == kind) & (table.numbers(batch, column)[rows] == value)
    for kind, column, spell, show in (
        (ValueType.BYTES, "bytes", b64encode, bytes.hex),
        (ValueType.SLICE, "ser", _spell_nested, _show_nested),
        (ValueType.MAP, "ser", _spell_nested, _show_nested),
    ):
        at = np.flatnonzero(types == kind)
        values = views.taken(getattr(table, batch).column(column), rows[at]).to_pylist()
        equal = {value for value in set(values) if spell(value or b"") == text.encode()}
        if isinstance(text, Shown):
            equal |= {value for value in set(values) if show(value or b"") == text}
        found[at] = [value in equal for value in values]
    return found


def _spell_nested(wire: bytes) -> bytes:
    return msgspec.json.encode(python_value(wire))


def _show_nested(wire: bytes) -> str:
    return json.dumps(python_value(wire), ensure_ascii=False, default=bytes.hex)


def _parse_number(text: str) -> float | None:
    with suppress(ValueError):
        return float(text)
    return None


def match_text(table: Table, batch: str, column: str, text: str) -> Mask:
    codes, texts = table.codes(batch, column)
    if isinstance(text, Shown) and text.prefix != text:
        return np.array([*map(text.matches, texts.to_pylist()), False], np.bool_)[codes]
    code = views.code_of(texts, text)
    return np.asarray((codes == code) & (code >= 0))


def _find_spans(table: Table, batch: str, chosen: Mask) -> Mask:
    """The spans of the chosen events or links."""
    spans = np.zeros(len(table), np.bool_)
    spans[table.numbers(batch, "parent_id")[chosen]] = True
    return spans


def _match_scope(table: Table, column: str, text: str) -> Mask:
    return match_text(table, "scopes", column, text)[table.numbers("spans", "scope")]


_INDEXED_FIELDS: Final = ("error", "otel.status_code", "span.kind")
_UNSET: Final = {"error": "false", "otel.status_code": "unset"}
_FIELDS: Final[dict[str, Callable[[Table, str], Mask]]] = {
    "otel.status_description": lambda t, text: match_text(t, "spans", "status_message", text),
    "w3c.tracestate": lambda t, text: match_text(t, "spans", "trace_state", text),
    "otel.scope.name": lambda t, text: _match_scope(t, "name", text),
    "otel.scope.version": lambda t, text: _match_scope(t, "version", text),
    "event": lambda t, text: _find_spans(t, "events", match_text(t, "events", "name", text)),
}
