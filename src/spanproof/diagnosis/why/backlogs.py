"""Messages that wait longer for their consumer.

Sender and consumer have different clocks, so a wait is measured from the shortest waits between the
same two instances in the same period. A queue that never gets short looks like a clock offset.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change, Split, find_dominant, find_only
from spanproof.diagnosis.why.grading import LEVELS, Times
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scan import Hit, scan_operations
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import find_quantiles
from spanproof.findings.durations import roughly
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.vocabulary.otlp import SpanKind

_LEVELS: Final = [level._replace(traces_min=5) for level in LEVELS]  # waits come in bursts
_SPREAD_MIN: Final = 0.1
_HARMLESS_NS: Final = 500_000_000  # a shorter wait is a note, if it is also short for its consumer
_HARMLESS_RUNS: Final = 5
_LAG_MIN_NS: Final = 10 * 10**9  # of a constant wait, for a note


def find_backlogs(split: Split) -> Iterator[Change]:
    """Yield the consumers whose messages wait longer. A constant lag is only a note."""
    scene = split.scene
    rows, sender = _pair_messages(scene, split.is_compared)
    instance = scene.instance[rows]
    waits = scene.recorded_start[rows] - scene.recorded_start[sender]
    # A link is a pair of instances in one period, and has one clock offset. `least` and `low` are
    # by link; the other arrays are aligned with `rows`.
    link = number_keys(scene.instance[sender], instance, split.side[rows])
    least = np.full(int(link.max(initial=-1)) + 1, np.iinfo(np.int64).max)
    np.minimum.at(least, link, waits)
    waits -= least[link]
    _sizes, (low,) = find_quantiles(link, waits, least.size, (0.1,))
    times = Times(split, rows, scene.operation[rows], (waits - low[link]).clip(0))

    def is_queue(hit: Hit) -> bool:
        return hit.level > 1 and _varies(waits[hit.bad], link[hit.bad])

    for hit in scan_operations(split, rows, times.level, _LEVELS, is_queue):
        bad, peers = rows[hit.bad], rows[hit.members]
        is_short = np.median(times.excess(hit)) < min(
            _HARMLESS_NS, _HARMLESS_RUNS * np.median(scene.duration[split.divide(peers)[0]])
        )
        yield Change(
            kind=Kind.QUEUE,
            service=int(scene.service[bad[0]]),
            instance=find_only(instance[times.during(hit)]),
            operation=find_dominant(scene.operation[bad]),
            text=times.describe(hit, "the wait of its messages"),
            surprise=hit.surprise,
            rows=bad,
            peers=peers,
            alike=times.find_alike(hit),
            excess_ns=times.excess(hit),
            waits=True,
            is_growing=times.measure_growth(hit) is not None,
            is_off_path=True,
            is_note=bool(is_short),
        )
    yield from _note_constant_lags(split, rows, least[link])


def measure_waits(scene: Scene) -> Int64:
    """By row: how much longer a message waited than the fastest between the same instances."""
    rows, sender = _pair_messages(scene, scene.is_work)
    waits, link = (
        np.zeros(len(scene), np.int64),
        number_keys(scene.instance[sender], scene.instance[rows]),
    )
    waits[rows] = scene.recorded_start[rows] - scene.recorded_start[sender]
    least = np.full(int(link.max(initial=-1)) + 1, np.iinfo(np.int64).max)
    np.minimum.at(least, link, waits[rows])
    waits[rows] -= least[link]
    return waits


def _pair_messages(scene: Scene, eligible: Mask) -> tuple[Int32, Int32]:
    """Return the rows of the consumers, and of their senders: the parent, a link, or by id."""
    sender = np.where(scene.kind == SpanKind.CONSUMER, scene.sender, np.int32(-1))
    owner = scene.table.numbers("links", "parent_id")
    if owner.size:
        target = scene.identity.target
        is_sent = (target >= 0) & (scene.kind[owner] == SpanKind.CONSUMER) & scene.is_timed[target]
        sender[owner[is_sent][::-1]] = target[is_sent][::-1]
    sender = np.where(scene.is_message, scene.parent, sender)
    rows = rows_where(eligible & (sender >= 0))
    return rows, sender[rows]


def _varies(waits: Int64, link: Int32) -> bool:
    """A clock that was set makes all later waits of a link equally long. A queue does not."""
    low, middle, high = np.quantile(waits[link == np.bincount(link).argmax()], (0.25, 0.5, 0.75))
    return bool(high - low > _SPREAD_MIN * middle)


def _note_constant_lags(split: Split, rows: Int32, least: Int64) -> Iterator[Change]:
    groups = Groups.by(np.arange(rows.size), split.scene.service[rows])
    for own in map(groups.members, range(len(groups))):
        before, during = (least[own[split.side[rows[own]] == side]] for side in (BEFORE, DURING))
        if before.size and during.size and (lag := int(during.min() - before.max())) > _LAG_MIN_NS:
            yield Change(
                kind=Kind.QUEUE,
                service=int(split.scene.service[rows[own[0]]]),
                text=f"all its messages start {roughly(lag)} later after they were sent, "
                "which is a backlog or a clock offset",
                is_note=True,
            )
