"""Where time was added: in a span's own time, between a call and its answer, or in a queue."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.diagnosis.why.changes import (
    BEFORE,
    DURING,
    MOST,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scan import Cells, Hit, Level, scan, scan_operations
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import find_quantiles
from spanproof.findings.durations import plural, roughly
from spanproof.table.grouping import number_keys, rows_where

# A span is slow at a level if it exceeds the baseline's 90th percentile by the level's factor.
_FACTORS: Final = (1, 2, 5, 20, 100)
_LEVELS: Final = (
    Level(0.3, baseline_min=20),
    Level(0.1, baseline_min=3),
    Level(0.04),
    Level(0.008),
    Level(0.002),
)
_BACKLOG_LEVELS: Final = [level._replace(traces_min=5) for level in _LEVELS]  # waits come in bursts
_SHIFT_MIN: Final = 1.2  # times the median, at the first level
_SPREAD_MAX: Final = 3
_SPREAD_MIN: Final = 0.1
_JITTER_NS: Final = 1_000_000  # what scheduling adds to any span
_JITTER_SHARE: Final = 0.05  # the same for fast systems, of the median request
_WAITING: Final = re.compile(r"acquire|get.?connection|\bpool\b|semaphore", re.IGNORECASE)
_SMALL_SHARE: Final = 0.1  # of a request's time
_COMMON_FACTOR: Final = 2.0
_LARGE_FACTOR: Final = 6.0


class _Times(NamedTuple):
    """By scanned row."""

    rows: Int32
    values: Int64
    usual: Int64
    level: Integers


def find_time_changes(split: Split) -> Iterator[Change]:
    scene = split.scene
    is_call = scene.answer >= 0
    awaited = is_call & ~scene.is_message[scene.answer]
    # The time of a call without an answer is its callee's, and that of a failure may be a timeout.
    is_own = ~awaited & (is_call | (scene.callee < 0))
    yield from _find_slow_work(split, rows_where(split.is_compared & is_own))
    yield from _find_gaps(split, rows_where(split.is_compared & awaited))
    yield from _find_backlogs(split, rows_where(split.is_compared & scene.is_message))


def _grade(split: Split, rows: Int32, place: Int32, values: Int64) -> _Times:
    before = split.side[rows] == BEFORE
    n_places = int(place.max(initial=-1)) + 1
    _sizes, (median, high) = find_quantiles(place[before], values[before], n_places, (0.5, 0.9))
    requests = split.usual_request_ns[split.requests(BEFORE)]
    jitter = min(_JITTER_NS, _JITTER_SHARE * np.median(requests) if requests.size else 0)
    # One pause in a small baseline would hide a shift of all spans. It counts in the rates instead.
    high = np.maximum(np.minimum(high, _SPREAD_MAX * median), high / 10)
    lowest = np.maximum(high, _SHIFT_MIN * median) + jitter / 2
    level = (values > lowest[place]).astype(np.int8)
    slow = np.flatnonzero(level)
    ratio = values[slow] / (high + jitter).clip(1)[place[slow]]
    level[slow] = np.searchsorted(_FACTORS[1:], ratio) + 1
    return _Times(rows, values, median[place], level)


def _find_slow_work(split: Split, rows: Int32) -> Iterator[Change]:
    scene = split.scene
    operation, instance = scene.operation[rows], scene.instance[rows]
    times = _grade(split, rows, operation, scene.own_ns[rows])
    for hit in scan_operations(split, rows, times.level, _LEVELS):
        if _matters(split, times, hit):
            bad, excess = rows[hit.bad], (times.values - times.usual)[hit.bad]
            during = hit.members[split.side[rows[hit.members]] == DURING]
            named = find_dominant(scene.operation[bad], excess)
            what = f"own time of {scene.operations[named]}" if named >= 0 else "own time"
            is_queue = named >= 0 and bool(_WAITING.search(scene.operations[named]))
            is_queue &= not scene.is_entry[bad].any()
            is_retrying = bool(np.isin(bad, scene.parent[scene.failed]).mean() > MOST)
            yield Change(
                kind=Kind.QUEUE if is_queue else Kind.OWN_TIME,
                service=int(scene.service[bad[0]]),
                instance=find_only(instance[during]),
                operation=named,
                text=_describe(split, times, hit, what),
                surprise=hit.surprise,
                rows=bad,
                peers=rows[hit.members],
                excess_ns=excess,
                waits=is_queue or is_retrying,
            )


def _find_gaps(split: Split, rows: Int32) -> Iterator[Change]:
    """A slow link has two ends. The one whose other links are slow too is blamed, or the callee."""
    scene = split.scene
    answer = scene.answer[rows]
    caller, callee = scene.instance[rows], scene.instance[answer]
    place = number_keys(scene.service[rows], scene.callee[rows])
    times = _grade(split, rows, place, scene.own_ns[rows])
    cells = Cells(rows, place, caller, callee)
    ends = caller[cells.example], callee[cells.example]
    services = [scene.places.service_of(end) for end in ends]
    inward = [
        [ends[1]],
        [services[1]],
        [number_keys(*services)],
        [cells.place],
        [number_keys(*ends)],
    ]
    of_instance, of_service = [ends, [ends[0]]], [services, [services[0]]]
    blamed: list[int] = []
    for hit in scan(split, cells, times.level, _LEVELS, [*inward, *of_instance, *of_service]):
        if not _matters(split, times, hit):
            continue
        bad = rows[hit.bad]
        during = hit.members[split.side[rows[hit.members]] == DURING]
        service, instance = int(scene.service[answer[hit.bad[0]]]), find_only(callee[during])
        if hit.family >= len(inward) + len(of_instance):
            service, instance = hit.key, -1
        elif hit.family >= len(inward):
            service, instance = scene.places.instances[hit.key].service, hit.key
        for earlier in blamed:  # its other links need not be equally slow
            if ((caller[hit.bad] == earlier) | (callee[hit.bad] == earlier)).mean() > 0.9:
                service, instance = scene.places.instances[earlier].service, earlier
        if instance >= 0:
            blamed.append(instance)
        excess = (times.values - times.usual)[hit.bad]
        arrives = scene.service[answer[hit.bad]] == service
        is_queue = bool(arrives.all()) and _waits_before_start(scene, bad)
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
            text=_describe(split, times, hit, what),
            surprise=hit.surprise,
            rows=bad,
            peers=rows[hit.members],
            excess_ns=excess,
            waits=True,
        )


def _waits_before_start(scene: Scene, calls: Int32) -> bool:
    """Whether the gaps vary widely, and only on the way there. An offset changes no spread."""
    answer = scene.answer[calls]
    link = number_keys(scene.instance[calls], scene.instance[answer])
    busiest = link == np.bincount(link).argmax()
    calls, answer = calls[busiest], answer[busiest]
    there = scene.recorded_start[answer] - scene.recorded_start[calls]
    gap = scene.own_ns[calls]
    spreads = [np.subtract(*np.quantile(leg - leg[0], (0.9, 0.1))) for leg in (there, gap - there)]
    return bool(spreads[0] > max(5 * spreads[1], np.median(gap) / 2))


def _find_backlogs(split: Split, rows: Int32) -> Iterator[Change]:
    """Between two clocks, a message's wait is measured from the shortest waits of its period."""
    scene = split.scene
    sender, instance = scene.parent[rows], scene.instance[rows]
    waits = scene.recorded_start[rows] - scene.recorded_start[sender]
    link = number_keys(scene.instance[sender], instance, split.side[rows])
    least = np.full(int(link.max(initial=-1)) + 1, np.iinfo(np.int64).max)
    np.minimum.at(least, link, waits)
    waits -= least[link]
    _sizes, (low,) = find_quantiles(link, waits, least.size, (0.1,))
    times = _grade(split, rows, scene.operation[rows], (waits - low[link]).clip(0))
    for hit in scan_operations(split, rows, times.level, _BACKLOG_LEVELS):
        if hit.level > 1 and _varies(waits[hit.bad], link[hit.bad]):
            bad = rows[hit.bad]
            during = hit.members[split.side[rows[hit.members]] == DURING]
            yield Change(
                kind=Kind.QUEUE,
                service=int(scene.service[bad[0]]),
                instance=find_only(instance[during]),
                operation=find_dominant(scene.operation[bad]),
                text=_describe(split, times, hit, "the wait of its messages"),
                surprise=hit.surprise,
                rows=bad,
                peers=rows[hit.members],
                excess_ns=(times.values - times.usual)[hit.bad],
                waits=True,
            )


def _varies(waits: Int64, link: Int32) -> bool:
    """A clock that was set makes all later waits of a link equally long. A queue does not."""
    low, middle, high = np.quantile(waits[link == np.bincount(link).argmax()], (0.25, 0.5, 0.75))
    return bool(high - low > _SPREAD_MIN * middle)


def _matters(split: Split, times: _Times, hit: Hit) -> bool:
    """A change that costs its requests little must be large for the spans, or common among them."""
    values, usual = times.values[hit.bad], times.usual[hit.bad]
    traces = np.unique(split.scene.trace[times.rows[hit.bad]])
    if (values - usual).sum() >= _SMALL_SHARE * split.usual_request_ns[traces].sum():
        return True
    during = hit.members[split.side[times.rows[hit.members]] == DURING]
    is_common = np.median(times.values[during] / times.usual[during].clip(1)) >= _COMMON_FACTOR
    return bool(is_common or np.median(values / usual.clip(1)) >= _LARGE_FACTOR)


def _describe(split: Split, times: _Times, hit: Hit, what: str) -> str:
    usual, now = (int(np.median(each[hit.bad])) for each in (times.usual, times.values))
    n_spans = np.count_nonzero(split.side[times.rows[hit.members]] == DURING)
    return (
        f"{what} rose from {roughly(usual)} to {roughly(now)} "
        f"in {hit.bad.size:,} of {plural(int(n_spans), 'span')}"
    )
