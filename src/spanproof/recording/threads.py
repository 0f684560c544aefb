"""The steps of analyses on a whole recording, answered by several threads.

Kernels and NumPy release the interpreter's lock. A step is a pure function of the recording, and an
analysis waits for each of its own steps, so the order in which threads finish changes no result.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import copy_context
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Final

from spanproof.recording.steps import Answers, Step

_WAKE_S: Final = 0.2  # on Windows, Ctrl-C does not interrupt a wait


class ThreadedAnswers:
    """Keeps the first waiting steps running. `answer_first` answers the first step of a list."""

    def __init__(self, answer_first: Callable[[list[Step]], Answers], n_threads: int) -> None:
        self._answer_first, self._n_threads = answer_first, n_threads
        self._running: set[Step] = set()
        self._finished: SimpleQueue[Answers | BaseException] = SimpleQueue()

    def answer(self, steps: list[Step]) -> Answers:
        """The answer of whichever step finishes next."""
        if len(steps) == 1 and not self._running:
            return self._answer_first(steps)
        for step in steps:
            if step not in self._running and len(self._running) < self._n_threads:
                self._start(step)
        while True:
            try:
                answers = self._finished.get(timeout=_WAKE_S)
            except Empty:
                continue
            if isinstance(answers, BaseException):
                raise answers
            self._running -= answers.keys()
            return answers

    def _start(self, step: Step) -> None:
        self._running.add(step)
        try:
            Thread(target=copy_context().run, args=[self._work, step], daemon=True).start()
        except RuntimeError:  # no more threads may be started
            self._work(step)

    def _work(self, step: Step) -> None:
        try:
            self._finished.put(self._answer_first([step]))
        except BaseException as error:  # noqa: BLE001 - raised by the thread that waits
            self._finished.put(error)
