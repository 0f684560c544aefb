"""Where the points of a trace lie in a space-time diagram: on which line, and where on the axis.

Decides what a process is: a task that names itself (`spanproof.proc`), else a service
instance. Threads are no lines of their own: pools and event loops hand work around. Refuses
to know which edges are drawn.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask
from spanproof.drawing.spacetime.model import LOGICAL, TIME
from spanproof.order import Order, recorded
from spanproof.order.clock_edges import clock
from spanproof.order.edges import Edges, linked_early
from spanproof.order.points import Points, instants, points_of
from spanproof.vocabulary.attributes import (
    CLOCK_DOMAIN,
    LOCAL_ADDRESS,
    PROC,
    SERVICE_INSTANCE_ID,
    SERVICE_NAME,
)
from spanproof.vocabulary.otlp import StatusCode

_APART: Final = (SERVICE_INSTANCE_ID, LOCAL_ADDRESS, *CLOCK_DOMAIN)


class ProcessName(NamedTuple):
    service: str
    detail: str  # what tells namesakes apart


class Columns:
    """What diagrams of one order read from its table, each column once."""

    def __init__(self, order: Order) -> None:
        self.order, self.identity, self.table = order, order.identity, order.table

    @cached_property
    def kind(self) -> npt.NDArray[Any]:
        return self.table.numbers("spans", "kind")

    @cached_property
    def failed(self) -> Mask:
        """bool[n]: spans whose status is ERROR."""
        status = self.table.numbers("spans", "status_code")
        return np.asarray(status == StatusCode.ERROR, np.bool_)

    @cached_property
    def instant(self) -> Mask:
        return instants(self.table)

    @cached_property
    def linked_early(self) -> Mask:
        """bool[n]: spans whose links bound their start; the others waited for a message."""
        return linked_early(self.table, np.arange(len(self.table), dtype=np.int32))

    @cached_property
    def points(self) -> Points:
        return points_of(self.table)

    @cached_property
    def clock_edges(self) -> Edges:
        return clock(self.identity, self.points)

    @cached_property
    def lamport(self) -> Int32:
        """int32[points]: Lamport's clock of each point of the table."""
        from spanproof.order.event_order import build_events

        return build_events(self.identity).lamport

    def events(self, row: int) -> range:
        """The rows of the span's events."""
        return _owned(self.table.numbers("events", "parent_id"), row)

    def links(self, row: int) -> range:
        return _owned(self.table.numbers("links", "parent_id"), row)

    def process(self, row: int) -> ProcessName:
        service, detail = self._resources[int(self.identity.resource[row])]
        task, tasks = self._tasks
        return ProcessName(service, tasks[task[row]] if task[row] >= 0 else detail)

    def group_by_process(self) -> tuple[Int64, Int64]:
        """(one row of each group; each row's group). The rows of a group have one `process`."""
        key = self.identity.resource.astype(np.int64) << 32 | (self._tasks[0] + 1)
        return np.unique(key, return_index=True, return_inverse=True)[1:]

    @cached_property
    def _tasks(self) -> tuple[Int32, list[str]]:
        return recorded.codes(self.table, PROC)

    @cached_property
    def _resources(self) -> list[tuple[str, str]]:
        """(service, the most telling of what else names it) of each resource."""
        services = self.table.attribute("resources", SERVICE_NAME)
        columns = [self.table.attribute("resources", key) for key in _APART]
        return [
            (
                "" if service is None else str(service),
                next((str(value) for value in values if value is not None), ""),
            )
            for service, *values in zip(services, *columns, strict=True)
        ]


def _owned(owners: Int32, row: int) -> range:
    """The rows of a table whose ascending owner column has that value."""
    low, high = np.searchsorted(owners, [row, row + 1])
    return range(int(low), int(high))


class Places:
    """Where the points of some spans lie on one axis.

    `rows` are those that have a place there, in the order given; `number` is a row's place
    among them. The axis begins at the first start and ends with the last end or start.
    """

    def __init__(self, columns: Columns, axis: str, rows: Sequence[int]) -> None:
        self.columns, self.axis = columns, axis
        points = columns.points
        there = [row for row in rows if axis == LOGICAL or points.timed[points.start[row]]]
        self.rows = there
        self.number = {row: i for i, row in enumerate(there)}
        value = self._values
        self.origin = min((int(value[points.start[row]]) for row in there), default=0)
        ends = [self.at(point) for row in there for point in (points.start[row], points.end[row])]
        self.length = max((end for end in ends if end is not None), default=0)

    @cached_property
    def _values(self) -> npt.NDArray[Any]:
        return self.columns.lamport if self.axis == LOGICAL else self.columns.points.time

    def at(self, point: int) -> int | None:
        """Units from the beginning of the axis; None where the point has no place on it."""
        if self.axis == TIME and not self.columns.points.timed[point]:
            return None
        return int(self._values[point]) - self.origin

    def start(self, row: int) -> int:
        at = self.at(int(self.columns.points.start[row]))
        assert at is not None  # else the row would not be among `rows`
        return at

    def end(self, row: int) -> int | None:
        return self.at(int(self.columns.points.end[row]))
