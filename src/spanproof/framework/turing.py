"""Section 3.1.2, a machine's run as a trace: `TuringMachineTracer`, with δ as a method.

The engine runs tables, so the method is asked once for each state and symbol that can occur.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import product
from typing import Final, TypeAlias

from opentelemetry.trace import Tracer

from spanproof.errors import LimitError, UsageError
from spanproof.topics.machines.turing import live
from spanproof.topics.machines.turing.machine import SYMBOLS_MAX, Machine, Transition

Delta: TypeAlias = Callable[[str, str], tuple[str, str, str] | None]

ACCEPT: Final = "accept"
REJECT: Final = "reject"
BLANK: Final = "_"
STATES_MAX: Final = 1_000  # a function that makes up new states would be asked for ever
_MOVES: Final = {"Left": "L", "Right": "R"}


class TuringMachineTracer(live.TuringMachineTracer):
    """Run a Turing machine step by step, with a span for each configuration.

        machine = TuringMachineTracer(tracer, "abba", 0, "start", transition=delta)
        result = machine.run(max_steps=100)

    `transition(state, symbol)` returns the next state, the symbol to write, and "L" or "R" (or
    "Left" or "Right"). A subclass can define it as a method. Where δ has no entry, it returns None
    or raises KeyError. The blank is "_", and the states "accept" and "reject" halt.
    """

    def __init__(
        self,
        tracer: Tracer | None,
        tape: Iterable[str],
        head: int = 0,
        state: str = "start",
        *,
        transition: Delta | None = None,
    ) -> None:
        delta = transition or getattr(self, "transition", None)
        if delta is None:
            raise UsageError(
                "the machine has no transition function",
                "pass transition=…, or define the method transition",
            )
        cells = list(tape)
        super().__init__(tabulate(delta, state, cells), cells, tracer=tracer)
        self._stepper.head = head

    @property
    def state(self) -> str:
        """The current state."""
        return self.machine.state_name(self._stepper.state)

    @property
    def head(self) -> int:
        """The cell under the head. The input began at cell 0."""
        return self._stepper.head

    @property
    def tape(self) -> list[str]:
        """The symbols from cell 0, or from further left, to the last one that is not blank."""
        now = self._stepper.configuration()
        cells = now.window(min(now.first, 0), now.first + len(now.tape))
        return [self.machine.symbols[number] for number in cells]

    def step(self) -> bool:  # type: ignore[override]  # the document's result, which `run` ignores
        """Take one step, and return whether the machine has halted."""
        super().step()
        if self._find_ending():
            self.close()
        return self.result is not None


def tabulate(delta: Delta, start: str, tape: list[str]) -> Machine:
    """Return the machine of all states and symbols that `delta` reaches from `start` and `tape`."""
    states, symbols = {start: None}, dict.fromkeys([BLANK, *tape])  # as ordered sets
    entries: dict[tuple[str, str], Transition | None] = {}
    while pairs := [pair for pair in product(states, symbols) if pair not in entries]:
        for state, symbol in pairs:
            entry = entries[state, symbol] = _ask(delta, state, symbol)
            if entry:
                states[entry.next] = symbols[entry.write] = None
        if len(states) > STATES_MAX or len(symbols) > SYMBOLS_MAX:
            raise LimitError(
                f"the transition function has over {STATES_MAX:,} states or {SYMBOLS_MAX} symbols",
                hint="a Turing machine has finitely many; run a larger Machine with runtime.turing",
            )
    return Machine(
        states=tuple(states),
        input_alphabet=tuple(symbol for symbol in dict.fromkeys(tape) if symbol != BLANK),
        tape_alphabet=tuple(symbols),
        delta={pair: entry for pair, entry in entries.items() if entry},
        start=start,
        accept=ACCEPT if ACCEPT in states else None,
        reject=REJECT if REJECT in states else None,
        blank=BLANK,
    )


def _ask(delta: Delta, state: str, symbol: str) -> Transition | None:
    if state in (ACCEPT, REJECT):
        return None
    try:
        answer = delta(state, symbol)
    except KeyError:
        return None
    if answer is None:
        return None
    following, written, move = answer
    move = getattr(move, "name", move)  # the document's Direction is an enumeration
    return Transition(following, written, _MOVES.get(move, move))
