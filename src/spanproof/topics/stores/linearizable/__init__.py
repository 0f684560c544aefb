"""Checks linearizability: each operation takes effect at one instant while it runs.

Herlihy & Wing, TOPLAS 1990. Importing this loads no kernel: a module with a `Spec` is light.
"""

from __future__ import annotations

from collections.abc import Iterable

from spanproof.history import History
from spanproof.topics.stores.decision import Answer, Budget


def answers(history: History, levels: frozenset[str], budget: Budget) -> Iterable[Answer]:
    """Whether the history is linearizable: the one level that this judge knows.

    It holds with an order of all operations that took effect. It is violated by operations that
    have no such order, even if each of the others had happened while it ran or not at all. Raises
    UsageError for an object that nobody knows. O(n log n) where values are unique; else
    exponential in the operations that are open at once, within the budget.
    """
    from spanproof.topics.stores.linearizable.decision import LEVEL, linearizable

    assert levels == {LEVEL}, levels
    return [linearizable(history, budget)]
