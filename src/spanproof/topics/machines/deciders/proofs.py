"""Is a certificate right: does it prove that the machine never halts?

Written from the definitions, in plain Python, and apart from `search`: nothing that searches is
used here. A certificate comes from anywhere, so its size is looked at first. What is accepted is
proved; each function says why.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import chain, product
from typing import Any, Final, TypeAlias

from spanproof.topics.machines.deciders.bouncers import grows
from spanproof.topics.machines.deciders.certificates import (
    DIGITS,
    BackwardReasoning,
    Bouncer,
    Certificate,
    Cycle,
    Halves,
    Neighbourhoods,
    TranslatedCycle,
)
from spanproof.topics.machines.turing.configuration import Configuration, initial, trimmed
from spanproof.topics.machines.turing.engine import Result, resume
from spanproof.topics.machines.turing.machine import Arrays

BLANK: Final = initial()
_Entry: TypeAlias = tuple[int, int, int]  # next state, symbol written, −1 or +1


def proves(certificate: Certificate, arrays: Arrays, begin: Configuration = BLANK) -> bool:
    """Return whether the certificate proves that the machine never halts from `begin`."""
    return _CHECKS[type(certificate)](certificate, arrays, begin)


def _cycle(claim: Cycle, arrays: Arrays, begin: Configuration) -> bool:
    """A machine is deterministic: from an equal configuration it goes on equally."""
    if not _is_short(claim) or claim.shift != 0:
        return False
    first = resume(arrays, begin, claim.start)
    second = resume(arrays, first.final, claim.period)
    return second.result is Result.TIMEOUT and first.final == second.final


def _is_short(claim: Cycle | TranslatedCycle | Bouncer) -> bool:
    return 0 <= claim.start <= _STEPS_MAX and 1 <= claim.period <= _STEPS_MAX


def _translated_cycle(claim: TranslatedCycle, arrays: Arrays, begin: Configuration) -> bool:
    """What the head reads in one period it reads in the next, `shift` cells on.

    In between it visited so many cells that none lies farther behind its last one than `reach`.
    """
    if not _is_short(claim) or claim.shift == 0:
        return False
    first = resume(arrays, begin, claim.start).final
    run = resume(arrays, first, claim.period)
    second, reach, shift = run.final, run.cells - 1, claim.shift
    if run.result is not Result.TIMEOUT or first.state != second.state:
        return False
    if second.head - first.head != shift:
        return False
    if shift > 0:
        ahead = [c.first + len(c.tape) > c.head + 1 for c in (first, second)]
        start, end = second.head - reach, first.head + 1
    else:
        ahead = [c.tape != b"" and c.first < c.head for c in (first, second)]
        start, end = first.head, second.head + reach + 1
    again = second.window(start + shift, end + shift)
    return not any(ahead) and first.window(start, end) == again


def _backward_reasoning(claim: BackwardReasoning, arrays: Arrays, begin: Configuration) -> bool:
    """All pieces of tape from which 0, 1, 2, … steps lead to a halt, until there are none.

    A piece is what must stand on the cells that those steps read, told from the head. If no piece
    is left for more than `depth` steps and the machine makes more, it cannot halt any more.
    """
    table = _table(arrays)
    leading_to: list[list[tuple[int, int, int, int]]] = [
        [] for _state in range(arrays.next.size // arrays.n_symbols)
    ]
    for (state, symbol), (following, written, move) in table.items():
        leading_to[following].append((state, symbol, written, move))
    pieces = {
        (state, frozenset({(0, symbol)}))
        for state, symbol in product(range(len(leading_to)), range(arrays.n_symbols))
        if (state, symbol) not in table
    }
    n_pieces = 0
    for _depth in range(claim.depth + 1):
        n_pieces += len(pieces)
        if n_pieces > _PIECES_MAX:
            return False
        pieces = {
            (before, frozenset({**moved, 0: symbol}.items()))
            for state, piece in pieces
            for before, symbol, written, move in leading_to[state]
            if (moved := {cell + move: held for cell, held in piece}).get(0, written) == written
        }
    run = resume(arrays, begin, claim.depth + 1)
    return not pieces and run.result is Result.TIMEOUT


def _neighbourhoods(claim: Neighbourhoods, arrays: Arrays, begin: Configuration) -> bool:
    """The least set of views that holds the first one and, with each, whatever may follow it.

    By induction the view of every configuration of the run is in the set, and so are the pieces of
    `length` cells that stand next to it; if no view in it halts, the run does not.
    """
    table, n = _table(arrays), claim.length
    if not 1 <= n <= _LENGTH_MAX:
        return False
    reach = _reach(begin)
    near = {  # the tape at the start, told from the head outwards, by side and distance
        side: [begin.symbol(begin.head + side * distance) for distance in range(reach + n + 1)]
        for side in (-1, 1)
    }
    pieces = {
        side: {tuple(cells[at : at + n]) for at in range(2, reach + 2)}
        for side, cells in near.items()
    }
    left, right = (tuple(near[side][1 : n + 1]) for side in (-1, 1))
    views = {(begin.state, near[1][0], left, right)}
    before, size = 0, 1
    while before != size:
        if size > _VIEWS_MAX:
            return False
        before = size
        for state, symbol, left, right in tuple(views):
            if (state, symbol) not in table:
                return False
            following, written, move = table[state, symbol]
            ahead, behind = (right, left) if move > 0 else (left, right)
            pieces[-move].add(behind)
            for seen in range(arrays.n_symbols):
                if (after := (*ahead[1:], seen)) in pieces[move]:
                    passed = written, *behind[:-1]
                    sides = (passed, after) if move > 0 else (after, passed)
                    views.add((following, ahead[0], *sides))
        size = len(views) + len(pieces[-1]) + len(pieces[1])
    return True


def _halves(claim: Halves, arrays: Arrays, begin: Configuration) -> bool:
    """The least relation (class, state) ─symbol→ (class, state) or halt that the steps demand.

    It says where the head may stand, and on what half tape, once it has used up a symbol of the
    other half. By induction over the steps that are left, whoever halts comes to `halt` in this
    way; from the start, with its tape and blanks ahead, that must be impossible.
    """
    table, n_symbols = _table(arrays), arrays.n_symbols
    n_classes, n_states = len(claim.classes), arrays.next.size // n_symbols
    if not _is_automaton(claim.classes, n_symbols) or n_classes * n_states > _PLACES_MAX:
        return False
    onward = 1 if claim.side == "left" else -1
    halt = (-1, -1)
    places, symbols = [*product(range(n_classes), range(n_states))], range(n_symbols)
    ways = {(place, symbol): set[tuple[int, int]]() for place in places for symbol in symbols}
    ways |= {(halt, symbol): {halt} for symbol in symbols}
    before, size = 0, 1
    while before != size:
        before = size
        for (half, state), symbol in product(places, symbols):
            if (state, symbol) not in table:
                ways[(half, state), symbol] |= {halt}
                continue
            following, written, move = table[state, symbol]
            if move == onward:
                ways[(half, state), symbol] |= {(claim.classes[half][written], following)}
                continue
            for shorter, last in product(range(n_classes), symbols):
                if claim.classes[shorter][last] == half:
                    for place in tuple(ways[(shorter, following), last]):
                        ways[(half, state), symbol] |= ways[place, written]
        size = sum(map(len, ways.values()))
    reach, half = _reach(begin), 0
    for distance in range(reach, 0, -1):
        half = claim.classes[half][begin.symbol(begin.head - onward * distance)]
    new = {(half, begin.state)}
    for distance in range(reach):
        symbol = begin.symbol(begin.head + onward * distance)
        new = {to for place in new for to in ways[place, symbol]}
    reached = set[tuple[int, int]]()
    while new:
        reached |= new
        new = {to for place in new for to in ways[place, 0]} - reached
    return halt not in reached


def _reach(begin: Configuration) -> int:
    """So many cells from the head on, to both sides, the tape is blank."""
    end = begin.first + len(begin.tape)
    return max(abs(begin.first - begin.head), abs(end - begin.head)) + 1


def _bouncer(claim: Bouncer, arrays: Arrays, begin: Configuration) -> bool:
    """The walls are there at `start`, and `bouncing` shows that repeaters grow between them."""
    texts = claim.walls + claim.repeaters
    if not _is_short(claim) or claim.period > _GROWTH_MAX:
        return False
    if sum(map(len, texts)) > _SHAPE_MAX or not set("".join(texts)) <= set(DIGITS):
        return False
    if len(claim.walls) != len(claim.repeaters) + 1 or not all(claim.repeaters):
        return False
    walls, repeaters = (
        [tuple(map(DIGITS.index, text)) for text in part] for part in (claim.walls, claim.repeaters)
    )
    tape = bytes(chain.from_iterable(walls))
    state, head, _first, _tape = reached = resume(arrays, begin, claim.start).final
    right = claim.side == "right"
    if reached != trimmed(state, head, head - len(tape) if right else head + 1, tape):
        return False
    table = _table(arrays)
    if not right:  # the mirrored machine on the mirrored tape
        table = {entry: (to, written, -move) for entry, (to, written, move) in table.items()}
        walls, repeaters = ([cells[::-1] for cells in part[::-1]] for part in (walls, repeaters))
    return grows(table, state, walls, repeaters, claim.period)


def _is_automaton(classes: tuple[tuple[int, ...], ...], n_symbols: int) -> bool:
    """Each class has a successor for each symbol, and blanks before a blank half change nothing."""
    whole = all(
        len(row) == n_symbols and all(0 <= to < len(classes) for to in row) for row in classes
    )
    return len(classes) > 0 and whole and classes[0][0] == 0


def _table(arrays: Arrays) -> dict[tuple[int, int], _Entry]:
    """δ without the entries that halt."""
    entries = zip(arrays.next.tolist(), arrays.write.tolist(), arrays.move.tolist(), strict=True)
    return {divmod(i, arrays.n_symbols): entry for i, entry in enumerate(entries) if entry[0] >= 0}


_STEPS_MAX: Final = 10**10
_SHAPE_MAX: Final = 10_000  # cells
_GROWTH_MAX: Final = 1_000_000  # steps in plain Python
_PIECES_MAX: Final = 1_000_000
_LENGTH_MAX: Final = 20
_VIEWS_MAX: Final = 1_000_000
_PLACES_MAX: Final = 4_096
_CHECKS: Final[dict[type, Callable[[Any, Arrays, Configuration], bool]]] = {
    Cycle: _cycle,
    TranslatedCycle: _translated_cycle,
    BackwardReasoning: _backward_reasoning,
    Neighbourhoods: _neighbourhoods,
    Halves: _halves,
    Bouncer: _bouncer,
}
