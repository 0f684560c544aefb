"""`Configuration`: all that a machine's future depends on: state, head, tape."""

from __future__ import annotations

from typing import NamedTuple


class Configuration(NamedTuple):
    """A snapshot of a machine: its state, head position and tape.

    Two configurations are equal if and only if the machine continues identically on the same cells.

    - `state`: a state number as in `Arrays`, which may be a halting state.
    - `head`: the cell under the head. A run begins at cell 0.
    - `first`: the cell of `tape[0]`, or 0 if the tape is blank.
    - `tape`: the symbol numbers from the first non-blank cell to the last.
    """

    state: int
    head: int
    first: int
    tape: bytes

    def symbol(self, cell: int) -> int:
        """Return the number of the symbol in this cell."""
        i = cell - self.first
        return self.tape[i] if 0 <= i < len(self.tape) else 0

    def window(self, start: int, end: int) -> bytes:
        """Return the symbols in the cells from `start` up to, but not including, `end`."""
        lo, hi = start - self.first, end - self.first
        inside = self.tape[max(lo, 0) : max(hi, 0)]
        before = min(max(-lo, 0), end - start)
        return bytes(before) + inside + bytes(end - start - before - len(inside))


def trimmed(state: int, head: int, first: int, tape: bytes) -> Configuration:
    """The configuration of a tape with blanks at its ends."""
    right = tape.rstrip(b"\0")
    kept = right.lstrip(b"\0")
    return Configuration(state, head, first + len(right) - len(kept) if kept else 0, kept)


def initial(symbols: tuple[int, ...] = ()) -> Configuration:
    """The start state on the first symbol of an input, which stands from cell 0 on."""
    return trimmed(0, 0, 0, bytes(symbols))
