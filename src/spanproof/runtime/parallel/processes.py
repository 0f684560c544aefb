"""Workers that are processes: tasks and results are pickled, and spans come back with them.

Decides that processes are started anew on every platform, not forked: a fork of a program with
threads may hang. A worker that dies takes only its task with it, and one that is given up ends at
once. Refuses to know what a task does.
"""

from __future__ import annotations

import pickle
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import Any, Final, Self

from opentelemetry import trace
from opentelemetry.baggage.propagation import W3CBaggagePropagator
from opentelemetry.context import attach, detach
from opentelemetry.propagators.composite import CompositePropagator
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from spanproof.errors import UsageError
from spanproof.guards.workers import Finished, Pool, Recipe, Start, make_portable
from spanproof.runtime.parallel.carried import CarryingProvider
from spanproof.runtime.parallel.doing import Done, do
from spanproof.runtime.parallel.ledger import Ledger
from spanproof.runtime.parallel.outcomes import Task
from spanproof.vocabulary.parallel import FAILED

_START_S: Final = 60.0  # a process that has not said hello by then never will
_PROPAGATOR: Final = CompositePropagator([TraceContextTextMapPropagator(), W3CBaggagePropagator()])

Job = tuple[dict[str, str], bytes] | None  # the context and the task; None only asks for an answer


class Processes:
    """So many processes, ready when the block begins and gone when it ends.

    `first` is a task of those to come: what it needs is loaded before the block begins.
    """

    def __init__(self, workers: int, first: Task) -> None:
        recipe = Recipe(partial(_prepare, _pickled(0, first)), _describe_death, lambda: Start.MAIN)
        self._pool = Pool(recipe, workers)

    def __enter__(self) -> Self:
        try:
            while self._pool.has_room:
                self._pool.submit(0, None)
            while self._pool.n_busy:
                _require_start(self._pool.wait(_START_S))
        except BaseException:
            self._pool.close()
            raise
        return self

    def __exit__(self, *_error: object) -> None:
        self._pool.close()

    def run(self, tasks: list[Task], workers: int, ledger: Ledger, timeout_s: float | None) -> bool:
        """Run them all on some of the processes; False if the time was up before.

        Raises UsageError for what does not travel, before any is begun.
        """
        deadline = None if timeout_s is None else monotonic() + timeout_s
        waiting = deque(enumerate([_pickled(number, task) for number, task in enumerate(tasks)]))
        while waiting or self._pool.n_busy:
            while waiting and self._pool.has_room and self._pool.n_busy < workers:
                self._begin(*waiting.popleft(), ledger)
            left_s = None if deadline is None else max(deadline - monotonic(), 0)
            if not (finished := self._pool.wait(left_s)):
                return False
            for number, answer, error in finished:
                if error is None:
                    ledger.ended(number, *pickle.loads(answer))  # noqa: S301 - our own process
                else:
                    ledger.ended(number, Done(FAILED, 0, 0, None, error=error))
        return True

    def _begin(self, number: int, task: bytes, ledger: Ledger) -> None:
        carrier: dict[str, str] = {}
        _PROPAGATOR.inject(carrier, ledger.began(number, self._pool.next_worker))
        self._pool.submit(number, (carrier, task))


def _pickled(number: int, task: Task) -> bytes:
    try:
        return pickle.dumps(task)
    except Exception as error:  # noqa: BLE001 - whatever an object's own code raises
        raise UsageError(
            f"task {number} cannot be sent to another process: {error}",
            "use functions of a module, or functools.partial of them; lambdas and functions "
            "within functions run on threads",
        ) from None


def _require_start(answers: list[Finished]) -> None:
    if not answers or any(answer.error for answer in answers):
        raise UsageError(
            "a worker process did not start",
            "it loads the main program's file again: begin its work below "
            "`if __name__ == '__main__':`",
        )


def _describe_death(code: int) -> Exception:
    return RuntimeError(f"the worker process ended during the task, exit status {code}")


# -- in the process


def _prepare(first: bytes) -> Callable[[Job], bytes | None]:
    spans = None
    if isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider):
        spans = CarryingProvider()
        trace.set_tracer_provider(spans)
    with suppress(Exception):  # told when it is its turn
        pickle.loads(first)  # noqa: S301 - the caller's own
    return partial(_do, spans)


def _do(spans: CarryingProvider | None, job: Job) -> bytes | None:
    if job is None:
        return None
    carrier, task = job
    token = attach(_PROPAGATOR.extract(carrier))
    done = do(lambda: pickle.loads(task)())  # noqa: S301, PLW0108 - a failure to load is the task's
    detach(token)
    return _answer(done, spans.taken() if spans else ())


def _answer(done: Done, told: Sequence[Any]) -> bytes:
    """The outcome as it travels; an error that cannot is told in words."""
    if done.error is not None:
        done = done._replace(error=make_portable(done.error))
    try:
        return pickle.dumps((done, told))
    except Exception as error:  # noqa: BLE001 - whatever an object's own code raises
        kind = type(done.result).__name__
        why = TypeError(f"the result, a {kind}, cannot be sent back: {error}")
        return pickle.dumps((done._replace(outcome=FAILED, result=None, error=why), told))
