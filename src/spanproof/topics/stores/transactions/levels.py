"""What each level asks of the order of transactions: a literal table, and the graph it gives.

Decides a level for transactions of which everybody knows who read from whom: there is an order of
their events that explains every read, or some of them leave none. Refuses to know values and words.

The definitions are those of Cerone, Bernardi & Gotsman (CONCUR 2015) with sessions as part of what
is visible (Biswas & Enea, OOPSLA 2019), told as orders of events: a transaction begins before the
first commit that its snapshot misses.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64
from spanproof.history.operations import NEVER
from spanproof.kernels import isolation_order, isolation_rules
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.transactions.events import Events, Maze
from spanproof.topics.stores.transactions.reads_from import Observed


class Rule(NamedTuple):
    """What an order must do.

    width   2: a transaction begins and commits; 1: it is one moment
    apart   of two writers of a key, one commits before the other begins
    hidden  a transaction sees all that was committed before it began; else it sees its causes
    timed   what had committed before another began comes before it
    """

    width: int = 1
    apart: bool = False
    hidden: bool = True
    timed: bool = False


RULES: Final = {
    "psi": Rule(apart=True, hidden=False),
    "prefix": Rule(width=2),
    "snapshot-isolation": Rule(width=2, apart=True),
    "serializable": Rule(),
    "strong-snapshot-isolation": Rule(width=2, apart=True, timed=True),
    "strict-serializable": Rule(timed=True),
}
CAUSAL: Final = Rule(hidden=False)


@dataclass(frozen=True, slots=True, eq=False)
class Ordered:
    """The level holds: `events` in order; of node t begin t·width, commit t·width + width − 1."""

    events: Int32
    width: int
    how: str


@dataclass(frozen=True, slots=True)
class Clash:
    """The level does not hold, and these nodes (not 0, ascending) alone show it."""

    nodes: Int64
    how: str


@dataclass(frozen=True, slots=True)
class Spent:
    """Nobody can tell: what would help."""

    reason: str


Decision = Ordered | Clash | Spent


def known_events(observed: Observed, rule: Rule, budget: Budget) -> Events:
    """What the history itself says: sessions, who read from whom, and time if it counts."""
    n, width = len(observed), rule.width
    before, nodes = observed.before(), np.arange(n, dtype=np.int32)
    read = observed.read_from > 0
    pairs = [
        (np.maximum(before[1:], 0), nodes[1:]),  # node 0 is before all
        (observed.read_from[read], observed.readers()[read]),
    ]
    if rule.timed and observed.begin.size:
        pairs.append(_real_time(observed, budget))
    events = Events(n * width)
    events.add(
        np.concatenate([a * width + width - 1 for a, _b in pairs]).astype(np.int32),
        np.concatenate([b * width for _a, b in pairs]).astype(np.int32),
    )
    if width == 2:
        events.add(2 * nodes, 2 * nodes + 1)
    return events


def _real_time(observed: Observed, budget: Budget) -> tuple[Int32, Int32]:
    """Pairs of which one had committed before the other began."""
    recorded = np.flatnonzero(observed.row >= 0)
    begin, commit = observed.begin, observed.commit
    by_begin = recorded[np.argsort(begin[recorded], kind="stable")].astype(np.int32)
    ended = recorded[commit[recorded] != NEVER]
    by_commit = ended[np.argsort(commit[ended], kind="stable")].astype(np.int32)
    earlier, later = grown(
        lambda *out: isolation_order.real_time(
            begin, commit, by_begin, by_commit, np.empty(ended.size + 1, np.int32), *out
        ),
        budget,
        4 * recorded.size,
        columns=2,
    )
    return earlier, later


class ExhaustedError(Exception):
    """It would take more than the budget has; the message says what for."""


def grown(fill: Callable[..., int], budget: Budget, room: int, columns: int = 3) -> list[Int32]:
    """Columns that a kernel fills, which says how many entries there are.

    Raises ExhaustedError if they take more bytes than there are.
    """
    while True:
        if 0 < budget.bytes < 4 * columns * room:
            raise ExhaustedError(
                f"{room:,} dependencies do not fit in the budget; help: raise consistency "
                "--budget bytes=N"
            )
        filled = [np.empty(room, np.int32) for _ in range(columns)]
        count = fill(*filled)
        if count <= room:
            return [column[:count] for column in filled]
        room = count


def read_committed(observed: Observed, budget: Budget) -> Decision:
    """Møldrup & Pavlogiannis, PLDI 2025. O(operations^1.5)."""
    n, k = len(observed), observed.n_keys
    scratch = [np.full(size, -1, np.int32) for size in (n, k, k, k, k)]
    return _by_rule(observed, budget, isolation_rules.read_committed, (), scratch)


def read_atomic(observed: Observed, budget: Budget) -> Decision:
    """Møldrup & Pavlogiannis, PLDI 2025. O(operations^1.5)."""
    n, k = len(observed), observed.n_keys
    session = np.where(observed.certain, observed.session, -1).astype(np.int32)
    order = np.argsort(session, kind="stable").astype(np.int32)
    scratch = [np.full(size, -1, np.int32) for size in (n, k, k, k, k)]
    return _by_rule(observed, budget, isolation_rules.read_atomic, (session, order), scratch)


def _by_rule(
    observed: Observed,
    budget: Budget,
    rule: Callable[..., int],
    more: tuple[Int32, ...],
    scratch: list[Int32],
) -> Decision:
    """Which writer came first, by a rule that asks for no order of other transactions."""
    columns = (
        observed.read_first,
        observed.read_key,
        observed.read_from,
        observed.write_first,
        observed.write_key,
    )

    def fill(*out: Int32) -> int:
        for array in scratch:
            array[:] = -1
        return rule(*columns, *more, *scratch, *out)

    events = known_events(observed, CAUSAL, budget)
    earlier, later, reader = grown(fill, budget, observed.read_key.size + 16)
    events.add(earlier, later, reader)
    order = events.order(*events.successors(events.edges()))
    if order.size == events.size:
        return Ordered(order, 1, "rules")
    maze = Maze(events)
    circle = maze.circles()[0]
    nodes = [maze.earlier[circle], maze.why[circle]]
    return Clash(_nodes(np.concatenate(nodes)), "rules")


def _nodes(found: npt.NDArray[Any]) -> Int64:
    """Ascending, each once, without node 0 and the constants below zero."""
    distinct = np.unique(found).astype(np.int64)
    return distinct[distinct > 0]


def committed_only(observed: Observed, budget: Budget) -> Decision:
    """No circle of sessions and reads. O(operations)."""
    events = known_events(observed, CAUSAL, budget)
    order = events.order(*events.successors(events.edges()))
    if order.size == events.size:
        return Ordered(order, 1, "order of reads")
    maze = Maze(events)
    return Clash(_nodes(maze.earlier[maze.circles()[0]]), "order of reads")
