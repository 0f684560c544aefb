"""The one-line format: `1RB1LB_1LA1RZ`, states A, B, … separated by `_`.

For each symbol 0, 1, … of a state stands what is written, L or R, and the next state; `---` is
undefined. A letter that no state has halts: `Z` as it is written now, `H` in older texts. Source:
the busy beaver community's standard text format (wiki.bbchallenge.org, "Turing machines").
"""

from __future__ import annotations

import re
from string import ascii_uppercase
from typing import Final

from spanproof.errors import TraceError
from spanproof.topics.machines.turing.machine import Machine, Transition

_HALT: Final = "Z"
_STATES_MAX: Final = 25  # Z halts


_LINE: Final = re.compile(r"([0-9][A-Za-z][A-Za-z]|---)+(_([0-9][A-Za-z][A-Za-z]|---)+)*", re.ASCII)


def looks_like_one(text: str) -> bool:
    """Whether somebody seems to have meant a machine by it."""
    return _LINE.fullmatch(text) is not None


def parse(text: str) -> Machine:
    """Parse a machine in one-line notation, such as "1RB1LB_1LA1RZ".

    The start state is A, the blank is 0, and all other symbols form the input alphabet.

    Raises TraceError, with the position of the character, if the text is invalid.
    """
    rows = text.split("_")
    if len(rows) > _STATES_MAX:
        raise TraceError(f"{len(rows)} states", _place(0), f"at most {_STATES_MAX}; or write YAML")
    width = len(rows[0])
    if width % 3 or not width or width > 30:
        raise TraceError(
            f"{rows[0][:40]!r} is not a row of a table",
            _place(0),
            "as in 1RB1LB_1LA1RZ; or write YAML",
        )
    states, symbols = ascii_uppercase[: len(rows)], "0123456789"[: width // 3]
    delta: dict[tuple[str, str], Transition] = {}
    at = 0
    for state, row in zip(states, rows, strict=True):
        if len(row) != width:
            raise TraceError(
                f"{row[:40]!r} has {len(row)} characters, the first row {width}",
                _place(at),
                "write three characters for each symbol in every row",
            )
        for i, symbol in enumerate(symbols):
            entry = row[3 * i : 3 * i + 3]
            if entry != "---":
                delta[state, symbol] = _transition(entry, states, symbols, at + 3 * i)
        at += width + 1
    halts = any(transition.next == _HALT for transition in delta.values())
    return Machine(
        states=(*states, _HALT) if halts else tuple(states),
        input_alphabet=tuple(symbols[1:]),
        tape_alphabet=tuple(symbols),
        delta=delta,
        start="A",
        halt=_HALT if halts else None,
        blank="0",
    )


def _transition(entry: str, states: str, symbols: str, at: int) -> Transition:
    write, move, following = tuple(entry)
    if write not in symbols:
        raise TraceError(f"{write!r} is not a symbol", _place(at), f"symbols: {' '.join(symbols)}")
    if move not in "LR":
        raise TraceError(f"{move!r} is not a direction", _place(at + 1), "write L or R")
    if following not in ascii_uppercase:
        raise TraceError(f"{following!r} is not a state", _place(at + 2), "A to Z; Z halts")
    return Transition(following if following in states else _HALT, write, move)


def _place(at: int) -> str:
    return f"character {at + 1}"
