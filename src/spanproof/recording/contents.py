"""What a source holds, whatever is assumed of it: read, renamed and repaired once.

Recordings that differ in their assumptions alone share one `Contents`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Literal, NamedTuple, Protocol

import numpy as np

from spanproof.arrays import Int64
from spanproof.formats.how import How
from spanproof.formats.readers import read_bytes
from spanproof.formats.reading import Reading
from spanproof.order import Order
from spanproof.recording.files import Paths, apply_filter, read_files, refuse_query
from spanproof.recording.inputs import Input, described
from spanproof.recording.names import doubts, find_used, read_names, rename_reading
from spanproof.recording.rules import Touched, normalised
from spanproof.table import Table
from spanproof.table.identity import Identity, identify
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed


class FinishedSpan(Protocol):
    """A `ReadableSpan` of OpenTelemetry's SDK."""

    @property
    def start_time(self) -> int | None: ...


class Exporter(Protocol):
    """An `InMemorySpanExporter` of OpenTelemetry's SDK."""

    def get_finished_spans(self) -> Iterable[FinishedSpan]: ...


Given = (
    bytes | bytearray | memoryview | Mapping[str, Any] | Sequence[Any]
    | FinishedSpan | Iterable[FinishedSpan] | Exporter
)  # fmt: skip
"""A file's content, as it is or parsed; or spans of the SDK."""


@dataclass(frozen=True, slots=True)
class Document:
    """A file that is in memory. `name` stands for its path; `format` is "" unless it is known."""

    name: str
    data: bytes = field(repr=False)
    format: str = ""


InColumns = Table | Metrics | Logs | Mixed | Order
Held = Paths | Given | Document | InColumns
"""Files, directories and globs; or what is in memory already."""


class Repaired(NamedTuple):
    """The spans of all inputs as one table, after every rule."""

    identity: Identity
    touched: dict[str, Touched]  # by rule
    resources: Int64  # where those of each input end


class Circles(NamedTuple):
    """Spans on cycles of causes, by ascending position. Equal numbers mark one strong component.

    `by_links` counts every link. `by_order` counts those of the order, and is −1 for a span on no
    such cycle. A cycle that leaves a part is always listed, and any other may be.
    """

    positions: Int64 = np.zeros(0, np.int64)
    by_links: Int64 = np.zeros(0, np.int64)
    by_order: Int64 = np.zeros(0, np.int64)
    lacking: str = ""  # why cycles across parts were not searched for

    def number(self, positions: Int64, *, in_order: bool = False) -> Int64:
        """The component of the span at each of these positions, or −1."""
        if not self.positions.size:
            return np.full(positions.shape, -1, np.int64)
        at = np.searchsorted(self.positions, positions)
        at[np.append(self.positions, -1)[at] != positions] = -1
        return np.append(self.by_order if in_order else self.by_links, -1)[at]


class Contents:
    """`read` gives the inputs; `given` are spans that their caller has repaired as it saw fit."""

    part_number = 0
    circles = Circles()
    has_real_time = True  # whether it has all spans that real time could order

    ran_out_of_memory = False  # in a step, whose analysis may have carried on without it

    def __init__(self, read: Callable[[], list[Reading]], given: Identity | None = None) -> None:
        self._read, self._given = read, given

    def with_targets(self) -> Contents:
        """With the spans of other parts that its links and log records name."""
        return self

    def input_of(self, row: int) -> str:
        ends, resource = self.repaired.resources, self.repaired.identity.resource[row]
        return self.readings[bisect_right(ends, resource)].path

    @cached_property
    def metrics(self) -> Metrics:
        return Metrics.concat(read.metrics for read in self.readings)

    @cached_property
    def logs(self) -> Logs:
        return Logs.concat(read.logs for read in self.readings)

    @cached_property
    def readings(self) -> list[Reading]:
        return self._read()

    @cached_property
    def inputs(self) -> tuple[Input, ...]:
        if len(self.readings) == 1:
            return (described(self.readings[0], self._unrepaired),)
        return tuple(map(described, self.readings))

    @cached_property
    def _unrepaired(self) -> Identity:
        return self._given or identify(Table.concat(read.table for read in self.readings))

    @cached_property
    def repaired(self) -> Repaired:
        resources = np.cumsum([read.table.resources.num_rows for read in self.readings])
        unrepaired = self._unrepaired
        del self._unrepaired
        if "inputs" in vars(self) and all(
            read.execution is None and not read.journals for read in self.readings
        ):
            # Nothing asks for the files' own spans again, and they would double the memory.
            empty = Table.empty()
            self.readings = [replace(read, table=empty) for read in self.readings]
        identity, touched = (unrepaired, []) if self._given else normalised(unrepaired)
        return Repaired(identity, {each.rule: each for each in touched}, resources)


def readings_of(
    source: Paths | Document | InColumns,
    names: str | Literal[False] | None,
    how: How,
    trace: str = "",
    read: Callable[[], list[Reading]] | None = None,
) -> list[Reading]:
    """Each input, under our names where the file `names` maps others to them.

    `read` replaces the usual way of reading the source.
    """
    if isinstance(source, Order):
        return [Reading.of(Mixed(traces=source.table))]
    ours = {} if names is False else read_names(names)  # its mistakes before any long read
    if isinstance(source, Table):
        source = Mixed(traces=source)
    elif isinstance(source, Metrics):
        source = Mixed(metrics=source)
    elif isinstance(source, Logs):
        source = Mixed(logs=source)
    if read:
        readings = read()
    elif isinstance(source, Document):
        refuse_query(how)
        readings = apply_filter([read_bytes(source.name, source.data, how, source.format)], how)
    elif isinstance(source, Mixed):
        refuse_query(how)
        readings = apply_filter([Reading.of(source)], how)
    else:
        readings = read_files(source, how, trace)
    if trace:
        from spanproof.recording.selection import keep_trace

        readings = keep_trace(readings, trace)
    if not ours:
        return readings
    if traced := [k for k, reading in enumerate(readings) if len(reading.table)]:
        found = doubts(find_used([readings[k].table for k in traced], ours), ours)
        readings[traced[0]] = replace(readings[traced[0]], remarks=found)
    return [rename_reading(reading, ours) for reading in readings]
