"""Records of one file → the members of its `SpanColumns`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.formats.store.records import Record
from spanproof.serve.query.columns import ELSEWHERE, LINK, OPERATION, RECORD, TEXTS, encode_texts
from spanproof.serve.query.operations import SPAN, Operation, SpanScanner
from spanproof.serve.query.relations import find_copies, find_parents, number_rows
from spanproof.table.grouping import number_keys
from spanproof.table.hashes import hash_columns, hash_texts

_BATCH_BYTES: Final = 8 << 20


class ColumnsBuilder:
    """Takes the records of a growing log as they come. Not thread-safe."""

    def __init__(self, scanner: SpanScanner) -> None:
        self._scanner = scanner
        self._spans, self._operation = [np.zeros(0, SPAN)], [np.zeros(0, np.int32)]
        self._records, self._error_keys = [np.zeros(0, RECORD)], [np.zeros(0, np.int32)]
        self._links = [np.zeros(0, LINK)]
        self._numbers: dict[tuple[str, Operation], int] = {}
        self._n_rows = 0
        self.end = 0  # the position after the last record that it has

    def add(self, records: Iterable[Record]) -> None:
        """O(bytes)."""
        batch, n_bytes = [], 0
        for record in records:
            if record.signal == "traces":
                batch.append(record)
                if (n_bytes := n_bytes + len(record.data)) >= _BATCH_BYTES:
                    self._add_batch(batch)
                    batch, n_bytes = [], 0
        if batch:
            self._add_batch(batch)

    def list_members(self, n_spans: int) -> dict[str, np.ndarray]:
        """`n_spans` is how many the file should have. O(spans)."""
        spans, operation, records = _join(self._spans), _join(self._operation), _join(self._records)
        trace_ids = np.ascontiguousarray(spans["trace_id"])
        trace = number_rows(*trace_ids.view(np.int64).reshape(-1, 2).T)
        distinct_ids = np.zeros(trace.max(initial=-1) + 1, "S16")
        distinct_ids[trace] = trace_ids
        keys = trace, spans["span_id"], spans["start"], spans["end"], operation
        is_copy, sent_ends = find_copies(*keys), np.ascontiguousarray(records["end"])
        sent_rows, links = np.zeros(0, np.int32), _join(self._links)
        if is_copy.any():
            sent_rows = number_rows(*keys)
            spans, operation, trace = spans[~is_copy], operation[~is_copy], trace[~is_copy]
            records = records.copy()
            links, new_row = links[~is_copy[links["row"]]], np.append(0, np.cumsum(~is_copy))
            records["end"], links["row"] = new_row[records["end"]], new_row[links["row"]]
        parent = find_parents(trace, spans["span_id"], trace, spans["parent_id"])
        return {
            "n_unread": np.array([n_spans - self._n_rows], np.int64),
            "records": records,
            "sent_rows": sent_rows,
            "sent_ends": sent_ends,
            "error_keys": _join(self._error_keys),
            "operation": _narrow(operation),
            "trace": _narrow(trace),
            "trace_ids": distinct_ids,
            **{name: np.ascontiguousarray(spans[name]) for name in ("span_id", "start", "end")},
            "parent": parent,
            "outside_parent_ids": spans["parent_id"][parent == ELSEWHERE],
            "links": links,
            **self._list_operations(),
        }

    def _add_batch(self, batch: list[Record]) -> None:
        scanned = self._scanner.scan(b"".join(record.data for record in batch))
        pair = number_keys(scanned.service, scanned.operation)
        example = np.zeros(pair.max(initial=-1) + 1, np.int64)
        example[pair] = np.arange(pair.size)
        pairs = zip(
            map(scanned.services.__getitem__, scanned.service[example].tolist()),
            map(scanned.operations.__getitem__, scanned.operation[example].tolist()),
            strict=True,
        )
        numbers = [self._numbers.setdefault(key, len(self._numbers)) for key in pairs]
        records = np.array([(one.position, one.arrival, len(one.data)) for one in batch], RECORD)
        records["end"] = self._n_rows + np.searchsorted(scanned.offset, records["end"].cumsum())
        self._error_keys.append(
            (self._n_rows + np.flatnonzero(scanned.has_error_key)).astype(np.int32)
        )
        self._spans.append(scanned.spans)
        self._operation.append(np.array(numbers, np.int32)[pair])
        self._records.append(records)
        scanned.links["row"] += self._n_rows
        self._links.append(scanned.links)
        self._n_rows, self.end = self._n_rows + pair.size, batch[-1].position + 1

    def _list_operations(self) -> dict[str, np.ndarray]:
        operations, members = np.zeros(len(self._numbers), OPERATION), {}
        rows = ((service, *operation) for service, operation in self._numbers)
        columns = [*zip(*rows, strict=True)] or [()] * (1 + len(Operation._fields))
        hashed = []
        for field, values in zip(("service", *Operation._fields), columns, strict=True):
            if field in TEXTS:
                places: dict[str, int] = {}
                operations[field] = [places.setdefault(text, len(places)) for text in values]
                members[f"{field}_texts"] = encode_texts(list(places))
                hashed.append(hash_texts(places)[operations[field]])
            else:
                operations[field] = values
                hashed.append(operations[field])
        operations["hash"] = hash_columns(*hashed)
        return members | {"operations": operations}


def _join(parts: list[np.ndarray]) -> np.ndarray:
    """In place, so that the next call copies less. NumPy joins records field by field, slowly."""
    parts[:] = [np.concatenate([part.view(np.uint8) for part in parts]).view(parts[0].dtype)]
    return parts[0]


def _narrow(numbers: Int32) -> Integers:
    return numbers.astype(np.uint16) if numbers.max(initial=0) < 2**16 else numbers
