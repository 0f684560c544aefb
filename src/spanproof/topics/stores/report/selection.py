"""Which operations are in a picture of a history, and in which order everything happened.

Decides the window: what violates a level, and what ran beside it; or the first operations, with
the moments at which they took effect. Time is an order of events here, not a length, so that an
hour without events takes no room. Refuses to know pixels and characters.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int64
from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.history import NEVER, History, Outcome, Transactions
from spanproof.topics.stores.decision import Answer
from spanproof.topics.stores.report.states import states
from spanproof.topics.stores.report.wording import call, name_of, when, who

OPERATIONS_MAX: Final = 60  # drawn where a level holds
AROUND: Final = 6  # drawn beside those that violate it
_BEGIN, _END = range(2)
_DIGITS: Final = re.compile(r"(\d+)")


class Bar(NamedTuple):
    """An operation on its line, from one event of the picture to another.

    `end` None: nobody knows when, if ever. `point`: the event at which it took effect, `number`
    its place among all of them; 0 without. `role`: "accused" (the answer that cannot be), "core"
    (what it contradicts), "around" (what ran beside them) or "" where nothing is wrong.
    """

    row: int
    line: int
    told: str
    title: str
    begin: int
    end: int | None
    point: int | None = None
    number: int = 0
    role: str = ""
    outcome: Outcome = Outcome.OK


@dataclass(frozen=True, slots=True, kw_only=True)
class Drawing:
    """A line a process; `lines` are their names, "" where one needs another line below it.

    `n_events`: places on the axis. `hidden`: event → how many operations began between the one
    before it and this one, and are not drawn.
    """

    verdict: Verdict
    lines: tuple[str, ...]
    bars: tuple[Bar, ...]
    n_events: int
    hidden: Mapping[int, int]
    left_out: tuple[str, ...] = ()


def draw(history: History | Transactions, answer: Answer, *, around: int = AROUND) -> Drawing:
    """The picture of one answer. O(operations log operations)."""
    times = _times(history, answer)
    accused = answer.verdict is Verdict.VIOLATED
    order = np.asarray(answer.order if answer.order is not None else [], np.int64)
    if accused:
        rows = [*dict.fromkeys(answer.rows), *_beside(history, times, answer.rows, around)]
    elif answer.rows:
        rows = _last(times, np.array(answer.rows, np.int64))
    else:
        rows = _first(times)
    rows.sort(key=lambda row: (int(times[0][row]), int(times[1][row]), row))
    places = np.flatnonzero(np.isin(order, rows))
    drawn = order[places].tolist()
    begins, ends, points, n_events = _events(times, rows, drawn)
    lines, names = _lines(history, rows, begins, ends)
    place = dict(zip(drawn, (places + 1).tolist(), strict=True))
    held: dict[int, tuple[str, str]] = {}
    if drawn and isinstance(history, History):
        held = states(history, order[: places[-1] + 1].tolist())
    bars = tuple(
        Bar(
            row=row,
            line=lines[i],
            told=call(history, row),
            title=_title(history, row, held.get(row)),
            begin=begins[i],
            end=ends[i],
            point=points.get(row),
            number=place.get(row, 0),
            role=_role(row, answer, alone=isinstance(history, History)) if accused else "",
            outcome=Outcome(history.outcome[row]),
        )
        for i, row in enumerate(rows)
    )
    n_more = len(history) - len(rows)
    return Drawing(
        verdict=answer.verdict,
        lines=names,
        bars=bars,
        n_events=n_events,
        hidden=_hidden(times, rows, begins) if n_more else {},
        left_out=(f"{plural(n_more, _noun(history))} not drawn",) if n_more else (),
    )


def _noun(history: History | Transactions) -> str:
    return "more transaction" if isinstance(history, Transactions) else "more operation"


_Times = tuple[Int64, Int64]


def _times(history: History | Transactions, answer: Answer) -> _Times:
    """(when each was asked for, when it was answered or NEVER). Where nothing was timed, the
    order that explains the answers, or the place in the session."""
    if isinstance(history, History):
        return history.invoke, history.returned
    if history.begin.size:
        return history.begin, history.commit
    at = np.zeros(len(history), np.int64)
    if answer.order is not None:
        at[answer.order] = np.arange(len(answer.order))
    else:
        sessions: dict[int, int] = {}
        for row, session in enumerate(history.session.tolist()):
            at[row] = sessions[session] = sessions.get(session, -1) + 1
    return at * 2, at * 2 + 1


def _beside(
    history: History | Transactions, times: _Times, core: Sequence[int], n_most: int
) -> list[int]:
    """Operations that ran nearest to the accused one, on its object, a failed one too: what was
    taken for a failure may have been the cause."""
    if not core or n_most <= 0:
        return []
    begin, end = times
    first, last = int(begin[core[0]]), int(end[core[0]])
    near = np.ones(len(history), bool)
    if isinstance(history, History):
        near = np.isin(history.key, history.key[list(core)])
    near[list(core)] = False
    rows = np.flatnonzero(near)
    before = np.where(end[rows] < first, _apart(end[rows], first), 0)
    after = np.where(begin[rows] > last, _apart(begin[rows], last), 0)
    nearest = np.lexsort((rows, _apart(begin[rows], first), before + after))
    return [int(row) for row in rows[nearest[:n_most]]]


def _apart(times: Int64, at: int) -> Float64:
    """As floats: times may be further apart than 63 bits can say."""
    return np.abs(times.astype(np.float64) - float(at))


def _first(times: _Times) -> list[int]:
    return [int(row) for row in np.argsort(times[0], kind="stable")[:OPERATIONS_MAX]]


def _last(times: _Times, rows: Int64) -> list[int]:
    """Those near the place where a search gave up."""
    return [int(r) for r in rows[np.argsort(times[0][rows], kind="stable")[-OPERATIONS_MAX:]]]


def _events(
    times: _Times, rows: list[int], order: list[int]
) -> tuple[list[int], list[int | None], dict[int, int], int]:
    """(event at which each of the rows begins; ends; took effect; how many events there are).

    At one moment beginnings come before ends: intervals that touch overlap. Moments of effect
    are as early as the order allows; there are none where it is not one of real time.
    """
    begin, end = times
    marks = [(int(begin[row]), _BEGIN, i) for i, row in enumerate(rows)]
    marks += [(int(end[row]), _END, i) for i, row in enumerate(rows) if end[row] != NEVER]
    marks.sort()
    at = {(what, i): place for place, (_time, what, i) in enumerate(marks)}
    number = {row: i for i, row in enumerate(rows)}
    behind: dict[int, list[int]] = {}  # event: whose effects follow it
    now = -1
    for row in order:
        i = number[row]
        now = max(now, at[_BEGIN, i])
        if now >= at.get((_END, i), len(marks)):
            behind = {}
            break
        behind.setdefault(now, []).append(i)
    begins = [0] * len(rows)
    ends: list[int | None] = [None] * len(rows)
    points: dict[int, int] = {}
    n_events = 0
    for place, (_time, what, i) in enumerate(marks):
        if what == _BEGIN:
            begins[i] = n_events
        else:
            ends[i] = n_events
        n_events += 1
        for k in behind.get(place, ()):
            points[rows[k]] = n_events
            n_events += 1
    return begins, ends, points, n_events


def _lines(
    history: History | Transactions, rows: list[int], begins: list[int], ends: list[int | None]
) -> tuple[list[int], tuple[str, ...]]:
    """(the line of each row, the lines' names): one a process, and more where its operations
    overlap, as they do beside one that nobody knows the end of."""
    found = history.session if isinstance(history, Transactions) else history.process
    processes = found[rows].tolist()
    lines, names = [0] * len(rows), list[str]()
    for process in sorted(set(processes), key=lambda p: (p < 0, _natural(name_of(history, p)), p)):
        until: list[int | None] = []  # of each of its lines, the last event on it
        for i in (i for i, p in enumerate(processes) if p == process):
            free = (k for k, e in enumerate(until) if e is not None and e < begins[i])
            k = next(free, len(until))
            until[k : k + 1] = [ends[i]]
            lines[i] = len(names) + k
        names += [name_of(history, process), *[""] * (len(until) - 1)]
    return lines, tuple(names)


def _natural(name: str) -> list[tuple[int, str]]:
    """Sorts 2 before 10."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in _DIGITS.split(name)]


def _role(row: int, answer: Answer, *, alone: bool) -> str:
    """Among transactions none is to blame more than the others."""
    if row == answer.rows[0] and alone:
        return "accused"
    return "core" if row in answer.rows else "around"


def _hidden(times: _Times, rows: list[int], begins: list[int]) -> dict[int, int]:
    """Event → how many operations that are not drawn began since the one before it began."""
    shown = np.zeros(times[0].size, bool)
    shown[rows] = True
    others = np.sort(times[0][~shown])
    found: dict[int, int] = {}
    before = 0
    for row, event in zip(rows, begins, strict=True):
        n = int(np.searchsorted(others, times[0][row]))
        if n > before:
            found[event] = n - before
        before = max(n, before)
    return found


def _title(history: History | Transactions, row: int, held: tuple[str, str] | None) -> str:
    """The tooltip: everything known of the operation, and what it found and left."""
    lines = [f"{who(history, row)}: {call(history, row)}"]
    timed = isinstance(history, History) or bool(history.begin.size)
    if timed:
        begin, end = (
            (history.begin, history.commit)
            if isinstance(history, Transactions)
            else (history.invoke, history.returned)
        )
        last = "never" if end[row] == NEVER else when(history, int(end[row]))
        lines.append(f"from {when(history, int(begin[row]))} to {last}")
    outcome = Outcome(history.outcome[row])
    if outcome is Outcome.INFO:
        lines.append("it may or may not have taken effect")
    elif outcome is Outcome.FAIL:
        lines.append("it failed, and had no effect")
    if held:
        lines.append(f"before: {held[0]}\nafter: {held[1]}")
    lines.append(f"row {row}")
    return "\n".join(lines)
