"""A source that is in memory already, as a feed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from spanproof.formats.reading import Reading
from spanproof.scale.engine import Task


class HeldFeed:
    """A `Feed` with one task for each reading. Every worker that reads gets a copy of them all."""

    reads: tuple[str, ...] = ()

    def __init__(self, readings: Sequence[Reading]) -> None:
        self._readings = readings
        self.input_numbers = range(len(readings))
        self.table_bytes = sum(table.nbytes for read in readings for table in read.mixed.tables)

    def read(self, task: Task) -> Iterator[Reading]:
        yield self._readings[task.number]

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        return [only for (only,) in readings]
