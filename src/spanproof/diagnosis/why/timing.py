"""Where time was added: in a span's own time, or between a call and its answer.

The *gap* of a call is its duration less that of its answer. It lies between two processes, so one
call cannot show which of them is at fault. The other calls of both ends decide:

    slow             as before        blamed
    a → x, b → x     a → y            x, since the calls to it are slow
    a → x, a → y     b → x            a, since the calls from it are slow
    a → x, x → y     a → y            x, since the calls to and from it are slow
    a → x            a → y, b → x     x, the callee, since nothing sets the two ends apart
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.diagnosis.why.changes import MOST, Change, Split, find_dominant, find_only
from spanproof.diagnosis.why.grading import LEVELS, Times
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scan import Cells, scan, scan_operations
from spanproof.diagnosis.why.scene import Scene
from spanproof.table.grouping import number_keys, rows_where

_WAITING: Final = re.compile(r"acquire|get.?connection|\bpool\b|semaphore", re.IGNORECASE)
_CONNECTING: Final = re.compile(r"(?:\w+[.:])*connect\b", re.IGNORECASE)
_POOLED_NS_MAX: Final = 1_000_000  # a connection that comes as fast is not a new one
_TURNS_MIN: Final = 10
_TURN_NS: Final = 3_000_000  # from the end of one request to the start of the next
_TURN_SHARE: Final = 0.15  # of the mean time between two ends
_IN_TURN_SHARE: Final = 0.7
_NEARLY_ALL: Final = 0.9


class _Blame(Enum):
    """Who is blamed if a hypothesis about slow gaps wins."""

    CALLEE = auto()  # that of the slow calls
    INSTANCE = auto()  # the one whose number is the hypothesis's key
    SERVICE = auto()  # likewise


class _Family(NamedTuple):
    """Hypotheses of one sort. Each array is by cell; the cells with one key are a hypothesis."""

    keys: Sequence[Int32]
    blames: _Blame


def find_time_changes(split: Split) -> Iterator[Change]:
    """Yield the places whose own time rose, and then those whose gaps did."""
    scene = split.scene
    is_call = scene.answer >= 0
    awaited = is_call & ~scene.is_message[scene.answer]
    # The time of a call without an answer may be its callee's, so it is left to `failures`.
    is_own = ~awaited & ~scene.is_missed
    yield from _find_slow_work(split, rows_where(split.is_compared & is_own))
    yield from _find_gaps(split, rows_where(split.is_compared & awaited))


def _find_slow_work(split: Split, rows: Int32) -> Iterator[Change]:
    scene = split.scene
    times = Times(split, rows, scene.operation[rows], scene.own_ns[rows])
    for hit in scan_operations(split, rows, times.level, LEVELS, times.matters):
        bad, excess = rows[times.affected(hit)], times.excess(hit)
        operation = find_dominant(scene.operation[bad], excess)
        name = scene.operations.name(operation) if operation >= 0 else ""
        is_queue = operation >= 0 and not scene.is_entry[bad].any()
        is_queue = is_queue and _is_waiting(scene, operation, int(np.median(times.usual[hit.bad])))
        # A span with a failed child may only be pausing between attempts, which `blame` checks.
        is_retrying = bool(np.isin(bad, scene.parent[scene.failed]).mean() > MOST)
        yield Change(
            kind=Kind.QUEUE if is_queue else Kind.OWN_TIME,
            service=int(scene.service[bad[0]]),
            instance=find_only(scene.instance[rows[times.during(hit)]]),
            operation=operation,
            text=times.describe(
                hit, f"own time of {name}" if name else "the own time of its operations"
            ),
            surprise=hit.surprise,
            rows=bad,
            peers=rows[hit.members],
            alike=times.find_alike(hit),
            excess_ns=excess,
            waits=is_queue or is_retrying,
            is_growing=times.measure_growth(hit) is not None,
        )


def _is_waiting(scene: Scene, operation: int, usual_ns: int) -> bool:
    """Return whether the operation takes something from a pool, so that its time is a queue.

    SQLAlchemy's span for taking a connection from the pool is named just `connect`.
    """
    label, query = scene.operations[operation], scene.operations.read_query(operation)
    if query and query.tables:
        return False
    is_pooled = query is not None and usual_ns < _POOLED_NS_MAX and _CONNECTING.match(label)
    return bool(is_pooled or _WAITING.search(label))


def _list_gap_families(scene: Scene, place: Int32, caller: Int32, callee: Int32) -> list[_Family]:
    """Return the sets of calls that can be slow together, given each cell's place and instances.

    Of hypotheses that fit equally well, `scan` takes the earlier. So the callee comes first, and
    an instance comes before its service.
    """
    caller_service, callee_service = map(scene.places.service_of, (caller, callee))
    return [
        _Family([callee], _Blame.CALLEE),  # to an instance
        _Family([callee_service], _Blame.CALLEE),  # to a service
        _Family([number_keys(caller_service, callee_service)], _Blame.CALLEE),  # between services
        _Family([place], _Blame.CALLEE),  # from a service to an operation
        _Family([number_keys(caller, callee)], _Blame.CALLEE),  # between instances
        _Family([caller, callee], _Blame.INSTANCE),  # to and from an instance
        _Family([caller], _Blame.INSTANCE),  # from an instance
        _Family([caller_service, callee_service], _Blame.SERVICE),  # to and from a service
        _Family([caller_service], _Blame.SERVICE),  # from a service
    ]


def _find_gaps(split: Split, rows: Int32) -> Iterator[Change]:
    """Yield a change for each set of these calls whose gaps rose, at the end that is to blame.

    `answer`, `caller`, `callee` and `place` are aligned with `rows`, which a hit's arrays index.
    """
    scene = split.scene
    answer = scene.answer[rows]
    caller, callee = scene.instance[rows], scene.instance[answer]
    # The baseline is that of all instances together, so a new instance has one too.
    place = number_keys(scene.service[rows], scene.callee[rows])
    times = Times(split, rows, place, scene.own_ns[rows])
    cells = Cells(rows, place, caller, callee)
    families = _list_gap_families(scene, cells.place, caller[cells.example], callee[cells.example])
    keys = [family.keys for family in families]
    blamed: list[int] = []  # instances
    for hit in scan(split, cells, times.level, LEVELS, keys, times.matters):
        bad = rows[hit.bad]
        match families[hit.family].blames:
            case _Blame.CALLEE:
                service = int(scene.service[answer[hit.bad[0]]])
                instance = find_only(callee[times.during(hit)])
            case _Blame.INSTANCE:
                service, instance = scene.places.instances[hit.key].service, hit.key
            case _Blame.SERVICE:
                service, instance = hit.key, -1
        # The links of one instance need not be equally slow, and then come as several hits. The
        # later ones go to the instance that is blamed already, and not to their other ends.
        for earlier in blamed:
            touches = (caller[hit.bad] == earlier) | (callee[hit.bad] == earlier)
            if touches.mean() > _NEARLY_ALL:
                service, instance = scene.places.instances[earlier].service, earlier
        if instance >= 0:
            blamed.append(instance)
        arrives = scene.service[answer[hit.bad]] == service
        is_queue = bool(arrives.all()) and waits_before_start(scene, bad)
        direction = "to" if arrives.all() else "to and from" if arrives.any() else "from"
        what = (
            "the wait before it starts on a call"
            if is_queue
            else f"the gap in calls {direction} it"
        )
        yield Change(
            kind=Kind.QUEUE if is_queue else Kind.GAP,
            service=service,
            instance=instance,
            operation=find_only(scene.callee[bad]) if arrives.all() else -1,
            text=times.describe(hit, what),
            surprise=hit.surprise,
            rows=rows[times.affected(hit)],
            peers=rows[hit.members],
            alike=times.find_alike(hit),
            excess_ns=times.excess(hit),
            waits=True,
            is_growing=times.measure_growth(hit) is not None,
        )


def waits_before_start(scene: Scene, calls: Int32) -> bool:
    """Whether the gaps are a queue before the callee's workers, and not time on the way."""
    return _vary_on_the_way_there(scene, calls) or _start_in_turn(scene, scene.answer[calls])


def _start_in_turn(scene: Scene, answers: Int32) -> bool:
    """Whether most start just when another request of their process ends, more than by chance."""
    instance = np.bincount(scene.instance[answers]).argmax()
    starts = scene.recorded_start[answers[scene.instance[answers] == instance]]
    ends = (scene.recorded_start + scene.duration)[scene.is_entry & (scene.instance == instance)]
    ends = np.sort(ends[(ends >= starts.min()) & (ends <= starts.max())])
    if starts.size < _TURNS_MIN or ends.size < _TURNS_MIN:
        return False
    # In a busy process some request has always just ended, so the allowed lag shrinks with load.
    lag_ns = min(_TURN_NS, _TURN_SHARE * np.ptp(ends) / ends.size)
    since = starts - ends[(np.searchsorted(ends, starts, "right") - 1).clip(0)]
    return bool(((since >= 0) & (since <= lag_ns)).mean() > _IN_TURN_SHARE)


def _vary_on_the_way_there(scene: Scene, calls: Int32) -> bool:
    """Return whether the time before the answer starts varies far more than the time after it.

    A queue delays only the way there. Its length cannot be read from two clocks, but its spread
    can, because a constant offset changes no spread. So only the busiest pair of instances is used.
    """
    answer = scene.answer[calls]
    link = number_keys(scene.instance[calls], scene.instance[answer])
    busiest = link == np.bincount(link).argmax()
    calls, answer = calls[busiest], answer[busiest]
    there = scene.recorded_start[answer] - scene.recorded_start[calls]
    gap = scene.own_ns[calls]
    spread_there, spread_back = (
        np.subtract(*np.quantile(leg - leg[0], (0.9, 0.1))) for leg in (there, gap - there)
    )
    return bool(spread_there > max(5 * spread_back, np.median(gap) / 2))
