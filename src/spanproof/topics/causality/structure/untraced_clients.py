"""A missing parent that was never exported, because its caller's client is not instrumented.

    web    SERVER GET /offers    ━━━━━━━━━━━━━━━━      web has no client span in the whole input
           (the missing parent)    ┄┄┄┄┄┄┄┄┄┄┄┄
    stock  SERVER GET /stock        ━━━━━━━━━━

.NET's HttpClient makes an activity for each call and sends its id, even if nothing exports it
(open-telemetry/opentelemetry-dotnet, issue 2796). Spans that were lost look alike in one trace, so
the whole input decides.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from enum import StrEnum
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.forests import find_tops
from spanproof.calls.requests import Requests
from spanproof.recording import Recording
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.identity import MISSING
from spanproof.vocabulary.otlp import SpanKind


class Protocol(StrEnum):
    HTTP = "HTTP"
    RPC = "RPC"


class Enclosure(NamedTuple):
    """The services in whose requests an orphaned request runs, the innermost first."""

    protocol: Protocol
    services: tuple[object, ...]


class Senders(NamedTuple):
    """The services that have client spans of a protocol, and those that have lost own spans."""

    clients: frozenset[tuple[object, Protocol]] = frozenset()
    lossy: frozenset[object] = frozenset()

    def plus(self, other: Senders) -> Senders:
        return Senders(self.clients | other.clients, self.lossy | other.lossy)


def choose_untraced(enclosure: Enclosure, senders: Senders, parents: Collection[object]) -> str:
    """Return the caller whose client is not instrumented, or "".

    `parents` are the services in which the orphan's operation has its parent in other traces.
    """
    caller = enclosure.services[0]
    if caller is None:
        return ""  # several programs may lack a name
    if (caller, enclosure.protocol) in senders.clients:
        return ""
    if caller in senders.lossy:
        return ""  # its client spans may be lost too
    if any(service in parents for service in enclosure.services):
        return ""  # that service traces such calls, and this one's span was lost
    return str(caller)


def find_enclosures(recording: Recording, orphans: Sequence[int]) -> dict[int, Enclosure]:
    """By row, for those of these spans that answer a call within a request of another service."""
    identity, attributes = recording.identity, recording.call_attributes
    is_rpc = attributes.rpc_method.present
    answers = recording.spans.numbers("spans", "kind") == SpanKind.SERVER
    answers &= is_rpc | attributes.method.present
    if not (rows := [row for row in orphans if answers[row]]):
        return {}
    requests = recording.requests
    entries, top = requests.list_entries(), find_tops(requests.parent)[0]
    entries = entries[identity.trace[entries] >= 0]
    by_trace = Groups.numbered(entries, identity.trace[entries], int(identity.trace.max()) + 1)
    found = {}
    for row in rows:
        if not requests.timed[row] or identity.trace[row] < 0:
            continue
        around = _list_around(requests, top, row, by_trace.members(int(identity.trace[row])))
        if around.size and identity.service[around[0]] != identity.service[row]:
            services = (identity.service_names[number] for number in identity.service[around])
            protocol = Protocol.RPC if is_rpc[row] else Protocol.HTTP
            found[row] = Enclosure(protocol, tuple(dict.fromkeys(services)))
    return found


def _list_around(requests: Requests, top: Int32, row: int, entries: Int32) -> Int32:
    """The entries that are longer than this span and include its middle, since clocks may differ.

    Another orphan may only run beside it, so they are all of the tree with the longest top.
    """
    duration = requests.duration
    middle = requests.start[row] + duration[row] // 2
    entries = entries[(top[entries] != row) & (duration[entries] >= duration[row])]
    entries = entries[(requests.start[entries] <= middle) & (middle <= requests.end[entries])]
    tops = top[entries]
    entries = entries[np.lexsort((requests.tiebreak[entries], duration[entries], -duration[tops]))]
    return np.asarray(entries[top[entries] == top[entries[:1]]])


def list_senders(recording: Recording) -> Senders:
    identity, attributes = recording.identity, recording.call_attributes
    kind = recording.spans.numbers("spans", "kind")

    def name_services(rows: Int32) -> list[object]:
        return [identity.service_names[number] for number in np.unique(identity.service[rows])]

    # A client span that names no protocol may be of either.
    is_client = (kind == SpanKind.CLIENT) & ~attributes.is_database
    is_rpc = attributes.rpc_method.present
    by_protocol = {Protocol.HTTP: ~is_rpc, Protocol.RPC: is_rpc | ~attributes.method.present}
    clients = frozenset(
        (service, protocol)
        for protocol, fits in by_protocol.items()
        for service in name_services(rows_where(is_client & fits))
    )
    is_inner = (kind != SpanKind.SERVER) & (kind != SpanKind.CONSUMER)
    lossy = name_services(rows_where(is_inner & (identity.parent == MISSING)))
    return Senders(clients, frozenset(lossy))
