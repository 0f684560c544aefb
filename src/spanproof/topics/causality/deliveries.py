"""Receipts of which their own process recorded that they came out of causal order.

The receiver decided that, from the message's stamp; here it is only read. Refuses to know how.
Source: Birman, Schiper & Stephenson 1991; Raynal, Schiper & Toueg 1991.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from spanproof.errors import TraceError
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.order.names import Names
from spanproof.table import Table, views
from spanproof.table.values import python_value
from spanproof.topics.causality.codes import CODES
from spanproof.vocabulary.attributes import (
    DELIVERY_VIOLATED,
    MISSING_COUNT,
    MISSING_MESSAGES,
    NODE,
)

_SPELLINGS: Final = (DELIVERY_VIOLATED, DELIVERY_VIOLATED.removeprefix("spanproof."))
_SHOWN_MAX: Final = 10

_Missing = tuple[Any, Any]
"""(which messages were missing, how many), as they were recorded."""


def delivery_findings(
    table: Table, names: Names, limit: int | None
) -> tuple[Sequence[Finding], int]:
    """(a finding a span, in row order; how many there are). O(events + attributes)."""
    missing = _by_attributes(table) | _by_events(table)
    nodes = table.attribute("spans", NODE) if missing else []
    rows = sorted(missing)[:limit]
    findings = (_finding(names, row, nodes[row], *missing[row]) for row in rows)
    positions = table.positions
    return [f.within(positions, 2, int(positions[f.rows[0]])) for f in findings], len(missing)


def _by_events(table: Table) -> dict[int, _Missing]:
    codes, texts = table.codes("events", "name")
    wanted = [code for name in _SPELLINGS if (code := views.code_of(texts, name)) >= 0]
    if not wanted:
        return {}
    spans = table.numbers("events", "parent_id")
    missing, count = (table.attribute("events", key) for key in (MISSING_MESSAGES, MISSING_COUNT))
    events = np.flatnonzero(np.isin(codes, wanted)).tolist()
    return {int(spans[event]): (missing[event], count[event]) for event in events}


def _by_attributes(table: Table) -> dict[int, _Missing]:
    """Where events are not exported, a span may say it as an attribute that is true."""
    keys = table.codes("span_attributes", "key")[1]
    columns = [table.attribute("spans", key) for key in _SPELLINGS if views.code_of(keys, key) >= 0]
    if not columns:
        return {}
    missing, count = (table.attribute("spans", key) for key in (MISSING_MESSAGES, MISSING_COUNT))
    return {
        row: (missing[row], count[row])
        for column in columns
        for row, value in enumerate(column)
        if value is True or value == "true"
    }


def _finding(names: Names, row: int, node: Any, missing: Any, count: Any) -> Finding:
    shown, n = _texts(missing), count if type(count) is int and count > 0 else None
    earlier = "an earlier message" if n is None else plural(n, "earlier message")
    which = f": {', '.join(shown)}" if shown else ""
    return Finding.of(
        CODES,
        "causality.delivery",
        f"{names(row)} received a message ahead of {earlier}{which}",
        (row,),
        {"node": node if isinstance(node, str) else None, "missing": shown, "missing_count": n},
    )


def _texts(value: Any) -> list[str]:
    try:
        listed = python_value(value) if isinstance(value, bytes) else [value]
    except TraceError:
        return []
    texts = listed[:_SHOWN_MAX] if isinstance(listed, list) else []
    return [text for text in texts if isinstance(text, str)]
