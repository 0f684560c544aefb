"""Sets: the last read has every element whose addition was acknowledged, and no other.

Elements that somebody may have removed are not asked for. Jepsen's set workload.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.history import History, Outcome
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import answered, asked, returned, rows_of, who

ELEMENTS: Final = "elements compared"


def no_lost_no_unexpected(history: History) -> Answer:
    """Judge the last read of each key. O(operations + elements).

    An addition that the read might have missed, since it had not returned when the read was
    invoked, may be there or not; one that failed may not. Unknown without a read.
    """
    level = "no-lost-no-unexpected"
    last = {int(history.key[row]): (row, held) for row, held in answered(history)}
    if not last:
        return unknown(level, ELEMENTS, "no client read the whole set; help: read it at the end")
    added: dict[tuple[int, Any], int] = {}
    for row in rows_of(history, "add", Outcome.OK, Outcome.INFO).tolist():
        added.setdefault((int(history.key[row]), asked(history, row)), row)
    removed = {
        (int(history.key[row]), asked(history, row))
        for row in rows_of(history, "remove", Outcome.OK, Outcome.INFO).tolist()
    }
    shown = {
        key: (read, frozenset(held if isinstance(held, tuple | frozenset) else ()))
        for key, (read, held) in last.items()
    }
    lost = [
        (shown[key][0], row, x)
        for (key, x), row in added.items()
        if key in shown and x not in shown[key][1] and (key, x) not in removed
        if returned(history, row) < history.invoke[shown[key][0]]
    ]
    unexpected = [
        (read, x)
        for key, (read, elements) in shown.items()
        for x in elements
        if (key, x) not in added
    ]
    evidence = {"reads": len(shown), "lost": len(lost), "unexpected": len(unexpected)}
    if lost:
        read, row, x = lost[0]
        reason = f"{who(history, read)} did not read {x}, which {who(history, row)} had added"
        return violated(level, ELEMENTS, reason, (read, row), anomaly="lost", evidence=evidence)
    if unexpected:
        read, x = min(unexpected, key=lambda pair: (pair[0], repr(pair[1])))
        reason = f"{who(history, read)} read a set with {x}, which no client had added"
        if not history.complete:
            return unknown(level, ELEMENTS, f"{reason} in this history")
        return violated(level, ELEMENTS, reason, (read,), anomaly="unexpected", evidence=evidence)
    if unread := {key for key, _x in added} - shown.keys():
        name = history.keys[min(unread)].as_py()
        return unknown(level, ELEMENTS, f"no client read the set {name}; help: read it at the end")
    return holds(level, ELEMENTS, evidence=evidence)
