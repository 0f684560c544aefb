"""Counters: a read lies between what must have been added and what may have been.

Before a read certainly come the additions that returned before it was invoked; any others invoked
before it returned may have come, those of unknown outcome as well. Jepsen's counter workload,
where amounts may be negative too. Necessary, not sufficient: linearizability says more.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable
from itertools import accumulate
from typing import Final, NamedTuple

from spanproof.findings.durations import plural
from spanproof.history import NEVER, History, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import answered, asked, returned, rows_of, who

SUMS: Final = "sums of additions"
_NO_LAST_READ: Final = "no read follows the last addition"
_BIT_STEPS_MAX: Final = 2**31
Addition = tuple[int, int]  # its row, and the amount
Operations = tuple[int, ...]


class _Sums(NamedTuple):
    """Moments in order, and the sum of all amounts up to each."""

    moments: list[int]
    sums: list[int]

    def before(self, moment: int) -> int:
        return self.sums[bisect_left(self.moments, moment)]

    def until(self, moment: int) -> int:
        return self.sums[bisect_right(self.moments, moment)]


def _sums(parts: Iterable[tuple[int, int]]) -> _Sums:
    ordered = sorted(parts)
    return _Sums([moment for moment, _ in ordered], [0, *accumulate(a for _, a in ordered)])


def bounds(history: History) -> Answer:
    """Every read is within its bounds; without a read, nothing is violated. O(n log n)."""
    level, additions = "bounds", defaultdict[int, list[Addition]](list)
    for row in rows_of(history, "add", Outcome.OK, Outcome.INFO).tolist():
        amount = asked(history, row)
        if not isinstance(amount, int):
            return unknown(
                level, SUMS, f"{who(history, row)} added {amount}, which is not an integer"
            )
        additions[int(history.key[row])].append((row, amount))
    first = value_of(history.values, history.initial) or 0
    limits = {key: _limits(history, rows) for key, rows in additions.items()}
    reads = 0
    for row, value in answered(history):
        reads += 1
        key = int(history.key[row])
        least, most = limits[key].at(history, row) if key in limits else (0, 0)
        least, most = first + least, first + most
        if not isinstance(value, int):
            return unknown(
                level, SUMS, f"{who(history, row)} read {value}, which is not an integer"
            )
        if not least <= value <= most:
            held = least if least == most else f"between {least} and {most}"
            reason = f"{who(history, row)} read {value}, but the counter was {held} at that time"
            sign = 1 if value < least else -1
            rows = _enough(history, row, sign, value - first, additions[int(history.key[row])])
            return violated(level, SUMS, reason, rows, evidence={"least": least, "most": most})
    return holds(level, SUMS, evidence={"reads": reads})


def final_sum(history: History) -> Answer:
    """The last read of each key, if it began after every addition had ended or been given up, is
    the sum of the acknowledged ones and of some of the others. O(n + others · their sum / 64)."""
    level, additions = "final-sum", defaultdict[int, list[Addition]](list)
    for row in rows_of(history, "add", Outcome.OK, Outcome.INFO).tolist():
        if not isinstance(amount := asked(history, row), int):
            return unknown(
                level, SUMS, f"{who(history, row)} added {amount}, which is not an integer"
            )
        additions[int(history.key[row])].append((row, amount))
    last = {int(history.key[row]): (row, value) for row, value in answered(history)}
    lacking = "" if last and additions.keys() <= last.keys() else _NO_LAST_READ
    for key, (read, value) in last.items():
        sure, open_, end = value_of(history.values, history.initial) or 0, [], -NEVER
        for row, amount in additions[key]:
            if history.outcome[row] == Outcome.OK:
                sure, end = sure + amount, max(end, returned(history, row))
            else:
                open_.append(amount)
                end = max(end, int(history.invoke[row]))
        if history.invoke[read] <= end:
            lacking = _NO_LAST_READ
        elif not isinstance(value, int):
            lacking = f"{who(history, read)} read {value}, which is not an integer"
        elif (possible := _is_sum_of_some(value - sure, open_)) is None:
            lacking = "the additions of unknown outcome have too many possible sums to check"
        elif not possible and not history.complete:
            lacking = (
                f"{who(history, read)} read {value}, which is not a sum of the recorded additions"
            )
        elif not possible:
            others = (
                f", with or without {plural(len(open_), 'addition')} of unknown outcome"
                if open_
                else ""
            )
            reason = (
                f"{who(history, read)} read {value} at the end, but the counter should be {sure}"
            )
            rows = (read, *(row for row, amount in additions[key] if amount))
            return violated(level, SUMS, reason + others, rows, evidence={"acknowledged": sure})
    return unknown(level, SUMS, lacking) if lacking else holds(level, SUMS)


def _is_sum_of_some(wanted: int, amounts: list[int]) -> bool | None:
    """None where that costs too much. Leaving out a negative amount adds as much as it took."""
    wanted -= sum(amount for amount in amounts if amount < 0)
    if not 0 <= wanted <= sum(map(abs, amounts)):
        return False
    if len(amounts) * sum(map(abs, amounts)) > _BIT_STEPS_MAX:
        return None
    sums = 1
    for amount in amounts:
        sums |= sums << abs(amount)
    return bool(sums >> wanted & 1)


class _Limits(NamedTuple):
    """Amounts above and below zero: those that returned, and all that were invoked."""

    up: _Sums
    may_up: _Sums
    down: _Sums
    may_down: _Sums

    def at(self, history: History, read: int) -> tuple[int, int]:
        """The least and the most that can have been added when a read took effect."""
        begin, end = int(history.invoke[read]), int(history.returned[read])
        return (
            self.up.before(begin) + self.may_down.until(end),
            self.may_up.until(end) + self.down.before(begin),
        )


def _limits(history: History, rows: list[Addition]) -> _Limits:
    sums = []
    for above in (True, False):
        same = [(row, amount) for row, amount in rows if (amount > 0) == above]
        sums.append(_sums((returned(history, row), amount) for row, amount in same))
        sums.append(_sums((int(history.invoke[row]), amount) for row, amount in same))
    return _Limits(*sums)


def _enough(history: History, read: int, sign: int, gap: int, rows: list[Addition]) -> Operations:
    """The read, and the fewest acknowledged additions that alone take it out of its bounds.

    It is too low (`sign` 1) or too high (−1), and showed `gap` more than there was at first.
    """
    begin = int(history.invoke[read])
    sure = [(sign * a, row) for row, a in rows if returned(history, row) < begin and sign * a > 0]
    total, chosen = 0, [read]
    for amount, row in sorted(sure, reverse=True):
        if total > sign * gap:
            break
        total += amount
        chosen.append(row)
    return tuple(chosen)
