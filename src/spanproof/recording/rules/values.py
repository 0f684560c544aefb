"""Attributes given twice and enum numbers without a meaning: counted, all of them kept.

Of a key given twice, the last value is read. Source: docs/reference/normalisation.md.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Mask, Numbers
from spanproof.recording.rules.change import Change, counted
from spanproof.table import Table
from spanproof.table.identity import Identity
from spanproof.table.views import values
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_OWNERS: Final = {  # attribute table: its owner
    "resource_attributes": "resources",
    "scope_attributes": "scopes",
    "span_attributes": "spans",
    "event_attributes": "events",
    "link_attributes": "links",
}


def unknown_enum(identity: Identity) -> Change | None:
    """Spans of a kind, or with a status code, that OTLP does not define."""
    table = identity.table
    kind = table.numbers("spans", "kind")
    status = values(table.spans.column("status_code"))
    unknown = (kind < 0) | (kind > max(SpanKind)) | (status < 0) | (status > max(StatusCode))
    return counted(unknown)


def duplicate_attribute_key(identity: Identity) -> Change | None:
    """Spans that carry a key twice: themselves, an event, a link, their scope or resource."""
    table = identity.table
    touched = np.zeros(len(table), np.bool_)
    detail: dict[str, int] = {}
    for name, owner in _OWNERS.items():
        twice = _twice(table, name, owner)
        if twice is not None:
            detail[owner] = int(twice.sum())
            touched |= _spans_of(identity, owner, twice)
    return counted(touched, **detail)


def _spans_of(identity: Identity, owner: str, rows: Mask) -> Mask:
    table = identity.table
    if owner == "spans":
        return rows
    if owner == "resources":
        return rows[identity.resource]
    if owner == "scopes":
        return rows[table.numbers("spans", "scope")]
    spans = np.zeros(len(table), np.bool_)
    spans[table.numbers(owner, "parent_id")[rows]] = True
    return spans


def _twice(table: Table, name: str, owner: str) -> Mask | None:
    """bool by row of the owner: a key stands twice; None where none does. O(attributes)."""
    from spanproof.kernels.attributes import repeated_keys

    parents = table.numbers(name, "parent_id")
    if parents.size < 2:
        return None
    keys = _keys(table, name)
    last = np.full(int(keys.max()) + 2, -1, np.int32)
    twice = np.zeros(getattr(table, owner).num_rows, np.bool_)
    return twice if repeated_keys(parents, keys, last, twice.view(np.uint8)) else None


def _keys(table: Table, name: str) -> Numbers:
    """Keys by number; a dictionary may hold one text twice."""
    codes, texts = table.codes(name, "key")
    if len(set(texts.to_pylist())) == len(texts):
        return codes
    keys: Numbers = texts.dictionary_encode().indices.to_numpy()[codes]
    return keys
