"""What became of Turing machines, as text and as JSON lines."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from spanproof.drawing.json_text import written
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.machines.turing.acceleration import Accelerated
from spanproof.topics.machines.turing.configuration import Configuration
from spanproof.topics.machines.turing.engine import Answer, Result, Run, resume
from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.turing.stepping import Stepper

FIRST: Final = 12  # configurations that are shown, and how many of the last ones
LAST: Final = 3
_CELLS: Final = 24  # of the tape that are shown at most
_SAYS: Final = {
    Result.ACCEPT: "accepts",
    Result.REJECT: "rejects",
    Result.HALT: "halts",
    Result.UNDEFINED: "stops at an undefined transition",
}


def line(answer: Answer) -> str:
    """A line of JSON."""
    return _line(answer.name, answer.run, non_termination=answer.non_termination)


def _line(name: str, found: Run | Accelerated, **more: Any) -> str:
    told = {
        "machine": name,
        "result": found.result.value,
        "steps": found.steps,  # of any length
        "nonzeros": found.nonzeros,
        "cells": found.cells,
        **more,
    }
    return written(told, compact=True)


def accelerated(name: str, found: Accelerated, form: str) -> str:
    """How a run ended that nobody watched, as "text" or "json"."""
    if form == "json":
        return _line(name, found, non_termination=None, moves=found.moves, rules=found.rules)
    steps = plural(found.steps, "step")
    end = f"after {steps}" if found.result is not Result.TIMEOUT else f"within {steps}"
    blocks = "" if found.block == 1 else f", in blocks of {found.block}"
    return (
        f"{printable(name)} {_SAYS[found.result]} {end}\n"
        f"  {plural(found.cells, 'cell')} used{blocks}, {found.nonzeros:,} not blank; "
        f"{plural(found.moves, 'move')}, {plural(found.rules, 'proved rule')} applied\n"
    )


def row(answer: Answer) -> str:
    """A line of a list."""
    run = answer.run
    told = f"  {_proof(answer.non_termination)}" if answer.non_termination else ""
    return (
        f"{run.result.value:<9}  {run.steps:>13,} steps  {run.nonzeros:>9,} nonzeros  "
        f"{run.cells:>9,} cells  {printable(answer.name)}{told}\n"
    )


def story(answer: Answer) -> str:
    """One machine at length: how it ended, its first and its last configurations."""
    machine, run = answer.machine, answer.run
    cells = f"{plural(run.cells, 'cell')} used, {run.nonzeros:,} not blank"
    lines = [
        f"{printable(answer.name)} {_end(answer)}",
        f"  {cells}, head on cell {run.final.head}",
        *(f"  nothing leads to state {printable(q)}" for q in machine.unreachable()[:5]),
        "",
    ]
    shown = run.steps + 1 if run.steps < FIRST + LAST + 2 else FIRST
    lines += _configurations(machine, answer.begin, 0, shown)
    if shown <= run.steps:
        at = run.steps + 1 - LAST
        lines.append(f"  … {plural(at - shown, 'more configuration')} …")
        before = resume(machine.arrays, answer.begin, at).final
        lines += _configurations(machine, before, at, LAST)
    return "\n".join(lines) + "\n"


def _proof(non_termination: dict[str, Any]) -> str:
    """Why a machine never halts, in a few words."""
    rest = ", ".join(
        f"{key} {_words(value)}" for key, value in non_termination.items() if key != "kind"
    )
    return f"never halts: {str(non_termination['kind']).replace('_', ' ')} ({rest})"


def _words(value: object) -> str:
    """A parameter of a proof: a number, a word, or several things next to each other."""
    if isinstance(value, tuple):
        return " ".join("".join(map(str, part)) for part in value)
    return str(value)


def _end(answer: Answer) -> str:
    steps = plural(answer.run.steps, "step")
    if answer.non_termination:
        return _proof(answer.non_termination)
    if answer.run.result is Result.TIMEOUT:
        return f"does not halt within {steps}; whether it ever does is unknown"
    return f"{_SAYS[answer.run.result]} after {steps}"


class _Seen(NamedTuple):
    state: str
    head: int
    tape: Configuration


def _configurations(machine: Machine, begin: Configuration, first: int, n: int) -> Iterator[str]:
    """A line each: the step, the state, and the cells around the head, which is in brackets."""
    stepper, seen = Stepper(machine.arrays, begin), []
    for _ in range(n):
        state = printable(machine.state_name(stepper.state))
        seen.append(_Seen(state, stepper.head, stepper.configuration()))
        stepper.step()
    heads = [each.head for each in seen]
    lo = min([*heads, *(each.tape.first for each in seen)])
    hi = max([*heads, *(each.tape.first + len(each.tape.tape) - 1 for each in seen)])
    middle = (min(heads) + max(heads)) // 2
    lo, hi = max(lo, middle - _CELLS // 2), min(hi, middle + _CELLS // 2)
    states = max(len(each.state) for each in seen)
    symbols = list(map(printable, machine.symbols))
    cell = max(map(len, symbols))
    for step, (state, head, tape) in enumerate(seen, first):
        cells = ""
        for at in range(lo, hi + 1):
            mark = "[" if at == head else "]" if at == head + 1 else " "
            cells += mark + f"{symbols[tape.symbol(at)]:<{cell}}"
        yield f"  {step:>6,}  {state:<{states}}  {cells}{']' if head == hi else ''}".rstrip()
