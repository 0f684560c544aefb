"""A second pass over the index, for the traces of one endpoint and a sample of its requests."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

import numpy as np

from spanproof.arrays import Int64, Mask, distinct, is_in
from spanproof.page.endpoints import SAMPLED_MAX
from spanproof.serve.query.periods import Part
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.views.services.counts import Count
from spanproof.serve.views.services.groups import Example, Group, GroupCounter
from spanproof.serve.views.services.survey import Homes
from spanproof.table.hashes import hash_columns

_REQUEST: Final = np.dtype([("rank", "<i8"), ("trace", "V16"), ("span", "<i8"), ("size", "<i4")])


class _Found(NamedTuple):
    """Of a part: the hashes of the traces with such a request, and the first requests by rank."""

    traces: Int64
    sample: np.ndarray


class RequestFinder:
    """Remembers what it found of the last endpoint in each kept home. Not thread-safe."""

    def __init__(self) -> None:
        self._keys: list[int] = []
        self._found: WeakKeyDictionary[Count, list[_Found]] = WeakKeyDictionary()

    def find(
        self, homes: Homes, groups: Sequence[Group], traces: KeySet
    ) -> tuple[list[Example], Mask]:
        """(requests that were chosen by their ids; by `traces`, whether it has any request)."""
        sample, is_reached = np.zeros(0, _REQUEST), np.zeros(len(traces), np.bool_)
        for found in self._read(homes, sorted(group.key for group in groups)):
            number = traces.find(found.traces)
            is_reached[number[number >= 0]] = True
            sample = np.append(sample, found.sample)
            sample = sample[np.argsort(sample["rank"], kind="stable")[:SAMPLED_MAX]]
        return [Example(*example) for _rank, *example in sample.tolist()], is_reached

    def _read(self, homes: Homes, keys: list[int]) -> Iterator[_Found]:
        if keys != self._keys:
            self._keys, self._found = keys, WeakKeyDictionary()
        missing, counter = {}, GroupCounter(*homes.period)
        for home in homes.spans.homes:
            if (count := homes.find_count(home)) and count in self._found:
                yield from self._found[count]
            else:
                missing[home] = count
        for count, parts in zip(missing.values(), homes.read_parts(missing), strict=True):
            found = [_find(part, is_in(key, np.array(keys)), counter) for part, key in parts]
            if count:
                self._found[count] = found
            yield from found


def _find(part: Part, is_own: Mask, counter: GroupCounter) -> _Found:
    rows, size = np.flatnonzero(is_own), counter.choose(part)
    rows = rows[size[part.trace[rows]] > 0]
    trace = part.trace[rows]
    hashes = hash_traces(part.trace_ids[trace])
    rank = hash_columns(hashes, part.span_id[rows])
    best = np.argsort(rank)[:SAMPLED_MAX]
    sample = np.empty(best.size, _REQUEST)
    sample["rank"], sample["trace"] = rank[best], part.trace_ids[trace[best]].view("V16")
    sample["span"], sample["size"] = part.span_id[rows[best]], size[trace[best]]
    return _Found(distinct(hashes), sample)
