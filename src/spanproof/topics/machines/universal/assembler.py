"""A notation for machines that walk along a tape, and the table that it stands for.

Decides what a line means. Refuses to know what the machine is for.

    key{b}   -   m R;  {b}/{m} R sweep{b};  {c} L kill{b}

A state, its way, and what it does otherwise. The way (L, R) is where it goes, changing nothing, on
every symbol that is not named; `-` leaves those undefined. Then, separated by `;`: the symbols that
are read, behind `/` what is written if it is another one, L or R, and the next state if it is
another one; `!` in place of the move leaves the symbol undefined.

A line with `{b}` in its state's name stands for two states, one for each bit: `{b}` is the bit,
`{c}` the other one, `{m}` the marked one. `b` and `m` alone are any bit and any marked bit, whose
value the next state may then name by `{b}`; `b/m` marks it, `m/b` takes the mark away.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.topics.machines.turing.machine import Machine, Transition

MARKED: Final = {"0": "o", "1": "i"}
_OTHER: Final = {"0": "1", "1": "0"}

Row = dict[str, Transition]


def assemble(source: str, symbols: str, start: str, input_alphabet: str) -> Machine:
    """The machine that a source describes; `accept`, `reject` and `halt` are where it ends.

    The first symbol is the blank. Raises TraceError where a state or symbol does not exist.
    """
    rows = dict(row for line in source.splitlines() if line.strip() for row in _rows(line, symbols))
    return Machine(
        states=(*rows, "accept", "reject", "halt"),
        input_alphabet=tuple(input_alphabet),
        tape_alphabet=tuple(symbols),
        delta={(state, read): found for state, row in rows.items() for read, found in row.items()},
        start=start,
        accept="accept",
        reject="reject",
        halt="halt",
        blank=symbols[0],
    )


def _rows(line: str, symbols: str) -> Iterator[tuple[str, Row]]:
    """The state of a line, or two of them."""
    state, way, actions = line.split(None, 2)
    for bit in "01" if "{b}" in state else "0":
        name = state.replace("{b}", bit)
        row = {} if way == "-" else {read: Transition(name, read, way) for read in symbols}
        for action in actions.split(";"):
            what, move, *following = action.split()
            then = following[0] if following else name
            for read, written, carried in _symbols(what, bit):
                row.pop(read, None)
                if move != "!":
                    row[read] = Transition(then.replace("{b}", carried), written, move)
        yield name, row


def _symbols(what: str, bit: str) -> Iterator[tuple[str, str, str]]:
    """(read, written, the bit that the next state is told) for what stands before the move."""
    read, _slash, written = what.partition("/")
    if read in ("b", "m"):
        for value, marked in MARKED.items():
            one, other = (value, marked) if read == "b" else (marked, value)
            yield one, other if written in ("b", "m") else written or one, value
        return
    meant = {"{b}": bit, "{c}": _OTHER[bit], "{m}": MARKED[bit]}
    for symbol in meant.get(read, read):
        yield symbol, meant.get(written, written) or symbol, bit
