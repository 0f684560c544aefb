"""What an engine supplies: map, group by part, broadcast and collect. It knows no spans."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, Protocol

import pyarrow as pa

from spanproof.errors import LimitError
from spanproof.scale.options import format_size


class Task(Protocol):
    """One task of a stage, as its work sees it. Messages are opaque bytes."""

    @property
    def number(self) -> int: ...

    def size(self, channel: str) -> int:
        """How many bytes `receive` would give, without reading them."""

    def receive(self, channel: str) -> Iterator[pa.Buffer]:
        """What an earlier stage sent to this task's number: by sender, then in the order sent."""

    def send(self, channel: str, to: int, message: pa.Buffer) -> None:
        """Send to the task of that number in later stages. Only one stage writes a channel."""


class Stage(NamedTuple):
    """`work` is picklable, holds what is broadcast, and may be repeated without harm.

    `name` is shown as progress. Only the channels in `reads` can be received; one that nobody wrote
    is empty.
    """

    name: str
    n_tasks: int
    work: Callable[[Task], Any]
    reads: tuple[str, ...] = ()


class Engine(Protocol):
    """Runs the stages of one analysis, one after another."""

    @property
    def n_workers(self) -> int:
        """How many tasks run at the same time."""

    @property
    def task_bytes(self) -> int:
        """The memory that a task, or the driver, may use beyond an interpreter's own."""

    def reserve(self, n_bytes: int) -> int | None:
        """Raise `task_bytes` to this by running fewer tasks at a time, between two stages.

        Returns None if a task now has that much, and else the bound on memory that would do.
        """

    def run(self, stage: Stage) -> Iterator[Any]:
        """The result of each task, in order. Raises what the first task that fails raised."""

    def discard(self, channel: str) -> None:
        """No later stage reads this channel."""


def require_memory(engine: Engine, n_bytes: int, task: str, alternative: str = "") -> None:
    """Reserve so much for each task, or raise a LimitError that says "`task` takes about …"."""
    if (bound := engine.reserve(n_bytes)) is not None:
        step = 10 ** max(len(str(bound)) - 2, 0)
        advice = f"raise --memory to {format_size(-(-bound // step) * step).replace(' ', '')}"
        raise LimitError(
            f"{task} takes about {format_size(n_bytes)} in one process",
            hint=advice + alternative,
        )
