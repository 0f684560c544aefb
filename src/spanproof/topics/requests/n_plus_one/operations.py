"""Finds loops whose spans are no calls, or do not say what they ask for.

    SERVER GET /orders       ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
      INTERNAL loadCustomer   ━━ ━━ ━━ ━━ ━━ ━━ ━━ ━━ ━━ ━━

A name proves less than a statement does. So an *operation* must dominate its request: its spans
run one after another, take half of the request, and do not owe that to a few slow ones. A span with
a call below it is left out, since the call says better whether it is an item, a page or a batch.
"""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.costs import are_long_polls
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.keys import Basis, find_keys
from spanproof.calls.prepared import FETCHES
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.n_plus_one.designs import repeat_by_design, split_words
from spanproof.topics.requests.n_plus_one.limits import CALLS, MANY, SHARE, TIME
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Thresholds

_SHARE_MIN: Final = 0.5
_OVERLAP_MAX: Final = 1.25  # the sum of the durations, over the time that they cover
_UNEVEN_MAX: Final = 3  # the mean duration, over the median
# Names under which different queries run, such as `SELECT shop` and `PDO::query`.
_ANY_QUERY: Final = re.compile(
    r"^(?:select|insert|update|delete)\b|\b(?:query|exec|execute|command|statement|sql)\b|^\w*$"
)
_NO_WORK: Final = re.compile(
    r"\b(?:sleep|a?wait|waiting|delay|backoff|poll|retry|attempt|heartbeat|ping|tick|lock|acquire"
    r"|connect|connection|begin|commit|rollback|transaction|savepoint|prepare|reset|close"
    r"|middleware|interceptor|hook|step|stage|phase|iteration|epoch|round|stream|recv|receive"
    r"|websocket|http send)\b"
)


def find_operations(requests: Requests, vague_calls: Int32, limits: Thresholds) -> Groups:
    """Return the spans of each dominating operation, by their start.

    `vague_calls` are calls whose key is a name that different calls may share.
    """
    attributes, entry = requests.attributes, requests.entry
    rows = np.append(_list_inner_spans(requests, limits), vague_calls)
    # Most inputs end at this first test, which needs no key.
    named = Groups.by(rows, entry[rows], requests.masked_name.codes[rows])
    named = named.keep(named.sizes >= min(limits[CALLS], limits[MANY]))
    named = named.keep(_take_long(requests, named, limits))
    if not len(named):
        return named
    leaves = requests.is_call | requests.of_kind(SpanKind.PRODUCER) | attributes.is_broker_or_model
    rows = named.rows[(requests.is_call | ~_are_above(requests, leaves))[named.rows]]
    rows = rows[~attributes.is_sampled[rows] & ~attributes.is_asgi_event[rows]]
    answer = requests.answer[rows]
    callee = requests.masked_name.take(answer).only(answer >= 0)
    key, function = find_keys(requests, rows, as_calls=True), attributes.source_function.take(rows)
    groups = Groups.by(rows, entry[rows], key.number, callee.codes, function.codes)
    # A span around others that say more is left to them, even if those turn out to be exempt.
    says_more = attributes.is_database | attributes.method.present | (requests.answer >= 0)
    is_outer = _are_above(requests, says_more) & ~says_more
    groups = requests.by_start(groups.keep(2 * groups.sum(is_outer[groups.rows]) < groups.sizes))
    for test in (_take_long, _run_in_turn, _are_items):
        groups = groups.keep(test(requests, groups, limits)) if len(groups) else groups
    # Of nested operations, the innermost says best where the time goes.
    return groups.keep(~_are_above(requests, mask_of(groups.rows, len(requests)))[groups.first])


def _list_inner_spans(requests: Requests, limits: Thresholds) -> Int32:
    """INTERNAL spans that a client waits for. Many jobs exist to work through a list."""
    is_inner = requests.of_kind(SpanKind.INTERNAL) & (requests.local_parent >= 0)
    rows = rows_where(is_inner & requests.ordinary & ~requests.is_call)
    rows = rows[requests.duration[requests.entry[rows]] >= limits[TIME] * MS]
    entry = requests.entry[rows]
    is_request = requests.is_served[entry] | (requests.kind[entry] == SpanKind.UNSPECIFIED)
    is_awaited = is_request & (requests.start[rows] < requests.end[entry])
    return rows[is_awaited & ~requests.attributes.failed[rows]]


def _are_above(requests: Requests, chosen: Mask) -> Mask:
    """By row: whether one of the chosen spans is below it in its request."""
    parents = mask_of(requests.local_parent[chosen], len(requests) + 1)[:-1]
    return subtree_maxima(requests.local_parent, parents) > 0


def _take_long(requests: Requests, groups: Groups, limits: Thresholds) -> Mask:
    own, whole = map(requests.delays.time_spans, (groups.rows, requests.entry[groups.first]))
    share = max(limits[SHARE], _SHARE_MIN) * whole.least
    return groups.sum(own.least) >= np.maximum(limits[TIME] * MS, share)


def _run_in_turn(requests: Requests, groups: Groups, _limits: Thresholds) -> Mask:
    """Neither parallel work, nor a few slow spans among many trivial ones of their name."""
    times = requests.delays.time_spans(groups.rows)
    covered = groups.sum(requests.end[groups.rows] - requests.cover(groups)[0])
    is_even = groups.sum(times.least) <= _UNEVEN_MAX * groups.median(times.least) * groups.sizes
    return np.asarray((groups.sum(times.elapsed) <= _OVERLAP_MAX * covered) & is_even)


def _are_items(requests: Requests, groups: Groups, limits: Thresholds) -> Mask:
    """The less the spans say of what they do, the more of them it takes."""
    attributes, first = requests.attributes, groups.first
    basis, name = find_keys(requests, first, as_calls=True).basis, attributes.name.take(first)
    answer, is_query = requests.answer[first], attributes.is_database[first]
    has_route = attributes.name.take(answer).only(answer >= 0).matches(lambda text: "/" in text)
    is_known = (basis > Basis.NAME) | has_route | ((answer >= 0) & (basis == Basis.NAME))
    may_differ = is_query & name.matches(lambda text: _ANY_QUERY.search(split_words(text)))
    many = max(limits[MANY], MANY.default)  # tests and `dev` lower it, but a name proves too little
    # Some HTTP clients record only the host, as Rust's reqwest-tracing does.
    has_host = requests.is_call[first] & attributes.peer.present[first]
    is_call = is_query | (has_host & attributes.method.present[first])
    least = np.select(
        [is_known, may_differ, is_call],
        [min(limits[CALLS], limits[MANY]), 2 * many, many + 1],
        many,
    )
    chosen = (groups.sizes >= least) & (is_known | is_call | (basis == Basis.NAME))
    chosen &= ~name.only(basis <= Basis.NAME).matches(_is_no_work)
    chosen &= ~are_long_polls(requests, requests.entry[first])
    return np.asarray(chosen & ~repeat_by_design(requests, groups))


def _is_no_work(name: str) -> bool:
    """Waits, a driver's bookkeeping, and names that frameworks give to different pieces of code."""
    return bool(FETCHES.match(name) or _NO_WORK.search(split_words(name)))
