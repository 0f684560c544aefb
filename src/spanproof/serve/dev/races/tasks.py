"""The requests that can be raced, and the tasks that race them. `planning` explains the terms."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum, auto
from typing import NamedTuple

from spanproof.probe.races.model import Row, Value
from spanproof.probe.races.serving.messages import Job, Request, Visit


class Purpose(IntEnum):
    """Why a task is run. Tasks run in this order, but from ALONE on, a fork does all of its own."""

    CONFIRM = auto()  # try a proven race with newer code
    DOUBLE = auto()  # race a request against itself, which also shows the rows that it changes
    ALONE = auto()  # no race: only learn which rows a request changes
    LIMIT = auto()  # repeat the first request until one place is left, then race for that
    PAIR = auto()  # race two requests
    TRIAL = auto()  # no race: learn whether the second would write, had it come before the first


class Kind(NamedTuple):
    """Requests of one kind run the same code, as far as their writes show."""

    route: str
    writes: tuple[str, ...]


class RowId(NamedTuple):
    table: str
    key: tuple[tuple[str, Value], ...]


@dataclass(eq=False)
class Candidate:
    """A request that the user has sent, or a job that such a request has, and what is known of it.

    `rows` has the rows that it updates or deletes, each with the columns that get a new value,
    apart from times of use. It is empty until its turn has come to choose partners. So are
    `added`, which has a new row of each table that it checks first, and `seen_writes`, which has
    the writing statements of its kind in a replay.
    """

    visit: Visit
    version: int
    is_parked: bool = True
    is_doubled: bool = False  # a DOUBLE has been planned for it
    is_examined: bool = False  # a DOUBLE or an ALONE has
    has_run: bool = False  # that task has ended as it should
    rows: dict[RowId, frozenset[str]] = field(default_factory=dict)
    added: dict[str, Row] = field(default_factory=dict)
    seen_writes: tuple[str, ...] = ()
    n_partners: int = 0  # that it has chosen, or that have chosen it

    @property
    def kind(self) -> Kind:
        return Kind(self.visit.route, self.visit.writes)


@dataclass(eq=False)
class Task:
    """Two requests to race in the fork of `host`.

    n_before  how often `first` is sent before they race
    data      a file with older data, to race on those instead of the fork's
    fallback  the task that is tried if this one does not apply, for example because a request
              does not get as far as its write on these data
    sender    the request that sends the job `second`, if that has not happened yet on these data
    seeks_limit  whether they are rivals, so that a LIMIT may follow
    revision  that of its races, if the last release did not try this task (report/revisions.py)
    """

    purpose: Purpose
    host: Candidate
    first: Candidate
    second: Candidate
    n_before: int = 0
    data: str = ""
    fallback: Task | None = None
    sender: Request | None = None
    seeks_limit: bool = False
    revision: int = 1

    @property
    def visits(self) -> tuple[Visit, Visit]:
        return self.first.visit, self.second.visit

    @property
    def is_race(self) -> bool:
        return self.purpose not in (Purpose.ALONE, Purpose.TRIAL)

    def make_job(self, save_as: str) -> Job:
        """Return what the fork is told. If it finds a race, it saves its data in `save_as`."""
        calling = [one.visit for one in dict.fromkeys((self.first, self.second, self.host))]
        first, second = reversed(self.visits) if self.purpose is Purpose.TRIAL else self.visits
        return Job(
            first.request,
            second.request,
            first.status,
            is_alone=not self.is_race,
            needs_change=self._needs_change(),
            n_before=self.n_before,
            data=self.data,
            save_as=self.data or save_as,
            time_ns=max(visit.time_ns for visit in self.visits),  # by then, both had been sent
            exchanges=tuple(
                (visit.request, visit.exchanges) for visit in calling if visit.exchanges
            ),
            seeks_limit=self.seeks_limit,
            wrote_rows=(bool(first.writes), bool(second.writes)),
            sender=self.sender,
        )

    def _needs_change(self) -> bool:
        """Return whether the task applies only if the second request changes a row too."""
        if self.data:
            return False  # these data have shown the race, so they are known to fit
        if self.purpose is Purpose.CONFIRM:
            return True  # a request that changes nothing would confirm any fix
        return self.fallback is not None  # the other fork may have better data
