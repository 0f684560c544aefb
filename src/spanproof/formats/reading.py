"""What is read from one input: its tables, and what is to be said about it."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Self

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError
from spanproof.formats.how import How
from spanproof.formats.otlp.columns import Columns
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.source import (
    Source,
)
from spanproof.table import Table
from spanproof.table.batches import Batches
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from spanproof.execution import Execution
    from spanproof.formats.journals.lines import Lines
    from spanproof.formats.journals.servers import ServerLog
    from spanproof.journal import Journal

_TABLES: Final[dict[str, Any]] = {"traces": Table, "metrics": Metrics, "logs": Logs}
STORE: Final = "store"
SEGMENT: Final = "store-segment"


class Unsettled(NamedTuple):
    """What a store, a backend or a selection may lack. The arrays have low halves of trace ids.

    - `has_past`: whether earlier traces were evicted or not selected.
    - `cut`: traces that arrived so soon after the evicted ones that a part may have been evicted.
    - `arriving`: traces that a running server has just received spans of.
    - `recent`: traces whose root it still waits for, unless that has come.
    - `has_future`: whether later traces were not selected.
    """

    has_past: bool = False
    cut: Int64 = np.zeros(0, np.int64)
    arriving: Int64 = np.zeros(0, np.int64)
    recent: Int64 = np.zeros(0, np.int64)
    has_future: bool = False

    @property
    def is_open(self) -> bool:
        return self.has_past or self.has_future or bool(self.arriving.size)

    def widen(self, *, has_past: bool, has_future: bool) -> Unsettled:
        return self._replace(
            has_past=self.has_past or has_past, has_future=self.has_future or has_future
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Reading:
    """A file's table, and what is to be said about the file."""

    path: str
    format: str
    compression: str
    stored_bytes: int
    table: Table  # its traces
    metrics: Metrics = field(default_factory=Metrics.empty)
    logs: Logs = field(default_factory=Logs.empty)
    notes: Counter[str] = field(default_factory=Counter)
    signals: Counter[str] = field(default_factory=Counter)  # how much it holds that is no trace
    left_out: tuple[TraceError, ...] = ()
    execution: Execution | None = None  # of threads, where the file holds no spans but that
    journals: tuple[Journal, ...] = ()  # of a consensus protocol, likewise: one a cluster
    server_log: ServerLog | None = None  # what its journals were made of, to join with other files
    lines: Lines | None = None  # for a monitor
    remarks: tuple[str, ...] = ()  # on the settings that it was read with
    unsettled: Unsettled | None = None
    backend: str = ""  # the kind that it was fetched from

    @classmethod
    def of(cls, held: Mixed) -> Self:
        """Tables that the caller has in memory, described as if they were a file."""
        return cls(
            path="table",
            format="arrow",
            compression="",
            stored_bytes=sum(table.nbytes for table in held.tables),
            table=held.traces,
            metrics=held.metrics,
            logs=held.logs,
            signals=count_signals(held),
        )

    @property
    def mixed(self) -> Mixed:
        """Traces, metrics and logs, their requests counted together."""
        return Mixed(traces=self.table, metrics=self.metrics, logs=self.logs)

    @property
    def has_events(self) -> bool:
        """Whether it holds events of threads or nodes, or lines, that are not spans."""
        return self.execution is not None or bool(self.journals or self.lines)

    def without_events(self) -> Self:
        return replace(self, execution=None, journals=(), server_log=None, lines=None)

    def describe_skipped(self) -> list[str]:
        """What was skipped or guessed without an error, a sentence each."""
        from spanproof.findings.skipped import describe_skipped

        if "not_a_trace" in self.notes:
            return ["skipped: not a trace"]
        return list(describe_skipped(self.notes, self.signals))

    def in_spans(self) -> Self:
        """The same, with events of threads or nodes as spans: for whoever knows nothing else."""
        if self.journals:
            from spanproof.journal import spans

            table = Table.concat(map(spans.spans_of, self.journals))
            return replace(self, table=table, journals=(), server_log=None)
        if self.execution is None:
            return self
        from spanproof.formats.std.spans import spans_of

        return replace(self, table=spans_of(self.execution), execution=None)


def read_wires(
    source: Source, name: str, wires: dict[str, Wire], how: How, traces: Columns | None = None
) -> Reading:
    """The tables of the messages; behind the traces, the spans that log records announce.

    `traces` are those of their wire, if they are decoded already.
    """
    source.data = np.zeros(0, np.uint8)  # the text is no longer needed
    announced = Table.empty()
    if "logs" in wires:
        from spanproof.formats.otlp.start_records import open_spans, without_announcements

        announced = open_spans(wires["logs"], keep_going=how.keep_going)
    read = partial(collect, keep_going=how.keep_going, bounded=how.max_bytes is None)
    columns = {
        signal: traces if traces and signal == "traces" else read(wire, signal)
        for signal, wire in wires.items()
    }
    for wire in wires.values():
        wire.data = np.zeros(0, np.uint8)
    found: dict[str, Any] = {}
    for signal, wire in wires.items():
        table: Batches = _TABLES[signal](**columns.pop(signal).batches())
        found[signal] = table if wire.numbers is None else table.numbered(wire.numbers)
    if len(announced):
        found["logs"] = without_announcements(found["logs"])
        found["traces"] = Table.concat([found["traces"], announced])
    return make_reading(source, name, wires, Mixed(**found))


def make_reading(source: Source, name: str, wires: dict[str, Wire], held: Mixed) -> Reading:
    left_out = [error for wire in wires.values() for error in wire.left_out]
    return Reading(
        path=source.path,
        format=name,
        compression=source.compression,
        stored_bytes=source.stored_bytes,
        table=held.traces,
        metrics=held.metrics,
        logs=held.logs,
        notes=sum((wire.notes for wire in wires.values()), source.notes + Counter()),
        signals=count_signals(held),
        left_out=tuple(e.within(source.path) for e in (*source.left_out, *left_out)),
    )


def count_signals(held: Mixed) -> Counter[str]:
    """How much there is beside traces."""
    return +Counter(
        metrics=len(held.metrics), data_points=held.metrics.n_points, log_records=len(held.logs)
    )
