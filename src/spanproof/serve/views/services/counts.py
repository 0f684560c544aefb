"""What is counted of the traces of one home, in few enough bytes to keep it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, is_in
from spanproof.kernels import span_groups as k
from spanproof.page.queries import list_askers
from spanproof.serve.query.columns import NO_PARENT, SpanColumns
from spanproof.serve.query.periods import Part
from spanproof.serve.views.services.durations import N_BUCKETS
from spanproof.serve.views.services.groups import GroupCounter
from spanproof.serve.views.services.links import WAITING, count_links, find_targets, list_links
from spanproof.serve.views.services.operations import OperationTable
from spanproof.serve.views.services.sample import TraceSample

_MILLISECOND_NS: Final = 10**6


class Packed:
    """An array, compressed. The first bytes of all items come first, since they are alike."""

    def __init__(self, items: np.ndarray) -> None:
        self._dtype, self._size = items.dtype, items.size
        planes = items.view(np.uint8).reshape(items.size, items.itemsize).T
        self.data: bytes = pa.compress(planes.tobytes(), "zstd", asbytes=True)

    def unpack(self) -> np.ndarray:
        width = self._dtype.itemsize
        data = pa.decompress(self.data, self._size * width, "zstd", asbytes=True)
        items = np.empty((self._size, width), np.uint8)
        items.T[:] = np.frombuffer(data, np.uint8).reshape(width, self._size)
        return items.reshape(-1).view(self._dtype)


@dataclass(frozen=True, eq=False, kw_only=True)
class Count:
    """Of the traces that began in a period. Its groups are numbered from 0.

    - `groups`, `cells`: see `GroupCounter.list_groups`.
    - `requests`: the start in milliseconds and the bucket of each, group after group.
    - `links`, `waiting_links`: those whose target the home's last file has, and the others.
    - `runs`: of a `TraceSample`.
    """

    groups: Packed
    cells: Packed
    requests: Packed
    links: Packed
    waiting_links: Packed
    runs: Packed
    period_ns: tuple[int, ...]
    n_traces: int
    n_rootless: int

    @property
    def n_bytes(self) -> int:
        return sum(len(one.data) for one in vars(self).values() if isinstance(one, Packed))

    def list_requests(self, keys: Int64) -> tuple[Int64, Int64, Int64]:
        """Of the groups with these keys: (the key, the start in milliseconds, the bucket)."""
        groups = self.groups.unpack()
        groups = groups[groups["key"] & k.IS_REQUEST != 0]
        is_wanted = is_in(groups["key"], keys)
        requests = np.zeros(0, np.int64)
        if is_wanted.any():
            requests = self.requests.unpack()[np.repeat(is_wanted, groups["n"])]
        key = np.repeat(groups["key"][is_wanted], groups["n"][is_wanted])
        return key, requests // N_BUCKETS, requests % N_BUCKETS


def count_parts(
    parts: Sequence[tuple[Part, Int64]],
    table: OperationTable,
    period: tuple[int, int],
    targets: Sequence[SpanColumns],
) -> Count:
    """The parts come with their keys. Links are followed into the files `targets`.

    Raises LimitError, OSError. O(spans).
    """
    counter, sample, n_traces, n_rootless = GroupCounter(*period), TraceSample(), 0, 0
    links, requests = [np.zeros(0, WAITING)], [np.zeros((2, 0), np.int64)]
    asking = [np.zeros(0, np.int32)]  # for each query, the group of its request
    for part, key in parts:
        counted = counter.add(part, key)
        links.append(list_links(part, counted, table))
        sample.add(part.trace_ids, counted.size)
        is_request = (key & k.IS_REQUEST).astype(np.bool_) & (counted.group >= 0)
        askers = list_askers(part.parent, table.is_query.take(part.operation), is_request)
        asking.append(counted.group[askers])
        rows = np.flatnonzero(is_request)
        start_ms = (part.start[rows].view(np.uint64) // _MILLISECOND_NS).view(np.int64)
        requests.append(
            np.stack([counted.group[rows], start_ms * N_BUCKETS + counted.bucket[rows]])
        )
        is_chosen = counted.size > 0
        n_traces += int(np.count_nonzero(is_chosen))
        is_chosen[part.trace[np.flatnonzero(part.parent == NO_PARENT)]] = False
        n_rootless += int(np.count_nonzero(is_chosen))
    groups, cells = counter.list_groups()
    groups["queries"] = np.bincount(np.concatenate(asking), minlength=groups.size)
    group, request = np.concatenate(requests, axis=1)
    order = np.argsort(group.astype(np.min_scalar_type(groups.size)), kind="stable")  # by radix
    waiting = np.concatenate(links)
    target = find_targets(waiting, table, targets)
    return Count(
        groups=Packed(groups),
        cells=Packed(cells),
        requests=Packed(request[order]),
        links=Packed(count_links(waiting[target >= 0], target[target >= 0], table)),
        waiting_links=Packed(waiting[target < 0]),
        runs=Packed(sample.runs),
        period_ns=counter.period_ns,
        n_traces=n_traces,
        n_rootless=n_rootless,
    )
