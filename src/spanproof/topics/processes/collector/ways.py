"""The denotation of a term: an expression for all ways that one unit can take through it.

The threads of one unit do not influence each other, so their interleavings need not be listed. The
expression is as large as the term, and each question is one pass over it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.process import Script
from spanproof.topics.processes.collector.terms import (
    AGAIN,
    OK,
    Action,
    Bind,
    Choice,
    Fault,
    Loop,
    Offer,
    Return,
    Shielded,
    Term,
    Thread,
)


@dataclass(eq=False, slots=True)
class Way:
    parts: tuple[Way, ...]


class Either(Way):
    """One of the parts."""


class Both(Way):
    """Two parts, one after the other."""


@dataclass(eq=False, slots=True)
class Later(Way):
    """One part, done by another thread."""

    thread: Thread


@dataclass(eq=False, slots=True)
class Single(Way):
    """One action; a `mishap` if it is not what happens when all goes well."""

    action: Action
    mishap: bool


NOTHING: Final = Way(())


def parts_of(way: Way) -> tuple[Way, ...]:
    return way.parts


Possible = Callable[[Fault], bool]


def any_fault(_fault: Fault) -> bool:
    return True


class _Work(NamedTuple):
    """A term, and whether a client waits for its result."""

    term: Term
    has_client: bool

    def parts(self) -> list[_Work]:
        parts = [_Work(part, self.has_client) for part in self.term.parts]
        if isinstance(self.term, Offer):  # no client waits for the buffer's own work
            parts[0] = _Work(self.term.buffer.work, has_client=False)
        if isinstance(self.term, Shielded):
            parts[0] = _Work(self.term.first, has_client=False)
        return parts


class Ways:
    """The expressions of threads, with only the `possible` faults; they share what terms share."""

    def __init__(self, possible: Possible = any_fault) -> None:
        self._possible = possible
        self._known: dict[_Work, dict[str, Way]] = {}

    def of(self, thread: Thread) -> Way:
        work = _Work(thread.work, thread.kind == "client")
        return fold(work, _Work.parts, self._by_result, self._known)[OK.cause]

    def _by_result(self, work: _Work) -> dict[str, Way]:
        found: dict[str, list[Way]] = {}
        for cause, way in self._endings(work):
            found.setdefault(cause, []).append(way)
        return {cause: Either(tuple(w)) if w[1:] else w[0] for cause, w in found.items()}

    def _endings(self, work: _Work) -> Iterator[tuple[str, Way]]:
        term, has_client = work
        match term:
            case Return():
                yield term.cause, NOTHING
            case Choice():
                for i, (action, rest) in enumerate(term.branches):
                    yield from self._taking(Single((), action, i > 0), _Work(rest, has_client))
            case Bind():
                for cause, way in self._known[work.parts()[0]].items():
                    yield from self._behind(way, _Work(term.cases[cause], has_client))
            case Loop():
                yield from self._rounds(_Work(term.body, has_client))
            case Offer():
                later = Later((self.of(term.buffer),), term.buffer)
                yield OK.cause, Both((Single((), term.taken, False), later))
                for action, rest in term.without_room:
                    yield from self._taking(Single((), action, True), _Work(rest, has_client))

    def _rounds(self, body: _Work) -> Iterator[tuple[str, Way]]:
        """Two failed rounds show every event, and every pair of events, that more rounds would."""
        failed = self._known[body].get(AGAIN.cause)
        again = Either((NOTHING, failed)) if failed else NOTHING
        endings = self._behind(Both((again, again)), body)
        return (ending for ending in endings if ending[0] != AGAIN.cause)

    def _taking(self, step: Single, rest: _Work) -> Iterator[tuple[str, Way]]:
        if self._allows(step.action.fault, has_client=rest.has_client):
            yield from self._behind(step, rest)

    def _allows(self, fault: Fault | None, *, has_client: bool) -> bool:
        if fault is None:
            return True
        if fault.kind == "stop":  # all that could call the component have stopped before it
            return False
        if fault.kind == "deadline" and not has_client:
            return False
        return self._possible(fault)

    def _behind(self, first: Way, work: _Work) -> Iterator[tuple[str, Way]]:
        for cause, way in self._known[work].items():
            yield cause, first if way is NOTHING else Both((first, way))


def scheduled(inlet: Thread, way: Way) -> Script:
    """The steps of a way without choices: each thread finishes before the work it left begins."""
    script, jobs = [], [(inlet, way)]
    for thread, work in jobs:
        stack = [work]
        while stack:
            match part := stack.pop():
                case Single():
                    script.append((thread, part.action.step))
                case Later():
                    jobs.append((part.thread, part.parts[0]))  # the list is the queue
                case _:
                    stack += reversed(part.parts)
    return script


def faults_of(way: Way) -> list[Fault]:
    """Those that a way without choices needs."""
    faults, stack = [], [way]
    while stack:
        part = stack.pop()
        if isinstance(part, Single) and part.action.fault:
            faults.append(part.action.fault)
        stack += reversed(part.parts)
    return faults
