"""Real time between operations that different clocks have timed.

Decides what clocks can settle. Each operation is widened by what is not known of its clock: that
only takes order away, so what is violated then is violated, whatever the clocks showed. What is
violated only at the most likely offsets is unknown, with the precision that would decide it. The
reference is the clock that timed most of an object, then the one that timed most of the violation:
its operations keep their order. Refuses to know how offsets are found. Source:
docs/reference/configuration.md, "Clocks".
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from typing import Final, TypeVar

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.findings import Verdict
from spanproof.findings.durations import duration
from spanproof.history import NEVER, History, Transactions
from spanproof.history.transaction_building import transaction, transactions_of
from spanproof.topics.stores.decision import Answer, Budget, doubted
from spanproof.topics.stores.lattice import settled
from spanproof.topics.stores.levels import decide, implications, levels_of
from spanproof.topics.stores.linearizable import blame
from spanproof.vocabulary.consistency import WORKLOADS

H = TypeVar("H", bound=History | Transactions)
Interval = tuple[int | None, int | None]

TIMED: Final = frozenset(
    {
        "linearizable",
        "eventual",
        "strong-eventual",
        "strict-serializable",
        "strong-snapshot-isolation",
    }
)
"""Levels that speak of real time between sessions."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Clocks:
    """Which clock timed each operation, and how clocks differ.

    of        int32[n]  the clock of each operation or transaction
    names     a name each
    estimate  int64 each, in ns: what to take off its times
    between   (a, b) → the least and the most by which b is ahead of a, in ns; None: no bound
    widen_ns  operations may have taken effect so long before they began, or after their end
    late_ns   int64[n], or 0: how much later than recorded each may have ended, since clocks tick
    """

    of: Int32
    names: tuple[str, ...] = ("",)
    estimate: Int64 = field(default_factory=lambda: np.zeros(1, np.int64))
    between: Callable[[int, int], Interval | None] = lambda _a, _b: (None, None)
    widen_ns: int = 0
    late_ns: Int64 | int = 0


def decide_timed(
    history: History | Transactions,
    clocks: Clocks,
    levels: Collection[str] = (),
    budget: Budget | None = None,
) -> dict[str, Answer]:
    """As `decide`, but that times count only as far as these clocks can be trusted.

    At most three times its cost for a level, and for a violation that rests on clocks some forty
    small decisions.
    """
    known = levels_of(history.object)
    wanted = list(levels) or list(known)
    timed = [level for level in wanted if level in TIMED or known.get(level) == WORKLOADS]
    several = distinct(clocks.of).size > 1
    if not timed or not (several or clocks.widen_ns or np.any(clocks.late_ns)):
        return decide(history, wanted, budget)
    likely = aligned(history, clocks)
    answers = decide(likely, wanted, budget)
    doubtful = [level for level in timed if answers[level].verdict is Verdict.VIOLATED]
    if not doubtful:
        return answers
    sure = decide(_widened(history, clocks), doubtful, budget)
    for level in doubtful:
        if several and sure[level].verdict is not Verdict.VIOLATED:
            theirs = int(np.bincount(clocks.of[list(answers[level].rows)], minlength=1).argmax())
            sure[level] = decide(_widened(history, clocks, theirs), [level], budget)[level]
        if sure[level].verdict is not Verdict.VIOLATED:
            answers[level] = _undecided(likely, clocks, answers[level])
        else:
            answers[level] = _retold(likely, sure[level])
    found: dict[str, Answer] = {}
    for lattice in dict.fromkeys(known[level] for level in wanted):
        mine = [answers[level] for level in wanted if known[level] == lattice]
        found |= settled(mine, implications(likely, lattice, mine))
    return {level: found[level] for level in wanted}


def _retold(likely: History | Transactions, sure: Answer) -> Answer:
    """Its sentence by the likely times: widened operations overlap where the real ones do not."""
    if isinstance(likely, History) and sure.rows and sure.tells_times:
        return replace(sure, reason=blame.reason(likely, sure.rows))
    return sure


def aligned(history: H, clocks: Clocks) -> H:
    """With the times that one clock would most likely have shown."""
    ahead = clocks.estimate[clocks.of]
    return _shifted(history, -ahead, -ahead) if ahead.any() else history


def _widened(history: H, clocks: Clocks, reference_clock: int = -1) -> H:
    """Each operation over every moment at which it may have taken effect, by the clock that timed
    most of its object, or by this one where it timed any of it."""
    n = clocks.of.size
    groups = history.key if isinstance(history, History) else np.zeros(n, np.int32)
    pairs, place = np.unique(
        groups.astype(np.int64) * len(clocks.names) + clocks.of, return_inverse=True
    )
    group, clock = np.divmod(pairs, len(clocks.names))
    count = np.bincount(place, minlength=pairs.size)
    order = np.lexsort((clock, -count, clock != reference_clock, group))
    first = order[np.r_[True, np.diff(group[order]) != 0][: order.size]]
    reference = clock[first][np.searchsorted(group[first], group)]
    bounds: dict[tuple[int, int], Interval] = {}
    ahead = np.zeros((2, pairs.size), np.int64)
    free = np.zeros((2, pairs.size), np.bool_)
    for i, pair in enumerate(zip(reference.tolist(), clock.tolist(), strict=True)):
        if pair not in bounds:
            same = pair[0] == pair[1]
            bounds[pair] = (0, 0) if same else clocks.between(*pair) or (None, None)
        for side, bound in enumerate(bounds[pair]):
            ahead[side, i], free[side, i] = bound or 0, bound is None
    least, most = ahead[:, place]
    return _shifted(
        history,
        -most - clocks.widen_ns,
        -least + clocks.widen_ns + clocks.late_ns,
        free[1, place],
        free[0, place],
    )


def _shifted(
    history: H,
    before: Int64,
    after: Int64,
    unbegun: Mask | None = None,
    unended: Mask | None = None,
) -> H:
    """With `before` added to each beginning and `after` to each end; some have neither."""
    begin, end = _times(history)
    if not begin.size:
        return history
    never = end == NEVER
    begin, end = begin + before, np.where(never, 0, end) + np.where(never, 0, after)
    first = min(int(begin.min()), int(end[~never].min(initial=NEVER - 1))) - 1
    last = max(int(begin.max()), int(end.max())) + 1
    if unbegun is not None and unended is not None:
        begin, end = np.where(unbegun, first, begin), np.where(unended, last, end)
    end = np.where(never, NEVER, end)
    if isinstance(history, History):
        return replace(history, invoke=begin, returned=end)
    return replace(history, begin=begin, commit=end)


def _times(history: History | Transactions) -> tuple[Int64, Int64]:
    if isinstance(history, History):
        return history.invoke, history.returned
    return history.begin, history.commit


def _undecided(likely: History | Transactions, clocks: Clocks, found: Answer) -> Answer:
    """The violation as an unknown, with how well the clocks would have to be known."""
    rows = np.array(found.rows, np.int64)
    of = np.unique(clocks.of[rows]).tolist()
    *others, last = (clocks.names[i] for i in of)
    names = f"{', '.join(others)} and {last}" if others else last
    if len(of) < 2:
        wide_ns = clocks.widen_ns + int(np.max(clocks.late_ns))
        doubt = f"operations may have taken effect up to {duration(wide_ns)} outside their spans"
        if not wide_ns:  # what it was held against was timed by another clock
            doubt = f"the offset of {names} to the other clocks is not known well enough"
        reason = f"clock: {found.reason}; but {doubt}"
        return doubted(found, reason, rows=found.rows)
    slack_ns = _slack(_part(likely, rows), clocks.of[rows], found.level)
    return doubted(
        found,
        f"clock: {found.reason}; that depends on the clocks of {names}: it is a violation if "
        f"their estimated offsets are right to within {duration(slack_ns)}",
        rows=found.rows,
        evidence={
            "clocks": [clocks.names[i] for i in of],
            "slack_ns": slack_ns,
            "known_ns": [_interval(clocks, of[0], other) for other in of[1:]],
        },
    )


def _interval(clocks: Clocks, a: int, b: int) -> list[int | None]:
    return list(clocks.between(a, b) or (None, None))


def _slack(history: History | Transactions, of: Int32, level: str) -> int:
    """The largest error of clocks with which these operations still violate the level."""
    begin, end = _times(history)
    known = end[end != NEVER]
    low, high = 0, int(max(begin.max(), known.max(initial=0)) - begin.min()) + 1
    other = (of != np.bincount(of).argmax()).astype(np.int64)
    while high - low > 1:
        middle = (low + high) // 2
        wide = _shifted(history, -middle * other, middle * other)
        if decide(wide, [level])[level].verdict is Verdict.VIOLATED:
            low = middle
        else:
            high = middle
    return low


def _part(history: History | Transactions, rows: Int64) -> History | Transactions:
    """These operations alone."""
    if isinstance(history, History):
        return history.keep(rows)
    from spanproof.history.building import value_of

    first = NotImplemented if history.initial == -1 else value_of(history.values, history.initial)
    return transactions_of(
        history.object,
        [transaction(history, row) for row in rows.tolist()],
        initial=first,
        complete=history.complete,
    )
