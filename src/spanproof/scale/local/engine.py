"""Runs stages on worker processes, and resumes a run that was killed.

A stage's files are named by a digest of its work and of all earlier stages. A task is finished if
its outcome is there under that name, so a changed stage and all later ones are run again.
"""

from __future__ import annotations

import os
import pickle
import sys
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from hashlib import sha256
from types import SimpleNamespace
from typing import Any, Final, NamedTuple, Self

import numpy as np
import pyarrow as pa

from spanproof.scale import machine
from spanproof.scale.engine import Stage
from spanproof.scale.local.allocators import Tidier
from spanproof.scale.local.budget import Budget, find_bound
from spanproof.scale.local.directory import (
    STALE_DAYS,
    Directory,
    claim_directory,
    find_parent,
    remove_stale_directories,
)
from spanproof.scale.local.index import Index
from spanproof.scale.local.messages import ENTRY, Inbox, name_file
from spanproof.scale.local.tasks import (
    Assignment,
    Outcome,
    load_outcome,
    save_work,
    unpickle,
)
from spanproof.scale.local.workers import OwnProcess, Workers
from spanproof.version import VERSION

_TERMINATED: Final = 143  # the status with which the command line ends after SIGTERM
_INDEX: Final = "index"
_NOTHING: Final = np.zeros(0, ENTRY)


class _Plan(NamedTuple):
    """A stage whose work is on disk. `prefix` begins the names of its files."""

    name: str
    prefix: str
    n_tasks: int
    reads: dict[str, _Channel | None]
    writes: dict[str, _Channel]


@dataclass(eq=False)
class _Channel:
    """`index` is None while files of the channel are missing."""

    writer: _Plan = field(repr=False)
    index: Index | None = None
    is_inherited: bool = False

    def find_inbox(self, number: int) -> Inbox:
        assert self.index is not None
        return Inbox(self.writer.prefix, self.index.find(number), self.is_inherited)


def _ignore(_message: str) -> None:
    pass


class LocalEngine:
    """An `Engine` for a `with` block, at whose end its workers and its files are gone.

    The files stay if the process is killed, and the next run with the same `key` takes them over.
    The key has to cover whatever tasks read other than their work and their messages; without a
    key, a run cannot be resumed. `spill` is the directory in which the run makes its own.
    `progress` and `notify` are called with messages for the user.
    """

    def __init__(
        self,
        budget: Budget,
        *,
        key: str | None = None,
        spill: str | None = None,
        progress: Callable[[str], None] = _ignore,
        notify: Callable[[str], None] = _ignore,
    ) -> None:
        self._budget = budget
        self._parent = find_parent(spill)
        self._progress, self._notify, self._can_resume = progress, notify, key is not None
        versions = (VERSION, sys.version, np.__version__, pa.__version__, os.geteuid())
        self._chain = sha256(ascii((versions, key or os.urandom(16))).encode())
        self._n_stages, self._tidier = 0, Tidier()
        self._channels: dict[str, _Channel] = {}
        self._directory: Directory
        self._pool: OwnProcess | Workers

    def __enter__(self) -> Self:
        remove_stale_directories(self._parent)
        self._directory = claim_directory(self._parent, self._chain.hexdigest()[:24])
        self._inherited = set(self._directory.list_names())
        self._has_resumed = False
        self._pool = OwnProcess(self._directory)
        if self.n_workers > 1:
            self._pool = Workers(self._directory, self.n_workers)
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        is_killed = isinstance(error, SystemExit) and error.code == _TERMINATED
        is_kept = is_killed and self._can_resume
        try:
            self._pool.close()
        finally:
            if is_kept:
                self._directory.release()
            else:
                self._directory.remove()
        if is_kept:
            self._notify(
                f"the same command resumes from {self._directory.path} within {STALE_DAYS} days"
            )

    @property
    def n_workers(self) -> int:
        return self._budget.n_workers

    @property
    def task_bytes(self) -> int:
        return self._budget.task_bytes

    def reserve(self, n_bytes: int) -> int | None:
        if (budget := self._budget.widen(n_bytes)) is None:
            return find_bound(n_bytes)
        if budget.n_workers < self.n_workers:
            self._pool.close()
            self._pool = Workers(self._directory, budget.n_workers)
        self._budget = budget
        return None

    def warn_of_spill_in_memory(self) -> None:
        if machine.is_in_memory(self._parent):
            self._notify(
                f"{self._parent} is a tmpfs, so temporary files take memory beyond the bound; "
                "use --spill DIR to put them on a disk"
            )

    def run(self, stage: Stage) -> Iterator[Any]:
        self._pool.cancel()  # the results of the stage before may have been left unread
        for outcome in self._execute(plan := self._plan(stage)):
            yield unpickle(outcome.result)
        self._channels |= plan.writes

    def discard(self, channel: str) -> None:
        if gone := self._channels.pop(channel, None):
            writer, gone.index = gone.writer, None
            owners = (_INDEX, *range(writer.n_tasks))
            self._directory.delete(name_file(writer.prefix, owner, channel) for owner in owners)

    def _plan(self, stage: Stage) -> _Plan:
        _Digester(self._chain.update).dump((stage.n_tasks, stage.reads, stage.work))
        self._n_stages += 1
        prefix = f"{self._n_stages}-{self._chain.hexdigest()[:24]}"
        if self._inherited and f"{prefix}.work" not in self._inherited:
            later = (n for n in self._inherited if int(n.partition("-")[0]) >= self._n_stages)
            self._directory.delete(outdated := set(later))
            self._inherited -= outdated
        save_work(self._directory, prefix, pickle.dumps(stage.work, pickle.HIGHEST_PROTOCOL))
        reads = {channel: self._channels.get(channel) for channel in stage.reads}
        return _Plan(stage.name, prefix, stage.n_tasks, reads, {})

    def _execute(self, plan: _Plan, *, needs_files: bool = False) -> Iterator[Outcome]:
        """The outcome of each task in order. Fills `plan.writes` at the end.

        An earlier run may have discarded a channel of a finished task. The task is only repeated
        if it turns out that the channel is needed after all.
        """
        finished, missing = set(), set()
        for number in range(plan.n_tasks) if self._inherited else ():
            if outcome := load_outcome(self._directory, plan.prefix, number):
                lost = self._find_lost_channels(plan, number, outcome)
                if not (lost and needs_files):
                    finished.add(number)
                    missing |= lost
        if finished and not self._has_resumed:
            self._has_resumed = True
            self._notify(f"resuming a run that was killed, from {self._directory.path}")
        is_inherited = bool(finished)
        if len(finished) < plan.n_tasks:
            self._restore_inputs(plan)
        indexes: dict[str, Index] = {}
        for number in self._schedule(plan, finished):
            if not (outcome := load_outcome(self._directory, plan.prefix, number)):
                raise self._directory.describe_damage()
            for name, entries in outcome.indexes.items():
                if name not in indexes:
                    indexes[name] = Index(self._directory, name_file(plan.prefix, _INDEX, name))
                indexes[name].add(entries)
            yield outcome
        for name, index in indexes.items():
            index.flush()
            channel = plan.writes.setdefault(name, _Channel(plan))
            channel.index = None if name in missing else index
            channel.is_inherited = is_inherited

    def _find_lost_channels(self, plan: _Plan, number: int, outcome: Outcome) -> set[str]:
        return {
            channel
            for channel, index in outcome.indexes.items()
            if self._directory.measure(name_file(plan.prefix, number, channel))
            != np.frombuffer(index, ENTRY)["stored"].sum()
        }

    def _restore_inputs(self, plan: _Plan) -> None:
        for channel in plan.reads.values():
            if channel and channel.index is None:
                deque(self._execute(channel.writer, needs_files=True), maxlen=0)

    def _schedule(self, plan: _Plan, finished: set[int]) -> Iterator[int]:
        """Run the other tasks, and give the number of each task in order once it has finished."""
        waiting = deque(number for number in range(plan.n_tasks) if number not in finished)
        errors: dict[int, Exception] = {}
        if waiting:
            self._tidier.release()

        def submit() -> None:
            self._progress(f"{plan.name}: {len(finished):,} of {plan.n_tasks:,} parts")
            while waiting and self._pool.has_room and not errors:
                number = waiting.popleft()
                inboxes = {
                    name: channel.find_inbox(number) if channel else Inbox("", _NOTHING, False)
                    for name, channel in plan.reads.items()
                }
                # After the last tasks, the driver needs the workers' memory for their results.
                kept_bytes = self.task_bytes if len(waiting) >= self.n_workers > 1 else 0
                self._pool.submit(number, Assignment(plan.prefix, number, inboxes, kept_bytes))

        submit()
        for wanted in range(plan.n_tasks):
            while wanted not in finished:
                if wanted in errors:
                    self._pool.cancel()
                    raise errors[wanted]
                for number, _result, error in self._pool.wait():
                    if error is None:
                        finished.add(number)
                    else:
                        errors[number] = error
                submit()
            yield wanted


class _Digester(pickle.Pickler):
    """Pickles into a hash. Sets are sorted, because their order differs from run to run."""

    def __init__(self, update: Callable[[bytes], None]) -> None:
        super().__init__(SimpleNamespace(write=update), pickle.HIGHEST_PROTOCOL)

    def persistent_id(self, obj: Any) -> Any:
        if type(obj) in (set, frozenset):
            return type(obj).__name__, sorted(obj, key=repr)
        return None
