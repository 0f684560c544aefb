"""The start and the end of a process, and whether work outside its requests belongs to either.

    migrate  ━━ ✗                                         its start
    SERVER          ━━━  ━━━   ━━  ━━━
    receive       ━━━━━━━━━━━━━━━━━━━━━━━━ ✗ canceled     its end

No span says that a process has just started, so only its first and its last span can show that.
All times that are compared are those of one process. O(entries).
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, is_in
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.identity import NO_PARENT
from spanproof.vocabulary.calls import PROBE_SCOPE
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.windows import Edges

_START_MAX_NS: Final = 300 * 10**9  # a large application in Java needs minutes on a busy machine
_WAIT_MAX_NS: Final = 60 * 10**9  # for the first request, if there are few
_MANY_REQUESTS: Final = 20
_END_MAX_NS: Final = 30 * 10**9  # Kubernetes, "Pod Lifecycle": the default grace period
_NEVER: Final = 2**63 - 1


class Work(NamedTuple):
    """Cases of one process outside its requests. `tasks` are the names of their roots.

    `callees` are the addresses that they call, with "" if one calls none.
    """

    first_start_ns: int
    first_end_ns: int
    last_end_ns: int
    tasks: frozenset[str]
    callees: frozenset[str]

    def plus(self, other: Work) -> Work:
        return Work(
            min(self.first_start_ns, other.first_start_ns),
            min(self.first_end_ns, other.first_end_ns),
            max(self.last_end_ns, other.last_end_ns),
            self.tasks | other.tasks,
            self.callees | other.callees,
        )


Outside = dict[int, Work]
"""By the hash of a process. It is empty unless all cases of a group are outside any request."""


class Lifetime(NamedTuple):
    """What a recording has of one process. `later_tasks` has the last start of some roots.

    `first_answers` has the end of the first call that succeeds, for some addresses.
    """

    first_ns: int
    last_ns: int
    first_request_ns: int  # its start
    last_request_ns: int  # its end
    n_requests: int
    n_failed: int
    later_tasks: dict[str, int]
    first_answers: dict[str, int]
    edges: Edges

    def plus(self, other: Lifetime) -> Lifetime:
        both = self.later_tasks, other.later_tasks
        answers = sorted([*self.first_answers.items(), *other.first_answers.items()], reverse=True)
        return Lifetime(
            min(self.first_ns, other.first_ns),
            max(self.last_ns, other.last_ns),
            min(self.first_request_ns, other.first_request_ns),
            max(self.last_request_ns, other.last_request_ns),
            self.n_requests + other.n_requests,
            self.n_failed + other.n_failed,
            {task: max(own.get(task, 0) for own in both) for task in {*both[0], *both[1]}},
            dict(answers),
            Edges(*map(any, zip(self.edges, other.edges, strict=True))),
        )


Lifetimes = dict[int, Lifetime]  # by the hash of a process


def is_at_start(work: Work, life: Lifetime) -> bool:
    """Return whether the work belongs to the start of a server."""
    if life.edges.has_past:
        return False  # the first span of a window is not that of the process
    if not life.n_requests:
        return False  # a script or a worker has no other work
    if work.last_end_ns > life.first_request_ns:
        return False
    if work.last_end_ns - life.first_ns > _START_MAX_NS:
        return False  # the process had long been running
    if any(life.later_tasks.get(task, 0) > life.first_request_ns for task in work.tasks):
        return False  # a task that runs again is a job
    if life.last_ns - work.last_end_ns < work.last_end_ns - work.first_start_ns:
        return False  # the recording may end before the next run of a job
    # Any recording of an idle server may begin with a job. That of a busy one begins with requests.
    is_soon = life.first_request_ns - work.last_end_ns <= _WAIT_MAX_NS
    return is_soon or life.n_requests >= _MANY_REQUESTS


def waits_for_callees(work: Work, life: Lifetime) -> bool:
    """Return whether these calls only come too early: their callees start a little later."""
    if life.edges.has_past:
        return False  # the first span of a window is not that of the process
    if work.last_end_ns - life.first_ns > _WAIT_MAX_NS:
        return False
    return all(life.first_answers.get(callee, 0) >= work.last_end_ns for callee in work.callees)


def is_at_end(work: Work, life: Lifetime) -> bool:
    """Return whether the work ends when a server stops."""
    if life.edges.has_future:
        return False  # the last span of a window is not that of the process
    if not life.n_requests:
        return False  # a script or a worker has no other work
    if work.first_end_ns < life.last_request_ns:
        return False
    return life.last_ns - work.first_end_ns <= _END_MAX_NS  # or else the process went on


def are_outside(requests: Requests, rows: Integers) -> Mask:
    """Which of these spans are known to belong to no request, test or scheduled job."""
    entry = requests.entry[rows]
    found = (requests.identity.parent[entry] == NO_PARENT) & requests.timed[rows]
    found &= ~_are_requests(requests, entry)
    if found.any():
        attributes = requests.attributes
        found &= (attributes.test.codes[entry] < 0) & (attributes.schedules.key.codes[entry] < 0)
        found &= ~attributes.library.take(entry).matches(PROBE_SCOPE.__eq__)  # it marks a start
    return np.asarray(found)


def list_work(requests: Requests, rows: Integers, end: Int64) -> Outside:
    """Of spans that are outside any request, and the end of each."""
    entry, process = requests.entry[rows], requests.hashes.of_processes(rows)
    task = requests.attributes.name.take(entry).only(~requests.is_call[entry])
    callee = requests.attributes.read_addresses(rows).only(requests.is_call[rows])
    return {
        int(process[own[0]]): Work(
            int(requests.start[rows[own]].min()),
            int(end[own].min()),
            int(end[own].max()),
            frozenset(filter(None, task.take(own).to_list())),
            frozenset(name or "" for name in callee.take(own).to_list()),
        )
        for own in _split_by_process(requests, rows)
    }


def add_work(first: Outside, second: Outside) -> Outside:
    """Of the cases of both groups."""
    if not (first and second):
        return {}
    return first | {
        key: first[key].plus(new) if key in first else new for key, new in second.items()
    }


def find_lifetimes(requests: Requests, edges: Edges, wanted: list[Outside]) -> Lifetimes:
    """Those of the processes that did this work."""
    processes = np.array([*{process for outside in wanted for process in outside}], np.int64)
    tasks = reduce(set.union, (work.tasks for one in wanted for work in one.values()), set[str]())
    entries = requests.list_entries()
    entries = entries[is_in(requests.hashes.of_processes(entries), processes)]
    process, name = requests.hashes.of_processes(entries), requests.attributes.name.take(entries)
    is_request, is_task = _are_requests(requests, entries), name.matches(tasks.__contains__)
    start, end, found = requests.start[entries], requests.end[entries], Lifetimes()
    callees = {name for one in wanted for work in one.values() for name in work.callees}
    answers = _find_first_answers(requests, processes, callees)
    for own in _split_by_process(requests, entries):
        served, runs = own[is_request[own]], own[is_task[own]]
        runs = runs[np.argsort(start[runs])]
        found[int(process[own[0]])] = Lifetime(
            first_ns=int(start[own].min()),
            last_ns=int(end[own].max()),
            first_request_ns=int(start[served].min(initial=_NEVER)),
            last_request_ns=int(end[served].max(initial=0)),
            n_requests=served.size,
            n_failed=int(requests.attributes.failed[entries[served]].sum()),
            later_tasks=dict(zip(name.take(runs).to_list(), start[runs].tolist(), strict=True)),
            first_answers=answers.get(int(process[own[0]]), {}),
            edges=edges,
        )
    return found


def _find_first_answers(
    requests: Requests, processes: Int64, callees: set[str]
) -> dict[int, dict[str, int]]:
    """By the hash of a process."""
    rows = rows_where(requests.is_call & requests.timed & ~requests.attributes.failed)
    rows = rows[is_in(requests.hashes.of_processes(rows), processes)]
    callee, process = requests.attributes.read_addresses(rows), requests.hashes.of_processes(rows)
    places = rows_where(callee.matches(callees.__contains__))
    alike = Groups.by(places, requests.process[rows[places]], callee.codes[places])
    first_ns = -alike.max(-requests.end[rows[alike.rows]])
    found: dict[int, dict[str, int]] = {}
    for at, end_ns in zip(alike.first.tolist(), first_ns.tolist(), strict=True):
        found.setdefault(int(process[at]), {})[callee.at(at)] = end_ns
    return found


def add_lifetimes(known: Lifetimes, more: Lifetimes) -> Lifetimes:
    """Add these to the known ones, which are changed and returned."""
    known.update((key, known[key].plus(new) if key in known else new) for key, new in more.items())
    return known


def _are_requests(requests: Requests, entries: Integers) -> Mask:
    return np.asarray(requests.is_served[entries] | (requests.kind[entries] == SpanKind.CONSUMER))


def _split_by_process(requests: Requests, rows: Integers) -> Iterator[Integers]:
    """Yield the places of each process among these rows."""
    alike = Groups.by(np.arange(rows.size), requests.process[rows])
    return map(alike.members, range(len(alike)))
