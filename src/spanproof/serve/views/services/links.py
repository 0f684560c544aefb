"""Counts the links that may be calls, as `topics/speed/critical/traffic.py` defines them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.kernels import span_groups as k
from spanproof.serve.query.columns import SpanColumns
from spanproof.serve.query.periods import Part
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.views.services.groups import Counted
from spanproof.serve.views.services.operations import OperationTable
from spanproof.table.hashes import hash_columns

_WAITING_MAX: Final = 500_000  # links whose targets are looked for together


class Link(NamedTuple):
    """The group of the linking span and its duration's bucket; the target's operation, or −1."""

    group: int
    bucket: int
    target: int


WAITING: Final = np.dtype(
    [
        *(("group", "<i4"), ("bucket", "<i4"), ("is_receiver", "?"), ("is_client", "?")),
        *((field, "<i8") for field in ("call", "trace_hash", "span_id")),
    ]
)
"""A link without its target. `call` hashes the span's trace and service, and the target."""
COUNTED: Final = np.dtype([(field, "<i4") for field in (*Link._fields, "n")])
"""So many equal links."""


class LinkTotal:
    """Adds up links. The targets of those that wait are looked for in `files`."""

    def __init__(self, table: OperationTable, files: Sequence[SpanColumns]) -> None:
        self._table, self._files = table, files
        self._counted, self._waiting = [np.zeros(0, COUNTED)], [np.zeros(0, WAITING)]

    def add(self, counted: np.ndarray, waiting: np.ndarray, numbers: Int64) -> None:
        """Their groups get these numbers, in place."""
        for links, lists in ((counted, self._counted), (waiting, self._waiting)):
            links["group"] = numbers[links["group"]]
            lists.append(links)
        if sum(one.size for one in (*self._counted[1:], *self._waiting)) >= _WAITING_MAX:
            self._settle()

    def count(self) -> Counter[Link]:
        """O(the spans of the files), if any link waits."""
        self._settle()
        return Counter({Link(*link): n for *link, n in self._counted[0].tolist()})

    def _settle(self) -> None:
        waiting, self._waiting = np.concatenate(self._waiting), [np.zeros(0, WAITING)]
        settled = count_links(waiting, find_targets(waiting, self._table, self._files), self._table)
        self._counted = [_add_up(np.concatenate([*self._counted, settled]))]


def list_links(part: Part, counted: Counted, table: OperationTable) -> np.ndarray:
    """A WAITING for each link of a counted span, unless a parent shows the same call."""
    links = part.links[counted.group[part.links["row"]] >= 0]
    rows, trace_hash = links["row"], hash_traces(links["trace_id"])
    call = _hash_calls(part, table, rows, trace_hash, links["span_id"])
    is_new = np.ones(rows.size, np.bool_)
    if (links["trace_id"] == part.trace_ids[part.trace[rows]]).any():
        has_links = np.zeros(part.trace_ids.size, np.bool_)
        has_links[part.trace[rows]] = True
        answers = np.flatnonzero(has_links.take(part.trace))
        answers = answers[counted.key[answers] & k.IS_ANSWER != 0]
        own_hash = hash_traces(part.trace_ids[part.trace[answers]])
        parent_id = part.span_id[part.parent[answers]]
        is_new = KeySet(_hash_calls(part, table, answers, own_hash, parent_id)).find(call) < 0
    kind = table.kind[part.operation[rows]]
    is_receiver = (counted.key[rows] & k.IS_REQUEST != 0) | (kind == k.CONSUMER)
    columns = (
        *(counted.group[rows], counted.bucket[rows], is_receiver, kind == k.CLIENT),
        *(call, trace_hash, links["span_id"]),
    )
    return _join_columns(WAITING, columns)[is_new]


def find_targets(links: np.ndarray, table: OperationTable, files: Sequence[SpanColumns]) -> Int32:
    """The operation of each one's target, or −1."""
    traces = KeySet(links["trace_hash"])
    spans = KeySet(hash_columns(links["trace_hash"], links["span_id"]))
    operation = np.full(len(spans), -1, np.int32)
    for file in files if links.size else ():
        hashes = hash_traces(file.read_trace_ids())
        if (is_wanted := traces.find(hashes) >= 0).any():
            trace = file.read_trace()
            rows = np.flatnonzero(is_wanted.take(trace))
            number = spans.find(hash_columns(hashes[trace[rows]], file.read_span_id()[rows]))
            own = file.read_operation()[rows[number >= 0]]
            operation[number[number >= 0]] = table.number(file)[own]
    return operation[spans.number]


def count_links(links: np.ndarray, target: Int32, table: OperationTable) -> np.ndarray:
    """WAITING → COUNTED. A call counts once."""
    is_produced = np.append(table.kind == k.PRODUCER, False)[target]
    rows = np.flatnonzero(links["is_receiver"] | is_produced)
    rows = rows[np.argsort(links["is_client"][rows], kind="stable")]
    rows = rows[np.unique(links["call"][rows], return_index=True)[1]]
    columns = links["group"][rows], links["bucket"][rows], target[rows], np.ones(rows.size)
    return _add_up(_join_columns(COUNTED, columns))


def _add_up(links: np.ndarray) -> np.ndarray:
    hashes = hash_columns(*(links[field] for field in Link._fields))
    _, first, number = np.unique(hashes, return_index=True, return_inverse=True)
    distinct = links[first]
    distinct["n"] = np.bincount(number, links["n"], first.size)
    return distinct


def _join_columns(dtype: np.dtype[np.void], columns: Sequence[np.ndarray]) -> np.ndarray:
    joined = np.empty(columns[0].size, dtype)
    for field, column in zip(dtype.names or (), columns, strict=True):
        joined[field] = column
    return joined


def _hash_calls(
    part: Part, table: OperationTable, rows: Int64, trace_hash: Int64, span_id: Int64
) -> Int64:
    own_hash = hash_traces(part.trace_ids[part.trace[rows]])
    return hash_columns(own_hash, table.service[part.operation[rows]], trace_hash, span_id)
