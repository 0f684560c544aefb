"""Decides which requests are raced, with which partners, and in which fork. It does no I/O.

candidate  a request that the user has sent, or a job that such a request has. A *parked* fork keeps
           the application and its data as they were just before it, until that fork is no longer
           needed. A GET that has only read has none
kind       candidates with the same route and the same writing statements are of one kind
version    a number for the application's code, which grows with each edit
task       two candidates to race. Its *host* is the candidate in whose fork it runs
partner    another candidate that changes one of the same rows
rival      another candidate that checks one of the same tables, and then adds a row to it
writer     a candidate that has written to a database or a cache, whatever its status; or a job
refused    a candidate that writes no row, or answers with a status from 400 to 499
suspect    an earlier writer that may be the reason why a candidate is refused, or has less to do
spare      the newest writer of a kind that got no task. Its fork waits, since it may be a suspect

Tasks are planned when a request arrives, in `add`, and when a task ends, in `finish`:

    when                                    task    in the fork of
    a kind writes for the first time        DOUBLE  that candidate
    up to two more of that kind write       ALONE   that candidate
    a candidate is refused                  PAIR    each of its suspects
    it only reads what a writer has written TRIAL   each of those suspects
    a TRIAL has shown work for it           PAIR    that suspect
    a DOUBLE or an ALONE has shown rows     PAIR    the earlier of it and each partner or rival
    it has shown an update without a row    PAIR    the last that has changed that table
    a job comes after one that did nothing  DOUBLE  that job
    a DOUBLE, or two rivals, meet a limit   LIMIT   the same candidate

A candidate with a status from 500 gets none of these, nor does one for whose fork there is no room.
Candidates choose their partners in the order in which they came, whichever task ends first. So the
pairs do not depend on the speed of the machine. If a DOUBLE fails only with its second request,
an ALONE shows the rows instead.
Each version begins the counts again. `following` adds the tasks that CONFIRM a fix.
`take` says in which order the tasks run, and `list_unneeded` which forks can end.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from enum import Enum, auto
from typing import Final

from spanproof.findings.replays import REVISION
from spanproof.probe.races.model import Change
from spanproof.probe.races.serving.messages import Result
from spanproof.serve.dev.races.follow_ups import list_follow_ups, may_work_alone, needs_double
from spanproof.serve.dev.races.partners import (
    are_partners,
    are_rivals,
    can_host,
    list_common_references,
    list_forestallers,
    rank_partner,
    read_added,
    read_rows,
)
from spanproof.serve.dev.races.suspects import Suspects, add_calls_of_route
from spanproof.serve.dev.races.tasks import Candidate, Kind, Purpose, Task

PARTNERS_MAX: Final = 3  # that a candidate chooses; others may still choose it
RIVALS_MAX: Final = 2  # the same
VARIANTS_MAX: Final = 2  # further candidates of one kind whose rows are looked at
IDLE_MAX: Final = 24  # forks that have no task, and wait only for partners
FORKS_MAX: Final = 200  # that have a task
_HISTORY_MAX: Final = 200  # a candidate without a fork is forgotten behind so many newer ones
_BODY_BYTES_MAX: Final = 10**5  # of a candidate that is remembered without its fork


class Obstacle(Enum):
    """Why a request that writes is not raced."""

    SERVER_ERROR = auto()
    TOO_MANY_FORKS = auto()


class Planner:
    """Keeps the candidates and their tasks. `has_memory` says whether more forks have room."""

    def __init__(self, has_memory: Callable[[], bool]) -> None:
        self.waiting: list[Task] = []
        self.running: list[Task] = []
        self.limited_routes: set[str] = set()  # a limit has left out pairs that they could form
        self._has_memory = has_memory
        self._candidates: list[Candidate] = []  # the oldest first
        self._spares: dict[Kind, Candidate] = {}
        # The candidates that are yet to choose partners, each with its changes once they are known.
        self._unpaired: dict[Candidate, tuple[Change, ...] | None] = {}
        # By version and kind: how many candidates have got a DOUBLE or an ALONE.
        self._n_examined: Counter[tuple[int, Kind]] = Counter()
        # By the same: the result of its DOUBLE, without the races and the rows.
        self._doubles: dict[tuple[int, Kind], Result] = {}
        self._suspects = Suspects()
        # The two kinds of each PAIR of partners or rivals, with its version and their relation.
        self._paired_kinds: set[tuple[int, frozenset[Kind], object]] = set()

    def add(self, candidate: Candidate) -> Obstacle | None:
        """Plan the tasks for a new request. Return an obstacle if the user should hear of one."""
        earlier = [*self._candidates]
        visit = candidate.visit = add_calls_of_route(candidate.visit, earlier)
        if candidate.is_parked:
            self._candidates.append(candidate)
        self.limited_routes.update(visit.unforked_jobs)
        if visit.status >= 500:  # it fails even without a race
            return Obstacle.SERVER_ERROR if visit.is_writer else None
        if self._is_full():  # that is a loss only if no other of its kind has been planned
            if candidate.is_parked and not self._is_new_writer(candidate):
                self.limited_routes.add(visit.route)
            return Obstacle.TOO_MANY_FORKS if self._is_new_writer(candidate) else None
        self.waiting += self._suspects.plan(candidate, earlier)
        if visit.is_writer:  # even if it was refused: it may count the failed attempts, for example
            self._plan_writer(candidate)
        return None

    def take(self, last_host: Candidate | None, occupied: list[Candidate | None]) -> Task | None:
        """Start the next task whose host is not `occupied`, and return it.

        `last_host` is the host of the task that has just run in the caller's slot.
        """

        def rank(task: Task) -> tuple[int, Purpose, bool, Purpose]:
            return (
                -task.host.version,  # the newest code, since the user is working on that
                min(task.purpose, Purpose.ALONE),  # every double click before any further pair
                task.host is not last_host,  # a fork makes its copies once for tasks in a row
                task.purpose,  # and among equals, the task that has waited longest
            )

        free = [task for task in self.waiting if task.host not in occupied]
        if not free:
            return None
        task = min(free, key=rank)
        self.waiting.remove(task)
        self.running.append(task)
        return task

    def finish(self, task: Task, result: Result) -> None:
        """End a running task, and plan those that follow from its result."""
        self.running.remove(task)
        if task.fallback and not result.does_apply:
            if task.fallback.host.is_parked:  # it may have been killed
                self.waiting.append(task.fallback)
            return
        if task.purpose in (Purpose.DOUBLE, Purpose.ALONE):
            self._learn(task, result)
        self.waiting += list_follow_ups(task, result)

    def _learn(self, task: Task, result: Result) -> None:
        """Let its candidate choose partners by the rows that it has changed."""
        candidate = task.first
        if task.purpose is Purpose.DOUBLE:
            kept = Result(writes=result.writes, checked=result.checked)
            kept = kept._replace(does_apply=result.does_apply or bool(result.error))
            self._doubles[candidate.version, candidate.kind] = kept
        if task.purpose is Purpose.DOUBLE and may_work_alone(result):
            self.waiting.append(Task(Purpose.ALONE, candidate, candidate, candidate))
            return
        # A request that does not do on the copy what it has done would fail in its pairs too.
        candidate.has_run = result.does_apply and not result.error
        self._unpaired[candidate] = result.changes if result.does_apply else ()
        self._pair_in_order()

    def drop(self, candidate: Candidate) -> list[Task]:
        """Note that its fork is gone, and return the tasks that are lost with that."""
        candidate.is_parked = False
        lost = [task for task in (*self.waiting, *self.running) if task.host is candidate]
        self.waiting = [task for task in self.waiting if task not in lost]
        self.running = [task for task in self.running if task not in lost]
        if self._unpaired.get(candidate, ()) is None:
            del self._unpaired[candidate]
            self._pair_in_order()
        return lost

    def list_unneeded(self) -> list[Candidate]:
        """Return the candidates whose forks can end, and forget those that are of no more use."""
        busy = self._list_busy()
        parked = [candidate for candidate in self._candidates if candidate.is_parked]
        idle = [candidate for candidate in parked if candidate not in busy]
        newest = max((candidate.version for candidate in self._candidates), default=0)
        useful = [candidate for candidate in idle if self._may_host_later(candidate, newest)]
        kept = useful[-IDLE_MAX:] if self._has_memory() else []
        self.limited_routes.update(one.visit.route for one in useful if one not in kept)
        self._forget_old()
        return [candidate for candidate in idle if candidate not in kept]

    # A request that writes

    def _is_new_writer(self, candidate: Candidate) -> bool:
        """Return whether it writes, and its version has not yet got a DOUBLE for its kind."""
        if not candidate.visit.is_writer:
            return False
        return not self._n_examined[candidate.version, candidate.kind]

    def _plan_writer(self, candidate: Candidate) -> None:
        """Plan its DOUBLE or its ALONE, or else keep it as the spare of its kind."""
        if self._is_new_writer(candidate):
            purpose = Purpose.DOUBLE
            candidate.is_doubled = True
        elif self._may_show_other_rows(candidate):
            purpose = Purpose.ALONE
        else:  # if the next request is refused, this one has taken the last place
            self._spares[candidate.kind] = candidate
            if candidate.visit.request.is_delivery:  # it may be the first of its kind to write
                self._unpaired[candidate] = ()
                self._pair_in_order()
            return
        self._n_examined[candidate.version, candidate.kind] += 1
        candidate.is_examined, self._unpaired[candidate] = True, None
        self.waiting.append(Task(purpose, candidate, candidate, candidate))

    def _may_show_other_rows(self, candidate: Candidate) -> bool:
        """Return whether a further request of a kind is worth an ALONE, to get its own partners."""
        if candidate.visit.test:
            return False  # only the requests of one test are paired, and most tests send one
        # The very same request would change the same rows again.
        examined = [other for other in self._candidates if other.is_examined]
        own = candidate.version, candidate.kind, candidate.visit.request
        if own in [(other.version, other.kind, other.visit.request) for other in examined]:
            return False
        if self._n_examined[own[:2]] >= 1 + VARIANTS_MAX:  # the DOUBLE counts as one
            self.limited_routes.add(candidate.visit.route)
            return False
        return True

    # Requests that change the same rows

    def _pair_in_order(self) -> None:
        """Let each candidate choose whose rows are known, as are those of all before it."""
        waiting_versions = set()
        for candidate, changes in [*self._unpaired.items()]:
            if changes is None or candidate.version in waiting_versions:
                waiting_versions.add(candidate.version)
                continue
            del self._unpaired[candidate]
            double = self._doubles.get((candidate.version, candidate.kind), Result())
            if needs_double(candidate, changes, double):
                candidate.is_doubled = candidate.is_examined = True
                self._unpaired = {candidate: None, **self._unpaired}
                self.waiting.append(
                    Task(Purpose.DOUBLE, candidate, candidate, candidate, revision=REVISION)
                )
                waiting_versions.add(candidate.version)
            elif candidate.is_parked and candidate.is_examined:  # it may have been killed
                candidate.rows = read_rows(changes, candidate.visit)
                candidate.added = read_added(changes, double.checked)
                candidate.seen_writes = double.writes
                self._plan_partners(candidate)
                self._plan_rivals(candidate)
                self._plan_forestallers(candidate, changes)

    def _plan_partners(self, candidate: Candidate) -> None:
        """Pair a candidate, whose rows have just become known, with its best partners."""
        newest_first = reversed(self._candidates)  # which decides among partners of equal rank
        partners = [other for other in newest_first if are_partners(candidate, other)]
        partners.sort(key=lambda partner: rank_partner(candidate, partner))
        n_chosen = 0
        for partner in partners:
            # A job's own sender, sent again, often changes nothing. Another of its kind may.
            is_own = _is_own_sender(candidate, partner) or _is_own_sender(partner, candidate)
            if not self._takes_pair(candidate, partner, is_own, has_room=n_chosen < PARTNERS_MAX):
                continue
            self.waiting.append(_make_pair(candidate, partner))
            candidate.n_partners += 1
            partner.n_partners += 1
            n_chosen += 1

    def _plan_rivals(self, candidate: Candidate) -> None:
        """Pair it with the rivals whose new rows have the most in common with its own."""
        others = (one for one in reversed(self._candidates) if not are_partners(candidate, one))
        rivals = {
            other: list_common_references(candidate, other)
            for other in others
            if are_rivals(candidate, other)
        }
        n_chosen = 0
        for rival in sorted(rivals, key=lambda rival: -len(rivals[rival])):
            if self._takes_pair(candidate, rival, rivals[rival], has_room=n_chosen < RIVALS_MAX):
                self.waiting.append(_make_pair(candidate, rival, seeks_limit=True))
                n_chosen += 1

    def _plan_forestallers(self, candidate: Candidate, changes: tuple[Change, ...]) -> None:
        if not candidate.has_run:  # its changes are not known
            return
        earlier = [one for one in self._candidates if one.visit.start_ns < candidate.visit.start_ns]
        for other in list_forestallers(candidate, changes, earlier):
            if self._takes_pair(candidate, other, "forestaller"):
                self.waiting.append(Task(Purpose.PAIR, other, other, candidate))

    def _takes_pair(
        self, candidate: Candidate, other: Candidate, relation: object, *, has_room: bool = True
    ) -> bool:
        """Note the pair, unless the same code has been raced with other such requests."""
        kinds = candidate.version, frozenset((candidate.kind, other.kind)), relation
        if kinds in self._paired_kinds:
            return False
        if has_room:
            self._paired_kinds.add(kinds)
        else:
            self.limited_routes.add(candidate.visit.route)
        return has_room

    # Forks

    def _list_busy(self) -> set[Candidate]:
        """Return the hosts of all unfinished tasks and their fallbacks, and the unpaired."""
        tasks = [*self.waiting, *self.running]
        fallbacks = [task.fallback for task in tasks if task.fallback]
        return {task.host for task in tasks + fallbacks} | self._unpaired.keys()

    def _is_full(self) -> bool:
        """Return whether no further fork may wait for its turn."""
        n_busy = len(self._list_busy())
        if not n_busy:
            return False  # however little memory there is, one request at a time is raced
        return n_busy >= FORKS_MAX or not self._has_memory()

    def _may_host_later(self, candidate: Candidate, newest_version: int) -> bool:
        """Return whether a future request may want to race in this fork, which has no task."""
        if candidate.version != newest_version:
            return False  # the fork has code that has been edited since
        if not candidate.visit.is_writer:
            return False  # only a writer is chosen as a partner or as a suspect
        if candidate.rows or candidate.added:
            return True  # it can be a partner or a rival
        # It can only be a suspect, and for that the spare of its kind takes its place.
        spare = self._spares.get(candidate.kind)
        return spare is None or spare is candidate

    def _forget_old(self) -> None:
        """Keep the candidates that have a fork, and the recent ones that can still be partners."""
        recent = set(self._candidates[-_HISTORY_MAX:])

        def is_kept(candidate: Candidate) -> bool:
            if candidate.is_parked:
                return True
            is_small = len(candidate.visit.request.body) < _BODY_BYTES_MAX
            return bool(candidate.rows or candidate.added) and is_small and candidate in recent

        self._candidates = [candidate for candidate in self._candidates if is_kept(candidate)]
        self._spares = {kind: spare for kind, spare in self._spares.items() if spare.is_parked}


def _make_pair(candidate: Candidate, partner: Candidate, *, seeks_limit: bool = False) -> Task:
    """Return the task that races them. A host's own request is always the first of its task."""

    def make_task(host: Candidate, guest: Candidate) -> Task:
        is_unsent = guest.visit.start_ns > host.visit.start_ns
        sender = guest.visit.sender if is_unsent else None  # no job runs before it is sent
        return Task(Purpose.PAIR, host, host, guest, sender=sender, seeks_limit=seeks_limit)

    if not can_host(partner, candidate):
        return make_task(candidate, partner)
    earlier, later = sorted((candidate, partner), key=lambda one: one.visit.start_ns)
    if _is_own_sender(earlier, later):
        return make_task(later, earlier)
    # Before the earlier request, both still have their work to do. But the later one may need
    # what has happened since, so its fork is the fallback.
    task = make_task(earlier, later)
    task.fallback = make_task(later, earlier)
    return task


def _is_own_sender(request: Candidate, job: Candidate) -> bool:
    is_same_visit = request.visit.span_id == job.visit.span_id
    return is_same_visit and job.visit.request.is_delivery and not request.visit.sender
