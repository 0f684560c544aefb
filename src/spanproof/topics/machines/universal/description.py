"""⟨M⟩ and w on the universal machine's tape, and back: M's configuration at any moment.

Decides the widths of states and symbols in binary. Refuses to know how the machine works on them;
the layout is described in table.py. A state has at least one bit. In a rule's condition, the bits
of the symbol are reversed, because a stack returns the last bit first.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.topics.machines.turing.configuration import Configuration, trimmed
from spanproof.topics.machines.turing.machine import ACCEPT, HALT, REJECT, UNDEFINED, Arrays
from spanproof.topics.machines.universal.table import SYMBOLS

_ENDS: Final = {ACCEPT: "01", REJECT: "00", HALT: "0"}
_NUMBER: Final = {end: state for state, end in _ENDS.items()}
_PLAIN: Final = str.maketrans("oix", "01#")
_LETTERS: Final = bytes(SYMBOLS, "ascii").ljust(256, b"?")


class Widths(NamedTuple):
    """Bits of a state and of a symbol."""

    state: int
    symbol: int


def widths(arrays: Arrays) -> Widths:
    """Return the smallest numbers of bits that can encode a state and a symbol.

    A state takes at least one bit, because its rules could not be distinguished otherwise.
    """
    n_states = arrays.next.size // arrays.n_symbols
    return Widths(max((n_states - 1).bit_length(), 1), (arrays.n_symbols - 1).bit_length())


def encode(arrays: Arrays, tape: Sequence[int] = ()) -> str:
    """Encode a machine and its input as the input of the universal machine.

    `tape` is a sequence of symbol numbers. O(entries · log(states · symbols) + tape).
    """
    width = widths(arrays)
    rules = ["#*1:1" + _bits(0, width.state)]  # as if M had just come to its input from the left
    for entry, following in enumerate(arrays.next.tolist()):
        if following == UNDEFINED:
            continue
        state, symbol = divmod(entry, arrays.n_symbols)
        rules.append(
            f"#{_bits(state, width.state)}{_bits(symbol, width.symbol)[::-1]}"  # as it is popped
            f":{int(arrays.move[entry] > 0)}{_bits(int(arrays.write[entry]), width.symbol)}"
            f":{_ENDS.get(following) or '1' + _bits(following, width.state)}"
        )
    return f"|{''.join(rules)}|{''.join(_bits(symbol, width.symbol) for symbol in reversed(tape))}"


def decode(tape: bytes, width: Widths, head: int = 0) -> Configuration:
    """Decode the simulated machine's configuration from the universal machine's tape.

    `head` is the cell number to give to the simulated head. The result is valid at every `Fetch`
    and after the machine has ended, because marked bits are read like unmarked ones.
    """
    left, table, right = tape.translate(_LETTERS).decode().translate(_PLAIN).split("|")
    to_right, _colon, rest = table.partition("*")[2].partition(":")
    following = rest.partition("#")[0]
    state = int(following[1:], 2) if following[0] == "1" else _NUMBER[following]
    before, after = _cells(left[::-1], width), _cells(right, width)
    here = before if to_right[0] == "0" else after
    symbol = here.pop() if here else 0
    return trimmed(state, head, head - len(before), bytes([*before, symbol, *reversed(after)]))


def moved(tape: bytes) -> int:
    """Where M's head went last: −1 to the left, 1 to the right."""
    return 1 if tape[tape.index(SYMBOLS.index("*")) + 1] == SYMBOLS.index("1") else -1


def _bits(number: int, width: int) -> str:
    return format(number, f"0{width}b") if width else ""


def _cells(stack: str, width: Widths) -> list[int]:
    """The symbols of a side, its top last."""
    n = width.symbol
    return [int(stack[i : i + n], 2) for i in range(0, len(stack), n)] if n else []
