"""Looking for a certificate that a Turing machine never halts, the cheapest kind first.

Every search has a limit; a machine on which all give up is undecided. What a search finds is a
claim until `proofs` has accepted it: the two share no code.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import reduce
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

import numpy as np

from spanproof.arrays import Bytes
from spanproof.topics.machines.deciders.certificates import (
    BackwardReasoning,
    Certificate,
    Cycle,
    Halves,
    Neighbourhoods,
    TranslatedCycle,
)
from spanproof.topics.machines.deciders.growth import shapes
from spanproof.topics.machines.deciders.proofs import proves
from spanproof.topics.machines.turing.configuration import Configuration, initial
from spanproof.topics.machines.turing.engine import Result, resume
from spanproof.topics.machines.turing.machine import Arrays


class Effort(NamedTuple):
    """Limits for the searches for a certificate.

    - `steps`: the machine steps to simulate for the two kinds of cycle, which need the most.
    - `depth`: the depth of backward reasoning.
    - `length`: the number of cells that a neighbourhood has on each side of the head.
    - `contexts`: the number of neighbourhoods that may be stored.
    - `classes`: the number of classes of the automaton that summarises half of the tape.
    - `budget`: the steps on partial tapes that backward reasoning, neighbourhoods and automata may
      each take.
    - `shapes`: the number of shapes to guess for a growing tape (a `Bouncer`).
    """

    steps: int = 1_000_000
    depth: int = 64
    length: int = 8
    contexts: int = 100_000
    classes: int = 6
    budget: int = 10_000_000
    shapes: int = 100


USUAL: Final = Effort()
BLANK: Final = initial()
_STEPS_FEW: Final = 2_000
_CELLS_MAX: Final = 1 << 26  # to each side
_WAYS_MAX: Final = 1_000_000  # back from a halt: the checker goes them again
_INPUT_MAX: Final = 10_000  # symbols whose neighbourhoods are all looked at
_VIEWS_MAX: Final = 1 << 24  # a byte each
_PLACES_MAX: Final = 62  # classes · states: bits of a word
_Cells: TypeAlias = Bytes


def cycles(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    """Of both kinds; within few steps first, as most need no more."""
    for steps in sorted({min(effort.steps, _STEPS_FEW), effort.steps}):
        for search in (cycle, translated_cycle):
            if found := search(arrays, begin, effort._replace(steps=steps)):
                return found
    return None


def cycle(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    from spanproof.kernels.turing_cycles import exact_cycle

    found = np.zeros(2, np.int64)
    tape, kept = _tape(begin, effort), _tape(begin, effort)
    if exact_cycle(*arrays, begin.state, effort.steps, tape, kept, found):
        return Cycle(start=int(found[0]), period=int(found[1]))
    return None


def translated_cycle(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    from spanproof.kernels.turing_cycles import translated_cycle as find

    found = np.zeros(3, np.int64)
    for side in (1, -1):
        tape, kept = _tape(begin, effort, side), _tape(begin, effort, side)
        n_ahead = _halves(begin, side)[1].size - 1
        if find(*arrays, begin.state, n_ahead, effort.steps, side, tape, kept, found):
            start, period, shift = found.tolist()
            return TranslatedCycle(start=start, period=period, shift=shift)
    return None


def backward_reasoning(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    from spanproof.kernels.turing_backwards import longest_way_to_halt

    cells = np.empty(2 * effort.depth + 3, np.int32)
    walk = np.empty((3, effort.depth + 1), np.int32)
    budget = min(effort.budget, _WAYS_MAX)
    depth = longest_way_to_halt(*arrays, effort.depth, budget, cells, *walk)
    if depth < 0 or resume(arrays, begin, depth + 1).result is not Result.TIMEOUT:
        return None
    return BackwardReasoning(depth=depth)


def neighbourhoods(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    from spanproof.kernels.turing_neighbourhoods import close

    if len(begin.tape) > _INPUT_MAX:
        return None
    n_symbols, head = arrays.n_symbols, begin.head
    for n in range(1, effort.length + 1):
        n_possible = arrays.next.size * n_symbols ** (2 * n)
        if n_possible > _VIEWS_MAX:
            return None

        def piece(start: int, length: int = n) -> int:
            cells = begin.window(start, start + length)
            return reduce(lambda number, cell: number * n_symbols + cell, cells, 0)

        left, right = np.zeros((2, n_symbols**n), np.uint8)
        left[0] = right[0] = 1
        left[[piece(at) for at in range(begin.first - n + 1, head - n)]] = 1
        right[[piece(at) for at in range(head + 2, begin.first + len(begin.tape))]] = 1
        contexts = np.empty(min(n_possible, effort.contexts), np.int32)
        contexts[0] = begin.state * n_symbols ** (2 * n + 1) + piece(head - n, 2 * n + 1)
        seen = np.zeros(n_possible, np.uint8)
        if close(*arrays, effort.budget, left, right, seen, contexts) > 0:
            return Neighbourhoods(length=n)
    return None


def halves(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    from spanproof.kernels.turing_halves import sort_halves

    n_symbols, n_entries = arrays.n_symbols, arrays.next.size
    most = min(effort.classes, _PLACES_MAX * n_symbols // n_entries)
    for n_classes in range(1, most + 1):
        for side in (1, -1):
            behind, ahead = _halves(begin, side)
            classes = np.empty(n_classes * n_symbols, np.int32)
            ways = np.empty((classes.size + 1) * n_classes * n_entries, np.int64)
            n = sort_halves(
                *arrays, begin.state, behind, ahead, side, n_classes, effort.budget, classes, ways
            )
            if n > 0:
                rows = classes[: n * n_symbols].reshape(n, n_symbols).tolist()
                return Halves(
                    side="left" if side == 1 else "right", classes=tuple(map(tuple, rows))
                )
    return None


def bouncer(arrays: Arrays, begin: Configuration, effort: Effort) -> Certificate | None:
    """The first guess that the checker accepts."""
    guesses = islice(shapes(arrays, begin), effort.shapes)
    return next((shape for shape in guesses if proves(shape, arrays, begin)), None)


def _halves(begin: Configuration, side: int) -> tuple[_Cells, _Cells]:
    """The tape behind the head, towards it, and the tape from the head on; 1: it looks right."""
    start = min(begin.first, begin.head)
    end = max(begin.first + len(begin.tape), begin.head + 1)
    before, after = begin.window(start, begin.head), begin.window(begin.head, end)
    if side == -1:
        before, after = begin.window(begin.head + 1, end)[::-1], (before + after[:1])[::-1]
    return np.frombuffer(before, np.uint8), np.frombuffer(after, np.uint8)


def _tape(begin: Configuration, effort: Effort, side: int = 1) -> _Cells:
    """The tape around the head, with room for every step or as much as there may be."""
    behind, ahead = _halves(begin, side)
    reach = min(effort.steps + max(behind.size, ahead.size), _CELLS_MAX) + 1
    tape = np.zeros(2 * reach + 1, np.uint8)
    tape[reach - behind.size : reach] = behind
    tape[reach : reach + ahead.size] = ahead
    return tape


SEARCHES: Final[tuple[Callable[[Arrays, Configuration, Effort], Certificate | None], ...]] = (
    cycles,
    backward_reasoning,
    neighbourhoods,
    bouncer,
    halves,
)


def find(
    arrays: Arrays, begin: Configuration = BLANK, effort: Effort = USUAL
) -> Certificate | None:
    """Run the searches in order, and return the first certificate found, or None.

    Unlike `decide`, this does not verify the certificate.
    """
    return next((found for search in SEARCHES if (found := search(arrays, begin, effort))), None)
