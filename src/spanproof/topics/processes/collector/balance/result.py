"""A balance as plain data: a row of counts for each pipeline, and an entry for each event."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Final, Literal, NamedTuple

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.collector.balance.telemetry import Mark, Subject
from spanproof.topics.processes.collector.configuration import Configuration

Fate = Literal["lost", "doubtful", "refused", "rerouted", "duplicated", "held", "dropped"]
Bound = Literal["exactly", "at_least", "at_most"]
UNITS: Final = {"traces": "span", "metrics": "metric point", "logs": "log record"}


class Amount(NamedTuple):
    """At least 0 is some, but an unknown number."""

    n: int
    unit: str
    bound: Bound = "exactly"

    @property
    def is_unknown(self) -> bool:
        return self.n == 0 and self.bound == "at_least"

    def plus(self, other: Amount) -> Amount:
        """Of one unit. Upper and lower bounds never meet, since each column has only one kind."""
        bound = other.bound if self.bound == "exactly" else self.bound
        return Amount(self.n + other.n, self.unit, bound)


def count_items(n: int, signal: str, bound: Bound = "exactly") -> Amount:
    return Amount(n, UNITS.get(signal, "item"), bound)


def add_by_unit(amounts: Iterable[Amount]) -> tuple[Amount, ...]:
    sums: dict[str, Amount] = {}
    for amount in amounts:
        sums[amount.unit] = sums[amount.unit].plus(amount) if amount.unit in sums else amount
    return tuple(sums.values())


class Counted(NamedTuple):
    """A metric in the last scrape, and in the one before if there is one."""

    metric: str
    path: str
    value: int
    earlier: int | None = None


class Logged(NamedTuple):
    """Equal messages, with the place and the error of the first."""

    first: Mark
    n_lines: int
    n_items: int
    error: str
    is_sampled: bool


class Restarted(NamedTuple):
    """Where a shutdown began that never ended, a panic, and where the next process started."""

    stopping: Mark | None
    panic: Mark | None
    replaced: Mark | None


Evidence = Counted | Logged | Restarted


@dataclass(frozen=True, slots=True)
class Entry:
    """Some data had this fate because of something at its `origin`.

    A `doubtful` one may be lost. `holders` are those before the origin that had acknowledged it.
    """

    fate: Fate
    origin: Subject
    cause: str
    amount: Amount
    evidence: tuple[Evidence, ...]
    holders: tuple[Subject, ...] = ()
    n_later: int = 0  # of its amount, what the last scrape does not count yet
    refuser: str = ""  # of duplicates: the exporter whose error made clients repeat
    help: str = ""

    @property
    def key(self) -> tuple[object, ...]:
        return self.fate, self.origin, self.cause, self.holders, self.amount.unit

    def plus(self, other: Entry) -> Entry:
        """The same in another process."""
        evidence = (*self.evidence, *other.evidence)
        n_later = self.n_later + other.n_later
        return replace(
            self, amount=self.amount.plus(other.amount), evidence=evidence, n_later=n_later
        )


Cell = tuple[Amount, ...] | None
"""A sum for each unit; None if the files do not show it."""


class Row(NamedTuple):
    """The way from a pipeline's receivers to one of its exporters or connectors.

    Without a configuration, the pipeline is "". `shared_with` are the other pipelines that the
    exporter's own counts include.
    """

    pipeline: str
    outlet: Subject
    shared_with: tuple[str, ...]
    accepted: Cell
    delivered: Cell
    held: Cell
    refused: Cell
    dropped: Cell
    lost: Cell
    lost_later: Cell = ()  # what the log shows after the last scrape


LOSSES: Final = ("lost", "doubtful")  # the fates that prevent a pass
COLUMNS: Final = ("accepted", "delivered", "held", "refused", "dropped", "lost")


class Gap(NamedTuple):
    """Something that the files do not show. Without it, a pass may be `uncertain`.

    The message is then a sentence, which can lead the report.
    """

    message: str
    help: str = ""
    uncertain: bool = False


@dataclass(slots=True)
class Balance:
    paths: list[str]
    config: Configuration | None
    versions: list[str]
    n_processes: int
    rows: list[Row] = field(default_factory=list)
    entries: list[Entry] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)

    def having(self, fate: Fate) -> list[Entry]:
        return [entry for entry in self.entries if entry.fate == fate]

    @property
    def verdict(self) -> Verdict:
        """Only a loss that has happened fails; refused data is still with its sender."""
        if self.having("lost"):
            return Verdict.VIOLATED
        if self.having("doubtful") or any(gap.uncertain for gap in self.gaps):
            return Verdict.UNKNOWN
        return Verdict.HOLDS
