"""`World`: what all actors of one system share: addresses, time-outs, and who writes their spans.

Refuses to know how an actor lives.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any

from opentelemetry.context import Context

from spanproof.runtime import tasks
from spanproof.runtime.actors.mailbox import Answer, Letter
from spanproof.runtime.actors.ref import ActorDeadError, Ref
from spanproof.runtime.actors.spans import Spans


class World:
    """What all actors of a system share: who writes their spans, if anyone does."""

    def __init__(self, spans: Spans | None) -> None:
        self.spans = spans
        self.deadlines = Deadlines()
        self._refs: dict[str, Ref[Any]] = {}  # of supervised actors, which stay valid

    def address(self, above: str, name: str) -> Ref[Any]:
        """The one address of a supervised actor."""
        ref: Ref[Any] = Ref(above, name, self)
        return self._refs.setdefault(ref.path, ref)

    def forget(self, path: str, *, below: bool) -> None:
        """No actor will be started there any more, nor `below` it."""
        self._refs.pop(path, None)
        if below:
            self._refs = {p: ref for p, ref in self._refs.items() if not p.startswith(f"{path}/")}

    def __getitem__(self, path: str) -> Ref[Any]:
        return self._refs[path]

    def join(self, waited: tasks.Proc, ended: tasks.Proc) -> None:
        """One task has seen the end of another."""
        if self.spans is not None:
            self.spans.join(waited, ended)

    def signal(self, word: str, sender: tasks.Proc, path: str, hearer: tasks.Proc) -> None:
        """One task tells another of the start or the end of the actor there, and is heard."""
        if self.spans is not None:
            self.spans.signal(word, self.spans.tell(sender), path, hearer)

    def withdrawn(self, path: str, letter: Letter, result: str) -> None:
        """A message that never got into the mailbox, as its sender knows."""
        if self.spans is not None:
            self.spans.withdrawn(path, letter, result)

    def lose(
        self,
        path: str,
        letter: Letter,
        result: str,
        reason: str = "noproc",
        home: Context | None = None,
    ) -> None:
        """A message that no incarnation will handle: told in the trace, and to who asked."""
        if self.spans is not None:
            self.spans.unhandled(path, letter, result, home)
        answer = letter[1]
        if answer is not None and not answer.done():
            answer.set_exception(ActorDeadError(path, reason))


# -- Time-outs of questions, with one timer for all that wait equally long. Most are answered at
# once, and a timer each would cost as much as the answer. Questions that may wait equally long end
# in the order in which they were asked: only the oldest one's end is awaited.


class Deadlines:
    """Of one event loop. An answered question is forgotten when its elders have ended."""

    def __init__(self) -> None:
        self._waiting: dict[float, deque[tuple[float, Answer, str]]] = {}  # by their patience

    def add(self, answer: Answer, path: str, timeout_s: float) -> None:
        """Let the answer be a TimeoutError, unless it comes in time."""
        loop = asyncio.get_running_loop()
        waiting = self._waiting.get(timeout_s)
        if waiting is None:
            waiting = self._waiting[timeout_s] = deque()
            loop.call_later(timeout_s, self._passed, timeout_s)
        while waiting and waiting[0][1].done():
            waiting.popleft()
        waiting.append((loop.time() + timeout_s, answer, path))

    def _passed(self, timeout_s: float) -> None:
        """Give up what is due, and come back for the next one."""
        loop = asyncio.get_running_loop()
        waiting, now_s = self._waiting[timeout_s], loop.time()
        while waiting and (waiting[0][1].done() or waiting[0][0] <= now_s):
            _due_s, answer, path = waiting.popleft()
            if not answer.done():
                text = f"{path} did not answer within {timeout_s:g} s"
                answer.set_exception(TimeoutError(text))
        if waiting:
            loop.call_at(waiting[0][0], self._passed, timeout_s)
        else:
            del self._waiting[timeout_s]
