"""Prepares each run: it restores the data, starts two workers, and hands them to the scheduler."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from typing import Final, NamedTuple, TypeVar

from .copies.collection import Copies
from .handles import Handle
from .hooks.instances import list_refreshes
from .model import THIRD, Answer, Change, OwnRoleNeededError, Run, Schedule, Step
from .monitoring import Monitor
from .sandbox.inheritance import SharedMemory
from .scheduling import Scheduler
from .worker import Setting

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
        """Run the two functions by this schedule, from the data as they were at the start.

        Each repetition has other generated keys and random numbers. `serial` has the serial runs
        so far, from which the scheduler learns what is usual.
        """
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
            return self._make_scheduler(workers, serial).run(schedule)

    def go_on(self, function: Callable[[], object]) -> Answer:
        """Call a third function alone, on the data as the last run has left them."""
        worker = Handle(THIRD, self.setting._replace(is_warm=True), self.copies, [])
        worker.start(function)
        try:
            return self._make_scheduler([worker], []).run_alone()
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

    def _make_scheduler(self, workers: list[Handle], serial: list[Run]) -> Scheduler:
        monitor = Monitor(workers, self.spares, self.program, self.trapped, self.should_yield)
        return Scheduler(workers, monitor, self.copies, self._has_outdated_objects, serial)

    def _has_outdated_objects(self, changes: tuple[Change, ...]) -> bool:
        """Return whether these changes concern an object that the test has loaded."""
        return self.setting.has_test_objects and bool(list_refreshes(self.setting.heap, changes))

    def _start_spares(self, *, is_warm: bool) -> None:
        steps: list[Step] = []
        for name, function in self.functions.items():
            self.spares.append(
                Handle(name, self.setting._replace(is_warm=is_warm), self.copies, steps)
            )
            self.spares[-1].start(function)
