"""What became of the spans: a history, and how it came about."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.findings.durations import plural
from spanproof.history.operations import History
from spanproof.history.transactions import Transactions

KEPT: Final = 1000


class Left(NamedTuple):
    """Spans that one rule left out: how many, and the first thousand of them."""

    n: int
    rows: tuple[int, ...]

    def describe(self, reason: str) -> str:
        return f"{plural(self.n, 'span')} left out: {reason}"


def left(rules: dict[str, Integers]) -> dict[str, Left]:
    """Of each rule that left anything out; `rules` has its spans."""
    return {
        rule: Left(rows.size, tuple(rows[:KEPT].tolist()))
        for rule, rows in rules.items()
        if rows.size
    }


@dataclass(frozen=True, slots=True, kw_only=True)
class Recorded:
    """A history from spans; `history.row` are the spans that tell each operation.

    left_out  spans by the rule that left them out, in the order in which the rules were applied
    notes     what is worth knowing, with how often it was so
    lacking   changes that nobody knows in full: where any are, no level can be said to hold
    overlaps  int64[k, 2]: operations that one session did at once, by row of the history;
              where there are any, nothing can be said of sessions
    level     what clients were promised; "" if nothing
    clock     how far clocks are to be trusted: a name in mapping.CLOCKS
    widen_ns  how long before or after its span an operation may have taken effect
    runs      which runs it covers, where a recording has several: "run 2"; else ""
    of_one_process  its objects end with their process, so runs cannot mix
    """

    name: str
    history: History | Transactions
    spans: int
    left_out: dict[str, Left]
    notes: dict[str, int] = field(default_factory=dict)
    lacking: tuple[str, ...] = ()
    overlaps: Int64 = field(default_factory=lambda: np.zeros((0, 2), np.int64))
    level: str = ""
    clock: str = "order"
    widen_ns: int = 0
    found_at: str = ""  # as its mapping has it
    runs: str = ""
    of_one_process: bool = False

    @property
    def title(self) -> str:
        """Its name, with its runs where it is a part."""
        return f"{self.name} ({self.runs})" if self.runs else self.name
