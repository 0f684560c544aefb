"""Runs of M by the universal machine, seen step by step.

Decides how a step of M is counted: by the universal machine's visits to the state `fetch`, and not
by how long it takes there. The engine is that of every other machine.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Final

import numpy as np

from spanproof.topics.machines.turing.configuration import Configuration, initial
from spanproof.topics.machines.turing.engine import Result, resume
from spanproof.topics.machines.turing.machine import HALT, Arrays
from spanproof.topics.machines.universal.description import decode, encode, moved, widths
from spanproof.topics.machines.universal.table import FETCH, SYMBOLS, UNIVERSAL

STEPS_MAX: Final = 10**15  # of the universal machine for one of M: never reached
_FETCH: Final = UNIVERSAL.working.index(FETCH)


@dataclass(frozen=True, slots=True, kw_only=True)
class Fetch:
    """A snapshot of the universal machine between two steps of the simulated machine.

    The simulated machine is in `configuration` after `steps` steps. The universal machine is in the
    configuration `universal` after `universal_steps` steps.
    """

    steps: int
    configuration: Configuration
    universal: Configuration
    universal_steps: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Simulation:
    """The outcome and cost of simulating a machine M on the universal machine.

    - `result`: how M ended, as shown by the way in which the universal machine ended.
    - `steps`, `final`: the number of M's steps, and its last configuration.
    - `universal_steps`: the number of steps that the universal machine took.
    - `description`: the length of M's encoding ⟨M⟩ on the tape.
    """

    result: Result
    steps: int
    final: Configuration
    universal_steps: int
    description: int


def fetches(arrays: Arrays, tape: Sequence[int] = ()) -> Iterator[Fetch]:
    """Simulate a machine M on the universal machine, and yield a `Fetch` per configuration.

    The configurations are decoded from the universal machine's tape. If M never halts, the iterator
    never ends. Each step costs O(⟨M⟩ · log ⟨M⟩ + cells of M), where ⟨M⟩ is the length of M's
    encoding.
    """
    width, pausing = widths(arrays), _pausing()
    at = initial(tuple(map(SYMBOLS.index, encode(arrays, tape))))
    steps, taken, head = 0, 0, -1
    while (run := resume(pausing, at, STEPS_MAX)).result == Result.HALT:
        at = run.final._replace(state=_FETCH)
        taken += run.steps
        head += moved(at.tape)
        found = decode(at.tape, width, head)
        yield Fetch(steps=steps, configuration=found, universal=at, universal_steps=taken)
        if found.state < 0:
            return
        steps += 1


def simulate(
    arrays: Arrays,
    tape: Sequence[int] = (),
    max_steps: int = 10_000,
    watch: Callable[[Fetch], None] | None = None,
) -> Simulation:
    """Simulate at most `max_steps` steps of a machine on the universal machine.

    `watch` is called with the `Fetch` of each configuration.
    """
    for last in fetches(arrays, tape):
        if watch:
            watch(last)
        if last.steps == max_steps:
            break
    end = resume(_pausing(), last.universal, STEPS_MAX)
    result, taken = end.result, last.universal_steps + end.steps
    if result is Result.HALT and last.configuration.state >= 0:  # it found a rule, and would go on
        result, taken = Result.TIMEOUT, last.universal_steps
    return Simulation(
        result=result,
        steps=last.steps,
        final=last.configuration,
        universal_steps=taken,
        description=len(encode(arrays)),
    )


@cache
def _pausing() -> Arrays:
    """The universal machine's table, but that it halts where it would fetch."""
    own = UNIVERSAL.arrays
    return own._replace(next=np.where(own.next == _FETCH, HALT, own.next).astype(np.int32))
