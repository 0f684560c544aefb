"""Timeouts that no span reports: HTTP calls that end without a status, all after the same time.

    SERVER GET /hotel        ━━━━━━━━━━━━━━ 200      a fallback answers
      CLIENT GET /weather     ━━━━━━━━━━━━           cancelled from outside, as by asyncio.wait_for

One such call proves nothing: its library may never record a status, or it lost a race on purpose.
"""

from __future__ import annotations

import re
from collections import Counter
from operator import add, or_
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.failing import find_without_status
from spanproof.calls.requests import Requests
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.vocabulary.otlp import SpanKind

# It stands in for the message of an error, so identities contain it, and it must not change.
NO_ANSWER: Final = "no answer before a timeout"
_RECORDING: Final = re.compile(r"spanproof|opentelemetry\.instrumentation\.(?:httpx|aiohttp)")
_CALLS_MIN: Final = 10
_SHARE_MIN: Final = 0.8
_BIN: Final = 1.05  # the ratio between two bins of durations

Link = tuple[int, int]
"""Hashes of a service with its HTTP library, and of the address that it calls."""


def search_limits() -> Steps[frozenset[Link]]:
    """Return the links whose calls without a status nearly all lie in two neighbouring bins."""
    counts = yield from collect(_count_durations, add)
    n_all = Counter[Link]()
    for (link, _nth), n in counts.items():
        n_all[link] += n
    even = {
        link
        for (link, nth), n in counts.items()
        if n + counts[link, nth + 1] >= max(_CALLS_MIN, _SHARE_MIN * n_all[link])
    }
    if not even:
        return frozenset()
    recording = yield from collect(_find_recording_clients, or_)
    return frozenset(link for link in even if link[0] in recording)


def find_unanswered(requests: Requests, links: frozenset[Link], failed: Mask) -> Int32:
    """Return the calls of these links, in the traces in which nothing reports an error."""
    rows, trace = requests.remember(find_without_status), requests.identity.trace
    rows = rows[np.array([link in links for link in _list_links(requests, rows)], np.bool_)]
    return rows[~mask_of(trace[failed], int(trace.max(initial=0)) + 2)[trace[rows]]]


def _hash_clients(requests: Requests, rows: Int32) -> Int64:
    library = requests.hashes.of_texts(requests.attributes.library.take(rows))
    return hash_columns(requests.hashes.of_services(rows), library)


def _list_links(requests: Requests, rows: Int32) -> list[Link]:
    addresses = requests.hashes.of_texts(requests.attributes.read_addresses(rows))
    return [*zip(_hash_clients(requests, rows).tolist(), addresses.tolist(), strict=True)]


def _count_durations(part: Recording) -> Counter[tuple[Link, int]]:
    if not (rows := part.requests.remember(find_without_status)).size:
        return Counter()
    bins = (np.log(part.requests.duration[rows]) / np.log(_BIN)).astype(np.int64)
    return Counter(zip(_list_links(part.requests, rows), bins.tolist(), strict=True))


def _find_recording_clients(part: Recording) -> frozenset[int]:
    """Those that are seen or known to record the status of an answer."""
    requests = part.requests
    attributes = requests.attributes
    records = (attributes.http_status > 0) | attributes.library.matches(_RECORDING.match)
    rows = rows_where(requests.of_kind(SpanKind.CLIENT) & records)
    return frozenset(_hash_clients(requests, rows).tolist())
