"""The invariants of Jepsen's and Maelstrom's workloads: banks, counters, sets, ids and logs.

Decides which promise belongs to which object; each is told by the history alone, without a search.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.findings import Verdict
from spanproof.history import History, Transactions
from spanproof.topics.stores.decision import Answer, Budget, unknown
from spanproof.topics.stores.invariants.bank import no_negative_balance, total_constant
from spanproof.topics.stores.invariants.broadcast import delivered
from spanproof.topics.stores.invariants.comments import strict_serializable
from spanproof.topics.stores.invariants.counter import bounds, final_sum
from spanproof.topics.stores.invariants.elements import no_lost_no_unexpected
from spanproof.topics.stores.invariants.logs import ordered_offsets
from spanproof.topics.stores.invariants.services import same_answer, unique

PROMISES: Final[dict[str, dict[str, Callable[[History], Answer]]]] = {  # by level and object
    "total-constant": {"bank": total_constant},
    "no-negative-balance": {"bank": no_negative_balance},
    "bounds": {"counter": bounds},
    "final-sum": {"counter": final_sum},
    "same-answer": {"echo": same_answer},
    "unique": {"id-generator": unique},
    "ordered-offsets": {"log": ordered_offsets},
    "no-lost-no-unexpected": {"set": no_lost_no_unexpected, "broadcast": delivered},
    "strict-serializable": {"comments": strict_serializable},
}
_ONE_AT_A_TIME: Final = ("bank", "broadcast", "comments", "log")
"""Objects whose judges know no keys."""


def answers(
    history: History | Transactions, levels: frozenset[str], _budget: Budget
) -> Iterable[Answer]:
    """An answer for every level of LEVELS["workloads"] that is asked for. O(n log n)."""
    assert isinstance(history, History)
    for level, promises in PROMISES.items():
        if level in levels and (promise := promises.get(history.object)):
            apart = history.object in _ONE_AT_A_TIME and len(history.keys) > 1
            yield _by_key(promise, history) if apart else promise(history)
        elif level in levels:
            kind = " or a ".join(promises)
            yield unknown(
                level, "none", f"this level applies to a {kind}, not to a {history.object}"
            )


def _by_key(promise: Callable[[History], Answer], history: History) -> Answer:
    """The worst answer of any key, with the rows of the whole."""
    order, found = np.argsort(history.key, kind="stable"), []
    for rows in np.split(order, np.flatnonzero(np.diff(history.key[order])) + 1):
        answer = promise(history.keep(rows))
        found.append(replace(answer, rows=tuple(rows[list(answer.rows)].tolist()), order=None))
    worst = Verdict.of([answer.verdict for answer in found])
    return next(answer for answer in found if answer.verdict is worst)


__all__ = ["PROMISES", "answers"]
