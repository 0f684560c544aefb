"""Answers the processes of a run, keeps its time, and ends it at a limit."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from ..system import Held
from .gate import MOCK_IT, make_refusal
from .handles import Handle
from .model import NAMES, NotReplayedError
from .processes import is_asleep, read_seconds, wait_for_input

RUN_SECONDS_MAX = 30
STEPS_MAX: Final = 5000
_YIELD_SECONDS: Final = 0.006
_YIELD_SECONDS_MAX: Final = 0.5  # in one run, so that a busy program cannot stop its replays
_USE_A_CLIENT: Final = (
    "if it waits for a thread of the test, such as a live server, use a test client"
)


class Monitor:
    """The scheduler's only access to the clock and to the workers' messages.

    `spares`, `program`, `trapped` and `should_yield` are those of the `Stage`.
    """

    def __init__(
        self,
        workers: list[Handle],
        spares: list[Handle],
        program: int,
        trapped: int,
        should_yield: Callable[[], bool] | None,
    ) -> None:
        self._workers, self._spares = workers, spares
        self._program, self._trapped, self._should_yield = program, trapped, should_yield
        self._start, self._yielded_seconds = read_seconds(), 0.0

    def serve(self, active: Handle, seconds: float) -> bool:
        """Answer what the workers send within that time. Return whether there was anything.

        An error names the `active` worker, which is the one that we are waiting for.
        """
        self._yield_to_program()
        readers: dict[int, Callable[[], None]] = {}
        for worker in (*self._workers, *self._spares):
            readers.update(worker.list_readers())
        ready = wait_for_input([self._program, self._trapped, *readers], seconds)
        if self._program in ready:  # it has stopped waiting for us
            raise EOFError
        if self._trapped in ready:
            self._drain_trapped()
            deed = "uses a connection that was open before the replay"
            raise NotReplayedError(deed, test_hint=MOCK_IT, workers=(active.name,))
        self._check_limits(active)
        for descriptor in ready:
            readers[descriptor]()
        return bool(ready)

    def measure_seconds(self) -> float:
        """Return how long the run has taken, without the time that was not the workers' own."""
        copying_seconds = sum(worker.copying_seconds for worker in self._workers)
        return read_seconds() - self._start - copying_seconds - self._yielded_seconds

    def is_asleep(self, worker: Handle) -> bool:
        """Return whether its process waits for something, and not just for a processor."""
        return is_asleep(worker.process)

    def _check_limits(self, active: Handle) -> None:
        if len(active.steps) > STEPS_MAX:
            raise NotReplayedError(f"send more than {STEPS_MAX:,} statements", workers=NAMES)
        if self.measure_seconds() > RUN_SECONDS_MAX:
            deed = f"did not end within {RUN_SECONDS_MAX} s"
            raise make_refusal(active.name, deed, active.interrupt(), test_hint=_USE_A_CLIENT)

    def _drain_trapped(self) -> None:
        """Discard what was sent on inherited sockets, so that it does not end a later run too."""
        while wait_for_input([self._trapped], 0):
            Held.read(self._trapped, 2**16)

    def _yield_to_program(self) -> None:
        """Wait while the program needs the processors.

        While they get no answer, all workers soon stop: at a statement, or in the sandbox.
        """
        should_yield = self._should_yield
        while should_yield and self._yielded_seconds < _YIELD_SECONDS_MAX and should_yield():
            start = read_seconds()
            wait_for_input([], _YIELD_SECONDS)
            self._yielded_seconds += read_seconds() - start
