"""Parallel executions in a table, and what each was like.

Decides which spans are runs, how many workers each had and how long the same work takes alone, all
of it as recorded: a speed-up that a span claims is not believed but computed. Refuses to know laws.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from math import isfinite
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Numbers
from spanproof.calls.trees import Calls
from spanproof.errors import UsageError, suggestion
from spanproof.table.table import Table
from spanproof.topics.speed.scaling.activity import Activity, activity, outermost
from spanproof.vocabulary import parallel as names
from spanproof.vocabulary.attributes import SERVICE_NAME, THREAD_ID
from spanproof.vocabulary.otlp import StatusCode

WORKERS_MAX: Final = 10**6


class Series(NamedTuple):
    """What runs have in common that are compared with each other."""

    service: str
    name: str
    workload: str
    executor: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """One run. Shares are of its length."""

    row: int
    number: int  # in the activity
    series: Series
    workers: int | None
    length_ns: int
    sequential_ns: int | None  # the same tasks alone, if that was recorded
    n_tasks: int  # as it says; 0 where it does not
    n_recorded: int  # tasks that have a span
    uncovered_ns: int  # in which none of them ran
    tasks_ns: int  # all tasks' lengths added up
    longest_ns: int  # the longest task
    at_work: float  # spans at work, on average
    single: float  # the share of time in which one was, or none
    idle: float  # the share after which the first worker found nothing left to do
    imbalance: float | None  # the busiest worker's load, as a part more than the mean


@dataclass(frozen=True, slots=True)
class Runs:
    """All runs of a table, in its order, and how many spans were none, by why."""

    found: tuple[Run, ...]
    left_out: dict[str, int]
    activity: Activity


def runs_of(calls: Calls, *, run: str = "", workers: str = "") -> Runs:
    """The runs of a table.

    `run`: the name of the spans that are runs; if not said, "parallel_execution", and where no span
    is called so, the root of each trace. `workers`: how many each had, as a number or the attribute
    that says it. Raises UsageError for a name that no span has. O(spans log spans).
    """
    table = calls.identity.table
    heads = _heads(calls, run)
    left_out = Counter({"without times": int((heads & ~calls.usable).sum())})
    heads &= calls.usable & (calls.end > calls.start)
    failed = heads & (table.numbers("spans", "status_code") == int(StatusCode.ERROR))
    left_out["in error"] = int(failed.sum())
    inner = heads & ~outermost(calls.above, heads)
    left_out["within another"] = int((inner & ~failed).sum())
    rows = np.flatnonzero(heads & ~inner & ~failed).astype(np.int32)
    told = activity(calls, rows)
    found = _runs(calls, rows, told, workers)
    return Runs(found, {why: n for why, n in left_out.items() if n}, told)


def _heads(calls: Calls, run: str) -> Any:
    table = calls.identity.table
    codes, texts = table.codes("spans", "name")
    there = texts.to_pylist()
    wanted = run or names.PARALLEL_EXECUTION
    if wanted in there:
        mask = codes == there.index(wanted)
        if mask.any():
            return mask
    if run:
        raise UsageError(f"no span is called {run!r}", suggestion(run, there, "", quoted=True))
    mask = np.zeros(codes.size, np.bool_)
    mask[calls.roots[calls.roots >= 0]] = True
    return mask


def _runs(calls: Calls, rows: Numbers, told: Activity, workers: str) -> tuple[Run, ...]:
    table = calls.identity.table
    length = calls.end[rows] - calls.start[rows]
    at_work = told.total(told.level.astype(np.float64)) / length
    single = told.total((told.level <= 1).astype(np.float64)) / length
    said = {
        key: table.attribute("spans", key)
        for key in (names.SEQUENTIAL_TIME_MS, names.WORKLOAD, names.EXECUTOR, names.TASK_COUNT)
    }
    has = _workers(table, rows, workers or names.WORKERS)
    if workers and rows.size and not any(has):
        raise UsageError(
            f"no run has a number of workers in {workers!r}",
            "give a number, or an attribute of the run's span or resource",
        )
    tasks = _Tasks(calls, rows)
    services, scopes = table.attribute("resources", SERVICE_NAME), table.numbers("spans", "scope")
    resources = table.numbers("scopes", "resource")
    found = []
    for number, row in enumerate(rows.tolist()):
        sequential_ms = _number(said[names.SEQUENTIAL_TIME_MS][row])
        found.append(
            Run(
                row=row,
                number=number,
                series=Series(
                    str(services[int(resources[int(scopes[row])])] or ""),
                    table.spans.column("name")[row].as_py(),
                    str(said[names.WORKLOAD][row] or ""),
                    str(said[names.EXECUTOR][row] or ""),
                ),
                workers=has[number],
                length_ns=int(length[number]),
                sequential_ns=None if sequential_ms is None else round(sequential_ms * 1e6) or None,
                n_tasks=_count(said[names.TASK_COUNT][row]) or 0,
                n_recorded=int(tasks.count[number]),
                uncovered_ns=max(int(length[number] - tasks.covered[number]), 0),
                tasks_ns=int(tasks.total[number]),
                longest_ns=int(tasks.longest[number]),
                at_work=float(at_work[number]),
                single=float(single[number]),
                idle=float(tasks.idle[number]) / int(length[number]),
                imbalance=tasks.imbalance(number, has[number]),
            )
        )
    return tuple(found)


def _number(value: Any) -> float | None:
    """A time of an attribute, if it is one."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return float(value) if isfinite(value) and 0 < value < 1e15 else None


def _workers(table: Table, rows: Numbers, workers: str) -> list[int | None]:
    """How many workers each run had, as far as anybody says."""
    if workers.isdecimal():
        return [_count(int(workers))] * rows.size
    own = table.attribute("spans", workers)
    shared = table.attribute("resources", workers)
    resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")[rows]]
    pairs = zip(rows.tolist(), resource.tolist(), strict=True)
    return [_count(shared[of] if own[row] is None else own[row]) for row, of in pairs]


def _count(value: Any) -> int | None:
    """A number of workers, also where it was recorded as a text."""
    if isinstance(value, str) and value.isdecimal() and len(value) < 10:
        value = int(value)
    whole = isinstance(value, int) and not isinstance(value, bool)
    return value if whole and 1 <= value <= WORKERS_MAX else None


class _Tasks:
    """The children of each run: how long, and on which workers.

    total, longest  int64[runs]
    count           int64[runs]  those named as tasks; all children, where none is
    covered         int64[runs]  how long any of them ran
    idle            int64[runs]  from when fewer ran than ever did, to the end of the last
    """

    def __init__(self, calls: Calls, heads: Numbers) -> None:
        table, n = calls.identity.table, heads.size
        number = np.full(calls.above.size + 1, -1, np.int32)
        number[heads] = np.arange(n)
        run = number[calls.above]
        codes, texts = table.codes("spans", "name")
        merges = [i for i, text in enumerate(texts.to_pylist()) if text == names.MERGE]
        rows = np.flatnonzero((run >= 0) & calls.usable & ~np.isin(codes, merges))
        self._run, self._length = run[rows], calls.end[rows] - calls.start[rows]
        self.total = np.bincount(self._run, self._length, n).astype(np.int64)
        self.longest = np.zeros(n, np.int64)
        np.maximum.at(self.longest, self._run, self._length)
        self.idle, self.covered = _busy(self._run, calls.start[rows], calls.end[rows], n)
        named = [i for i, text in enumerate(texts.to_pylist()) if text.startswith(names.TASK)]
        count = np.bincount(self._run[np.isin(codes[rows], named)], minlength=n)
        self.count = np.where(count > 0, count, np.bincount(self._run, minlength=n))
        self._worker = _who(table, rows)
        self._by = np.argsort(self._run, kind="stable")

    def imbalance(self, number: int, workers: int | None) -> float | None:
        """(busiest / mean) − 1, idle workers counted; None where nobody says who did what.

        Source: DeRose, Homer & Johnson 2007, Detecting application load imbalance.
        """
        if self._worker is None or workers is None:
            return None
        first, last = np.searchsorted(self._run[self._by], [number, number + 1])
        mine = self._by[first:last]
        _who_, place = np.unique(self._worker[mine], return_inverse=True)
        loads = np.bincount(place, self._length[mine])
        if not loads.size or not loads.sum() or loads.size > workers or -1 in _who_:
            return None
        return float(loads.max() * workers / loads.sum()) - 1


def _who(table: Table, rows: Numbers) -> Numbers | None:
    """A number for the worker that had each task; −1 where it is not told."""
    for key in (names.WORKER, THREAD_ID):
        said = table.attribute("spans", key)
        told = [said[row] for row in rows.tolist()]
        if any(value is not None for value in told):
            known = {value: i for i, value in enumerate(dict.fromkeys(map(str, told)))}
            known[str(None)] = -1
            return np.array([known[str(value)] for value in told], np.int32)
    return None


def _busy(run: Numbers, start: Numbers, end: Numbers, n: int) -> tuple[Numbers, Numbers]:
    """int64[n] each: (how long before its last end each run had as many tasks at once as ever,
    how long it had any)."""
    group, when = np.concatenate([run, run]), np.concatenate([start, end])
    step = np.repeat([1, -1], run.size)
    by = np.lexsort((step, when, group))  # an end comes before a start of the same time
    group, when, running = group[by], when[by], np.cumsum(step[by])
    most, tail = np.zeros(n, np.int64), np.zeros(n, np.int64)
    np.maximum.at(most, group, running)
    last = np.zeros(n, np.int64)
    np.maximum.at(last, group, when)
    until = np.append(when[1:], 0)
    full = np.zeros(n, np.int64)
    at_most = (running == most[group]) & (until > when) & (running > 0)
    np.maximum.at(full, group[at_most], until[at_most])
    there = full > 0
    tail[there] = last[there] - full[there]
    covered, any_ = np.zeros(n, np.int64), np.flatnonzero(running > 0)
    np.add.at(covered, group[any_], until[any_] - when[any_])
    return tail, covered
