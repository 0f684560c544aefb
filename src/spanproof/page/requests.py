"""The endpoints of a whole recording, for a report. O(spans + requests · log requests).

Counts and quantiles cover every request. What needs whole traces comes from one bounded sample.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.trees import calls_of
from spanproof.drawing.names import service_name
from spanproof.findings import replays
from spanproof.findings.printable import printable
from spanproof.kernels import span_groups as k
from spanproof.order.names import Names
from spanproof.page import endpoints
from spanproof.page.breakdown import TimeShares, count_calls
from spanproof.page.documents.endpoints import Endpoint, EndpointRow, Endpoints, Step
from spanproof.page.documents.findings import Mark
from spanproof.page.documents.services import Traffic
from spanproof.page.queries import find_queries, list_askers
from spanproof.page.services import measure_seconds, measure_traffic, write_label
from spanproof.page.signals import read_kinds
from spanproof.page.trace.selection import find_spans
from spanproof.recording import Recording
from spanproof.table.facts import has_end
from spanproof.table.grouping import Groups, mask_of
from spanproof.table.hashes import hash_columns
from spanproof.table.parts import take
from spanproof.topics.speed.critical.traffic import QUANTILES
from spanproof.vocabulary.otlp import SpanKind

DETAILS_MAX: Final = 100  # endpoints
SPANS_MAX: Final = 20_000  # of the sample
_N_KINDS: Final = len(SpanKind)
_NONE: Final = measure_traffic(0, 0, (), 1)


class RecordedEndpoints:
    """`period_ns` is that of the traces' roots, if any."""

    def __init__(self, recording: Recording, period_ns: tuple[int, ...]) -> None:
        table, self._recording, self._period_ns = recording.spans, recording, period_ns
        self._kind, self._failed = read_kinds(table), recording.call_attributes.failed
        self._start, end = (
            table.numbers("spans", f"{at}_time_unix_nano") for at in ("start", "end")
        )
        self._duration = np.where(has_end(table), end - self._start, -1)
        flags = _mark_requests(recording, self._kind, self._start, end)
        self._is_root = flags & k.IS_ANSWER == 0
        is_request, is_query = flags & k.IS_REQUEST != 0, find_queries(recording.call_attributes)
        self._requests = _group_requests(recording, np.flatnonzero(is_request))
        askers = list_askers(recording.identity.parent, is_query, is_request)
        self._n_queries = np.bincount(askers, minlength=is_request.size)
        self._kept = _choose_sample(recording, list(self._requests.values()))
        is_whole = self._kept.all()
        sample = (
            recording if is_whole else recording.with_spans(take(table, np.flatnonzero(self._kept)))
        )
        self._place = np.cumsum(self._kept, dtype=np.int32) - 1
        self._sample, self._calls = sample, calls_of(sample.identity)
        self._time = TimeShares(sample, self._calls)

    def describe(self) -> Endpoints:
        n_traces = self._recording.identity.n_traces
        seconds, rows = measure_seconds(self._period_ns, n_traces), []
        for name, requests in self._requests.items():
            sampled = self._find_sampled(requests)
            kinds = Counter(dict(enumerate(np.bincount(self._kind[requests]).tolist())))
            figures = +kinds, self._measure(requests, seconds), int(self._is_root[requests].sum())
            is_waiting = 2 * int(self._time.waits.idle[sampled].sum()) > sampled.size
            n_queries = int(self._n_queries[requests].sum())
            rows.append(endpoints.describe_row(name, *figures, n_queries, is_waiting=is_waiting))
        return endpoints.list_endpoints(rows, self._period_ns, [])

    def describe_details(
        self,
        rows: list[EndpointRow],
        marks: Mapping[str, list[Mark]],
        findings: Sequence[str],
        notes: list[str],
    ) -> list[Endpoint]:
        """Of the first and the failing rows. `marks` are by trace id; `findings` are in order."""
        trace, details = self._recording.identity.trace, []
        marked = _number_marks(self._recording, marks)
        for row in endpoints.choose_rows(rows, DETAILS_MAX, DETAILS_MAX // 2):
            requests = self._requests[row.service, row.operation]
            sampled = np.sort(self._find_sampled(requests))
            time = self._time.share(sampled)
            calls = count_calls(self._sample, self._calls, sampled)
            reached = marked.keys() & np.unique(trace[requests]).tolist()
            own = {mark.finding for number in reached for mark in marked[number]}
            details.append(
                Endpoint(
                    row,
                    self._list_steps(requests),
                    sampled.size,
                    time[: endpoints.PARTS_MAX],
                    calls[: endpoints.PARTS_MAX],
                    [finding for finding in findings if finding in own],
                    endpoints.describe_sampling(row, sampled.size, time, calls) + notes,
                )
            )
        return details

    def _find_sampled(self, requests: Int32) -> Int32:
        """As rows of the sample."""
        return self._place[requests[self._kept[requests]][: endpoints.SAMPLED_MAX]]

    def _measure(self, requests: Int32, seconds: float) -> Traffic:
        durations = self._duration[requests]
        durations = np.sort(durations[durations >= 0])
        ranks = np.ceil(durations.size * np.array(QUANTILES)).astype(np.int64) - 1
        quantiles = tuple(durations[ranks].tolist()) if durations.size else ()
        return measure_traffic(requests.size, int(self._failed[requests].sum()), quantiles, seconds)

    def _list_steps(self, requests: Int32) -> list[Step]:
        """A request that started outside the period counts at its edge."""
        starts = np.maximum(self._start[requests], 0)
        bounds = endpoints.choose_bounds(*self._period_ns or (int(starts.min()), int(starts.max())))
        step = np.searchsorted(bounds[1:-1], starts // 1000, "right")
        groups = Groups.numbered(requests, step, bounds.size - 1)
        pairs = enumerate(zip(bounds[:-1].tolist(), bounds[1:].tolist(), strict=True))
        return [
            Step(
                a,
                b,
                self._measure(groups.members(n), (b - a) / 10**6) if groups.sizes[n] else _NONE,
            )
            for n, (a, b) in pairs
        ]


def _mark_requests(recording: Recording, kind: Integers, start: Int64, end: Int64) -> Int64:
    """By span: the flags that the server counts it by."""
    identity, n = recording.identity, kind.size
    key, scratch = np.empty(n, np.int64), (np.empty(n, np.uint8), np.empty(n, np.int32))
    number = (identity.service + 1) * _N_KINDS + kind.astype(np.int32)
    operations = np.arange(int(number.max()) + 1, dtype=np.int32)
    service, kinds = np.divmod(operations, _N_KINDS)
    columns = service, kinds.astype(np.uint8), np.zeros(operations.size, np.uint8)
    k.write_keys(number, identity.parent, start, end, *columns, *scratch, key)
    return key


def _group_requests(recording: Recording, rows: Int64) -> dict[endpoints.Name, Int32]:
    """Those of each endpoint, in the order in which they are sampled: by a hash of their trace."""
    identity, labels = recording.identity, recording.labels
    rows = rows[np.argsort(hash_columns(identity.trace[rows]), kind="stable")]
    groups = Groups.by(rows, identity.service[rows], labels.code[rows])
    parts: dict[endpoints.Name, list[Int32]] = {}
    for own in map(groups.members, range(len(groups))):
        service = identity.service_names[identity.service[own[0]]]
        name = service_name("" if service is None else str(service)), write_label(labels.of(own[0]))
        parts.setdefault(name, []).append(own)
    return {name: np.concatenate(own) for name, own in parts.items() if name[1] != replays.SPAN}


def _choose_sample(recording: Recording, requests: list[Int32]) -> Mask:
    """By span: whole traces, for which the endpoints take turns, the most frequent first."""
    trace = recording.identity.trace + 1
    if trace.size <= SPANS_MAX or not requests:
        return np.ones(trace.size, np.bool_)
    sizes, room, chosen = np.bincount(trace), SPANS_MAX, []
    firsts = [own[: endpoints.SAMPLED_MAX] for own in sorted(requests, key=len, reverse=True)]
    turn = np.concatenate([np.arange(own.size) for own in firsts])
    waiting = trace[np.concatenate(firsts)[np.argsort(turn, kind="stable")]]
    for number in dict.fromkeys(waiting.tolist()):
        if sizes[number] <= room:
            room -= sizes[number]
            chosen.append(number)
    return mask_of(np.array(chosen, np.int64), sizes.size)[trace]


def _number_marks(recording: Recording, marks: Mapping[str, list[Mark]]) -> dict[int, list[Mark]]:
    """By the number of their trace."""
    rows, names = (
        np.flatnonzero(find_spans(recording.spans, "trace_id", list(marks))),
        Names(recording.spans),
    )
    numbers, firsts = np.unique(recording.identity.trace[rows], return_index=True)
    ids = (printable(names.id_of(row, "trace_id")) for row in rows[firsts].tolist())
    return dict(zip(numbers.tolist(), map(marks.__getitem__, ids), strict=True))
