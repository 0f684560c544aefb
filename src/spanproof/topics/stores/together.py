"""Levels that are promised together, where that is more than each of them alone.

Each session guarantee holds if some order explains a session's reads. Promised together, one order
must keep them all. Decides what such a promise is called; `sessions` judges it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from spanproof.findings import Verdict
from spanproof.history import History, Transactions
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.vocabulary.consistency import EDGES, GUARANTEES, OPERATIONS, SAME_TOGETHER

AND: Final = "+"
PROMISE: Final = "for each session, one order of operations satisfies all of these guarantees"


def with_joint(levels: Collection[str], known: Collection[str]) -> list[str]:
    """The levels, and each known one that is just what some of them promise together."""
    more = [same for parts, same in SAME_TOGETHER.items() if set(parts) <= set(levels)]
    return list(dict.fromkeys([*levels, *(level for level in more if level in known)]))


def jointly(
    history: History | Transactions, answers: Mapping[str, Answer], budget: Budget | None
) -> dict[str, Answer]:
    """The answer for these session guarantees together, as `a+b`; none where that is no news."""
    parts = [level for level in answers if level in GUARANTEES]
    apart = set(parts) - {edge.weaker for edge in EDGES[OPERATIONS] if edge.stronger in parts}
    if len(apart) < 2 or any(answers[level].verdict is Verdict.VIOLATED for level in parts):
        return {}
    from spanproof.topics.stores.sessions import together

    assert isinstance(history, History)
    name = AND.join(parts)
    return {name: together(history, name, frozenset(parts), budget or Budget())}
