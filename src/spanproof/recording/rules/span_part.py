"""A span that was reported in parts: a part without times and kind joins the timed span.

Zipkin allows this for data that arrives after a span was sent, and merges spans with one id whose
endpoints do not differ. A part adds its events and links, the attributes that the span lacks, a
missing name or parent, and an error. Source: openzipkin/zipkin, `zipkin2.internal.Trace.merge`.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.recording.rules.change import Change
from spanproof.table import Table, views
from spanproof.table.copies import find_repeats
from spanproof.table.identity import Identity
from spanproof.table.indexing import mask_of, rows_where
from spanproof.vocabulary.attributes import LOCAL_ADDRESS, SERVICE_NAME
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_NAMESAKES_MAX: Final = 16  # timed spans with one id among which a part's span is looked for


def merge_parts(identity: Identity) -> Change | None:
    """Give each part to its span. O(rows · log rows) if there are any."""
    if not identity.duplicate.any():
        return None
    table, owner = identity.table, _find_owners(identity)
    kept = owner == np.arange(owner.size)
    if kept.all():
        return None
    parts = rows_where(~kept)
    table = _drop_known_attributes(_complete_fields(table, parts, owner[parts]), owner, kept)
    for batch in ("span_attributes", "events", "links"):
        table = _move_rows(table, batch, owner)
    rows = rows_where(mask_of(owner[parts], owner.size)[kept])
    return Change(rows=rows, count=int(parts.size), table=table.keep(kept), kept=kept)


def _find_owners(identity: Identity) -> Int32:
    """Return for a part the row of its span, and for any other span its own row."""
    table, key, parent = identity.table, identity.key, identity.named
    start, end, kind, dialect = (
        table.numbers("spans", column)
        for column in ("start_time_unix_nano", "end_time_unix_nano", "kind", "dialect")
    )
    owner = np.arange(len(table), dtype=np.int32)
    parts = rows_where((start == 0) & (end == 0) & (kind == SpanKind.UNSPECIFIED) & (key >= 0))
    if not parts.size:
        return owner
    namesakes: dict[int, list[int]] = defaultdict(list)
    for row in rows_where((start > 0) & np.isin(key, key[parts])).tolist():
        namesakes[key[row]].append(row)
    endpoint = [table.attribute("resources", name) for name in (SERVICE_NAME, LOCAL_ADDRESS)]
    name, is_shared = table.codes("spans", "name")[0], (dialect & Dialect.SHARED_ID) != 0

    def fits(part: int, span: int) -> bool:
        pairs = ((of[identity.resource[part]], of[identity.resource[span]]) for of in endpoint)
        parents_agree = parent[part] == parent[span] or min(parent[part], parent[span]) < 0
        return parents_agree and all(None in pair or pair[0] == pair[1] for pair in pairs)

    for part in parts.tolist():
        # Both halves of a call fit if a service calls itself, or if the part has no endpoint.
        ranked = [
            (name[span] != name[part], is_shared[span] != is_shared[part], start[span], span)
            for span in namesakes[key[part]][:_NAMESAKES_MAX]
            if fits(part, span)
        ]
        if ranked:
            owner[part] = min(ranked)[-1]
    return owner


def _complete_fields(table: Table, parts: Int32, spans: Int32) -> Table:
    """Copy a name, a parent or an error from each part to its span, if that has none."""
    names, texts = table.codes("spans", "name")
    has_failed = table.numbers("spans", "status_code") == StatusCode.ERROR
    columns = {}
    for column, has in (
        ("name", names != views.code_of(texts, "")),
        ("parent_span_id", views.valid(table.spans.column("parent_span_id"))),
        ("status_code", has_failed),
        ("status_message", has_failed),
    ):
        source, adds = np.arange(len(table)), has[parts] & ~has[spans]
        source[spans[adds]] = parts[adds]
        columns[column] = views.taken(table.spans.column(column), source)
    return table.with_columns("spans", columns)


def _drop_known_attributes(table: Table, owner: Int32, is_whole: Mask) -> Table:
    """Drop the attributes of a part whose keys its span or an earlier part has."""
    span = table.numbers("span_attributes", "parent_id")
    key = table.codes("span_attributes", "key")[0]
    order = np.argsort(~is_whole[span], kind="stable")  # those of parts come last
    kept = is_whole[span]
    kept[order] |= ~find_repeats(owner[span[order]], key[order])
    return table.keep_rows({"spans": np.ones(len(table), np.bool_), "span_attributes": kept})


def _move_rows(table: Table, batch: str, new_parent: Int32) -> Table:
    """Give the rows of a batch to other parents. `new_parent` is by row of the old ones.

    A batch must be ordered by parent. So its rows get new numbers, and whatever refers to them
    follows: their own attributes, and the residue.
    """
    old_parent = table.numbers(batch, "parent_id")
    parent = new_parent[old_parent]
    order = np.lexsort((parent != old_parent, parent))
    new_row = np.argsort(order).astype(np.int32)
    table = table.with_columns(batch, {"parent_id": views.column(parent)})
    table = table.replacing(**{batch: views.taken(getattr(table, batch), order)})
    owners = [owner for owner, name in table.signal.owners.items() if name == batch]
    if (is_own := np.isin(table.numbers("residue", "owner"), owners)).any():
        row = table.numbers("residue", "row").copy()
        row[is_own] = new_row[row[is_own]]
        table = table.with_columns("residue", {"row": views.column(row)})
    for child, (_column, above) in table.signal.parents.items():
        if above == batch:
            table = _move_rows(table, child, new_row)
    return table
