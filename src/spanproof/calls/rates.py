"""Counts of requests, of which the rates of findings are made."""

from __future__ import annotations

from collections import Counter

import numpy as np

from spanproof.arrays import Int32, Integers, distinct
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.harm import Receiver
from spanproof.table.grouping import Groups


def count_received(requests: Requests) -> Counter[Receiver]:
    """Count all requests by their receiver."""
    alike, receivers = _group(requests, requests.list_entries())
    counts = Counter[Receiver]()
    for receiver, n in zip(receivers, alike.sizes.tolist(), strict=True):
        counts[receiver] += n
    return counts


def count_in_routes(
    requests: Requests, wanted: frozenset[tuple[Receiver, str]]
) -> Counter[tuple[Receiver, str]]:
    """Count the requests of these receivers and routes."""
    entries, routes = requests.list_entries(), {route for _receiver, route in wanted}
    entries = entries[name_requests(requests, entries).matches(routes.__contains__)]
    return RequestCounter(requests, entries).count(np.arange(entries.size))


class RequestCounter:
    """Counts the requests of any of these spans, by receiver and route."""

    def __init__(self, requests: Requests, spans: Integers) -> None:
        entries, self._request = np.unique(requests.entry[spans], return_inverse=True)
        route = name_requests(requests, entries)
        alike, receivers = _group(requests, entries, route.codes)
        self._keys = list(zip(receivers, map(route.at, alike.first.tolist()), strict=True))
        self._numbers = np.empty(entries.size, np.int64)
        self._numbers[alike.rows] = alike.number

    def count(self, places: Integers) -> Counter[tuple[Receiver, str]]:
        """Count the requests of the spans at these places of `spans`, each request once."""
        numbers = self._numbers[distinct(self._request[places])] if places.size else places
        return Counter(map(self._keys.__getitem__, numbers.tolist()))


def _group(requests: Requests, entries: Int32, *keys: Int32) -> tuple[Groups, list[Receiver]]:
    """Group the places of these entries by receiver and keys, and list each group's receiver."""
    service, kind = requests.service.take(entries), requests.kind[entries]
    is_root = (requests.identity.parent[entries] < 0).astype(np.int32)
    alike = Groups.by(np.arange(entries.size), service.codes, kind, is_root, *keys)
    return alike, [
        (service.at(at), int(kind[at]), bool(is_root[at])) for at in alike.first.tolist()
    ]
