"""The operational semantics of the terms: a Collector as a process of the core.

With a capacity, every inlet has a client that sends for ever and every buffer holds that many
units. Without one, a single unit enters, and whether a queue is full is an internal choice.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.terms import (
    AGAIN,
    DONE,
    Action,
    Bind,
    Choice,
    Loop,
    Offer,
    Return,
    Term,
    Thread,
)
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.runs import Step

CAPACITY: Final = 2
Stack = tuple[Term, ...]  # the Binds and Loops under way, then a Choice or an Offer


class Slot(NamedTuple):
    """A thread: the units it holds, and how far it is with the first (at the start, if none)."""

    held: int
    stack: Stack


State = tuple[Slot, ...]
Script = Sequence[tuple[Thread, Step]]


class Collector(Process[State]):
    """The inlets' threads and those of the buffers behind them, interleaved.

    `brief` skips the τs that a thread takes with no alternative and no effect on others. They are
    inert, so the process stays branching bisimilar.
    """

    def __init__(
        self, name: str, inlets: Sequence[Thread], capacity: int | None, *, brief: bool = False
    ) -> None:
        self.name, self.capacity, self._brief = name, capacity, brief
        self.threads, self.n_inlets = [*inlets, *buffers(inlets)], len(inlets)
        self.number = {thread: i for i, thread in enumerate(self.threads)}
        self.initial = tuple(
            Slot(int(i < len(inlets)), _settled((), thread.work))
            for i, thread in enumerate(self.threads)
        )
        self._continued: dict[tuple[Stack, Term], Stack] = {}

    def moves(self, state: State) -> Sequence[tuple[str, State]]:
        return list(dict.fromkeys((step.label, target) for step, target in self.steps(state)))

    def steps(self, state: State) -> Sequence[tuple[Step, State]]:
        return [move for i in range(len(state)) for move in self.steps_of(state, i)]

    def show(self, state: State) -> str:
        def next_of(i: int) -> str:
            events = (step.parties[0].event for step, _ in self.steps_of(state, i))
            return " + ".join(events) or "blocked"

        parts = (f"{self.threads[i].name}[{state[i].held}]: {next_of(i)}" for i in self.busy(state))
        return " | ".join(parts) or "idle"

    def steps_of(self, state: State, i: int) -> list[tuple[Step, State]]:
        """The steps of thread i, the one on which all goes well first."""
        return [(action.step, target) for action, target in self.actions_of(state, i)]

    def actions_of(self, state: State, i: int) -> list[tuple[Action, State]]:
        """The same, with the fault that each step needs."""
        if not state[i].held:
            return []
        top = state[i].stack[-1]
        if isinstance(top, Choice):
            return [(action, self._after(state, i, term)) for action, term in top.branches]
        assert isinstance(top, Offer)
        j, moves = self.number[top.buffer], []
        if room := state[j].held != self.capacity:
            filled = (*state[:j], Slot(state[j].held + 1, state[j].stack), *state[j + 1 :])
            moves.append((top.taken, self._after(filled, i, DONE)))
        if not (room and self.capacity):
            moves += [(action, self._after(state, i, term)) for action, term in top.without_room]
        return moves

    def busy(self, state: State) -> list[int]:
        """The threads that hold a unit; a client between two calls holds none."""
        return [i for i, slot in enumerate(state) if slot.held and slot != self.initial[i]]

    def replay(self, script: Script) -> State:
        """The state after these steps, each of which must be possible."""
        state = self.initial
        for thread, step in script:
            possible = dict(self.steps_of(state, self.number[thread]))
            assert step in possible, f"{thread.name} cannot do {step}"
            state = possible[step]
        return state

    def drained(self, state: State, *, backends: bool) -> Script:
        """The steps by which busy threads go on while all goes well, with or without backends."""
        script: list[tuple[Thread, Step]] = []
        before = None
        while state != before:
            before = state
            for i in self.busy(state):
                if (backends or not awaited(state[i])) and (steps := self.steps_of(state, i)):
                    step, state = steps[0]
                    script.append((self.threads[i], step))
        return script

    def _after(self, state: State, i: int, term: Term) -> State:
        held, stack = state[i]
        if not self.capacity and state == self.initial:  # the one unit has chosen its inlet
            state = tuple(Slot(0, slot.stack) for slot in state)
        if (rest := self._continued.get((stack, term))) is None:
            rest = _settled(stack[:-1], term)
            rest = self._continued[stack, term] = _hurried(rest) if self._brief else rest
        if not rest and not (self.capacity and i < self.n_inlets):
            held -= 1
        return (*state[:i], Slot(held, rest or self.initial[i].stack), *state[i + 1 :])


def awaited(slot: Slot) -> Component | None:
    """The exporter for whose backend the thread is waiting."""
    top = slot.stack[-1]
    return top.backend if isinstance(top, Choice) else None


def buffers(inlets: Iterable[Thread]) -> list[Thread]:
    """The buffers that these threads can reach, upstream first."""
    seen: dict[Term, None] = {}
    for inlet in inlets:
        fold(inlet.work, lambda term: term.parts, lambda _: None, seen)
    return [term.buffer for term in reversed(seen) if isinstance(term, Offer)]


def _settled(below: Stack, term: Term) -> Stack:
    """The stack at the next step of `term` on top of `below`; empty if the work is done."""
    frames = list(below)
    while not isinstance(term, Choice | Offer):
        if not isinstance(term, Return):
            frames.append(term)
            term = term.parts[0]
        elif not frames:
            return ()
        elif isinstance(frame := frames.pop(), Bind):
            term = frame.cases[term.cause]
        elif isinstance(frame, Loop) and term.cause == AGAIN.cause:
            term = frame
    return (*frames, term)


def _hurried(stack: Stack) -> Stack:
    """Past lone τs, but not past the last step: that one makes room in a buffer."""
    while stack and isinstance(top := stack[-1], Choice) and len(top.branches) == 1:
        action, term = top.branches[0]
        if action.event or not (rest := _settled(stack[:-1], term)):
            break
        stack = rest
    return stack
