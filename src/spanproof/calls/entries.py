"""Finds the spans at which requests begin. requests.py explains the words."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.forests import find_tops
from spanproof.calls.intruders import are_intruders
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.indexing import take
from spanproof.vocabulary.otlp import SpanKind

if TYPE_CHECKING:
    from spanproof.calls.requests import Requests

_LAYERS_MAX: Final = 4  # passes that look for second layers


def find_handlers(requests: Requests) -> Int32:
    """INTERNAL spans that describe an incoming HTTP request.

    ASGI instrumentation makes a request INTERNAL when a span is current.
    """
    attributes = requests.attributes
    rows = rows_where(attributes.method.present & (requests.kind == SpanKind.INTERNAL))
    rows = rows[requests.ordinary[rows]]
    if not rows.size:
        return rows
    # A route is proof enough. A path is not, since a client of the wrong kind may have one
    # beside its URL. A span with both needs a client's address, or a child in its process.
    serves = ~attributes.url.take(rows).present | attributes.client_address.take(rows).present
    local_parents = requests.parent[take(requests.process, requests.parent) == requests.process]
    serves |= mask_of(local_parents, len(requests) + 1)[rows]
    has_route, has_path = (texts.codes[rows] >= 0 for texts in (attributes.route, attributes.path))
    return rows[has_route | (has_path & serves)]


def cut_requests(requests: Requests, handlers: Int32) -> tuple[Int32, Int32, Mask]:
    """`local_parent`, `entry` and `is_intruder`: the trees are cut above each request."""
    parent, is_server = requests.parent, requests.of_kind(SpanKind.SERVER)
    in_process = take(requests.process, parent) == requests.process
    incoming = is_server | mask_of(handlers, len(requests))
    local = in_process & ~(incoming | requests.of_kind(SpanKind.CONSUMER))
    local_parent = np.where(local | requests.of_kind(SpanKind.CLIENT), parent, np.int32(-1))
    entry = find_tops(local_parent)[0]
    # That cuts too much where a server and its framework both record one request. `nested` has
    # the rows that may be such second layers. Below a CLIENT span, a process calls itself.
    nested = rows_where(incoming & in_process & (parent >= 0))
    nested = nested[(is_server | requests.of_kind(SpanKind.INTERNAL))[parent[nested]]]
    is_intruder = np.zeros(len(requests), np.bool_)
    if not nested.size:
        return local_parent, entry, is_intruder
    # Joining a layer gives the layers below it another entry to compare with, so this repeats.
    for _ in range(_LAYERS_MAX):
        above = entry[parent[nested]]
        is_intruder[nested] = incoming[above] & are_intruders(
            requests.identity.table, requests.attributes, requests, above, parent[nested], nested
        )
        layers = (
            incoming[above] & _are_same_requests(requests, above, nested) & ~is_intruder[nested]
        )
        if not layers.any():
            break
        local_parent[nested[layers]] = parent[nested[layers]]
        entry, nested = find_tops(local_parent)[0], nested[~layers]
    return local_parent, entry, is_intruder


def _are_same_requests(requests: Requests, outer: Int32, inner: Int32) -> Mask:
    """Return, for each pair of rows, whether both spans describe one HTTP request.

    Both have a method, the inner one starts before the outer one ends, and their paths are
    equal. If either lacks a path attribute, it is enough that their routes do not differ.
    """
    attributes, both = requests.attributes, np.concatenate([outer, inner])
    # Each array of codes is indexed by [outer or inner, pair], and has −1 for a missing text.
    method, declared, route = (
        texts.codes[both].reshape(2, -1)
        for texts in (attributes.method, attributes.path, attributes.route)
    )
    path = attributes.read_paths(both).codes.reshape(2, -1)
    is_same_path = (path[0] == path[1]) & (path[0] >= 0)
    lacks_path = declared.min(axis=0) < 0
    routes_agree = (route[0] == route[1]) | (route.min(axis=0) < 0)
    are_http = method.min(axis=0) >= 0
    overlap = requests.start[inner] < requests.end[outer]
    return np.asarray(are_http & overlap & (is_same_path | (lacks_path & routes_agree)))
