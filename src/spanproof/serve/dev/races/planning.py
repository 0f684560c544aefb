"""Which requests are raced, with which partners, and in which fork. It does no input or output.

A request with new writes is raced against itself. That also shows which rows it changes, by which
it gets its partners. A pair runs in the fork of the earlier request, where both have work to do.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final

from spanproof.diagnosis.races.ranking import is_incidental, is_session
from spanproof.probe.races.model import Change, Value
from spanproof.probe.races.serving.messages import Job, Result, Visit

PARTNERS_MAX: Final = 3  # that a request chooses
VARIANTS_MAX: Final = 2  # further requests of one kind whose rows are looked at
IDLE_MAX: Final = 24  # forks that wait only for partners
FORKS_MAX: Final = 200
_HISTORY_MAX: Final = 200
_BODY_BYTES_MAX: Final = 10**5  # of a request that is remembered without its fork
_TRIES_MAX: Final = 3  # of refused requests against one kind

_Row = tuple[str, tuple[tuple[str, Value], ...]]  # a table, and a key


class Purpose(IntEnum):
    """In the order in which they run."""

    CONFIRM, DOUBLE, ALONE, LIMIT, PAIR = range(5)


@dataclass(eq=False)
class Use:
    """A request that the user has sent. `rows` has the columns that it changes in each."""

    visit: Visit
    version: int
    is_parked: bool = True
    is_doubled: bool = False  # it is raced against itself
    rows: dict[_Row, frozenset[str]] = field(default_factory=dict)
    n_partners: int = 0

    @property
    def kind(self) -> tuple[object, ...]:
        """Requests of one kind run the same code, as far as their writes show."""
        return self.visit.route, self.visit.writes

    def can_overwrite(self, other: Use) -> bool:
        """Whether it sets a column that only the other changes."""
        return any(
            re.search(rf'(?i)UPDATE "?{re.escape(row[0])}\b.*\b{re.escape(column)}"? ?=', text)
            for row in self.rows.keys() & other.rows.keys()
            for column in other.rows[row] - self.rows[row]
            for text in self.visit.writes
        )


@dataclass(eq=False)
class Task:
    """A job for the fork of `host`. If it does not apply there, the `fallback` is tried."""

    purpose: Purpose
    host: Use
    first: Use
    second: Use
    n_before: int = 0
    data: str = ""
    fallback: Task | None = None

    def make_job(self, save_as: str) -> Job:
        return Job(
            self.first.visit.request,
            self.second.visit.request,
            self.first.visit.status,
            is_alone=self.purpose is Purpose.ALONE,
            needs_change=not self.data and bool(self.fallback or self.purpose is Purpose.CONFIRM),
            n_before=self.n_before,
            data=self.data,
            save_as=self.data or save_as,
        )


class Planner:
    """`has_memory` says whether the machine has room for more forks."""

    def __init__(self, has_memory: Callable[[], bool]) -> None:
        self.waiting: list[Task] = []
        self.running: list[Task] = []
        self._has_memory = has_memory
        self._uses: list[Use] = []  # the oldest first
        self._latest: dict[object, Use] = {}  # of each kind, if it was not raced
        self._tried: Counter[object] = Counter()

    def add(self, use: Use) -> str:
        """Return why it cannot be raced, or ""."""
        visit, earlier = use.visit, self._uses[:]
        self._uses.append(use)
        if visit.status >= 500:
            return "it fails even without a race" * bool(visit.writes)
        if (n_busy := len(self._list_busy())) >= FORKS_MAX or (n_busy and not self._has_memory()):
            is_new = visit.writes and not self._tried[use.version, use.kind]
            return "too many others were waiting, so send it again later" * bool(is_new)
        if not visit.writes or visit.status >= 400:
            self._add_refused(use, earlier)
        if not visit.writes:
            return ""
        is_other = all(one.visit.request != visit.request for one in earlier if one.rows)
        if self._try((use.version, use.kind), 1):
            use.is_doubled = True
            self.waiting.append(Task(Purpose.DOUBLE, use, use, use))
        elif is_other and not visit.test and self._try((use.version, use.kind), 1 + VARIANTS_MAX):
            self.waiting.append(Task(Purpose.ALONE, use, use, use))
        else:  # if the next one is refused, this one has taken the last place
            self._latest[use.kind] = use
        return ""

    def take(self, last_host: Use | None, occupied: list[Use | None]) -> Task | None:
        """Return the next to run. A fork makes its copies only once for tasks in a row."""
        free = (task for task in self.waiting if task.host not in occupied)
        task = min(
            free,
            key=lambda own: (-own.host.version, own.host is not last_host, own.purpose),
            default=None,
        )
        if task:
            self.waiting.remove(task)
            self.running.append(task)
        return task

    def finish(self, task: Task, result: Result) -> None:
        self.running.remove(task)
        use = task.first
        if not result.does_apply and task.fallback and task.fallback.host.is_parked:
            self.waiting.append(task.fallback)
        elif task.purpose in (Purpose.DOUBLE, Purpose.ALONE) and not result.error:
            use.rows = dict(filter(None, map(_read_row, result.changes)))
            self._add_partners(use)
            if result.n_places > 1:
                self.waiting.append(Task(Purpose.LIMIT, use, use, use, result.n_places - 1))

    def drop(self, use: Use) -> list[Task]:
        """Its fork is gone. Return the tasks that were meant for it."""
        use.is_parked = False
        lost = [task for task in (*self.waiting, *self.running) if task.host is use]
        for tasks in (self.waiting, self.running):
            tasks[:] = [task for task in tasks if task.host is not use]
        return lost

    def list_unneeded(self) -> list[Use]:
        """Return the uses whose forks can end."""
        busy, newest = self._list_busy(), max((one.version for one in self._uses), default=0)
        idle = [one for one in self._uses if one.is_parked and one not in busy]
        wanted = [one for one in idle if one.version == newest and one.visit.writes]
        wanted = [one for one in wanted if one.rows or self._latest.get(one.kind, one) is one]
        kept = wanted[-IDLE_MAX:] if wanted and self._has_memory() else []
        self._uses = [
            one
            for n, one in enumerate(self._uses, -len(self._uses))
            if one.is_parked
            or (one.rows and n >= -_HISTORY_MAX and len(one.visit.request.body) < _BODY_BYTES_MAX)
        ]
        self._latest = {kind: one for kind, one in self._latest.items() if one.is_parked}
        return [one for one in idle if one not in kept]

    def _list_busy(self) -> set[Use]:
        """A fork is also kept while a task may fall back on it."""
        tasks = (*self.waiting, *self.running)
        return {own.host for task in tasks for own in (task, task.fallback) if own}

    def _try(self, key: object, n_max: int) -> bool:
        if self._tried[key] >= n_max:
            return False
        self._tried[key] += 1
        return True

    def _add_refused(self, use: Use, earlier: list[Use]) -> None:
        """One request at a time, the second buyer of the last item writes nothing.

        So it goes back to the last request to its route, and to the last that wrote what it read.
        """
        visit = use.visit
        hosts = [one for one in reversed(earlier) if one.is_parked and _can_meet(one, use)]
        hosts = [one for one in hosts if one.visit.writes and one.version == use.version]
        read = {table for table in visit.tables[visit.n_written :] if not is_session(table)}
        alike = (one for one in hosts if one.visit.route == visit.route)
        causes = (
            one for one in hosts if read.intersection(one.visit.tables[: one.visit.n_written])
        )
        chosen = next(alike, None), next(causes, None) if visit.status >= 300 else None
        for host in dict.fromkeys(chosen):
            if host is None or (host.is_doubled and host.visit.request == visit.request):
                continue
            n_max = _TRIES_MAX if host.visit.route == visit.route else 1
            if self._try((use.version, host.kind, visit.route, visit.status), n_max):
                self.waiting.append(Task(Purpose.PAIR, host, host, use))

    def _add_partners(self, use: Use) -> None:
        """First those with which a column can be overwritten, and then those that have had few."""

        def rank(other: Use) -> tuple[bool, bool, int, int]:
            shared = use.rows.keys() & other.rows.keys()
            width = sum(len(other.rows[row]) for row in shared)
            return (
                not use.can_overwrite(other),
                not other.can_overwrite(use),
                other.n_partners,
                -width,
            )

        n_chosen = 0
        for other in sorted(self._list_neighbours(use), key=rank):
            if n_chosen == PARTNERS_MAX:
                break
            older, newer = sorted((use, other), key=lambda one: one.visit.start_ns)
            hosts = [own for own in (older, newer) if own.is_parked and own.version == use.version]
            if hosts and self._try((use.version, frozenset((use.kind, other.kind))), 1):
                task = None
                for host in reversed(hosts):
                    task = Task(
                        Purpose.PAIR, host, host, newer if host is older else older, fallback=task
                    )
                self.waiting += filter(None, [task])
                n_chosen, use.n_partners, other.n_partners = (
                    n_chosen + 1,
                    use.n_partners + 1,
                    other.n_partners + 1,
                )

    def _list_neighbours(self, use: Use) -> Iterator[Use]:
        """A row counts if both change more than its times, or if one can overwrite the other."""
        for other in reversed(self._uses):
            if other.visit.request != use.visit.request and _can_meet(use, other):
                shared = use.rows.keys() & other.rows.keys()
                is_changed = any(use.rows[row] and other.rows[row] for row in shared)
                if is_changed or use.can_overwrite(other) or other.can_overwrite(use):
                    yield other


def _can_meet(one: Use, other: Use) -> bool:
    """Each test has rows of its own."""
    return (one.visit.service, one.visit.test) == (other.visit.service, other.visit.test)


def _read_row(change: Change) -> tuple[_Row, frozenset[str]] | None:
    """A deleted row has the column "*". A new one has no partners yet."""
    if not change.old or is_session(change.table):
        return None
    changed = (name for name, value in change.new.items() if value != change.old[name])
    columns = frozenset(name for name in changed if not is_incidental(change, name))
    return (change.table, change.key), columns if change.new else frozenset("*")
