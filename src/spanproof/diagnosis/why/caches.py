"""A cache whose hit rate fell.

A read that its request follows with a write is a miss, if such requests also do more work than the
others. Keys are mostly hidden, so a write that a release has added looks the same otherwise.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.diagnosis.why.changes import (
    MOST,
    SURPRISE_MIN,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.table.grouping import Groups, rows_where
from spanproof.vocabulary.otlp import SpanKind

_CACHE: Final = re.compile(r"redis|valkey|memcache|hazelcast|geode|coherence|intersystems_cache")
_READ: Final = re.compile(r"(?:[HM]|HM)?GET(?:S|ALL|EX|_MANY|_MULTI)?")
_WRITE: Final = re.compile(r"(?:[HMP]|HM)?SET(?:EX|NX|_MANY|_MULTI)?|ADD")
_RISE_MIN: Final = 0.3  # of the reads; less only explains calls that were found to appear
_RATIO_MIN: Final = 2.0
_WEIGHT: Final = 0.2
_ADVICE: Final = (
    "find out why {} loses its entries: a flush, a restart, evictions, a shorter time to live or "
    "changed keys"
)


def find_cache_misses(split: Split, changes: list[Change]) -> Iterator[Change]:
    """The changes, with the misses of a cache in place of the calls that those add."""
    scene = split.scene
    reads, filled_ns = _find_reads(split)
    is_miss = filled_ns > 0
    groups = Groups.by(np.arange(reads.size), scene.service[reads])
    for places in map(groups.members, range(len(groups))):
        (before, during), misses = split.divide(reads[places]), reads[places][is_miss[places]]
        was, now = split.divide(misses)
        if not before.size or not now.size:
            continue
        share_before, share = was.size / before.size, now.size / during.size
        surprise = fisher_surprise(*map(scene.count_traces, (was, before, now, during)))
        surprise += SURPRISE_MIN - split.surprise_min(len(groups))
        entries = np.unique(scene.entry[now]).astype(np.int32)
        added_calls = [
            change
            for change in changes
            if change.target >= 0 and np.isin(scene.entry[change.rows], entries).mean() > MOST
        ]
        is_large = share - share_before >= _RISE_MIN
        is_large |= bool(added_calls) and share >= _RATIO_MIN * share_before
        hits = scene.entry[np.setdiff1d(before, was)]
        if not is_large or surprise < SURPRISE_MIN or not _do_more_work(split, entries, hits):
            continue
        changes = [change for change in changes if change not in added_calls]
        system = scene.operations.systems[scene.operation[now[0]]]
        peers = np.unique(scene.entry[reads[places]]).astype(np.int32)
        usual = np.median(scene.duration[split.divide(peers)[0]]).astype(np.int64)
        filling_ns = np.zeros(len(scene), np.int64)
        np.maximum.at(filling_ns, scene.entry[reads], filled_ns)
        yield Change(
            kind=Kind.CALLS,
            service=int(scene.service[now[0]]),
            instance=find_only(scene.instance[now]),
            operation=find_dominant(scene.operation[entries]),
            text=f"the hit rate of its cache in {system} fell from {100 - 100 * share_before:.0f} %"
            f" to {100 - 100 * share:.0f} %: {now.size:,} of {during.size:,} reads miss",
            surprise=surprise,
            rows=entries,
            peers=peers,
            alike=scene.entry[misses],
            excess_ns=(scene.duration[entries] - usual).clip(0, filling_ns[entries]),
            weight=_WEIGHT,
            target=next((each.target for each in added_calls), int(scene.operation[now[0]])),
            advice=_ADVICE.format(system),
        )
    yield from changes


def _do_more_work(split: Split, misses: Int32, hits: Int32) -> bool:
    """Whether the first requests make more calls to other systems, or work longer themselves."""
    scene = split.scene
    is_cache = np.array([bool(_CACHE.search(system)) for system in scene.operations.systems])
    calls = (scene.kind == SpanKind.CLIENT) & ~is_cache[scene.operation]
    n_calls = np.bincount(scene.entry[calls], minlength=len(scene))
    return bool(hits.size) and bool(
        n_calls[misses].mean() >= n_calls[hits].mean() + MOST
        or np.median(scene.own_ns[misses]) >= _RATIO_MIN * np.median(scene.own_ns[hits])
    )


def _find_reads(split: Split) -> tuple[Int32, Int64]:
    """Return the cache reads that did not fail, and for each the time taken to fill the cache.

    That runs from the read's end to the end of its request's last write. It is 0 for a hit.
    """
    scene = split.scene
    is_read, is_write = np.zeros((2, len(scene.operations)), np.bool_)
    for operation, system in enumerate(scene.operations.systems):
        if _CACHE.search(system) and (query := scene.operations.read_query(operation)):
            is_read[operation] = bool(_READ.fullmatch(query.verb))
            is_write[operation] = bool(_WRITE.fullmatch(query.verb))
    if not is_write.any():
        return np.zeros(0, np.int32), np.zeros(0, np.int64)
    reads = rows_where(is_read[scene.operation] & split.is_compared & ~scene.failed)
    writes = rows_where(is_write[scene.operation] & split.is_compared)
    last_write = np.zeros(len(scene), np.int64)
    end = scene.recorded_start + scene.duration
    np.maximum.at(last_write, scene.entry[writes], end[writes])
    return reads, (last_write[scene.entry[reads]] - end[reads]).clip(0)
