"""The calculus that components are written in: a call ends with a result and may leave work behind.

Return, choice, sequencing by result, repetition, and handing a unit to another thread. Terms are
shared, compare by identity, and form a graph without cycles.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final, Literal, NamedTuple

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.lts.runs import Step

Components = frozenset[Component]


class Result(NamedTuple):
    """How a call ends: "ok" or the cause of an error, and the components that can raise it."""

    cause: str
    blamed: Components = frozenset()


OK: Final = Result("ok")
PERMANENT: Final = ("permanent", "oversized", "throttled", "outage")  # causes that nobody retries
AGAIN: Final = Result("again")  # the body of a loop asks for another round


class Event(NamedTuple):
    """What an observer sees: ack, refuse, retry, out, dup, lost or drop."""

    kind: str
    component: Component
    cause: str = ""
    blamed: Components = frozenset()

    def __str__(self) -> str:
        return ".".join(filter(None, (self.kind, self.component.name, self.cause)))


FaultKind = Literal[
    "outage",  # a backend does not answer, or asks for a retry
    "rejection",  # it answers with a permanent error
    "partial",  # it discards a part of a request, and reports success
    "late",  # it answers after the exporter's timeout
    "deadline",  # a client stops waiting; only the thread of a client's own call can meet this
    "overflow",  # a queue has no room
    "disk",  # the disk of a stored queue is full
    "memory",  # memory use is above a limiter's limit
    "selection",  # a filter, sampler or route does not select the data
    "eviction",  # newer data takes its place
    "crash",
    "shutdown",  # a restart, as one unit sees it
    "stop",  # the shutdown has reached this component; only shutdown.py can tell when
]


class Fault(NamedTuple):
    """What must happen at a component for a step to be possible."""

    kind: FaultKind
    component: Component


class Action(NamedTuple):
    """A step, its event if it is visible, and its fault if it needs one."""

    step: Step
    event: Event | None = None
    fault: Fault | None = None


class Term:
    """Knows its `results`, the `backends` it can reach, and its longest run with no repetition.

    `waits_for` are the backends that can hold up the thread which runs it.
    """

    def __init__(self, parts: Sequence[Term], results: Iterable[Result], length: int) -> None:
        blamed: dict[str, Components] = {}
        for cause, components in results:
            blamed[cause] = blamed.get(cause, components) | components
        self.parts, self.length = parts, length
        self.results = [Result(*item) for item in blamed.items()]
        self.backends: Components = frozenset().union(*(part.backends for part in parts))
        self.waits_for: Components = frozenset().union(*(part.waits_for for part in parts))


Branch = tuple[Action, Term]


class Return(Term):
    def __init__(self, result: Result) -> None:
        super().__init__((), [result], 0)
        self.cause = result.cause


class Choice(Term):
    """One of the branches; the first is what happens when all goes well.

    With `backend`, the choice is that exporter's backend's: the thread waits for it.
    """

    def __init__(self, *branches: Branch, backend: Component | None = None) -> None:
        parts = [term for _, term in branches]
        super().__init__(parts, _results(parts), 1 + max(part.length for part in parts))
        self.branches, self.backend = branches, backend
        if backend:
            self.backends |= {backend}
            self.waits_for |= {backend}


class Bind(Term):
    """`first`, then the term for its result."""

    def __init__(self, first: Term, then: Callable[[Result], Term]) -> None:
        self.first, self.cases = first, {result.cause: then(result) for result in first.results}
        cases = self.cases.values()
        length = first.length + max(case.length for case in cases)
        super().__init__([first, *cases], _results(cases), length)


class Shielded(Bind):
    """`body`, which goes on although the client who called it has given up."""

    def __init__(self, body: Term) -> None:
        super().__init__(body, Return)


class Loop(Term):
    """`body`, until its result is not AGAIN."""

    def __init__(self, body: Term) -> None:
        super().__init__([body], (one for one in body.results if one != AGAIN), body.length)
        self.body = body


ThreadKind = Literal[
    "client",  # a call to a receiver, whose client has a deadline
    "source",  # a receiver that fetches data itself
    "memory",  # a buffer that passes on all that it holds before it stops
    "stored",  # a queue on disk, which finishes only the unit at hand
    "detached",  # a buffer for which neither its callers nor a shutdown wait
]


@dataclass(frozen=True, eq=False)
class Thread:
    """Does `work` for one unit after another: a receiver's client, or a buffer's consumer."""

    name: str
    work: Term
    component: Component
    kind: ThreadKind


class Offer(Term):
    """Puts the unit into a thread's buffer and returns ok. If that is full: `full`, or waits.

    One of the `escapes` can end the wait.
    """

    def __init__(
        self, buffer: Thread, taken: Action, full: Branch | None, escapes: Sequence[Branch] = ()
    ) -> None:
        self.without_room = [full] if full else escapes
        others = [term for _, term in self.without_room]
        super().__init__([buffer.work, *others], [OK, *_results(others)], 1 + buffer.work.length)
        self.buffer, self.taken, self.full = buffer, taken, full
        if full:
            self.waits_for = frozenset()


def _results(terms: Iterable[Term]) -> list[Result]:
    return [result for term in terms for result in term.results]


DONE: Final = Return(OK)


def do(action: Action, then: Term = DONE) -> Term:
    return Choice((action, then))


def on_error(first: Term, handle: Callable[[Result], Term], otherwise: Term = DONE) -> Term:
    return Bind(first, lambda result: otherwise if result == OK else handle(result))


def fan_out(calls: Sequence[Term]) -> Term:
    """All calls in order; ok if all are, else the first error. Associative, so built balanced."""
    if len(calls) <= 1:
        return calls[0] if calls else DONE
    first, rest = fan_out(calls[: len(calls) // 2]), fan_out(calls[len(calls) // 2 :])
    return on_error(first, lambda error: Bind(rest, lambda _: Return(error)), rest)
