"""Retries that multiply the calls to a service.

They are the cause if they alone keep it overloaded: its calls wait in a queue, and it completes far
more of them than its callers need. Otherwise they spread the harm of whatever makes the calls fail.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.failing import find_retried
from spanproof.calls.requests import Requests
from spanproof.diagnosis.why.changes import (
    DURING,
    MOST,
    SURPRISE_MIN,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.holders import has_shrunk, list_requests
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.table.grouping import Groups, mask_of, rows_where

_ATTEMPTS_MIN: Final = 2.2  # for each call; one retry is no storm
_RISE_MIN: Final = 1.5
_SURPLUS_MIN: Final = 1.5  # of the completed calls to the needed ones
_CORRELATION_MIN: Final = 0.5
_SPANS_MIN: Final = 10
_WEIGHT: Final = 0.2
_CAUSE_ADVICE: Final = (
    "stop the retries until {} has caught up; then allow few attempts, with growing pauses"
)
_EFFECT_ADVICE: Final = (
    "limit the retries first, since they multiply the load, and see what remains"
)


def find_retries(requests: Requests) -> Mask:
    """By row: the attempts after the first."""
    runs = requests.remember(find_retried)
    return mask_of(runs.rows[runs.position > 0], len(requests))


def find_storms(split: Split, changes: list[Change]) -> Iterator[Change]:
    """Yield a change for each pair of services between which the attempts for a call multiplied."""
    scene = split.scene
    is_retry = scene.requests.remember(find_retries)
    if not is_retry.any():
        return
    retried = mask_of(scene.operation[is_retry & split.is_compared], len(scene.operations))
    rows = rows_where(retried[scene.operation] & split.is_compared & scene.requests.is_call)
    callee = np.where(scene.callee[rows] >= 0, scene.callee[rows], scene.operation[rows])
    links = Groups.by(rows, scene.service[rows], scene.service_of_operation[callee])
    for peers in map(links.members, range(len(links))):
        before, during = split.divide(peers)
        was, now = (each.size / max(int((~is_retry[each]).sum()), 1) for each in (before, during))
        counts = (each for own in (before, during) for each in (own[is_retry[own]], own))
        surprise = fisher_surprise(*map(scene.count_traces, counts))
        surprise += SURPRISE_MIN - split.surprise_min(len(links))
        if now >= max(_ATTEMPTS_MIN, _RISE_MIN * was) and surprise >= SURPRISE_MIN:
            yield _describe(split, changes, peers, now, surprise)


def _describe(
    split: Split, changes: list[Change], peers: Int32, attempts: float, surprise: float
) -> Change:
    scene, (before, during) = split.scene, split.divide(peers)
    is_retry, callee = scene.requests.remember(find_retries), int(scene.callee[during].max())
    name = (
        scene.service_name(callee)
        if callee >= 0
        else scene.operations.systems[scene.operation[during[0]]]
    )
    caller = scene.places.services[scene.service[during[0]]]
    text = f"it retries calls to {name}, with {attempts:.1f} attempts for each"
    if split.seconds:
        was, now = (
            own.size / length for own, length in zip((before, during), split.seconds, strict=True)
        )
        text += f"; {name} gets {now:,.1f} calls a second, against {was:,.1f}"
    # With such queues the retries are the cause. Without them, `blame` looks for why calls fail.
    queues = _list_overloads(split, changes, during)
    return Change(
        kind=Kind.CALLS,
        service=int(scene.service[during[0]]),
        instance=find_only(scene.instance[during]),
        operation=find_dominant(scene.operation[during]),
        text=text + (f"; without the retries, {name} would keep up" if queues else ""),
        surprise=surprise,
        rows=during[is_retry[during]],
        peers=peers,
        alike=peers[is_retry[peers]],
        fails=True,
        weight=_WEIGHT,
        waits=not queues,
        explains=tuple(queues),
        spreads=f"{caller} retries, with {attempts:.1f} attempts for each call",
        advice=_CAUSE_ADVICE.format(name) if queues else _EFFECT_ADVICE,
    )


def _list_overloads(split: Split, changes: list[Change], calls: Int32) -> list[Change]:
    """The callee's delays, if all of them are queues that the retries fill."""
    scene, answers = split.scene, split.scene.answer[calls]
    answers = answers[answers >= 0]
    if not answers.size or not _has_room(split, int(scene.service[answers[0]])):
        return []
    delays = [
        change
        for change in changes
        if change.service == scene.service[answers[0]]
        and change.excess_ns.size
        and not change.fails
    ]
    is_queue = all(
        each.kind is Kind.QUEUE or _grows_with_load(split, each, calls) for each in delays
    )
    added_ns = sum(float(change.excess_ns.sum()) for change in delays)
    return delays if is_queue and added_ns > MOST * scene.duration[calls].sum() else []


def _has_room(split: Split, service: int) -> bool:
    """Whether it has its workers still, and completes far more calls than the first attempts."""
    scene = split.scene
    entries = rows_where(split.is_compared & scene.is_answer & (scene.service == service))
    calls = rows_where(split.is_compared & (split.side == DURING) & (scene.callee >= 0))
    calls = calls[scene.service_of_operation[scene.callee[calls]] == service]
    first = calls[~scene.requests.remember(find_retries)[calls]]
    done = split.divide(entries[~scene.failed[entries]])[1]
    if min(first.size, done.size) < _SPANS_MIN:
        return False
    needed = first.size / (np.ptp(scene.start[first]) + 1)
    completed = done.size / (np.ptp(scene.recorded_start[done] + scene.duration[done]) + 1)
    is_smaller = has_shrunk(split, list_requests(split, entries), scene.instance[done])
    return bool(completed >= _SURPLUS_MIN * needed) and not is_smaller


def _grows_with_load(split: Split, change: Change, calls: Int32) -> bool:
    """Whether its spans take the longer, the more the callee still has to do when they start."""
    scene, rows = split.scene, split.divide(change.peers)[1]
    answers = scene.answer[calls][scene.answer[calls] >= 0]
    instance = np.bincount(scene.instance[answers]).argmax()
    rows, answers = (each[scene.instance[each] == instance] for each in (rows, answers))
    start = scene.recorded_start[answers]
    end = start + scene.duration[answers]
    if rows.size < _SPANS_MIN:
        return False
    n_begun, n_ended = (
        np.searchsorted(np.sort(times), scene.recorded_start[rows]) for times in (start, end)
    )
    n_open, times = n_begun - n_ended, scene.own_ns[rows]
    return bool(
        np.ptp(n_open) and np.ptp(times) and np.corrcoef(n_open, times)[0, 1] >= _CORRELATION_MIN
    )
