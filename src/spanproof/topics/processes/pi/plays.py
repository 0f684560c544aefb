"""The trace of a comparison as a run of one side, with its τ-steps and who takes part in each."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Party, Step
from spanproof.topics.processes.pi.canonical import Canon
from spanproof.topics.processes.pi.ensembles import Ensemble, spelling
from spanproof.topics.processes.pi.process import PiProcess
from spanproof.topics.processes.pi.terms import Names


class _Event(NamedTuple):
    text: str
    kind: str  # of a commitment, or ":="
    names: Names = ()
    bound: Names = ()
    is_late: bool = False  # an input whose values are chosen afterwards


def run(process: PiProcess, trace: Sequence[str]) -> tuple[Step, ...]:
    """The shortest run with the trace of an answer, whose `side` the process is."""
    events, free = _events(trace, process.program.constants)
    canon, seen = Canon(), set()
    queue: list[tuple[int, Ensemble, tuple[Step, ...]]] = [(0, process.initial.ensemble, ())]
    for done, ensemble, steps in queue:
        if done == len(events):
            return steps
        # A late input gets its values before anything else happens.
        waits = events[done].kind == ":=" and any(event.is_late for event in events)
        options = [(done + 1, events[done])] + [(done, _Event(TAU, TAU))] * (not waits)
        for reached, event in options:
            for step, target in _steps(ensemble, event, free):
                if (key := (reached, target.canonical(canon))) not in seen:
                    seen.add(key)
                    queue.append((reached, target, (*steps, step)))  # the list is the queue
    raise AssertionError(f"{process.name} cannot do {trace}")


def _events(trace: Sequence[str], constants: Sequence[str]) -> tuple[list[_Event], list[str]]:
    """The labels with numbers for their names, and the spelling of each number."""
    free, events = list(constants), []
    number = {name: x for x, name in enumerate(free)}
    for text in trace:
        words = [] if text == TAU else re.findall(r"(\w+ )?([\w']+)", text)
        for binder, name in words:
            if binder or name not in number:
                number[name] = len(free)
                free.append(name)
        kind = {")": "in", ">": "out"}.get(text[-1], ":=" if words else TAU)
        names = tuple(number[name] for _, name in words)
        bound = tuple(number[name] for binder, name in words if binder)
        is_late = any(binder.strip() == "late" for binder, _ in words)
        events.append(_Event(text, kind, names, bound, is_late))
    return events, free


def _steps(state: Ensemble, event: _Event, free: Sequence[str]) -> Iterator[tuple[Step, Ensemble]]:
    if event.kind == ":=":
        x, y = event.names
        yield Step(event.text, (Party("environment", event.text),)), state.substituted({x: y})
    for move, changes in state.moves():
        values = event.names[1:] if event.kind == "in" else event.bound
        given = dict(zip(move.bound, values, strict=False))
        names = tuple(given.get(x, x) for x in move.names)
        if (
            move.kind == event.kind
            and move.observable
            and (move.kind == TAU or names == event.names)
        ):
            spelled = spelling(free, move.private)
            step = state.step(event.text, [spelled[x] for x in names], changes)
            yield step, state.after(move, changes).substituted(given)
