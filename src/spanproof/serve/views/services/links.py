"""Counts the links that may be calls, as `topics/speed/critical/traffic.py` defines them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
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


class _Waiting(NamedTuple):
    """`call` is a hash of the linking span's trace and service, and of the target."""

    group: Int32
    bucket: Int32
    is_receiver: Mask
    is_client: Mask
    call: Int64
    trace_hash: Int64
    span_id: Int64


class LinkCounter:
    """Targets are looked for in `files`."""

    def __init__(self, table: OperationTable, files: Sequence[SpanColumns]) -> None:
        self._table, self._files = table, files
        self._waiting: list[_Waiting] = []
        self._counts: Counter[Link] = Counter()

    def add(self, part: Part, counted: Counted) -> None:
        links = part.links[counted.group[part.links["row"]] >= 0]
        if not links.size:
            return
        rows, trace_hash = links["row"], hash_traces(links["trace_id"])
        call = self._hash_calls(part, rows, trace_hash, links["span_id"])
        is_new = np.ones(rows.size, np.bool_)
        if (links["trace_id"] == part.trace_ids[part.trace[rows]]).any():
            has_links = np.zeros(part.trace_ids.size, np.bool_)
            has_links[part.trace[rows]] = True
            answers = np.flatnonzero(has_links.take(part.trace))
            answers = answers[counted.key[answers] & k.IS_ANSWER != 0]
            own_hash = hash_traces(part.trace_ids[part.trace[answers]])
            parent_id = part.span_id[part.parent[answers]]
            is_new = KeySet(self._hash_calls(part, answers, own_hash, parent_id)).find(call) < 0
        kind = self._table.kind[part.operation[rows]]
        is_receiver = (counted.key[rows] & k.IS_REQUEST != 0) | (kind == k.CONSUMER)
        columns = (
            *(counted.group[rows], counted.bucket[rows], is_receiver, kind == k.CLIENT),
            *(call, trace_hash, links["span_id"]),
        )
        self._waiting.append(_Waiting._make(column[is_new] for column in columns))
        if sum(one.call.size for one in self._waiting) >= _WAITING_MAX:
            self.count()

    def count(self) -> Counter[Link]:
        """Of all parts so far. O(the spans of the files), if any link waits."""
        if self._waiting:
            links = _Waiting._make(map(np.concatenate, zip(*self._waiting, strict=True)))
            self._waiting = []
            target = self._find_targets(links)
            is_produced = np.append(self._table.kind == k.PRODUCER, False)[target]
            rows = np.flatnonzero(links.is_receiver | is_produced)
            rows = rows[np.argsort(links.is_client[rows], kind="stable")]
            rows = rows[np.unique(links.call[rows], return_index=True)[1]]
            columns = np.stack([links.group[rows], links.bucket[rows], target[rows]])
            _, first, n = np.unique(hash_columns(*columns), return_index=True, return_counts=True)
            distinct = map(Link._make, columns[:, first].T.tolist())
            self._counts.update(dict(zip(distinct, n.tolist(), strict=True)))
        return self._counts

    def _hash_calls(self, part: Part, rows: Int64, trace_hash: Int64, span_id: Int64) -> Int64:
        own_hash = hash_traces(part.trace_ids[part.trace[rows]])
        service = self._table.service[part.operation[rows]]
        return hash_columns(own_hash, service, trace_hash, span_id)

    def _find_targets(self, links: _Waiting) -> Int32:
        traces = KeySet(links.trace_hash)
        spans = KeySet(hash_columns(links.trace_hash, links.span_id))
        operation = np.full(len(spans), -1, np.int32)
        for file in self._files:
            hashes = hash_traces(file.read_trace_ids())
            if (is_wanted := traces.find(hashes) >= 0).any():
                trace = file.read_trace()
                rows = np.flatnonzero(is_wanted.take(trace))
                number = spans.find(hash_columns(hashes[trace[rows]], file.read_span_id()[rows]))
                own = file.read_operation()[rows[number >= 0]]
                operation[number[number >= 0]] = self._table.number(file)[own]
        return operation[spans.number]
