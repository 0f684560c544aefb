"""`Machine`: the 7-tuple (Q, Σ, Γ, δ, q₀, q_accept, q_reject), validated, and as flat arrays.

The tape is infinite both ways, δ may be partial, and a machine may have one more halting state
that neither accepts nor rejects, as the one-line format has it. Source: Sipser, Introduction to
the Theory of Computation, 3rd ed., def. 3.3; Turing 1936. Refuses to know formats and runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32
from spanproof.errors import TraceError
from spanproof.walks import reach

ACCEPT: Final = -1
"""The next-state number that means that the machine accepts."""
REJECT: Final = -2
"""The next-state number that means that the machine rejects."""
HALT: Final = -3
"""The next-state number that means that the machine halts without accepting or rejecting."""
UNDEFINED: Final = -4
"""The next-state number that means that there is no transition."""

SYMBOLS_MAX: Final = 128  # the engine keeps one bit of a cell for itself
ENTRIES_MAX: Final = 1_000_000


class Transition(NamedTuple):
    """One entry of δ: enter state `next`, write the symbol `write`, and `move` "L" or "R"."""

    next: str
    write: str
    move: str


class Arrays(NamedTuple):
    """The transition function δ as arrays, indexed by state · |Γ| + symbol.

    State 0 is the start state, and symbol 0 is the blank. Each array has |Q| · |Γ| entries.

    - `next`, int32: the next state, or ACCEPT, REJECT, HALT or UNDEFINED.
    - `write`, uint8: the symbol to write.
    - `move`, int8: −1 for left, or +1 for right.
    - `n_symbols`: the size of the tape alphabet, |Γ|.
    """

    next: Int32
    write: Bytes
    move: npt.NDArray[np.int8]
    n_symbols: int


@dataclass(frozen=True, kw_only=True)
class Machine:
    """A Turing machine.

    - `states`: the set Q, including the halting states.
    - `input_alphabet`: Σ, which does not contain the blank.
    - `tape_alphabet`: Γ, which contains Σ and the blank.
    - `delta`: δ, a mapping from `(state, symbol)` to a `Transition`. If an entry is missing, the
      machine stops there with the result "undefined".
    - `start`: the start state q₀.
    - `accept`, `reject`: the accepting and the rejecting state, or None.
    - `halt`: a halting state that neither accepts nor rejects, or None.
    - `blank`: the symbol that fills all but finitely many cells.

    Raises TraceError, naming the field, if the definition is invalid.
    """

    states: tuple[str, ...]
    input_alphabet: tuple[str, ...]
    tape_alphabet: tuple[str, ...]
    delta: Mapping[tuple[str, str], Transition]
    start: str
    accept: str | None = None
    reject: str | None = None
    halt: str | None = None
    blank: str = "_"

    def __post_init__(self) -> None:
        self._check_names()
        self._check_states()
        for (state, symbol), transition in self.delta.items():
            self._check_entry(state, symbol, Transition(*transition))

    def _check_names(self) -> None:
        for field in ("states", "input_alphabet", "tape_alphabet"):
            names: tuple[str, ...] = getattr(self, field)
            if twice := _twice(names):
                raise TraceError(f"{twice!r} appears twice", field, "name each once")
            if "" in names:
                raise TraceError("a name is empty", field, "give it a character")
        if self.blank not in self.tape_alphabet:
            raise TraceError(f"{self.blank!r} is not in tape_alphabet", "blank", "add it there")
        if self.blank in self.input_alphabet:
            raise TraceError(
                f"the blank {self.blank!r} is an input symbol", "input_alphabet", "leave it out"
            )
        for symbol in self.input_alphabet:
            if symbol not in self.tape_alphabet:
                raise TraceError(
                    f"{symbol!r} is not in tape_alphabet", "input_alphabet", "add it there"
                )
        if len(self.tape_alphabet) > SYMBOLS_MAX:
            raise TraceError(
                f"{len(self.tape_alphabet)} symbols",
                "tape_alphabet",
                f"at most {SYMBOLS_MAX}: write one symbol as several cells",
            )

    def _check_states(self) -> None:
        for field in ("start", "accept", "reject", "halt"):
            state = getattr(self, field)
            if state is not None and state not in self.states:
                raise TraceError(f"{state!r} is not in states", field, "add it there")
        halting = [state for state in (self.accept, self.reject, self.halt) if state is not None]
        if twice := _twice(halting):
            raise TraceError(
                f"{twice!r} is listed as two kinds of halting state",
                "reject",
                "choose another state",
            )
        if self.start in halting:
            raise TraceError(f"{self.start!r} is a halting state", "start", "choose another state")
        if len(self.states) * len(self.tape_alphabet) > ENTRIES_MAX:
            raise TraceError(
                f"{len(self.states)} states and {len(self.tape_alphabet)} symbols",
                "states",
                f"at most {ENTRIES_MAX:,} entries",
            )

    def _check_entry(self, state: str, symbol: str, transition: Transition) -> None:
        place = f"delta.{state}.{symbol}"
        for name, field in ((state, "states"), (transition.next, "states")):
            if name not in self._known_states:
                raise TraceError(f"{name!r} is not in {field}", place, "add it there")
        for name in (symbol, transition.write):
            if name not in self._known_symbols:
                raise TraceError(f"{name!r} is not in tape_alphabet", place, "add it there")
        if state in self.halting:
            raise TraceError(f"{state!r} is a halting state", place, "leave the entry out")
        if transition.move not in ("L", "R"):
            raise TraceError(f"{transition.move!r} is not a direction", place, "write L or R")

    @cached_property
    def _known_states(self) -> frozenset[str]:
        return frozenset(self.states)

    @cached_property
    def _known_symbols(self) -> frozenset[str]:
        return frozenset(self.tape_alphabet)

    @cached_property
    def halting(self) -> dict[str, int]:
        """A mapping from the name of each halting state to its number."""
        named = ((self.accept, ACCEPT), (self.reject, REJECT), (self.halt, HALT))
        return {state: number for state, number in named if state is not None}

    @cached_property
    def working(self) -> tuple[str, ...]:
        """The names of the non-halting states, indexed by number. The start state is first."""
        others = (q for q in self.states if q != self.start and q not in self.halting)
        return (self.start, *others)

    @cached_property
    def symbols(self) -> tuple[str, ...]:
        """The tape symbols, indexed by number. The blank is first."""
        return (self.blank, *(a for a in self.tape_alphabet if a != self.blank))

    def state_name(self, number: int) -> str:
        """Return the name of the state with this number, which may be a halting state."""
        if number >= 0:
            return self.working[number]
        return next(name for name, own in self.halting.items() if own == number)

    @cached_property
    def arrays(self) -> Arrays:
        """The transition function δ as arrays of numbers."""
        state = {name: i for i, name in enumerate(self.working)} | self.halting
        symbol = {name: i for i, name in enumerate(self.symbols)}
        n = len(self.working) * len(symbol)
        to, write, move = (
            np.full(n, UNDEFINED, np.int32),
            np.zeros(n, np.uint8),
            np.ones(n, np.int8),
        )
        for (q, a), (following, written, way) in self.delta.items():
            entry = state[q] * len(symbol) + symbol[a]
            to[entry], write[entry] = state[following], symbol[written]
            move[entry] = 1 if way == "R" else -1
        return Arrays(to, write, move, len(symbol))

    def unreachable(self) -> tuple[str, ...]:
        """Return the non-halting states that no sequence of transitions leads to from the start."""
        follow: dict[str, list[str]] = {}
        for (q, _symbol), transition in self.delta.items():
            follow.setdefault(q, []).append(transition[0])
        reached = set(reach([self.start], lambda state: follow.get(state, ())))
        return tuple(q for q in self.working if q not in reached)

    def read(self, text: str | Iterable[str]) -> tuple[int, ...]:
        """Convert an input, given as a string or a sequence of symbols, to symbol numbers.

        A string is split into characters, or at whitespace if any symbol's name is longer than one
        character. Raises TraceError for a symbol that is neither in the input alphabet nor the
        blank.
        """
        if isinstance(text, str) and max(map(len, self.tape_alphabet)) > 1:
            text = text.split()
        number = {name: i for i, name in enumerate(self.symbols)}
        found = tuple(text)
        for i, name in enumerate(found):
            if name not in self.input_alphabet and name != self.blank:
                known = " ".join(self.input_alphabet) or "none: this machine begins on a blank tape"
                raise TraceError(
                    f"{name!r} is not an input symbol",
                    f"input, symbol {i + 1}",
                    f"symbols: {known}",
                )
        return tuple(number[name] for name in found)


def _twice(names: Iterable[str]) -> str | None:
    seen: set[str] = set()
    for name in names:
        if name in seen:
            return name
        seen.add(name)
    return None
