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
    """All requests."""
    entries = requests.list_entries()
    return Counter({receiver: n for receiver, _at, n in _count(requests, entries)})


def count_affected(requests: Requests, spans: Integers) -> Counter[tuple[Receiver, str]]:
    """The requests of these spans."""
    if not spans.size:
        return Counter()
    entries = distinct(requests.entry[spans])
    route, counts = name_requests(requests, entries), Counter[tuple[Receiver, str]]()
    for receiver, at, n in _count(requests, entries, route.codes):
        counts[receiver, route.at(at)] += n
    return counts


def _count(requests: Requests, entries: Int32, *keys: Int32) -> list[tuple[Receiver, int, int]]:
    """For each receiver and key: (that receiver, the place of its first entry, how many it has)."""
    service, kind = requests.service.take(entries), requests.kind[entries]
    is_root = (requests.identity.parent[entries] < 0).astype(np.int32)
    alike = Groups.by(np.arange(entries.size), service.codes, kind, is_root, *keys)
    return [
        ((service.at(at), int(kind[at]), bool(is_root[at])), at, n)
        for at, n in zip(alike.first.tolist(), alike.sizes.tolist(), strict=True)
    ]
