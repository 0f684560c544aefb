"""Failed attempts that a retry makes up for.

    CLIENT GET /rates    ━━━ ✗                 recovered
    CLIENT GET /rates            ━━━ 200

Spans show neither a body nor a statement's values, so a loop that skips a failed item looks alike.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Mask, is_among
from spanproof.calls.deliveries import hash_message_ids
from spanproof.calls.failing import find_retried, read_attempt_numbers
from spanproof.calls.keys import number_targets
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.otlp import SpanKind


def are_recovered(requests: Requests, failed: Mask) -> Mask:
    """bool[n]: the failed attempts, with their wrappers, of which the last one succeeds."""
    runs = requests.remember(find_retried)
    last = runs.last
    has_failed = failed[last] | failed[requests.wrapper[last]]
    runs = runs.keep(~has_failed & (requests.attributes.http_status[last] < 400))
    if len(runs):
        runs = runs.keep(_are_for_one_item(requests, runs))
    attempts = runs.only(runs.rows != runs.last[runs.number]).rows
    return mask_of(np.append(attempts, requests.wrapper[attempts]), len(requests))


def _are_for_one_item(requests: Requests, runs: Groups) -> Mask:
    """By run: whether its attempts do the same work, and are not the next rounds of a loop."""
    attributes, last = requests.attributes, runs.last
    is_read = attributes.method.take(last).matches(lambda verb: verb.upper() in ("GET", "HEAD"))
    is_named_by_url = is_read & attributes.url.present[last]
    is_counted = read_attempt_numbers(requests, last) > read_attempt_numbers(requests, runs.first)
    is_alone = _count_alike(requests, last) == runs.sizes
    # One span may send or receive several messages.
    ids = requests.remember(hash_message_ids)
    is_one_message = ids[last] == ids[runs.first]
    is_sent = is_among(requests.kind[requests.parent[last]], (SpanKind.PRODUCER, SpanKind.CLIENT))
    is_one_message &= (requests.kind[last] != SpanKind.CONSUMER) | is_sent | (ids[last] != -1)
    return np.asarray(is_one_message & (is_named_by_url | is_counted | is_alone))


def _count_alike(requests: Requests, calls: Int32) -> Int32:
    """For each of these calls: how many children of its parent have its name and target."""
    parents = mask_of(requests.parent[requests.wrapper[calls]], len(requests))
    rows = requests.wrapped[rows_where(requests.under(parents))]
    parent, name = requests.parent[requests.wrapper[rows]], requests.attributes.name.codes[rows]
    alike = Groups.by(rows, parent, name, number_targets(requests, rows))
    n_alike = np.zeros(len(requests), np.int32)
    n_alike[alike.rows] = alike.sizes[alike.number]
    return n_alike[calls]
