"""Findings about log records, in words and with the records as evidence."""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Finding
from spanproof.findings.credentials import hide_in_message
from spanproof.findings.durations import duration, plural
from spanproof.order import Order
from spanproof.order.names import Names
from spanproof.table.logs import Logs
from spanproof.topics.causality.logs.codes import CODES
from spanproof.topics.causality.logs.records import Records
from spanproof.vocabulary.attributes import SERVICE_NAME

SHOWN: Final = 5
TEXT_MAX: Final = 80


class LogFindings:
    """Writes findings about records by their rows."""

    def __init__(self, order: Order, logs: Logs, records: Records) -> None:
        self._logs, self._records = logs, records
        self._names = Names(order.table)
        self._services = logs.attribute("resources", SERVICE_NAME)
        # As wide as the rows that are looked up, or each look would copy the column.
        self._bodies = logs.numbers("bodies", "parent_id").astype(np.int64)

    def before_span(self, row: int) -> Finding:
        """A record timed before its span."""
        span, early_ns = int(self._records.span[row]), int(self._records.early_ns[row])
        message = (
            f"a record of {self._names(span)} is timed {duration(early_ns)} before the span starts"
        )
        evidence = {"early_ns": early_ns, "record": self._record(row)}
        return self._finding("log.before_span", message, (span,), evidence)

    def out_of_order(self, rows: Int64) -> Finding:
        """The records of one batch that are timed before earlier ones."""
        time, batch = self._records.time_ns, self._records.batch
        begin, end = np.searchsorted(batch, batch[rows[0]] + np.arange(2)).tolist()
        latest = np.maximum.accumulate(time[begin:end])
        back_ns = int((latest - time[begin:end])[rows - begin].max())
        message = (
            f"{plural(int(rows.size), 'record')} of {self._source(rows)}, in a batch of "
            f"{end - begin:,}: older than earlier records, by up to {duration(back_ns)}"
        )
        evidence = {"back_ns": back_ns, "records": [self._record(row) for row in rows[:SHOWN]]}
        return self._finding("log.out_of_order", message, self._spans(rows), evidence)

    def same_time(self, rows: Int64) -> Finding:
        """The records of one batch that share their time with the one before."""
        n = int(rows.size)
        message = f"{plural(n, 'record')} of {self._source(rows)} with the same time as another"
        evidence = {"records": [self._record(row) for row in rows[:SHOWN]]}
        return self._finding("log.same_time", message, self._spans(rows), evidence)

    def _spans(self, rows: Int64) -> tuple[int, ...]:
        spans = self._records.span[rows[:SHOWN]].tolist()
        return tuple(dict.fromkeys(span for span in spans if span >= 0))

    def _source(self, rows: Int64) -> str:
        return str(self._services[self._find_resource(rows)] or "a service without a name")

    def _find_resource(self, rows: Int64) -> int:
        return int(self._logs.numbers("scopes", "resource")[self._records.batch[rows[0]]])

    def _record(self, row: int) -> dict[str, Any]:
        """A record as data: its time, and as much of its body as tells it from others."""
        at = int(np.searchsorted(self._bodies, row))
        text = None
        if at < self._bodies.size and self._bodies[at] == row:
            text = self._logs.bodies["str"][at].as_py()
        told: dict[str, Any] = {"time_unix_nano": int(self._records.time_ns[row])}
        return told | ({"body": hide_in_message(text)[:TEXT_MAX]} if text else {})

    def _finding(
        self, code: str, message: str, spans: tuple[int, ...], evidence: dict[str, Any]
    ) -> Finding:
        return Finding.of(CODES, code, message, spans, evidence)
