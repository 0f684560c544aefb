"""Keeps each trace that a backend sends once, and checks that it is one that was asked for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.errors import LimitError, TraceError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.incomplete import IncompleteError, incomplete
from spanproof.formats.reading import Reading, Unsettled
from spanproof.formats.store.input import QUIET_NS, ROOTLESS_NS
from spanproof.sources.backend import Backend, Page, find_ends, index_traces
from spanproof.table import Table
from spanproof.table.hashes import id_words
from spanproof.table.parts import share_scopes, take_groups

_IDS_AT_ONCE: Final = 200
_IDS_AT_FIRST: Final = 8
_NO_HIGH_HALF: Final = "0" * 16


class Haul:
    """The traces that have come from one backend. `seen` has their ids, and those of lost ones."""

    def __init__(self, backend: Backend) -> None:
        self.tables: list[Table] = []
        self.seen: set[str] = set()
        self._backend, self._client = backend, backend.client
        self._ends: dict[str, int] = {}
        self._n_bytes = self._n_lost = 0
        self._notes: Counter[str] = Counter()
        self._left_out: dict[str, TraceError] = {}  # each text once
        self._format = ""

    def take(self, page: Page) -> Page:
        """Keep the page's new traces. Returns the page without them, and with their ends.

        Raises LimitError once they take more than the limit.
        """
        if page.traces:
            self._keep(page.traces)
            return page._replace(traces=None)
        new = sorted(page.starts.keys() - self.seen)
        while new:  # few at first, since they may be large
            n = min(max(len(self.seen), _IDS_AT_FIRST), _IDS_AT_ONCE)
            wanted, new = new[:n], new[n:]
            self._n_lost += self.fetch(wanted)
            self.seen.update(wanted)
        ends = {
            each: max(self._ends[each], page.ends.get(each, 0))  # it may have grown since
            for each in page.starts.keys() & self._ends.keys()
        }
        return page._replace(ends=ends)

    def fetch(self, trace_ids: Sequence[str]) -> int:
        """Keep these traces, and no others that the server sends. Returns how many it lacks."""
        if not (read := self._backend.fetch(trace_ids)):
            return len(trace_ids)
        sent = index_traces(read.table)[0]
        by_low_half: dict[str, list[str]] = {}
        for each in sent:
            by_low_half.setdefault(each[16:], []).append(each)
        found = [
            [each for each in by_low_half.get(wanted[16:], ()) if _may_be_same(each, wanted)]
            for wanted in trace_ids
        ]
        self._keep(read, {each for ids in found for each in ids})
        return found.count([])

    def _keep(self, read: Reading, only: set[str] | None = None) -> None:
        starts, places = index_traces(read.table)
        new = (starts.keys() if only is None else only) - self.seen
        is_new = np.array([each in new for each in starts], np.bool_)[places]
        self._left_out |= {gap.found: gap for gap in read.left_out}
        if not is_new.any():
            return
        n_bytes = self._n_bytes + read.stored_bytes * int(is_new.sum()) // is_new.size
        if n_bytes > (limit := self._client.max_bytes):
            found, hint = f"the traces take more than {limit:,} bytes", "raise --max-bytes"
            raise LimitError(found, "", f"narrow the search, or {hint}", self._client.name)
        self._n_bytes = n_bytes
        self.seen |= new
        self._ends |= zip(starts, find_ends(read.table, places), strict=True)
        self._notes |= read.notes  # the largest count of one answer, since answers overlap
        self._format = read.format
        in_one_request = read.table.numbered(np.zeros(read.table.n_requests, np.int32))
        self.tables.append(share_scopes(in_one_request.keep(is_new, emptied=False)))
        n_spans = sum(map(len, self.tables))
        self._client.report(f"{plural(len(self.seen), 'trace')}, {plural(n_spans, 'span')}")

    def list_gaps(self) -> list[TraceError]:
        gaps = list(dict.fromkeys(self._backend.gaps))
        if self._n_lost:
            gaps.append(f"{plural(self._n_lost, 'trace')} that the search found cannot be fetched")
        return [
            self._prepare_gap(gap) for gap in (*self._left_out.values(), *map(incomplete, gaps))
        ]

    def _prepare_gap(self, gap: TraceError) -> TraceError:
        """Return the gap without secrets, and without its place in one answer among many."""
        found = printable(self._client.hide_secrets(gap.found), 1000)
        kind = IncompleteError if isinstance(gap, IncompleteError) else TraceError
        return kind(found, path=self._client.name)

    def to_reading(self, edges: Unsettled, now_ns: int) -> Reading:
        backend, name = self._backend, self._client.name
        table = _sort_spans(Table.concat(self.tables, [0] * len(self.tables)))
        low = id_words(table, "spans", "trace_id")[:, 1]
        age_ns = now_ns - table.numbers("spans", "end_time_unix_nano")
        arriving, recent = (np.unique(low[abs(age_ns) < n]) for n in (QUIET_NS, ROOTLESS_NS))
        return Reading(
            path=name,
            format=self._format,
            compression="",
            stored_bytes=self._n_bytes,
            table=table,
            notes=self._notes,
            left_out=tuple(self.list_gaps()),
            remarks=(*backend.remarks, backend.describe_losses(table)),
            unsettled=edges._replace(arriving=arriving, recent=recent),
            backend=self._client.url.backend,
        )


def _may_be_same(one: str, other: str) -> bool:
    """For ids with the same low half. Some senders and stores drop the high one."""
    return one == other or _NO_HIGH_HALF in (one[:16], other[:16])


def _sort_spans(table: Table) -> Table:
    """By scope and then by time, so that the order in which a server answers does not matter."""
    table = share_scopes(table)
    ids = (*id_words(table, "spans", "span_id").T, *id_words(table, "spans", "trace_id").T)
    order = np.lexsort((*ids, table.numbers("spans", "start_time_unix_nano")))
    _, first, scope = np.unique(
        table.numbers("spans", "scope")[order], return_index=True, return_inverse=True
    )
    rank = np.argsort(np.argsort(first))[scope]
    by_scope = np.argsort(rank, kind="stable")
    return replace(take_groups(table, order[by_scope], rank[by_scope])[0], part=None)
