"""Which service answers a call, as far as equal calls with a SERVER span show it.

A *link* is a calling service and the peer that its calls name. One peer may be a gateway to several
services, and a service may leave some of its paths untraced. So calls are compared by *endpoint*.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.errors import read_callees
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.requests import Requests
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.texts import Style, Texts, combine_texts, encode_texts, list_distinct
from spanproof.vocabulary.otlp import SpanKind

_REDIRECT: Final = 300  # from this status on, a proxy or a cache may have answered
_PARAMETER: Final = re.compile(r"[{<:*\[]")
_ANY: Final = "*"

Link = tuple[str, str]


class Endpoint(NamedTuple):
    """`action` is the method of HTTP or RPC, or else the span's name.

    `outcome` tells calls with a status from those without, which may have been cancelled.
    In `path`, a segment that the server's route leaves open is "*".
    """

    caller: str
    peer: str
    action: str
    outcome: str
    path: str

    @property
    def link(self) -> Link:
        return self.caller, self.peer


class _Calls(NamedTuple):
    """The calls that succeed. `link` is by place in `rows`, and indexes `links`."""

    rows: Int32
    is_answered: Mask
    link: Int32
    links: list[tuple[str, ...]]


def count_links(requests: Requests) -> Counter[tuple[Link, bool]]:
    """Count the successful calls by link, and by whether they have a SERVER span."""
    calls = requests.remember(_find_calls)
    counts = np.bincount(2 * calls.link + calls.is_answered).tolist()
    links = [(caller, peer) for caller, peer in calls.links]
    return Counter({(links[at // 2], bool(at % 2)): n for at, n in enumerate(counts) if n})


def list_answering(requests: Requests, links: Collection[Link]) -> set[tuple[Endpoint, str]]:
    """Return the endpoints of these links, each with any service that has answered there."""
    rows = _select_calls(requests, links)
    rows = rows[requests.answer[rows] >= 0]
    servers = requests.answer[rows]
    more = requests.attributes.route.take(servers), requests.service.take(servers)
    found = set()
    for *fields, path, route, service in list_distinct([*_read_fields(requests, rows), *more])[1]:
        found.add((Endpoint._make((*fields, open_parameters(path, route))), service))
    return found


def keep_certain(answering: Iterable[tuple[Endpoint, str]]) -> dict[Endpoint, str]:
    """Return the service of each endpoint at which only one has answered."""
    pairs = sorted(answering)
    n_services = Counter(endpoint for endpoint, _service in pairs)
    return {endpoint: service for endpoint, service in pairs if n_services[endpoint] == 1}


def assign_services(
    requests: Requests, services: Mapping[Endpoint, str]
) -> tuple[Int32, Int32, list[tuple[Link, str] | None]]:
    """Return the calls of those links, a number for each, and by number its link and service."""
    rows = _select_calls(requests, {endpoint.link for endpoint in services})
    patterns: dict[tuple[str, ...], list[Endpoint]] = {}
    for endpoint in services:
        if _ANY in endpoint.path:
            patterns.setdefault(endpoint[:-1], []).append(endpoint)

    def assign(own: Endpoint) -> tuple[Link, str] | None:
        fitting = (one for one in patterns.get(own[:-1], ()) if _fits(own.path, one.path))
        known = own if own in services else next(fitting, None)
        return (own.link, services[known]) if known else None

    number, distinct = list_distinct(_read_fields(requests, rows))
    return rows, number, [assign(Endpoint._make(fields)) for fields in distinct]


def open_parameters(path: str, route: str) -> str:
    """Return `/v1/users/*` for `/v1/users/ann` and the route `/users/{name}`."""
    segments = path.split("/")
    # They are matched from the end, since a gateway may remove a prefix.
    for at, segment in zip(range(len(segments) - 1, 0, -1), route.split("/")[::-1], strict=False):
        if _PARAMETER.match(segment):
            segments[at] = _ANY
    return "/".join(segments)


def _fits(path: str, pattern: str) -> bool:
    own, wanted = path.split("/"), pattern.split("/")
    return len(own) == len(wanted) and all(b in (a, _ANY) for a, b in zip(own, wanted, strict=True))


def _find_calls(requests: Requests) -> _Calls:
    attributes = requests.attributes
    is_client = requests.of_kind(SpanKind.CLIENT)
    # Some proxies have only a SERVER span, and some formats have no kinds. Without its callee, such
    # a span does not show that it is a call, but equal spans do.
    may_call = is_client | (requests.of_kind(SpanKind.SERVER) & attributes.method.present)
    may_call |= requests.kind == SpanKind.UNSPECIFIED
    chosen = may_call & requests.ordinary & ~attributes.is_database
    rows = rows_where(chosen & ~attributes.failed & (attributes.http_status < _REDIRECT))
    answer = requests.answer[rows]
    is_answered = (answer >= 0) & (requests.scheduler[answer] < 0)  # else it only queued the work
    is_answered &= is_client[rows] | (requests.process[answer] != requests.process[rows])
    is_bare = requests.n_children[rows] == 0
    if not (is_answered | is_bare).all():  # children may only describe the connection
        is_bare = ~_lead_further(requests)[rows]
    rows, is_answered = rows[is_answered | is_bare], is_answered[is_answered | is_bare]
    columns = [requests.service.take(rows), read_callees(attributes, rows)]
    return _Calls(rows, is_answered, *list_distinct(columns))


def _lead_further(requests: Requests) -> Mask:
    """By row: the spans with another request, or another call of HTTP or RPC, below them."""
    attributes, parent = requests.attributes, requests.parent
    is_further = (requests.local_parent < 0) | attributes.method.present
    is_further |= attributes.rpc_method.present
    parents = mask_of(parent[is_further & (parent >= 0)], len(requests))
    return subtree_maxima(parent, parents) > 0


def _select_calls(requests: Requests, links: Collection[Link]) -> Int32:
    calls = requests.remember(_find_calls)
    return calls.rows[np.array([link in links for link in calls.links], np.bool_)[calls.link]]


def _read_fields(requests: Requests, rows: Int32) -> list[Texts]:
    """Those of `Endpoint`, in their order."""
    attributes = requests.attributes
    action = attributes.rpc_method.take(rows).otherwise(attributes.method.take(rows))
    has_status = (attributes.http_status[rows] > 0).astype(np.int32)
    return [
        requests.service.take(rows),
        read_callees(attributes, rows),
        combine_texts(lambda own, name: own or name, action, requests.masked_name.take(rows)),
        encode_texts(["", "status"]).take(has_status),
        attributes.read_paths(rows).templates(Style.URL),
    ]
