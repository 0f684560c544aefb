"""Spans without what the `skew` check never reads, so that more of them fit in one process."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.execution.attributes import which
from spanproof.order.recorded import find_doubtful_exceptions
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.vocabulary import attributes, concurrency

SPAN_KEYS: Final = (
    *attributes.CLOCK_DOMAIN,
    *attributes.JAEGER_WARNINGS,
    *attributes.VISITOR,
    attributes.REF_TYPE,
    attributes.SDK_LANGUAGE,
    attributes.SKEW_OFFSET_NS,
    attributes.SKYWALKING_TRACE_ID,
    concurrency.MESSAGING_OPERATION,
    concurrency.MESSAGING_OPERATION_NAME,
    concurrency.MESSAGING_OPERATION_OLD,
)
"""Every attribute of spans that the check looks up. A test watches its lookups."""


def narrow_spans(part: Recording) -> Table:
    """All spans and links. Operations of threads stay whole, since their counters show restarts."""
    table = part.spans
    owner, above = (table.numbers(batch, "parent_id") for batch in ("span_attributes", "events"))
    numbered = _has_key(table, "event_attributes", attributes.SEQ)
    whole = np.zeros(len(table), np.bool_)
    whole[part.operations.span] = True
    whole[owner[_has_key(table, "span_attributes", attributes.SEQ)]] = True
    whole[above[table.numbers("event_attributes", "parent_id")[numbered]]] = True
    read = whole[owner] | _has_key(table, "span_attributes", *SPAN_KEYS)
    events = whole[above] | find_doubtful_exceptions(table)
    masks = {"spans": np.ones_like(whole), "span_attributes": read, "events": events}
    return table.keep_rows(masks)


def _has_key(table: Table, batch: str, *keys: str) -> Mask:
    codes, texts = table.codes(batch, "key")
    return (which(texts, keys) >= 0)[codes]
