"""Runs two workers by a schedule, one step at a time.

The first runs up to its pause. From then on, each runs until it ends or waits for the other. That a
worker waits is learnt from the database, not from a clock, so a busy machine gives the same steps.
If both wait, the database decides; that is how a deadlock appears.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from typing import Final, NamedTuple, TypeVar

from ..system import Held
from .copies.collection import Copies
from .gate import MOCK_IT
from .handles import Handle
from .hooks.instances import list_refreshes
from .model import (
    NAMES,
    THIRD,
    Answer,
    NotReplayedError,
    Outcome,
    OwnRoleNeededError,
    Run,
    Schedule,
    Step,
)
from .processes import is_asleep, read_seconds, wait_for_input
from .sandbox.inheritance import SharedMemory
from .worker import Setting

RUN_SECONDS_MAX = 30
STEPS_MAX: Final = 5000
_TICK_SECONDS: Final = 0.003
_YIELD_SECONDS_MAX: Final = 0.5  # in one run, so that a busy program cannot stop its replays
_KEY_OFFSET: Final = 7920  # between repetitions; few fixtures have such ids

Result = TypeVar("Result")


class Stage(NamedTuple):
    """All that a run needs. Input on `program` means that it has stopped waiting for us."""

    functions: dict[str, Callable[[], object]]
    setting: Setting
    copies: Copies
    memory: SharedMemory
    program: int
    trapped: int  # has what was sent on inherited sockets
    spares: list[Handle]  # the workers of the next run, which start during this one
    should_yield: Callable[[], bool] | None = None  # whether the program needs the processors now

    def play(self, schedule: Schedule, repetition: int, serial: list[Run]) -> Run:
        """Each repetition has other generated keys and random numbers."""
        self.memory.restore()
        if not self.spares:
            self._start_spares(is_warm=bool(serial))
        workers = sorted(self.spares, key=lambda worker: worker.name != schedule.first)
        with ExitStack() as cleanup:
            for worker in workers:
                cleanup.callback(worker.stop)
                worker.seed = repetition
            self.spares.clear()
            if serial:
                self._start_spares(is_warm=True)
            self.copies.restore(repetition * _KEY_OFFSET)
            return _Scheduler(self, workers, schedule, serial).run()

    def go_on(self, function: Callable[[], object]) -> Answer:
        """Call a third function alone, on the data as the last run has left them."""
        worker = Handle(THIRD, self.setting._replace(is_warm=True), self.copies, [])
        worker.start(function)
        try:
            return _Scheduler(self, [worker], Schedule(THIRD), []).run_alone()
        finally:
            worker.stop()
            self.copies.read_changes()  # by which they learn what to restore

    def attempt(self, work: Callable[[], Result]) -> Result:
        """Return the result of some runs. They begin again if they need the application's role."""
        while True:
            try:
                return work()
            except OwnRoleNeededError:  # noqa: PERF203 - only a temporary role causes it
                self.stop_spares()
                self.copies.read_changes()  # by which they learn what to restore
                self.copies.use_own_roles()

    def stop_spares(self) -> None:
        while self.spares:
            self.spares.pop().stop()

    def _start_spares(self, *, is_warm: bool) -> None:
        steps: list[Step] = []
        for name, function in self.functions.items():
            self.spares.append(
                Handle(name, self.setting._replace(is_warm=is_warm), self.copies, steps)
            )
            self.spares[-1].start(function)


class _Scheduler:
    def __init__(
        self, stage: Stage, workers: list[Handle], schedule: Schedule, serial: list[Run]
    ) -> None:
        self._stage, self._schedule, self._start = stage, schedule, read_seconds()
        self.workers, self._steps = workers, workers[0].steps
        self._lock_owners: dict[int, Handle] = {}
        self._patience = 1 + 2 * max((run.seconds for run in serial), default=0)
        self._usual: Counter[object] = Counter()  # how often a serial run sends each step
        for run in serial:
            self._usual |= Counter(map(_identify, run.steps))
        self._answers = {name: run.outcome.answers[name] for name, run in zip(NAMES, serial)}
        self._sent: Counter[object] = Counter()
        self._yielded_seconds = 0.0

    def run(self) -> Run:
        first, second = self.workers
        self._advance(first, second, self._schedule.pause)
        alone = self._read_outcome() if self._schedule.pause is None else None
        setting = self._stage.setting
        changes = alone.changes if alone and setting.has_test_objects else ()
        has_outdated = bool(list_refreshes(setting.heap, changes))
        if alone and has_outdated:
            # Until the second has run, we assume that both send a request, or that neither does.
            answer = self._answers.get(second.name) or alone.answers[first.name]
            second.news = alone.changes, answer.has_request
        while not (first.answer and second.answer):
            self._advance(second, first)
            self._advance(first, second)
            if not (first.answer or second.answer):
                self._wait_for_either(first, second)
        outcome = self._read_outcome()
        return Run(
            self._schedule, tuple(self._steps), outcome, alone, has_outdated, self._measure()
        )

    def run_alone(self) -> Answer:
        [worker] = self.workers
        self._advance(worker, Handle("", self._stage.setting, self._stage.copies, []))
        assert worker.answer
        return worker.answer

    def _advance(self, worker: Handle, other: Handle, pause: int | None = None) -> None:
        """Let it run until it ends, pauses, or waits for the other one."""
        worker.wake()
        n_steps = 0
        while self._settle(worker, other) and not worker.answer:
            if step := worker.next_step:
                is_locked_out = not self._take_locks(worker)
                if n_steps == pause:
                    return
                # A loop that polls for a lock, as in Redis, shows by sending one step too often.
                is_polling = n_steps and self._sent[_identify(step)] > self._usual[_identify(step)]
                if _is_under_way(other) and (is_locked_out or is_polling):
                    worker.next_step = step._replace(has_waited=True)
                    return
                self._sent[_identify(step)] += 1
                n_steps += 1
            if _is_under_way(other):  # the last step may have let its statement go on
                self._settle(other, worker)
            worker.release()

    def _wait_for_either(self, first: Handle, second: Handle) -> None:
        """Both have been waiting. Who goes on must not depend on whose reply comes sooner."""
        self._serve(first, _TICK_SECONDS)
        second.wake()
        while not (self._settle(second, first) or self._settle(first, second)):
            first.wake()
            second.wake()

    def _settle(self, worker: Handle, other: Handle) -> bool:
        """Wait until it is at the gate or has ended. Return False if it waits for the other."""
        while not (worker.is_at_gate or worker.answer):
            if not _is_under_way(other):
                worker.wake()
                self._serve(worker, 1)
            elif self._is_waiting(worker):
                for number in worker.running:
                    step = self._steps[number]
                    self._steps[number] = step._replace(has_waited=True, was_blocked=True)
                return False
        while worker.answer and self._stage.copies.is_connected(worker.process):
            self._serve(worker, _TICK_SECONDS / 3)  # its locks last until the server notices
        return True

    def _is_waiting(self, worker: Handle) -> bool:
        if self._serve(worker, _TICK_SECONDS) or not worker.has_begun:
            return False
        if worker.may_wait_in_postgres() and self._stage.copies.is_blocking(worker.process):
            return True
        # For a wait that nothing reports, such as for a file's lock, only time can tell.
        if not worker.running or self._steps[max(worker.running)].orm == "":
            worker.idle_seconds += _TICK_SECONDS * is_asleep(worker.process)
        return bool(worker.sleeps) or worker.idle_seconds > self._patience

    def _take_locks(self, worker: Handle) -> bool:
        """Each worker has its own copy of a lock in memory. Here they become one again."""
        owners = {lock: own for lock, own in self._lock_owners.items() if lock in own.locks}
        self._lock_owners = owners
        return all(owners.setdefault(lock, worker) is worker for lock in sorted(worker.locks))

    def _serve(self, active: Handle, seconds: float) -> bool:
        """Answer what the workers send within that time. Return whether there was anything."""
        self._yield_to_program()
        everyone = *self.workers, *self._stage.spares
        readers = {key: read for own in everyone for key, read in own.list_readers().items()}
        ready = wait_for_input([self._stage.program, self._stage.trapped, *readers], seconds)
        if self._stage.program in ready:
            raise EOFError
        if self._stage.trapped in ready:
            while wait_for_input([self._stage.trapped], 0):  # it must not end a later run too
                Held.read(self._stage.trapped, 2**16)
            reason = f"function {active.name} uses a connection that was open before the replay"
            raise NotReplayedError(reason, MOCK_IT)
        if len(self._steps) > STEPS_MAX:
            raise NotReplayedError(f"the two functions send more than {STEPS_MAX:,} statements")
        if self._measure() > RUN_SECONDS_MAX:
            hint = "if it waits for a thread of the test, such as a live server, use a test client"
            raise active.interrupt(f"did not end within {RUN_SECONDS_MAX} s", hint)
        for descriptor in ready:
            readers[descriptor]()
        return bool(ready)

    def _yield_to_program(self) -> None:
        """While they get no answer, all workers soon stop: at a statement, or in the sandbox."""
        should_yield = self._stage.should_yield
        while should_yield and self._yielded_seconds < _YIELD_SECONDS_MAX and should_yield():
            start = read_seconds()
            wait_for_input([], 2 * _TICK_SECONDS)
            self._yielded_seconds += read_seconds() - start

    def _measure(self) -> float:
        copying_seconds = sum(own.copying_seconds for own in self.workers)
        return read_seconds() - self._start - copying_seconds - self._yielded_seconds

    def _read_outcome(self) -> Outcome:
        answers = {worker.name: worker.answer for worker in self.workers if worker.answer}
        effects = sorted(effect for worker in self.workers for effect in worker.effects)
        return Outcome(answers, tuple(effects), self._stage.copies.read_changes())


def _is_under_way(worker: Handle) -> bool:
    return worker.has_begun and not worker.answer


def _identify(step: Step) -> object:
    return step.worker, step.text, step.path, step.line
