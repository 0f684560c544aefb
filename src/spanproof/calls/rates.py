"""Counts of requests, of which the rates of findings are made."""

from __future__ import annotations

from collections import Counter
from functools import cached_property

import numpy as np

from spanproof.arrays import Int32, Integers, distinct
from spanproof.calls.forests import find_tops
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.rates import LISTED_MAX, Entered, Members, Receiver, Route
from spanproof.table.grouping import Groups
from spanproof.vocabulary.otlp import SpanKind


def count_received(requests: Requests, entries: Int32) -> Counter[Receiver]:
    """Count the requests with these entries by their receiver."""
    alike, receivers = _group(requests, entries)
    counts = Counter[Receiver]()
    for receiver, n in zip(receivers, alike.sizes.tolist(), strict=True):
        counts[receiver] += n
    return counts


def find_entering(requests: Requests) -> Int32:
    """By row: the highest served request or delivery at or above the span, else its own entry."""
    is_received = requests.is_served | requests.of_kind(SpanKind.CONSUMER)
    nearest = find_tops(np.where(is_received, np.int32(-1), requests.parent))[0]
    is_inside = is_received[nearest]  # at or below a received span
    top = find_tops(np.where(requests.under(is_inside), requests.parent, np.int32(-1)))[0]
    return requests.entry[top]


class RequestCounter:
    """Counts the requests of any of these spans, by receiver and route."""

    def __init__(self, requests: Requests, spans: Integers) -> None:
        self._requests, self._spans = requests, spans
        entries, self._request = np.unique(requests.entry[spans], return_inverse=True)
        self._entries, route = entries, name_requests(requests, entries)
        alike, receivers = _group(requests, entries, route.codes)
        self._keys = list(zip(receivers, map(route.at, alike.first.tolist()), strict=True))
        self._numbers = np.empty(entries.size, np.int64)
        self._numbers[alike.rows] = alike.number

    def count(self, places: Integers) -> Counter[Route]:
        """Count the requests of the spans at these places of `spans`, each request once."""
        numbers = self._numbers[distinct(self._request[places])] if places.size else places
        return Counter(map(self._keys.__getitem__, numbers.tolist()))

    def list_entered(self, places: Integers) -> Entered:
        """Return the requests by which those entered the system."""
        return (self._outer or self)._list_requests(places) if places.size else Entered()  # noqa: SLF001 - its own class

    def _list_requests(self, places: Integers) -> Entered:
        own = distinct(self._request[places])
        own = own[np.argsort(self._numbers[own], kind="stable")]
        positions, at = self._requests.positions[self._entries[own]].astype(np.int64), 0
        routes = []
        for number, n in Counter(self._numbers[own].tolist()).items():
            listed = positions[at : at + n].tobytes() if n <= LISTED_MAX else b""
            routes.append((self._keys[number], Members(n, listed)))
            at += n
        return Entered.add([routes])

    def name_tests(self, places: Integers) -> frozenset[str]:
        """Return the tests during which the requests of the spans at these places began."""
        requests = self._requests
        if not requests.attributes.has_tests:
            return frozenset()
        entries = distinct(requests.entry[self._spans[places]]).tolist() if places.size else ()
        return frozenset(filter(None, map(requests.attributes.test.at, entries)))

    @cached_property
    def _outer(self) -> RequestCounter | None:
        requests = self._requests
        if (requests.parent[requests.entry[self._spans]] < 0).all():
            return None
        return RequestCounter(requests, requests.remember(find_entering)[self._spans])


def _group(requests: Requests, entries: Int32, *keys: Int32) -> tuple[Groups, list[Receiver]]:
    """Group the places of these entries by receiver and keys, and list each group's receiver."""
    service, kind = requests.service.take(entries), requests.kind[entries]
    is_root = (requests.identity.parent[entries] < 0).astype(np.int32)
    alike = Groups.by(np.arange(entries.size), service.codes, kind, is_root, *keys)
    return alike, [
        (service.at(at), int(kind[at]), bool(is_root[at])) for at in alike.first.tolist()
    ]
