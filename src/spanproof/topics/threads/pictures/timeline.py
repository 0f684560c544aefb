"""An execution → the timeline of its locks: who held each and who waited, lane by lane.

Decides which locks and which part of the recording are shown, and merges what is too short to be
told apart. Columns throughout: a million holds become a few hundred stretches before Python sees
one. Refuses to know how the picture looks.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, Literal, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.drawing.spacetime.axis import axis
from spanproof.drawing.spacetime.model import Fold, folds
from spanproof.execution import Execution
from spanproof.findings.durations import plural
from spanproof.topics.threads.pictures.model import MANY, Lane, Stretch, Timeline
from spanproof.topics.threads.pictures.sections import Sections, names_of

LANES_MAX: Final = 16
STRETCHES_MAX: Final = 300  # of a lane; the shortest are left out and counted
_EVENTS_MIN: Final = 24  # before a deadlock closes, that many events are shown at least
_UNITS: Final = 1000.0  # the axis; what is shorter than _THIN of it is merged
_THIN: Final = 2.5
_BIN: Final = 20.0  # and no longer than that, so that it is seen when a lock was busy
_FOLD: Final = 20.0
_CELLS: Final = 4000

By = Literal["lock", "thread"]


class _Axis(NamedTuple):
    """Where events lie: `at` has an entry an event and one for the end of the recording."""

    at: Int64
    first: int  # event
    length: int
    folds: tuple[Fold, ...]


def timeline(
    execution: Execution, found: Sections, *, members: Iterable[int] = (), by: By = "lock"
) -> Timeline:
    """`members` are the threads of a deadlock: the picture is then of how it came about.

    O(events · log events).
    """
    stuck = _stuck(execution, found, list(members))
    line = _axis(execution, found, stuck)
    seen = found.end >= line.first
    found, stuck = found.where(seen), stuck[seen]
    lanes = found.lock if by == "lock" else found.thread
    others = found.thread if by == "lock" else found.lock
    shown, n_lanes = _shown(lanes, found, stuck, line)
    here = np.isin(lanes, shown)
    names = _first_seen(others[here & stuck], others[here])
    lane_names, other_names = names_of(execution), execution.threads
    if by == "thread":
        lane_names, other_names = other_names, lane_names
    drawn = []
    for lane in shown:
        mine = lanes == lane
        stretches = list(_stretches(found.where(mine), stuck[mine], others[mine], line, names))
        stretches.sort(
            key=lambda s: (not s.stuck, s.start - (line.length if s.end is None else s.end))
        )
        kept = sorted(stretches[:STRETCHES_MAX], key=lambda s: (s.start, s.who))
        n_more = sum(s.n for s in stretches[STRETCHES_MAX:])
        drawn.append(Lane(name=lane_names[lane].as_py(), stretches=tuple(kept), n_more=n_more))
    timed = bool(execution.time_ns.size)
    return Timeline(
        by=by,
        timed=timed,
        start=int(execution.time_ns[line.first]) if timed else line.first,
        length=line.length,
        names=tuple(other_names[row].as_py() for row in names),
        lanes=tuple(drawn),
        n_events=len(execution),
        folds=line.folds,
        left_out=(f"{plural(n_lanes - len(shown), 'more ' + by)} not drawn",)
        if n_lanes > len(shown)
        else (),
    )


def _stuck(execution: Execution, found: Sections, members: list[int]) -> Mask:
    """What members wait for at the end, and that they hold it."""
    mine = np.isin(found.thread, members) & (found.end == len(execution))
    wanted = np.isin(found.lock, found.lock[mine & found.waits])
    return mine & wanted


def _axis(execution: Execution, found: Sections, stuck: Mask) -> _Axis:
    """The whole recording; of one that ends in a deadlock, the time in which it came about."""
    n, first = len(execution), 0
    if stuck.any():
        begin = int(found.start[stuck].min())
        first = max(begin - max(n - begin, _EVENTS_MIN), 0)
    if not execution.time_ns.size:
        return _Axis(np.arange(n + 1) - first, first, max(n - first, 1), ())
    time = np.maximum.accumulate(execution.time_ns)
    at = np.append(time, time[-1:]) - time[first]
    length = max(int(at[-1]), 1)
    points = np.concatenate((at[[first, n]], at[found.start], at[found.end]))
    points = points[points >= 0]
    # Of each cell the first and the last point: what can be folded is far longer than a cell.
    cell = points // (length // _CELLS + 1)
    ends = np.full(_CELLS + 1, length), np.full(_CELLS + 1, -1)
    np.minimum.at(ends[0], cell, points)
    np.maximum.at(ends[1], cell, points)
    kept = {int(point) for side in ends for point in side[ends[1] >= 0]}
    return _Axis(at, first, length, folds(sorted(kept)))


def _shown(lanes: Int64, found: Sections, stuck: Mask, line: _Axis) -> tuple[list[int], int]:
    """(the lanes to be drawn, how many there are).

    Those of the deadlock in the order in which it came about, then those with the longest waits.
    """
    if not lanes.size:
        return [], 0
    length = np.maximum(line.at[found.end] - np.maximum(line.at[found.start], 0), 0)
    n = int(lanes.max()) + 1
    closed = np.full(n, found.end.max() + 1)
    np.minimum.at(closed, lanes[stuck], found.start[stuck])
    waited = np.bincount(lanes, weights=np.where(found.waits, length, 0), minlength=n)
    held = np.bincount(lanes, minlength=n)
    rows = np.lexsort((np.arange(n), -held, -waited, closed))
    rows = rows[held[rows] > 0]
    return rows[:LANES_MAX].tolist(), int(rows.size)


def _first_seen(*columns: Int64) -> list[int]:
    """Each row once, in the order in which the columns have them."""
    whole = np.concatenate(columns)
    first = np.full(int(whole.max(initial=-1)) + 1, whole.size)
    np.minimum.at(first, whole, np.arange(whole.size))
    rows = np.argsort(first, kind="stable")
    return [int(row) for row in rows[first[rows] < whole.size]]


def _stretches(
    mine: Sections, stuck: Mask, others: Int64, line: _Axis, names: list[int]
) -> Iterator[Stretch]:
    """Holds and waits of one lane; neighbours too short to be told apart are one for each bin."""
    number = {row: i for i, row in enumerate(names)}
    laid = axis(line.length, line.folds, 0.0, _UNITS, _FOLD)
    known = [piece.start for piece in laid.stretches] + [laid.stretches[-1].end]
    places = [piece.left for piece in laid.stretches] + [laid.stretches[-1].right]
    n_events = line.at.size - 1
    for waits in (False, True):
        rows = np.flatnonzero(mine.waits == waits)
        rows = rows[np.argsort(mine.start[rows], kind="stable")]
        if not rows.size:
            continue
        start, end = np.maximum(line.at[mine.start[rows]], 0), line.at[mine.end[rows]]
        left, right = np.interp(start, known, places), np.interp(end, known, places)
        thin = (right - left < _THIN) & (mine.end[rows] < n_events) & ~stuck[rows]
        near = np.append(False, left[1:] - right[:-1] < _THIN)
        near &= np.diff(left // _BIN, prepend=-1) == 0
        begins = np.flatnonzero(~(thin & np.append(False, thin[:-1]) & near))
        sizes = np.diff(np.append(begins, rows.size))
        who = others[rows]
        low, high = np.minimum.reduceat(who, begins), np.maximum.reduceat(who, begins)
        # A merged wait may outlast the start of the next one by less than can be seen.
        following = np.append(start[begins[1:]], line.length)
        last = np.maximum.reduceat(end, begins)
        last = np.where(sizes > 1, np.minimum(last, following), last)
        lasted = np.add.reduceat(end - start, begins)
        for k, at in enumerate(begins.tolist()):
            row = rows[at]
            yield Stretch(
                start=int(start[at]),
                end=None if mine.end[row] == n_events else int(last[k]),
                who=number[int(low[k])] if low[k] == high[k] else MANY,
                n=int(sizes[k]),
                share=min(float(lasted[k] / max(last[k] - start[at], 1)), 1.0),
                shared=bool(mine.shared[row]),
                waits=waits,
                stuck=bool(stuck[row]),
            )
