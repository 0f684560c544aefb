"""Certificates: proofs that a Turing machine never halts from the blank tape, as data.

Each kind says what its parameters are; `proofs` accepts or refuses them, `search` makes them.
No kind is complete: a machine without a certificate is undecided, whatever was tried.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass
from string import ascii_lowercase, digits
from typing import Any, ClassVar, Final, Literal, TypeAlias

DIGITS: Final = digits + ascii_lowercase  # symbols by number, where a tape is a text


@dataclass(frozen=True, slots=True, kw_only=True)
class Cycle:
    """The configuration at step `start` repeats `period` steps later."""

    kind: ClassVar[str] = "cycle"
    start: int
    period: int
    shift: Literal[0] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class TranslatedCycle:
    """The part of the tape that the head reads repeats, moved right by `shift` cells.

    At step `start` and `period` steps later, the state is the same and the tape ahead of the head
    is blank. The tape behind the head is equal as far back as the head went in between. `start` is
    one such step, not necessarily the first. Source: Lin and Radó 1965, Computer studies of Turing
    machine problems (partial recurrence).
    """

    kind: ClassVar[str] = "translated_cycle"
    start: int
    period: int
    shift: int


@dataclass(frozen=True, slots=True, kw_only=True)
class BackwardReasoning:
    """No tape allows more than `depth` steps before a halt, and this run is already longer.

    Depth 0 means that no transition leads to a halting transition, or that there is none. Source:
    Marxen and Buntrock 1990, Attacking the Busy Beaver 5.
    """

    kind: ClassVar[str] = "backward_reasoning"
    depth: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Neighbourhoods:
    """No halt is reachable when only `length` cells on each side of the head are tracked.

    A cell that enters this window may hold any symbol that completes a piece of tape which once
    left the window on that side. Source: The bbchallenge Collaboration 2025, Determination of the
    fifth Busy Beaver value (n-gram closed position set).
    """

    kind: ClassVar[str] = "closed_position_set"
    length: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Halves:
    """No halt is reachable when a finite automaton summarises the tape on one `side`.

    `classes[c][a]` is the class of a half tape of class c after the symbol a is added next to the
    head. Class 0 is the blank half tape. What remains is a machine with one stack, for which
    reachability is decidable (Bouajjani, Esparza and Maler 1997). Source: bbchallenge, Correctness
    of bbchallenge's deciders, §6 (finite automata reduction).
    """

    kind: ClassVar[str] = "finite_automaton_reduction"
    side: Literal["left", "right"]
    classes: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Bouncer:
    """The tape keeps its shape while more and more `repeaters` appear between fixed `walls`.

    At step `start`, the head is beyond all visited cells on its `side`, and the walls lie next to
    each other behind it. `period` steps later, one repeater separates each pair of walls. From n
    copies of each repeater, the machine always reaches n + 1 copies. Walls and repeaters are read
    from left to right, with one character per symbol (0 to 9, a to z). Source: bbchallenge,
    Correctness of bbchallenge's deciders (bouncers).
    """

    kind: ClassVar[str] = "bouncer"
    start: int
    period: int
    side: Literal["left", "right"]
    walls: tuple[str, ...]
    repeaters: tuple[str, ...]


Certificate: TypeAlias = (
    Cycle | TranslatedCycle | BackwardReasoning | Neighbourhoods | Halves | Bouncer
)
"""A proof that a machine never halts, which `proves` can check."""


def as_fields(certificate: Certificate) -> dict[str, Any]:
    """Return the certificate as a dict for JSON, with its kind and then its parameters."""
    return {"kind": certificate.kind, **asdict(certificate)}
