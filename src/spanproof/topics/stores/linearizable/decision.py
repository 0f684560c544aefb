"""Whether a history is linearizable, and who says so.

Decides who is asked: a search, which is quick where little is open at once; polynomial rules where
values are unique; the search again for keys that the rules leave.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.history import History, Outcome
from spanproof.history.building import value_of
from spanproof.history.operations import Assumed
from spanproof.topics.stores.decision import Answer, Budget, excusable, holds, unknown, violated
from spanproof.topics.stores.linearizable.blame import accused_first, core, reason, with_additions
from spanproof.topics.stores.linearizable.drains import out_of_order
from spanproof.topics.stores.linearizable.objects import STEPS
from spanproof.topics.stores.linearizable.partition import untold, without_unseen, woven
from spanproof.topics.stores.linearizable.question import question
from spanproof.topics.stores.linearizable.rules import RULES
from spanproof.topics.stores.linearizable.rules.ruled import said
from spanproof.topics.stores.linearizable.search import Found, Search

LEVEL: Final = "linearizable"
_SHORT: Final = 1_000  # operations of a history for which a few steps cost less than any rule
_FEW: Final = 2_000


def linearizable(history: History, budget: Budget) -> Answer:
    """The answer; keys of which something is not known are judged by what the others show."""
    drained = history.object == "queue" and Assumed.DRAIN in history.assumed
    if drained and (turned := out_of_order(history)):
        late, early, old, new = (said(history, row) for row in turned)
        why = f"{late} came after {early} in one drain, but {old} returned before {new} began"
        return violated(LEVEL, "order of a drain", why, turned)
    if history.object == "integer" and (odd := _list_other_values(history)):
        return unknown(LEVEL, "none", f"the value {odd[0]!r:.40} is not an integer")
    if history.object not in STEPS or not (hidden := untold(history)).any():
        return _recorded(history, budget)
    rows = np.flatnonzero(~np.isin(history.key, history.key[hidden]))
    answer = _at(rows, _recorded(history.keep(rows), budget))
    if answer.verdict is not Verdict.HOLDS:
        return answer
    first = int(np.argmax(hidden))
    why = f"{hidden.sum():,} arguments are unknown, such as the argument of {said(history, first)}"
    return unknown(LEVEL, answer.algorithm, f"{why}; help: record them", rows=(first,))


def _list_other_values(history: History) -> list[Any]:
    """The values that are not integers."""
    return [value for value in history.values.tolist() if not isinstance(value, int)]


def _recorded(history: History, budget: Budget) -> Answer:
    """Where operations may be missing, nobody is accused who needs one of them."""
    if history.complete:
        return _judged(history, budget)
    rest = without_unseen(history)
    answer = _judged(history if rest is None else rest, budget)
    excused = rest is None and answer.verdict is Verdict.VIOLATED
    if excused and any(_contradicts_itself(history, row) for row in answer.rows):
        return answer
    if not excused and (rest is history or answer.verdict is not Verdict.HOLDS):
        return answer
    why = (
        answer.reason
        if excused
        else "some answers contain values that no operation in this history wrote"
    )
    return excusable(LEVEL, answer.algorithm, why, rows=answer.rows)


def _contradicts_itself(history: History, row: int) -> bool:
    """Whether an operation on several registers reads another value than it has just seen."""
    if history.object != "multi-register" or history.outcome[row] != Outcome.OK:
        return False
    held: dict[Any, Any] = {}
    for f, key, value in value_of(history.values, int(history.arg[row])):
        if f in {"w", "write"}:
            held[key] = value
        elif value is not ... and held.setdefault(key, value) != value:
            return True
    return False


def _judged(history: History, budget: Budget) -> Answer:
    rule = RULES.get(history.object)
    if rule is None:
        return _searched(history, budget)
    if len(history) <= _SHORT:
        quick = _searched(history, budget._replace(steps=min(_FEW, budget.steps)))
        if quick.verdict is not Verdict.UNKNOWN:
            return quick
    ruled = rule(history)
    if ruled.core:
        return violated(LEVEL, ruled.algorithm, ruled.reason, accused_first(history, ruled.core))
    if not ruled.left.any():
        return holds(LEVEL, ruled.algorithm, woven(history, ruled.order))
    rows = np.flatnonzero(ruled.left[history.key])
    rest = _at(rows, _searched(history.keep(rows), budget))
    if rest.order is None or not ruled.order.size:
        return rest
    both = np.concatenate((ruled.order, rest.order))
    return holds(LEVEL, f"{ruled.algorithm}, {rest.algorithm}", woven(history, both))


def _at(rows: Int64, answer: Answer) -> Answer:
    """The answer for a part of a history, told with the rows of the whole."""
    order = None if answer.order is None else rows[answer.order]
    return replace(answer, order=order, rows=tuple(rows[list(answer.rows)].tolist()))


def _searched(history: History, budget: Budget) -> Answer:
    asked, rows = question(history)
    found = Search(asked, budget).run()
    if found.lacking:
        return _stopped(history, rows, found)
    if found.violated:
        entries, least = core(asked, found)
        accused = tuple(rows[entries].tolist())
        more = {} if least else {"evidence": {"minimal": False}}
        if least:  # else they are many, and all of them are there
            accused = with_additions(history, accused)
        return violated(
            LEVEL, "search", reason(history, accused), accused, tells_times=True, **more
        )
    order = rows[found.order[np.argsort(found.point, kind="stable")]]
    return holds(LEVEL, "search", order)


def _stopped(history: History, rows: Int64, found: Found) -> Answer:
    """What was explained up to where the search stopped, and what would help."""
    stuck = int(rows[found.stuck])
    open_now = (history.invoke <= history.returned[stuck]) & (
        history.returned >= history.returned[stuck]
    )
    alike = open_now & (history.key == history.key[stuck])
    return unknown(
        LEVEL,
        "search",
        f"the search ran out of {found.lacking} after {found.steps:,} steps: it ordered "
        f"{plural(found.reached.size, 'operation')} and stopped at {said(history, stuck)}, with "
        f"{int(alike.sum()):,} in progress; help: raise consistency --budget, or run fewer "
        "concurrent operations",
        rows=tuple(rows[found.reached].tolist()),
    )
