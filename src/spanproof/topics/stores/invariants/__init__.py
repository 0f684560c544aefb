"""What tests promise by their own arithmetic: banks, counters, sets, comments, ids and logs, as
Jepsen and Maelstrom have them.

Decides which promise belongs to which object; each is told by the history alone, without a search.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from spanproof.history import History, Transactions
from spanproof.topics.stores.decision import Answer, Budget, unknown
from spanproof.topics.stores.invariants.bank import no_negative_balance, total_constant
from spanproof.topics.stores.invariants.comments import strict_serializable
from spanproof.topics.stores.invariants.counter import bounds, final_sum
from spanproof.topics.stores.invariants.elements import no_lost_no_unexpected
from spanproof.topics.stores.invariants.logs import ordered_offsets
from spanproof.topics.stores.invariants.services import same_answer, unique

PROMISES: Final[dict[str, tuple[str, Callable[[History], Answer]]]] = {
    "total-constant": ("bank", total_constant),
    "no-negative-balance": ("bank", no_negative_balance),
    "bounds": ("counter", bounds),
    "final-sum": ("counter", final_sum),
    "same-answer": ("echo", same_answer),
    "unique": ("id-generator", unique),
    "ordered-offsets": ("log", ordered_offsets),
    "no-lost-no-unexpected": ("set", no_lost_no_unexpected),
    "strict-serializable": ("comments", strict_serializable),
}


def answers(
    history: History | Transactions, levels: frozenset[str], _budget: Budget
) -> Iterable[Answer]:
    """An answer for every level of LEVELS["workloads"] that is asked for. O(n log n)."""
    assert isinstance(history, History)
    for level, (kind, promise) in PROMISES.items():
        if level in levels and kind == history.object:
            yield promise(history)
        elif level in levels:
            yield unknown(level, "none", f"this is promised of a {kind}, not of a {history.object}")


__all__ = ["PROMISES", "answers"]
