"""Where the records come from: a source that tasks read side by side, a little at a time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Protocol

from spanproof.formats.reading import Reading
from spanproof.scale.engine import Task


class Feed(Protocol):
    """Picklable. Its tasks, and the readings of each, follow the order of the input."""

    @property
    def input_numbers(self) -> Sequence[int]:
        """For each task, the number of the input that it reads from. They ascend."""

    @property
    def reads(self) -> tuple[str, ...]:
        """The channels that `read` receives from."""

    @property
    def table_bytes(self) -> int:
        """An estimate of the size of all tables in memory."""

    def read(self, task: Task) -> Iterator[Reading]:
        """The task's share of the input, in readings that are small beside its memory."""

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        """One reading for each input, from those of each task with their tables emptied.

        The result, errors and warnings are those of `read_files`, but for the tables.
        """
