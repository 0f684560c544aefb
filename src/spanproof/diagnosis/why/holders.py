"""Which requests hold a pool, the workers or the consumers of a process while others wait.

A *holder* is an operation that holds the resource in most of the waiting time, and for much longer
than before, because it runs more often or takes longer. It explains the waits. If it takes longer,
`blame` looks below it for the reason. Waits and holds of one process have one clock.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST, Change, Split, find_only
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.overlaps import Stretches, Waits
from spanproof.diagnosis.why.slots import Slots, find_slots
from spanproof.diagnosis.why.timing import waits_before_start
from spanproof.findings.durations import plural, roughly
from spanproof.table.grouping import Groups, rows_where
from spanproof.vocabulary.otlp import SpanKind

_WAITS_MIN: Final = 4
_COVER_MIN: Final = 0.6  # of the waiting time
_GROWTH_MIN: Final = 1.8  # of the time that it holds the resource, for each other request
_OTHERS_MIN: Final = 0.1  # of the requests, to serve as the measure of the traffic
_BASELINE_MIN: Final = 3  # holds, for their usual length
_MARGIN: Final = 0.15  # of a wait, at either end
_RELEASED_MIN: Final = 0.3  # of the waits


class Resource(NamedTuple):
    """Words for it, and what to do about a holder that runs more often, or takes longer."""

    holding: str
    if_more: str
    if_longer: str


class Holds(NamedTuple):
    """The times for which a resource is held in both periods; `owner` has each holder's entry."""

    owner: Int32
    stretches: Stretches


_POOL: Final = Resource(
    "holds the connections of the pool",
    "limit how many of these requests run at once, or give them a pool of their own",
    "return the connection to the pool before the slow step",
)
_OTHER: Final = Resource(
    "holds the lock or slot of {}",
    "limit how many of these requests run at once",
    "release it before the slow step",
)
_WORKERS: Final = Resource(
    "occupies the workers or the event loop",
    "limit the rate of these requests, or serve them from other workers",
    "keep slow work off the event loop and the shared workers, or give it a timeout",
)
_CONSUMERS: Final = Resource(
    "occupies the consumers",
    "send these tasks to a queue of their own, or at a lower rate",
    "add consumers, or move these tasks to a queue of their own",
)
_STALL_ADVICE: Final = (
    "look for what stops the whole process: code without a span on its event loop, such as a "
    "timer, garbage collection, or a CPU limit"
)


def find_holders(split: Split, changes: list[Change]) -> Iterator[Change]:
    """The changes, with the holder of each queue. A queue without one may be a stalled process."""
    claimed = {effect for change in changes for effect in change.explains}
    for change in changes:
        is_plain = change.kind is Kind.OWN_TIME and not change.advice and change not in claimed
        if is_plain and change.excess_ns.size and (slots := find_slots(split, change)):
            yield from _explain_slots(split, change, slots)
            continue
        if change.is_note or (queue := _read_queue(split, change)) is None:
            yield change
            continue
        waits, holds, resource = queue
        # A pool that became smaller is the cause itself, whoever holds it.
        if has_shrunk(split, holds, waits.stretches.resource):
            yield change
            continue
        holder = find_holder(split, waits, holds, resource)
        can_see_stalls = resource is _WORKERS and split.share == 1  # a sample is often still
        n_still = _count_stalls(split, waits) if can_see_stalls else 0
        if n_still and not holder:
            # Requests that stand still with the process are open too, but wait for a call.
            holder = find_holder(split, waits, _list_own_work(split, change.service), resource)
        if holder:
            frozen = [each for each in changes if n_still and _is_frozen(split, each, holder)]
            instance = max(holder.instance, change.instance)
            yield from (change, replace(holder, instance=instance, explains=(change, *frozen)))
        elif n_still:
            text = f"{change.text}; in {n_still:,} of these waits the process stands still"
            yield replace(change, text=text, advice=_STALL_ADVICE)
        else:
            yield change


def _explain_slots(split: Split, change: Change, slots: Slots) -> Iterator[Change]:
    """Yield the change as a queue, and its holder unless the limit itself fell."""
    k, is_before = slots.size, split.side[slots.holders] == BEFORE
    n_before = slots.holds.take(is_before).count_peak()
    # Recorded holds can overlap for a moment, so the peak of the second period may exceed k.
    has_fallen = n_before > max(k, slots.holds.take(~is_before).count_peak())
    earlier = f", against up to {n_before:,} before" * has_fallen
    limit = f"the limit of {k:,} (a semaphore, a pool or a setting), and raise it"
    queue = replace(
        change,
        kind=Kind.QUEUE,
        text=f"requests wait for a slot, and run {k:,} at a time{earlier}; {change.text}",
        waits=not has_fallen,
        advice=f"find {limit if k > 1 else 'the lock or single slot, and hold it for less time'}",
    )
    yield queue
    resource = _OTHER._replace(holding=f"holds the {plural(k, 'slot')}")
    holds = Holds(slots.holders, slots.holds)
    if not has_fallen and (holder := find_holder(split, Waits(slots.waits), holds, resource)):
        yield replace(holder, explains=(queue,))


def _read_queue(split: Split, change: Change) -> tuple[Waits, Holds, Resource] | None:
    """Return the waits of a change, the holds that may cause them, and the resource; or None.

    A wait is as long as the time that was added, and ends when the request gets the resource.
    """
    scene, rows, excess = split.scene, change.rows, change.excess_ns
    if change.kind not in (Kind.QUEUE, Kind.GAP) or change.surprise is None:
        return None
    is_here = (scene.service == change.service) & scene.is_timed & (split.side >= 0)
    is_consumer = scene.is_message | (scene.kind == SpanKind.CONSUMER)
    if change.is_off_path:  # messages wait for a consumer
        end, resource = scene.recorded_start[rows], _CONSUMERS
        holds = list_requests(split, rows_where(is_here & scene.is_entry & is_consumer))
    elif (scene.answer[rows] >= 0).all():  # calls wait for a worker of their callee
        arrives = scene.service[scene.answer[rows]] == change.service
        if arrives.sum() < _WAITS_MIN or not waits_before_start(scene, rows[arrives]):
            return None
        rows, excess = scene.answer[rows[arrives]], excess[arrives]
        end, resource = scene.recorded_start[rows], _WORKERS
        is_served = scene.is_entry & ~is_consumer & (scene.kind != SpanKind.CLIENT)
        holds = list_requests(split, rows_where(is_here & is_served & scene.is_work))
    elif change.kind is Kind.QUEUE:  # the spans themselves are the waits, as for a connection
        end = scene.recorded_start[rows] + scene.duration[rows]
        name = scene.operations.name(change.operation)
        is_pool = "connect" in name.lower() or "pool" in name.lower()
        resource = _POOL if is_pool else _OTHER._replace(holding=_OTHER.holding.format(name))
        holds = _list_loans(split, rows_where(is_here & (scene.operation == change.operation)))
    else:
        return None
    if rows.size < _WAITS_MIN:
        return None
    return Waits(Stretches(scene.instance[rows], end - excess, end)), holds, resource


def list_stretches(split: Split, rows: Int32) -> Stretches:
    """Each span, with its instance as the resource."""
    scene, start = split.scene, split.scene.recorded_start[rows]
    return Stretches(scene.instance[rows], start, start + scene.duration[rows])


def list_requests(split: Split, entries: Int32) -> Holds:
    return Holds(entries, list_stretches(split, entries))


def _list_own_work(split: Split, service: int) -> Holds:
    """The own time of each span but the calls, as if it all lay at the span's start."""
    scene = split.scene
    is_work = split.is_compared & (scene.service == service) & (scene.kind != SpanKind.CLIENT)
    rows = rows_where(is_work)
    stretches = list_stretches(split, rows)
    return Holds(scene.entry[rows], stretches._replace(end=stretches.start + scene.own_ns[rows]))


def _is_frozen(split: Split, change: Change, holder: Change) -> bool:
    """Whether its spans are other requests', and slow while the holder blocks their process."""
    scene, rows = split.scene, change.rows
    if change.service != holder.service or not change.excess_ns.size or change.is_off_path:
        return False
    if change.fails or (scene.operation[scene.entry[rows]] == holder.operation).mean() > MOST:
        return False
    cover = Waits(list_stretches(split, rows)).measure_cover(list_stretches(split, holder.rows))
    return cover >= _COVER_MIN


def _list_loans(split: Split, takes: Int32) -> Holds:
    """A request holds what it took until it takes again, or ends."""
    scene, start = split.scene, split.scene.recorded_start
    takes = Groups.by(takes, scene.entry[takes]).sort(start, start, start).rows
    owner, taken = scene.entry[takes], start[takes] + scene.duration[takes]
    is_last = np.append(owner[1:] != owner[:-1], True)
    returned = np.where(is_last, start[owner] + scene.duration[owner], np.roll(start[takes], -1))
    return Holds(owner, Stretches(scene.instance[takes], taken, np.maximum(returned, taken)))


def has_shrunk(split: Split, holds: Holds, instances: Integers) -> bool:
    """Whether fewer hold the resource at once than did before, although others wait for it."""
    is_there, side = np.isin(holds.stretches.resource, instances), split.side[holds.owner]
    before, during = (holds.stretches.take(is_there & (side == each)) for each in (BEFORE, DURING))
    return before.count_peak() > during.count_peak()


def find_holder(split: Split, waits: Waits, holds: Holds, resource: Resource) -> Change | None:
    """The operation that accounts for most of what is held in addition while requests wait."""
    scene, (owner, stretches), n = split.scene, holds, len(split.scene.operations)
    operation, is_during = scene.operation[owner], split.side[owner] == DURING
    lengths = stretches.end - stretches.start
    # The arrays above are by hold, and the next four by operation. `was` and `now` are the time
    # that it holds the resource, divided by the number of all requests in the period.
    was, now = (
        np.bincount(operation[side], lengths[side], n) / n_requests
        for side, n_requests in zip((~is_during, is_during), split.n_requests, strict=True)
    )
    held = np.bincount(operation[is_during], waits.measure_overlaps(stretches.take(is_during)), n)
    # Only the new part of its holding counts, or the busiest operation would always be blamed.
    added = held * (1 - was / now.clip(1)).clip(0)
    best = int(added.argmax())
    cover = waits.measure_cover(stretches.take(is_during & (operation == best)))
    if cover < _COVER_MIN or added[best] <= MOST * added.sum():
        return None
    peers = rows_where(
        scene.is_entry & scene.is_timed & (split.side >= 0) & (scene.operation == best)
    )
    before, during = split.divide(peers)
    held_before, held_now = (
        lengths[side & (operation == best)].sum() / max(own.size, 1)
        for side, own in ((~is_during, before), (is_during, during))
    )
    # Its growth has two factors. If it mainly runs more often, it is the cause. If it mainly holds
    # for longer, `blame` looks for what slows it.
    more = during.size / max(before.size, 1) / _measure_traffic(split, before, during)
    longer = held_now / max(held_before, 1)
    is_more = before.size < _BASELINE_MIN or more >= longer
    if before.size and more * longer < _GROWTH_MIN:
        return None
    if is_more:
        why = f"it runs {plural(during.size, 'time')}, against {before.size:,}"
    else:
        why = f"each run does so for {roughly(int(held_now))}, against {roughly(int(held_before))}"
    holding = f"{scene.operations.name(best)} {resource.holding}"
    return Change(
        kind=Kind.QUEUE,
        service=int(scene.service_of_operation[best]),
        instance=find_only(scene.instance[during]),
        operation=best,
        text=f"{holding} in {100 * cover:.0f} % of the time that others wait; {why}",
        rows=during,
        peers=peers,
        held_ns=0 if is_more else int(held_now - held_before),
        waits=not is_more,
        spreads=holding,
        advice=resource.if_more if is_more else resource.if_longer,
    )


def _measure_traffic(split: Split, *holders: Int32) -> float:
    """The factor by which the other requests grew in number; if they are few, all requests."""
    every = np.array(split.n_requests)
    others = every - [split.scene.count_traces(rows) for rows in holders]
    before, during = others if (others >= _OTHERS_MIN * every).all() else every
    return float(during / before)


def _count_stalls(split: Split, waits: Waits) -> int:
    """The waits in which no span of the process starts or ends, if that is usual; else 0."""
    scene, rows = split.scene, rows_where(split.scene.is_timed & (split.side == DURING))
    rows = rows[np.isin(scene.instance[rows], waits.stretches.resource)]
    start = scene.recorded_start[rows]
    ticks = np.append(start, start + scene.duration[rows])
    is_still = waits.count_within(np.tile(scene.instance[rows], 2), ticks, _MARGIN) == 0
    is_usual = is_still.mean() >= _COVER_MIN and waits.find_released().mean() >= _RELEASED_MIN
    return int(is_still.sum()) if is_usual else 0
