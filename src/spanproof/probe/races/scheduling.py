"""Runs two workers by a schedule, one step at a time.

A worker stops at a *gate* before it begins, and then before each step: a statement, a commit, a
command to a cache or an outside call. It goes on only when the scheduler releases it. So a worker
is in one of these states, which its `Handle` knows:

    at the gate    `is_at_gate`; `next_step` is what it wants to do, or None before it has begun
    running        it has been released, and has not come back yet; it may be blocked by the other
    ended          it has an `answer`

`release` lets it pass the gate, and adds its step to the log. To ask costs as much as a query. So
while the other does not run, it gets a `Leeway`: it takes further steps freely, and leaves a note
of each, which wakes nobody. It still asks for a step at which it might have to give way. It loses
its leeway before it counts as blocked, since it must then stop as soon as it can go on.

SQLite does not block, but sleeps and tries again. The sandbox holds such a sleep until we `wake`
the worker, which has no other effect.

The first worker runs up to its pause. From then on they take turns, the second one first. A turn
lasts until the worker ends or has to wait for the other, which it can do in three ways:

1. Its statement is blocked in the database. The database tells us so, and no clock is needed, so a
   busy machine gives the same steps. If both are blocked, the database ends that as a deadlock.
2. It wants a lock in memory that the other holds, or it polls for a lock, as in Redis.
3. It sleeps for much longer than a serial run takes, as for the lock of a file.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final

from .copies.collection import Copies
from .handles import Handle
from .model import (
    CACHE,
    NAMES,
    WRITE,
    Answer,
    Change,
    Leeway,
    Outcome,
    Run,
    Schedule,
    Step,
    name_effects,
)
from .monitoring import STEPS_MAX, Monitor
from .stopwatch import TICK_SECONDS

_TICK_SECONDS: Final = 0.003  # between two questions to the database
_BUSY_TICK_SECONDS: Final = 0.012  # between two looks at a worker that keeps leaving notes
_LONG_TICK_SECONDS: Final = TICK_SECONDS  # between two looks at the limits, if nobody can block it


class Scheduler:
    """Decides whose turn it is in one run. The first of the `workers` begins.

    `has_outdated_objects` says whether some changes concern an object that the test has loaded.
    `serial` has the serial runs so far, which show what is usual.
    """

    def __init__(
        self,
        workers: list[Handle],
        monitor: Monitor,
        copies: Copies,
        has_outdated_objects: Callable[[tuple[Change, ...]], bool],
        serial: list[Run],
    ) -> None:
        self._workers, self._monitor, self._copies = workers, monitor, copies
        self._has_outdated_objects, self._serial = has_outdated_objects, serial
        self._steps = workers[0].steps  # the log, which the workers share
        self._lock_owners: dict[int, Handle] = {}
        self._patience_seconds = 1 + 2 * max((run.seconds for run in serial), default=0)
        # For each step: how often a serial run sends it at most, and how often this run has.
        self._n_usual: Counter[object] = Counter()
        for run in serial:
            self._n_usual |= Counter(map(_identify, run.steps))
        self._n_sent: Counter[object] = Counter()

    def run(self, schedule: Schedule) -> Run:
        """Run both workers to their ends."""
        first, second = self._workers
        self._take_turn(first, schedule.pause)
        alone, has_outdated = None, False
        if schedule.pause is None:  # the run is serial, and the first worker has ended
            alone = self._read_outcome()
            has_outdated = self._has_outdated_objects(alone.changes)
            if has_outdated:
                self._announce_changes(alone)
        while not (first.answer and second.answer):
            self._take_turn(second)
            self._take_turn(first)
            if not (first.answer or second.answer):  # each has stopped to wait for the other
                self._wait_for_either()
        outcome, seconds = self._read_outcome(), self._monitor.measure_seconds()
        return Run(schedule, tuple(self._steps), outcome, alone, has_outdated, seconds)

    def run_alone(self) -> Answer:
        """Run the only worker to its end."""
        [worker] = self._workers
        self._take_turn(worker)
        assert worker.answer
        return worker.answer

    def _announce_changes(self, alone: Outcome) -> None:
        """Have the second worker bring the test's objects up to date with the first one's changes.

        In production it would load its own. It learns of them when it is first released. If it will
        send a request, it updates them only when that begins, so that its URL stays the same.
        """
        first, second = self._workers
        if self._serial:
            answer = self._serial[NAMES.index(second.name)].outcome.answers[second.name]
        else:  # until it has run, we assume that both send a request, or that neither does
            answer = alone.answers[first.name]
        second.order = second.order._replace(changes=alone.changes, is_request=answer.has_request)

    def _take_turn(self, worker: Handle, pause: int | None = None) -> None:
        """Let it run until it ends, has to wait for the other, or has taken `pause` steps."""
        worker.wake()
        self._count_unasked(worker)  # of its last turn
        n_steps = 0  # in this turn
        while self._wait_until_stopped(worker) and not worker.answer:
            n_steps += self._count_unasked(worker)
            if step := worker.next_step:
                has_its_locks = self._take_locks(worker)
                if n_steps == pause:
                    self._give_back_locks(worker)
                    return
                if self._must_give_way(worker, step, n_steps, has_its_locks=has_its_locks):
                    worker.next_step = step._replace(has_waited=True)
                    return
                self._n_sent[_identify(step)] += 1
                n_steps += 1
            # This worker's last step may have unblocked the other's statement. That must end
            # first, or the order of the two statements would be left to chance.
            if rival := self._find_rival(worker):
                self._wait_until_stopped(rival)
            worker.release(_choose_leeway(rival, STEPS_MAX if pause is None else pause - n_steps))

    def _count_unasked(self, worker: Handle) -> int:
        steps, worker.unasked = worker.unasked, []
        self._n_sent.update(map(_identify, steps))
        return len(steps)

    def _must_give_way(
        self, worker: Handle, step: Step, n_steps: int, *, has_its_locks: bool
    ) -> bool:
        """Return whether it has to wait at the gate for the other, after `n_steps` of its turn."""
        if not self._find_rival(worker):  # nobody could free a lock
            return False
        if not has_its_locks:
            return True
        if not n_steps:  # each turn allows one more try, or two that poll would never go on
            return False
        if not worker.is_repeating:  # to poll, it needs a loop
            return False
        # A loop that polls for a lock shows once it has sent one step more often than is usual.
        return self._n_sent[_identify(step)] > self._n_usual[_identify(step)]

    def _take_locks(self, worker: Handle) -> bool:
        """Make it the owner of the locks in memory that it holds. Return False if the other is.

        Each process has its own copy of such a lock, so both can acquire it. Here the copies become
        one again: whoever comes to the gate with the lock first owns it, until it lets go. It gets
        those that it has just taken all at once or not at all, since their order is not known.
        """
        self._lock_owners = {
            lock: owner for lock, owner in self._lock_owners.items() if lock in owner.locks
        }
        self._give_back_locks(worker)
        if any(self._lock_owners.get(lock, worker) is not worker for lock in worker.locks):
            return False
        self._lock_owners.update(dict.fromkeys(worker.locks, worker))
        return True

    def _give_back_locks(self, worker: Handle) -> None:
        """Free those that it has taken for its next step. It could as well wait before that."""
        for lock in worker.just_taken:
            if self._lock_owners.get(lock) is worker:
                del self._lock_owners[lock]

    def _wait_until_stopped(self, worker: Handle) -> bool:
        """Wait until it is at the gate or has ended. Return False if the other blocks it first."""
        tick = _TICK_SECONDS
        while not (worker.is_at_gate or worker.answer):
            if not self._find_rival(worker):  # nobody can block it
                worker.wake()
                self._monitor.serve(worker, _LONG_TICK_SECONDS)
            elif self._monitor.serve(worker, tick):  # something still happens
                tick = min(2 * tick, _BUSY_TICK_SECONDS)
            elif self._is_blocked(worker, tick) and not worker.read_notes():
                self._mark_as_blocked(worker)
                return False
        # The locks of a process that has ended last until the database server notices.
        while worker.answer and not worker.is_kept and self._copies.is_connected(worker.process):
            self._monitor.serve(worker, _TICK_SECONDS / 3)
        return True

    def _mark_as_blocked(self, worker: Handle) -> None:
        """Note in the log that its running steps have waited in the database."""
        for number in worker.running:
            self._steps[number] = self._steps[number]._replace(has_waited=True, was_blocked=True)

    def _is_blocked(self, worker: Handle, quiet_seconds: float) -> bool:
        """Return whether a worker that has been quiet for so long waits for the other."""
        if not worker.has_begun:  # its process is still starting
            return False
        worker.withdraw_leeway()
        is_asleep = self._monitor.is_asleep(worker)
        if is_asleep and worker.may_wait_in_postgres() and self._copies.is_blocking(worker.process):
            return True
        if worker.sleeps:  # SQLite sleeps between its tries for a lock, and we hold that call
            return True
        # For a wait that nothing reports, such as for a file's lock, only time can tell. A
        # statement that is merely slow does not count, and neither does work in Python.
        if not self._is_in_statement(worker) and is_asleep:
            worker.idle_seconds += quiet_seconds
        return worker.idle_seconds > self._patience_seconds

    def _is_in_statement(self, worker: Handle) -> bool:
        """Return whether its latest running step goes to a database."""
        return bool(worker.running) and self._steps[max(worker.running)].is_in_database

    def _wait_for_either(self) -> None:
        """Wait until one of two blocked workers can go on, as after a deadlock has been broken."""
        first, second = self._workers
        self._monitor.serve(first, _TICK_SECONDS)  # give the database time, and check the limits
        while True:
            # The order is fixed, so that it does not matter whose reply comes sooner.
            for worker in (second, first):
                worker.wake()
                if self._wait_until_stopped(worker):
                    return

    def _find_rival(self, worker: Handle) -> Handle | None:
        """Return the other worker if it has begun and not ended, since only then it holds locks."""
        for other in self._workers:
            if other is not worker and other.has_begun and not other.answer:
                return other
        return None

    def _read_outcome(self) -> Outcome:
        answers = {worker.name: worker.answer for worker in self._workers if worker.answer}
        effects = name_effects([effect for worker in self._workers for effect in worker.effects])
        changes = self._copies.read_changes()
        if any(step.system == CACHE and step.action == WRITE for step in self._steps):
            changes += self._copies.read_changed_keys()
        return Outcome(answers, effects, changes)


def _choose_leeway(rival: Handle | None, n_steps: int) -> Leeway:
    """Return that of a worker which has so many steps until its pause."""
    if not rival:
        return Leeway(n_steps)
    if rival.running or not rival.is_at_gate:  # any step may unblock it
        return Leeway()
    return Leeway(n_steps, has_rival=True)


def _identify(step: Step) -> object:
    """Return what the repetitions of a step share, in one run or in several."""
    return step.worker, step.text, step.path, step.line
