"""Values that more than one transaction wrote: whose was it that somebody read?

Decides a level if every way, or one way, of answering that gives the same; says so where there are
too many. Refuses to know levels.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from math import prod
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.history import NOTHING, Operation, Outcome, Transactions, history_of, transaction
from spanproof.history.building import value_of
from spanproof.kernels import isolation_reads as fates
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.transactions.levels import Clash, Decision, Ordered, Spent
from spanproof.topics.stores.transactions.reads_from import Observed, Sources, observe

WAYS: Final = 256  # that are tried, one after the other
STEPS: Final = 200_000  # to find an order in time


class Case(NamedTuple):
    """A decision, and for which graph. `rows`: transactions that show it whoever was read."""

    observed: Observed
    decision: Decision
    rows: tuple[int, ...] = ()


def decide_any(
    history: Transactions,
    sources: Sources,
    observed: Observed,
    decide: Callable[[Observed], Decision],
    in_time: Callable[[], Answer | None],
) -> Case:
    """The level holds if it does for one way of telling who was read.

    `observed`: the graph without reads of repeated values. `in_time`: `judged_in_time` of this
    history; it is asked where a first guess is wrong.
    """
    decision = decide(observed)
    reads = sources.rows(fates.SEVERAL).tolist()
    if not reads or not isinstance(decision, Ordered):
        return Case(observed, decision)  # what is violated without these reads is violated
    writers = [_writers(history, sources, read) for read in reads]
    rows: set[int] = set()
    few = prod(map(len, writers)) <= WAYS
    known = observed.row[decision.events // decision.width]

    def ways() -> Iterator[Sequence[int]]:
        yield _last_before(history, known, reads, writers)
        if few:
            yield from product(*writers)
        elif (told := in_time()) and told.order is not None:
            yield _last_before(history, told.order, reads, writers)

    for way in ways():
        observed = observe(history, sources, dict(zip(reads, way, strict=True)))
        decision = decide(observed)
        if not isinstance(decision, Clash):
            return Case(observed, decision)
        rows |= set(observed.row[decision.nodes].tolist()) - {-1}
    if few:
        return Case(observed, decision, tuple(sorted(rows)))
    key, value = history.keys[int(history.key[reads[0]])], history.value[reads[0]]
    return Case(
        observed,
        Spent(
            f"{len(reads)} reads have several possible writers, such as the read of {key} = "
            f"{history.values[value] if value >= 0 else 'nil'}; help: write each value once"
        ),
    )


def judged_in_time(history: Transactions, budget: Budget) -> Answer | None:
    """Is there an order of real time in which each read finds the last write? None: nobody knows.

    Transactions are operations on one object then, which holds all keys (Herlihy & Wing 1990,
    section 3.3): if that is not linearizable, they are not strictly serializable.
    """
    from spanproof.topics.stores.levels import decide

    if not history.begin.size or history.initial == NOTHING:
        return None
    told = [transaction(history, row) for row in range(len(history))]
    registers = history_of(
        "multi-register",
        [
            Operation("txn", tuple(t.ops), None, t.begin or 0, t.commit, outcome=t.outcome)
            for t in told
        ],
        initial=value_of(history.values, history.initial),
        complete=history.complete,
    )
    few = budget._replace(steps=min(budget.steps or STEPS, STEPS))
    return decide(registers, ["linearizable"], few)["linearizable"]


def _writers(history: Transactions, sources: Sources, read: int) -> list[int]:
    """Operations that may have written what was read; −1 is what was there at first."""
    same = (history.key == history.key[read]) & (history.value == history.value[read])
    found = np.flatnonzero(same & (sources.fate == fates.LAST))
    owner = np.searchsorted(history.first, found, "right") - 1
    own = int(np.searchsorted(history.first, read, "right")) - 1
    kept = found[(history.outcome[owner] != Outcome.FAIL) & (owner != own)].tolist()
    return [-1, *kept] if history.value[read] == history.initial else kept


def _last_before(
    history: Transactions, order: Int64, reads: list[int], writers: Sequence[Sequence[int]]
) -> list[int]:
    """For each read the last of its writers that came before it, in this order."""
    place = np.full(len(history) + 1, order.size)  # the last one is of nobody
    place[order] = np.arange(order.size)
    likely = []
    for read, several in zip(reads, writers, strict=True):
        own = place[np.searchsorted(history.first, read, "right") - 1]
        at = [
            -1 if w < 0 else int(place[np.searchsorted(history.first, w, "right") - 1])
            for w in several
        ]
        likely.append(max(zip(at, several, strict=True), key=lambda one: (one[0] < own, one))[1])
    return likely
