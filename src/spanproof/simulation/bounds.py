"""The bounds of an exploration, and what it found within them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.simulation.clocks import Grid, Timing
from spanproof.simulation.schedules import Replay, Step
from spanproof.simulation.setup import Setup

STATES_MAX: Final = 2_000_000
TIMED_STATES_MAX: Final = 10_000_000  # which keep no transitions


class Bounds(NamedTuple):
    """0 is no bound; of crashes (with a restart) and stops (without), none.

    `reduce` asks for partial-order reduction. Without `timing`, any timer may fire at any time.
    """

    epochs: int = 0
    messages: int = 0
    depth: int = 0
    crashes: int = 0
    stops: int = 0
    states: int = STATES_MAX
    network: str = "unordered"
    symmetry: str = ""
    reduce: bool = False
    timing: Timing | None = None

    @property
    def are_fair(self) -> bool:
        """Whether *eventually* can be asked: no message is lost for room or for its age, and no
        node renamed."""
        return not (self.messages or self.symmetry or self.timing)

    @property
    def is_duplicating(self) -> bool:
        """Whether a message can arrive more than once."""
        return self.network == "duplicating"


class Counterexample(NamedTuple):
    """`cycle`: how many of the last steps repeat for ever; 0 where the path ends.

    `is_untimely`: it was found without clocks, and contradicts its timers' durations.
    `replay`: the run that confirmed it, if it was found with clocks.
    """

    name: str
    kind: str
    steps: list[Step]
    cycle: int = 0
    is_untimely: bool = False
    replay: Replay | None = None


@dataclass
class Exploration:
    """`n_cut`: moves that a bound kept out. `finished`: neither `states` nor a failure ended it.

    With clocks: `elapsed_ns` is the time up to which all states were visited. `unconfirmed` are the
    properties that a state would decide, but no exact run to it was found. `is_sample`: some values
    of `random` were not tried. `is_opaque`: nor were all readings of a clock that may matter.

    `n_records`: disks of this length or more that recover alike were taken to stay alike.
    `changed_outside`: a variable that the nodes changed, but that is no part of a state.
    `has_fixed_choices`: without clocks, `random` was asked for one of a few values, and gave 0.
    """

    setup: Setup
    bounds: Bounds
    n_states: int = 0
    n_transitions: int = 0
    n_cut: int = 0
    depth: int = 0
    finished: bool = False
    reached: set[str] = field(default_factory=set)
    counterexample: Counterexample | None = None
    grid: Grid | None = None
    elapsed_ns: int = 0
    unconfirmed: list[tuple[str, str]] = field(default_factory=list)  # kind, name
    is_sample: bool = False
    is_opaque: bool = False
    n_records: int | None = None
    changed_outside: str = ""
    has_fixed_choices: bool = False
