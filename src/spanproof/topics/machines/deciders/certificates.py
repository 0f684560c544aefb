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
    """A configuration comes back as it was: `period` steps after step `start`."""

    kind: ClassVar[str] = "cycle"
    start: int
    period: int
    shift: Literal[0] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class TranslatedCycle:
    """All that the head will read comes back, moved by `shift` cells, to the right if positive.

    After `start` steps and `period` steps later the state is the same, the tape ahead of the head
    is blank, and the tape behind it is equal as far back as the head went in between.
    Source: Lin and Radó 1965, Computer studies of Turing machine problems (partial recurrence).
    """

    kind: ClassVar[str] = "translated_cycle"
    start: int
    period: int
    shift: int


@dataclass(frozen=True, slots=True, kw_only=True)
class BackwardReasoning:
    """On no tape at all do more than `depth` steps lead to a halt, and this run is longer.

    With depth 0 no entry that halts can be reached from another, or there is none.
    Source: Marxen and Buntrock 1990, Attacking the Busy Beaver 5.
    """

    kind: ClassVar[str] = "backward_reasoning"
    depth: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Neighbourhoods:
    """Seen through a window of `length` cells on each side of the head, no halt can be reached.

    A cell that comes into view is taken to hold whatever makes a piece of tape that was once left
    behind on that side. Source: The bbchallenge Collaboration 2025, Determination of the fifth
    Busy Beaver value (n-gram closed position set).
    """

    kind: ClassVar[str] = "closed_position_set"
    length: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Halves:
    """An automaton sorts what stands on one `side` of the head; by its classes no halt is reached.

    classes[c][a] is the class of a half tape of class c with the symbol a added next to the head;
    class 0 is the blank half. Source: bbchallenge, Correctness of bbchallenge's
    deciders, §6 (finite automata reduction). What remains is a machine with one stack, for which
    reachability is decidable (Bouajjani, Esparza and Maler 1997).
    """

    kind: ClassVar[str] = "finite_automaton_reduction"
    side: Literal["left", "right"]
    classes: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Bouncer:
    """The tape keeps its shape and grows: between fixed `walls` stand more and more `repeaters`.

    After `start` steps the head stands beyond all cells visited on that `side`, and behind it the
    walls, one next to the other; `period` steps later there is a repeater between each two. From n
    copies of each the machine always comes to n + 1. All read from left to right, a character a
    symbol (0 to 9, a to z). Source: as for `Halves` (bouncers).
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
"""Why a machine never halts, in a form that `proves` can check."""


def as_fields(certificate: Certificate) -> dict[str, Any]:
    """The certificate as JSON has it: its kind, then its parameters."""
    return {"kind": certificate.kind, **asdict(certificate)}
