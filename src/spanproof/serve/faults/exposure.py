"""Which requests of a window could have shown a fault, and how many of them were clean."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from spanproof.arrays import Int64, Integers, Mask, distinct
from spanproof.calls.rates import count_received
from spanproof.calls.routes import name_requests
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.rates import Receiver
from spanproof.recording import Recording
from spanproof.serve.faults.cases import spell_ids
from spanproof.serve.faults.states import Exposure, count_needed
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.hashes import id_words
from spanproof.table.texts import combine_texts

_EXPOSURES_MAX: Final = 20
_ENDPOINTS_MAX: Final = 40  # of an exposure
_NAME_MAX: Final = 300
_FEW_CASES: Final = 3  # fewer do not show when a fault began, so earlier requests count too
_CLIENT_ERROR: Final = 400


class Affected(NamedTuple):
    """A fault's cases, as the rows of the span at fault and of a second span.

    is_by_route  its identity has the route
    is_complete  these are all of its cases; if not, no request of the window counts as clean
    is_witness   these only prove it, so the clean requests of the window do not count either
    is_failure   it makes requests fail, so one that fails for another reason proves nothing
    """

    span: Int64
    other: Int64
    is_by_route: bool
    is_complete: bool
    is_witness: bool
    is_failure: bool


class WindowRequests:
    """The requests of a recording. `positions` has the last record of each trace that counts.

    They are ordered by arrival, and those that arrived together by their start.
    """

    def __init__(self, recording: Recording, positions: Mapping[str, int]) -> None:
        requests = self._requests = recording.requests
        self._trace = requests.identity.trace
        entries = rows_where(requests.local_parent < 0)
        names = combine_texts(
            _name_endpoint, requests.service.take(entries), name_requests(requests, entries)
        )
        self._names: list[str] = names.dictionary.to_pylist()
        self._numbers = {name: number for number, name in enumerate(self._names)}
        self._endpoint = np.full(self._trace.size, -1, np.int32)
        self._endpoint[entries] = names.codes
        attributes = requests.attributes
        self._failed = attributes.failed | (attributes.http_status >= _CLIENT_ERROR)
        ids = id_words(recording.spans, "spans", "trace_id")[entries].view("S16").reshape(-1)
        position = np.array([positions.get(one, -1) for one in spell_ids(ids)], np.int64)
        order = np.lexsort((requests.start[entries], position))
        self._ordered = entries[order[position[order] >= 0]]
        self._ordered_trace = self._trace[self._ordered]
        self._by_endpoint = Groups.numbered(
            np.arange(self._ordered.size, dtype=np.int32),
            self._endpoint[self._ordered],
            len(self._names),
        )
        self.n_requests = int(requests.ordinary[self._ordered].sum())

    def extend(self, exposures: Sequence[Exposure], affected: Affected | None) -> list[Exposure]:
        """The exposures after these requests, with those that the fault's cases add."""
        if affected is None:
            return [self._add_clean(one) for one in exposures]
        traces = self._trace[np.append(affected.span, affected.other)]
        is_affected = np.isin(self._ordered_trace, traces)
        needs_load = bool((self._trace[affected.span] != self._trace[affected.other]).any())
        extended = []
        for one in self._add_endpoints(list(exposures), affected):
            places = self._select(one)
            is_hit, counts = (
                is_affected[places] | (not affected.is_complete),
                self._count(one, places),
            )
            if len(one.endpoints) == _ENDPOINTS_MAX:  # it may have cases at others too
                is_hit |= places < np.flatnonzero(is_affected).max(initial=-1)
            is_hit[-1:] |= affected.is_witness or needs_load
            extended.append(_add_cases(one, is_hit, counts))
        return extended

    def _add_clean(self, exposure: Exposure) -> Exposure:
        n_clean = int(self._count(exposure, self._select(exposure)).sum())
        return replace(exposure, n_clean=exposure.n_clean + n_clean)

    def _count(self, exposure: Exposure, places: Integers) -> Mask:
        """Which of these requests prove something if they are clean."""
        return np.asarray(~self._failed[self._ordered[places]] | exposure.may_fail)

    def _select(self, exposure: Exposure) -> Integers:
        """The places of its requests among the ordered ones."""
        places = []
        for names in exposure.endpoints:
            if all(name in self._numbers for name in names):
                *others, own = (self._by_endpoint.members(self._numbers[name]) for name in names)
                for other in others:
                    own = own[np.isin(self._ordered_trace[own], self._ordered_trace[other])]
                places.append(own)
        return distinct(np.concatenate([np.zeros(0, np.int32), *places]))

    def _add_endpoints(self, exposures: list[Exposure], affected: Affected) -> list[Exposure]:
        """A case in one trace needs both of its endpoints. One that joins two traces, either."""
        own, other = (self._requests.entry[rows] for rows in (affected.span, affected.other))
        may_fail = not affected.is_failure and bool(self._failed[np.append(own, other)].any())
        columns = self._endpoint[other], self._endpoint[own], self._trace[own] == self._trace[other]
        known = {names for one in exposures for names in one.endpoints}
        for *numbers, is_one_trace in np.unique(np.stack(columns, axis=1), axis=0).tolist():
            both = tuple(dict.fromkeys(self._names[number] for number in numbers))
            wanted = [both] if is_one_trace else [(name,) for name in both]
            if not (new := [names for names in wanted if names not in known]):
                continue
            known.update(new)
            if not exposures or (affected.is_by_route and len(exposures) < _EXPOSURES_MAX):
                exposures.append(Exposure(new))
            else:
                endpoints = [*exposures[-1].endpoints, *new][:_ENDPOINTS_MAX]
                exposures[-1] = replace(exposures[-1], endpoints=endpoints)
        return [replace(one, may_fail=one.may_fail or may_fail) for one in exposures]


def count_new_requests(recording: Recording, n_arrived: Mapping[str, int]) -> Counter[Receiver]:
    """Count the requests of the traces whose spans have all just arrived, so many by trace id.

    A trace with more spans than that was counted when its first ones came.
    """
    requests = recording.requests
    entries, trace = requests.list_entries(), requests.identity.trace
    ids = id_words(recording.spans, "spans", "trace_id")[entries].view("S16").reshape(-1)
    arrived = np.array([n_arrived.get(one, 0) for one in spell_ids(ids)], np.int64)
    return count_received(requests, entries[np.bincount(trace)[trace[entries]] <= arrived])


def _add_cases(exposure: Exposure, is_hit: Mask, counts: Mask) -> Exposure:
    """Of its requests in their order: which are affected, and which prove something if not.

    A long clean run between two cases may have been a fix, so it counts only in part.
    """
    hits = np.flatnonzero(is_hit[counts | is_hit])
    n_counted = int((counts | is_hit).sum())
    if not hits.size:
        return replace(exposure, n_clean=exposure.n_clean + n_counted)
    runs = np.diff(hits, prepend=-1 - exposure.n_clean) - 1
    n_affected, n_requests = exposure.n_affected, exposure.n_requests
    for run in runs.tolist():
        if not n_affected:
            n_requests = run * (hits.size < _FEW_CASES)
        elif run:
            n_requests += min(run, 2 * count_needed(n_affected, n_requests))
        n_affected, n_requests = n_affected + 1, n_requests + 1
    n_clean = n_counted - 1 - int(hits[-1])
    return replace(exposure, n_affected=n_affected, n_requests=n_requests, n_clean=n_clean)


def _name_endpoint(service: str, request: str) -> str:
    name = " · ".join(filter(None, (service, request))) or "a span without a name"
    return hide_credentials(name)[:_NAME_MAX]
