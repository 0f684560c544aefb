"""How the releases named spans and calls in fingerprints. Do not change what this returns.

Baselines, the server's database and GitHub's alerts store fingerprints, which are hashes of these
names. A finding's identity is made from its key instead (keys.py).
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.forests import find_tops
from spanproof.calls.requests import Requests
from spanproof.table.texts import MASK, Style
from spanproof.vocabulary.calls import RPC_METHOD, RPC_SERVICE
from spanproof.vocabulary.otlp import SpanKind

_PEER: Final = ("server.address", "net.peer.name", "peer.service")


class SpanName(NamedTuple):
    service: str  # never qualified by its namespace
    name: str


def name_span(requests: Requests, row: int) -> SpanName:
    identity = requests.identity
    service = identity.service_names[identity.service[row]]
    name = requests.masked_name.at(row).replace(MASK, "{id}")
    return SpanName("" if service is None else str(service), name)


def find_entry(requests: Requests, row: int) -> int:
    """Each SERVER span began a request, and a leaked request did not."""
    return int(requests.remember(_find_entries)[row])


def name_call(requests: Requests, row: int) -> tuple[str, str]:
    """(the shape of a call in a loop, its peer)."""
    attributes = requests.attributes
    peer = attributes.read_stable_peers(np.array([row]), _PEER).at(0)
    if shape := attributes.statement.template_at(row, Style.RELEASED_SHAPE):
        return shape.replace(MASK, "?").strip(), peer
    if method := attributes.texts(RPC_METHOD).at(row):
        return "/".join(filter(None, (attributes.texts(RPC_SERVICE).at(row), method))), ""
    url = attributes.read_urls(np.array([row])).template_at(0, Style.URL_SHAPE)
    if url and (method := attributes.method.at(row)):
        return f"{method} {url.replace(MASK, '?')}".strip(), peer
    return requests.masked_name.at(row).replace(MASK, "?").strip(), ""


def _find_entries(requests: Requests) -> Int32:
    local = requests.process[requests.parent] == requests.process
    local &= ~(requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.CONSUMER))
    local |= requests.of_kind(SpanKind.CLIENT)
    return find_tops(np.where(local, requests.parent, np.int32(-1)))[0]
