"""Where the time of some requests goes, and what they call."""

from __future__ import annotations

from functools import cache

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.paths import paths_below
from spanproof.calls.trees import Calls
from spanproof.calls.waits import waits_of
from spanproof.drawing.names import service_name
from spanproof.page.documents.endpoints import OutgoingCall, TimeShare
from spanproof.page.services import write_label
from spanproof.recording import Recording
from spanproof.table.grouping import Groups, mask_of
from spanproof.topics.speed.critical.totals import Totals, number_operations
from spanproof.vocabulary.otlp import SpanKind


class TimeShares:
    """What the endpoints of one recording have in common, which takes long to find."""

    def __init__(self, recording: Recording, calls: Calls) -> None:
        self.waits, self._usable = waits_of(calls), calls.usable
        self._operations = number_operations(recording.identity, recording.labels)
        self._write_label = cache(write_label)

    def share(self, requests: Int32) -> list[TimeShare]:
        """On the critical path of each request, as if it were its trace's root. Most time first."""
        timed = requests[self._usable[requests]]
        totals = Totals(paths_below(self.waits.calls, timed), *self._operations)
        rows = zip(totals.exclusive_ns, totals.operations, strict=True)
        return [
            TimeShare(
                service_name(service),
                self._write_label(label),
                round(ns / totals.total_ns, 6),
                ns // timed.size,
            )
            for ns, (service, label) in sorted((row for row in rows if row[0]), key=_most_first)
        ]


def share_time(recording: Recording, calls: Calls, requests: Int32) -> list[TimeShare]:
    return TimeShares(recording, calls).share(requests)


def count_calls(recording: Recording, calls: Calls, requests: Int32) -> list[OutgoingCall]:
    """Those within the request's service, with most time first."""
    labels, kind = recording.labels, recording.spans.numbers("spans", "kind")
    is_query, above = recording.call_attributes.is_database, calls.above
    sends = is_query | (kind == SpanKind.CLIENT) | (kind == SpanKind.PRODUCER)
    is_request = mask_of(requests, above.size)
    receives = (kind == SpanKind.SERVER) | (kind == SpanKind.CONSUMER)
    service = recording.identity.service
    is_top = is_request | (above < 0) | (service != service[above]) | (receives & sends[above])
    top = _find_tops(above, is_top)
    # A second instrumentation records the same call below the first.
    is_repeat = sends[above] & (labels.code == labels.code[above])
    rows = np.flatnonzero(sends & is_request[top] & ~is_top & ~is_repeat)
    if not rows.size:
        return []
    duration_ns = np.where(calls.usable, calls.end - calls.start, 0)
    groups = Groups.by(rows, labels.code[rows])
    outgoing = [
        OutgoingCall(
            write_label(labels.of(own[0])),
            bool(is_query[own[0]]),
            round(own.size / requests.size, 3),
            int(np.bincount(top[own]).max()),
            sum(duration_ns[own].tolist()) // requests.size,
        )
        for own in map(groups.members, range(len(groups)))
    ]
    return sorted(outgoing, key=lambda call: (-call.ns_per_request, call.operation))


def _find_tops(above: Int32, is_top: Mask) -> Int32:
    """The nearest marked ancestor of each row, or itself; by doubling."""
    top = np.where(is_top, np.arange(above.size, dtype=np.int32), above)
    while not is_top[top].all():
        top = top[top]
    return top


def _most_first(row: tuple[int, tuple[str, str]]) -> tuple[int, tuple[str, str]]:
    return -row[0], row[1]
