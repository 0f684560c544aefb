"""Which operations violate on their own, and why, in a sentence.

Decides what may be left out: operations without which there is no explanation either, even if each
of them may have happened while it ran, or not at all. So what is left accuses no matter what the
others did. Refuses to know what operations do.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import UsageError
from spanproof.findings.lists import join_all
from spanproof.guards.budget import check_deadline
from spanproof.history import NOTHING, History, Outcome
from spanproof.kernels.linear_search import ADDS, ANY, OUTSIDE, READS, TABLE
from spanproof.topics.stores.cores import minimal
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.linearizable.arrangement import Asked
from spanproof.topics.stores.linearizable.partition import PUTS
from spanproof.topics.stores.linearizable.rules.ruled import said
from spanproof.topics.stores.linearizable.search import Found, Question, Search
from spanproof.topics.stores.linearizable.transitions import Steps
from spanproof.vocabulary.consistency import CONTAINERS

_EACH: Final = Budget(steps=50_000, bytes=2**26)
_WORK: Final = 5_000_000  # steps and operations, over all questions …
_STEPWISE: Final = 200_000  # … to a specification, which takes its time
_NAMED: Final = 4  # operations of a sentence, beside the accused


def core(question: Question, found: Found) -> tuple[Int64, bool]:
    """Entries that violate on their own, the accused first; whether none of them can be spared."""
    asked, end = question.asked, question.asked.returned[found.stuck]
    near = np.flatnonzero((asked.group == asked.group[found.stuck]) & (asked.invoke <= end))
    part = asked.keep(near)
    part = part._replace(group=np.zeros(near.size, np.int64))
    words = question.initial.size // (int(asked.group.max()) + 1)
    first = question.initial.reshape(-1, words)[asked.group[found.stuck]]
    needed = part.certain & (part.returned <= end)
    anything = question.table.anything() if isinstance(question.table, Steps) else ANY
    for since in _cuts(part.returned[needed], whole=anything == -1):
        check_deadline()
        inside = part.returned >= since
        mine, must = part.keep(inside), (needed & (part.invoke >= since))[inside]
        start = np.full(words, anything) if since > part.invoke.min() else first
        work = _STEPWISE if isinstance(question.table, Steps) else _WORK
        try:
            kept, least = _least(
                Search(Question(mine, start, question.table), _EACH), mine, must, work
            )
        except UsageError:  # a specification need not know of states that the past ruled out
            continue
        if not kept.size:
            continue
        kept = np.flatnonzero(inside)[kept]
        if (alone := _from_nowhere(part, kept, first)).size:
            return near[alone[:1]], True
        return near[[*kept.tolist(), *_origins(part, kept)]], least
    return np.concatenate(([found.stuck], found.reached[::-1])), False


def _cuts(returned: Int64, *, whole: bool) -> list[int]:
    """Times since when the search looks, in whatever state it was then; at last all of it."""
    ends = np.sort(returned)
    sizes = [] if whole else [16 * 4**i for i in range(16) if 16 * 4**i < ends.size]
    return [*(int(ends[-size]) for size in sizes), int(np.iinfo(np.int64).min)]


def _least(search: Search, asked: Asked, must: Mask, work: int) -> tuple[Int64, bool]:
    """What cannot be spared, the last to return first; what only reads is left out first.

    `work`: steps and operations after which no more is asked. Nothing, if all of it can be.
    """
    if not search.run(~must).violated:
        return np.zeros(0, np.int64), False
    reads = asked.how & READS != 0
    groups = np.lexsort((asked.returned, ~reads))
    groups = groups[must[groups]]
    optional, sure = np.ones(must.size, np.bool_), True

    def violates(kept: Sequence[int]) -> bool:
        nonlocal work, sure
        if work < 0:
            sure = False
            return False
        optional[:] = True
        optional[list(kept)] = False
        found = search.run(optional)
        work -= found.steps + must.size
        sure &= not found.lacking
        return found.violated

    kept, least = minimal(groups.tolist(), violates)
    found = np.array(kept, np.int64)
    return found[np.argsort(-asked.returned[found], kind="stable")], least and sure


def _from_nowhere(asked: Asked, kept: Int64, first: Int64) -> Int64:
    """Those of them that saw what no operation put there, nor was there at first."""
    if (asked.how & (ADDS | READS) == ADDS).any() or (asked.how & TABLE).any():
        return kept[:0]
    if (asked.value == ANY).any():
        return kept[:0]
    put = np.isin(asked.low[kept], asked.value[asked.how & ADDS == 0])
    exact = (asked.low[kept] == asked.high[kept]) & (asked.how[kept] & OUTSIDE == 0)
    found: Int64 = kept[exact & ~put & (asked.low[kept] != first[asked.place[kept]])]
    return found


def _origins(asked: Asked, kept: Int64) -> list[int]:
    """Of each value that was seen and that none of these operations set: who did, the last time."""
    sets = asked.how & (ADDS | TABLE) == 0
    exact = (asked.low == asked.high) & (asked.how & (OUTSIDE | TABLE) == 0)
    found: list[int] = []
    for entry in kept[exact[kept]].tolist():
        same = sets & (asked.value == asked.low[entry]) & (asked.place == asked.place[entry])
        if not same[[*kept, *found]].any():
            before = np.flatnonzero(same & (asked.invoke <= asked.returned[entry]))
            found += before[np.argsort(asked.returned[before], kind="stable")][-1:].tolist()
    return found


def with_additions(history: History, rows: tuple[int, ...]) -> tuple[int, ...]:
    """Of a container these operations, and for each value that they found and did not add, who did,
    the last time: it accuses nobody, but without it there is nothing to be found."""
    if history.object not in CONTAINERS or history.object == "set":
        return rows
    adds = np.array([name in PUTS for name in history.functions])[history.f]
    found = list(rows)
    for row in rows:
        same = adds & (history.key == history.key[row]) & (history.arg == history.ret[row])
        if adds[row] or history.ret[row] < 0 or same[found].any():
            continue
        before = np.flatnonzero(same & (history.outcome != Outcome.FAIL))
        before = before[history.invoke[before] <= history.returned[row]]
        found += before[np.argsort(history.invoke[before], kind="stable")][-1:].tolist()
    return tuple(found)


def accused_first(history: History, rows: tuple[int, ...]) -> tuple[int, ...]:
    """The same, beginning with the answer that came last: until then, all could be explained.

    The first stays where it is an answer, and no other was asked for after it.
    """
    answers = [row for row in rows if history.ret[row] != NOTHING]
    if not answers:
        return rows
    if answers[0] == rows[0] and history.invoke[answers].max() <= history.returned[rows[0]]:
        return rows
    last = max(answers, key=lambda row: int(history.returned[row]))
    return (last, *(row for row in rows if row != last))


def reason(history: History, rows: Sequence[int]) -> str:
    """Why the first of these has no place among the others."""
    accused, *others = rows
    began = history.invoke[accused]
    others.sort(key=lambda row: (int(history.returned[row]), row))
    before = [row for row in others if history.returned[row] < began]
    beside = [row for row in others if history.returned[row] >= began]
    text = f"no order explains {said(history, accused)}"
    if not others:
        return f"{text}: no other operation can produce that answer"
    if before:
        text += f", which began after {_listed(history, before)} had returned"
    if beside:
        text += f"{', and' if before else ','} while {_listed(history, beside)} ran"
    return text


def _listed(history: History, rows: list[int]) -> str:
    """The last few of them, in the order in which they returned."""
    told = [said(history, row) for row in rows[-_NAMED:]]
    if len(rows) > _NAMED:
        told[0] = f"{len(rows) - _NAMED + 1} others"
    return join_all(told)
