"""Recognises the lines that only carry the statements of their callers.

`calls/funnels.py` says what a funnel is. One that carries both reads and writes is a *wrapper*,
such as one that tags each query. It says nothing about a step, while a helper's line still does.
"""

from __future__ import annotations

import linecache

from spanproof.calls import funnels
from spanproof.calls.stack_traces import Frame as StackFrame
from spanproof.probe.races.model import WRITE, Frame, Race, Run, Step
from spanproof.probe.races.steps import choose_caller, passes_on


def find_funnels(race: Race) -> frozenset[Frame]:
    """A race has few statements, so a read and a write of one table count as different targets."""
    sent = {(step.callers, step.verb, step.tables[0]) for step in _list_steps(race)}
    return funnels.find_funnels(
        funnels.Sending(_make_stack(callers), f"{verb} {table}", "")
        for callers, verb, table in sent
    )


def skip_wrappers(race: Race) -> Race:
    """Return it with each step at the line that it would have if there were no wrapper."""
    steps = _list_steps(race)
    for path in {path for step in steps for path, _, _ in step.callers}:
        linecache.checkcache(path)  # `dev` outlasts edits
    of_writes = {line for step in steps if step.action == WRITE for line in step.callers}
    of_reads = {line for step in steps if step.action != WRITE for line in step.callers}
    wrappers = find_funnels(race) & of_writes & of_reads

    def move_step(step: Step) -> Step:
        if step.place not in wrappers:
            return step
        path, line, function = choose_caller([one for one in step.callers if one not in wrappers])
        return step._replace(path=path, line=line, function=function) if path else step

    def move(run: Run) -> Run:
        return run._replace(steps=tuple(map(move_step, run.steps)))

    serial = {first: move(run) for first, run in race.serial.items()}
    return race._replace(run=move(race.run), serial=serial)


def _list_steps(race: Race) -> list[Step]:
    """Return those with a table or a key, from the race and from its serial orders."""
    return [step for run in (race.run, *race.serial.values()) for step in run.steps if step.tables]


def _make_stack(callers: tuple[Frame, ...]) -> funnels.Stack:
    return tuple(StackFrame(*frame) for frame in reversed(callers) if not passes_on(frame))
