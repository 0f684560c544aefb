"""Leaked context: work gets a parent that has nothing to do with it, left over in its process.

An *incoming* span is a SERVER span with an HTTP or RPC method, or an INTERNAL one with an HTTP
method and a route or path: ASGI instrumentation makes a request INTERNAL when a span is current.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.findings import ROWS_MAX
from spanproof.order.requests import Requests, find_tops
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.vocabulary.calls import CLIENT_ADDRESS, URL
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Thresholds


def find_adopted(requests: Requests) -> Int32:
    """Incoming spans with an INTERNAL or SERVER parent in their own process."""
    attributes = requests.attributes
    is_server, is_internal = requests.of_kind(SpanKind.SERVER), requests.of_kind(SpanKind.INTERNAL)
    either = (is_server | is_internal) & requests.ordinary
    rows = rows_where(either & requests.under(either))
    rows = rows[requests.process[rows] == requests.process[requests.parent[rows]]]
    http, rpc = attributes.method.codes[rows] >= 0, attributes.rpc_method.codes[rows] >= 0
    incoming = is_server[rows] & (http | rpc)
    if (inner := http & ~incoming).any():
        marked = requests.identity.table.numbers("spans", "kind")[rows] == SpanKind.INTERNAL
        outgoing = attributes.has(URL[:1])  # the current conventions give it to clients alone
        inner &= marked & (attributes.route.present | (attributes.path.present & ~outgoing))[rows]
        incoming |= inner & ~_are_second_layers(requests, rows)
    return rows[incoming]


def tally_ended(requests: Requests, adopted: Int32, limits: Thresholds) -> Tally:
    """By service: incoming spans that start after their parent has ended."""
    parent = requests.parent[adopted]
    delay = requests.start[adopted] - requests.end[parent]
    chosen = (delay > limits.leaked_after_ms * MS) & (requests.duration[parent] > 0)
    rows = adopted[chosen]
    return _tally_children(requests, Groups.by(rows, requests.parent[rows]))


def tally_clients(requests: Requests, adopted: Int32) -> Tally:
    """By service: incoming spans under one parent that come from different addresses."""
    if not adopted.size:
        return {}
    siblings = Groups.by(adopted, requests.parent[adopted])
    addresses = requests.attributes.texts(CLIENT_ADDRESS).codes[siblings.rows]
    return _tally_children(requests, siblings.keep(siblings.count_distinct(addresses) >= 2))


def tally_chains(requests: Requests, limits: Thresholds) -> Tally:
    """By service: spans of one name, each the child of the last and starting after its end."""
    name, parent = requests.attributes.name.codes, requests.parent
    rows = rows_where((parent >= 0) & (name[parent] == name) & requests.ordinary)
    rows = rows[requests.start[rows] >= requests.end[parent[rows]]]
    rows = rows[requests.process[rows] == requests.process[parent[rows]]]
    rows = rows[requests.start[rows] > requests.start[parent[rows]]]  # else times are too coarse
    if rows.size + 1 < limits.leaked_chain:
        return {}
    link = np.full(len(requests), -1, np.int32)
    link[rows] = parent[rows]
    top, depth = find_tops(link)
    chains = Groups.by(rows, top[rows])
    chains = requests.by_start(
        chains.keep(chains.max(depth[chains.rows]) >= limits.leaked_chain - 1)
    )
    return _tally_groups(requests, chains, top[chains.first], chains.sizes + 1)


def _are_second_layers(requests: Requests, rows: Int32) -> Mask:
    """Spans within a SERVER span that still runs, unless they name another path or route.

    A framework's handler is such a span, and its parent may be middleware that has ended.
    """
    entry, attributes = requests.entry[rows], requests.attributes
    layer = requests.of_kind(SpanKind.SERVER)[entry] & attributes.method.present[entry]
    for texts in (attributes.path, attributes.route):
        own, above = texts.codes[rows], texts.codes[entry]
        layer &= (own == above) | (np.minimum(own, above) < 0)
    return layer & (requests.start[rows] < requests.end[entry])


def _tally_children(requests: Requests, siblings: Groups) -> Tally:
    siblings = requests.by_start(siblings)
    return _tally_groups(requests, siblings, requests.parent[siblings.first], siblings.sizes)


def _tally_groups(requests: Requests, groups: Groups, heads: Int32, sizes: Int32) -> Tally:
    def describe(case: int) -> Example:
        head = int(heads[case])
        facts = {
            "service": requests.service(head),
            "parent": requests.label(head),
            "in_one_trace": int(sizes[case]),
        }
        return Example((requests.service(head),), [head, *groups.members(case)[:ROWS_MAX]], facts)

    keys = (requests.identity.service[heads],)
    return tally(
        requests, heads, keys, describe, marked=(groups.first, heads), sizes=(sizes,), n_spans=sizes
    )
