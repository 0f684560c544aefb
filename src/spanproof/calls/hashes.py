"""Hashes: numbers for texts, services, processes and traces that all parts of an input agree on.

In a part they are hashes. A whole recording has nobody to agree with, and uses the codes that it
has already. So one may be compared for equality, but its value must not decide anything.
"""

from __future__ import annotations

from functools import cached_property

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.order.roundness import hash_resources
from spanproof.table import views
from spanproof.table.hashes import hash_columns, hash_texts, id_words
from spanproof.table.identity import Identity
from spanproof.table.indexing import take
from spanproof.table.texts import Texts
from spanproof.vocabulary.calls import SCOPE_KEYS


class SpanHashes:
    """`service` and `process` are by row."""

    def __init__(self, identity: Identity, service: Texts, process: Int32) -> None:
        self._identity, self._table = identity, identity.table
        self._service, self._process = service, process
        self._is_whole = identity.table.part is None

    def of_texts(self, texts: Texts) -> Int64:
        """Return a number for each text, or −1. Only those from one dictionary can be compared."""
        if self._is_whole:
            return texts.codes.astype(np.int64)
        used, keys = texts.used(), np.full(len(texts.dictionary) + 1, -1)
        keys[used] = hash_texts(views.taken(texts.dictionary, used).to_pylist())
        return keys[texts.codes]

    def of_services(self, rows: Integers) -> Int64:
        return self.of_texts(self._service.take(rows))

    def of_processes(self, rows: Integers) -> Int64:
        if self._is_whole:
            return self._process[rows].astype(np.int64)
        return self._processes[self._identity.resource[rows]]

    def of_traces(self, rows: Integers) -> Int64:
        if self._is_whole:
            return take(self._identity.trace, rows).astype(np.int64)
        return hash_columns(*id_words(self._table, "spans", "trace_id")[rows].T)

    def of_linked_traces(self) -> Int64:
        """By link: the number of the trace that it points to."""
        if self._is_whole:
            return self._identity.link_trace.astype(np.int64)
        return hash_columns(*id_words(self._table, "links", "trace_id").T)

    @cached_property
    def _processes(self) -> Int64:
        table, keys = self._table, Texts(*self._table.codes("resource_attributes", "key"))
        kept = np.flatnonzero(~keys.matches(lambda key: key.startswith(SCOPE_KEYS)))
        if kept.size < keys.codes.size:
            table = table.replacing(
                resource_attributes=views.taken(table.resource_attributes, kept)
            )
        return hash_resources(table)
