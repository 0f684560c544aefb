"""The calls that a request made, each once, however many spans describe it; and its retries.

    CLIENT findOne users        an ORM's span, with the driver's span below it: the call is the one
    └ CLIENT {"_id": ?}         whose key says more, and of equal ones the outer
    CLIENT SELECT … (ORM)       two libraries record one query side by side: the first one counts
    CLIENT SELECT … (driver)

Each span that is left out here still counts in the time of its request.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, is_among
from spanproof.calls.keys import Basis, Keys, find_keys, number_targets
from spanproof.calls.requests import Requests, find_tops
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.indexing import take
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

LONG_POLL_NS: Final = 10**10  # calls that last as long wait for news, and need no pause
_RETRYABLE: Final = (408, 425, 429)
_CHALLENGES: Final = (401, 407)
_STEPS_MAX: Final = 4  # calls inside a span that are still its own steps, such as prepare and run
_NESTING_MAX: Final = 8
_SILENCE_NS: Final = 10**9  # after which a request is over


def group_calls(requests: Requests, n_min: int) -> tuple[Groups, Keys]:
    """(the calls of each key in each request, by start; the key of each group).

    Groups of fewer than `n_min` are left out, and so are failed calls and those of timers.
    """
    rows = rows_where(requests.is_call & requests.ordinary & (requests.local_parent >= 0))
    entry = requests.entry[rows]
    rows = rows[np.bincount(entry)[entry] >= n_min]
    keys = find_keys(requests, rows)
    counted = _are_outermost(requests, rows, keys.basis) & ~_are_late(requests, rows)
    places = rows_where(counted & ~requests.attributes.failed[rows])
    groups = Groups.by(rows[places], requests.entry[rows[places]], keys.number[places])
    groups = _drop_twins(requests, requests.by_start(groups.keep(groups.sizes >= n_min)))
    return groups, keys.take(np.searchsorted(rows, groups.first))


def find_calls(requests: Requests, spans: Integers) -> tuple[Int32, Keys]:
    """(the calls of these spans' requests, each call once; their keys).

    A CLIENT span without a parent counts too. Calls of timers are left out.
    """
    calls = requests.is_call & ((requests.local_parent >= 0) | requests.of_kind(SpanKind.CLIENT))
    calls &= take(mask_of(requests.entry[spans], len(requests)), requests.entry)
    rows = rows_where(calls & requests.ordinary)
    keys = find_keys(requests, rows)
    places = rows_where(_are_outermost(requests, rows, keys.basis) & ~_are_late(requests, rows))
    groups = Groups.by(rows[places], requests.entry[rows[places]], keys.number[places])
    kept = np.sort(_drop_twins(requests, requests.by_start(groups)).rows)
    return kept, keys.take(np.searchsorted(rows, kept))


def find_real_ends(requests: Requests, entries: Int32) -> Int64:
    """For these entries: when the work of their request ended. That of its timers is no part."""
    spans = rows_where(mask_of(entries, len(requests))[requests.entry] & requests.timed)
    spans, ends = spans[~_are_late(requests, spans)], requests.end.copy()
    np.maximum.at(ends, requests.entry[spans], requests.end[spans])
    return ends[entries]


def _are_outermost(requests: Requests, rows: Int32, basis: Integers) -> Mask:
    """For these calls, which are all of their requests: those that are no part of another."""
    if not requests.n_children[rows].any():
        return np.ones(rows.size, np.bool_)
    place = np.full(len(requests), -1, np.int32)
    place[rows] = np.arange(rows.size)
    nearest = find_tops(np.where(place >= 0, np.int32(-1), requests.local_parent))[0]
    parent = requests.local_parent[rows]
    above = np.where(parent >= 0, place[nearest[parent]], -1)
    # A callback that runs after its call has ended may still have that call as its parent.
    inner = rows_where(above >= 0)
    inner = inner[requests.start[rows[inner]] <= requests.end[rows[above[inner]]]]
    outer = above[inner]
    rank = np.where((basis == Basis.RPC) | (basis == Basis.BROKER_OR_MODEL), Basis.URL, basis)
    counted = np.bincount(outer[rank[inner] > Basis.NONE], minlength=rows.size) <= _STEPS_MAX
    is_vague = (rank <= Basis.NAME) | (rank == Basis.OPERATION)
    counted[outer[is_vague[outer] & (rank[inner] > np.maximum(rank[outer], Basis.NAME))]] = False
    own, covering = np.where(counted, rank, -1), np.full(rows.size, -1)
    for _ in range(_NESTING_MAX):
        covering[inner] = np.maximum(own[outer], covering[outer])
    is_step = (covering >= rank) | ((covering >= 0) & (rank == Basis.NAME))
    return np.asarray(counted & ~is_step)


def _are_late(requests: Requests, rows: Int32) -> Mask:
    """Calls of a timer: they start after their request has ended and was silent for a second."""
    entry = requests.entry[rows]
    late = requests.start[rows] > requests.end[entry] + _SILENCE_NS
    if not late.any():
        return late
    spans = rows_where(mask_of(entry[late], len(requests))[requests.entry])
    groups = requests.by_start(Groups.by(spans, requests.entry[spans]))
    spans, end = groups.rows, requests.end
    busy_until = np.maximum(end[groups.find_leaders(end[spans])], end[requests.entry[spans]])
    silent = (groups.position > 0) & (requests.start[spans] > np.roll(busy_until, 1) + _SILENCE_NS)
    n_silences = np.cumsum(silent)
    over = n_silences > n_silences[groups.bounds[groups.number]]
    return mask_of(spans[over], len(requests))[rows]


def _drop_twins(requests: Requests, groups: Groups) -> Groups:
    """Where the spans of two libraries overlap in a group, keep those of the first library."""
    rows = groups.rows
    library = requests.attributes.library.codes[rows]
    other = library != np.repeat(library[groups.bounds[:-1]], groups.sizes)
    if not other.any():
        return groups
    overlaps = other & ~np.roll(other, 1) & (requests.start[rows] < requests.end[np.roll(rows, 1)])
    return groups.only(~(other & (groups.sum(overlaps) > 0)[groups.number]))


def find_attempts(requests: Requests, *, leniently: bool = False) -> Groups:
    """Each run of attempts, in their order.

    *Attempts* are two or more children of one span, equal in process, name, kind and target, each
    of which starts after the one before it has failed. A wrapper counts as its call. With
    `leniently`, HTTP 429 is a failure whatever the span's status, and a start may be rounded down.
    """
    attributes = requests.attributes
    has_failed = attributes.failed | ((attributes.http_status == 429) & leniently)
    if not has_failed.any():
        return Groups(np.zeros(0, np.int32), np.zeros(1, np.int32))
    failures = requests.wrapper[requests.wrapped[rows_where(has_failed)]]
    parents = requests.parent[failures]
    children = rows_where(requests.under(mask_of(parents[parents >= 0], len(requests))))
    rows = requests.wrapped[children[requests.ordinary[children]]]
    parent, kind = requests.parent[requests.wrapper[rows]], requests.kind[rows].clip(0, 6)
    keys = parent, requests.process[rows], attributes.name.codes[rows], kind
    alike = requests.by_start(Groups.by(rows, *keys, number_targets(requests, rows)))
    before, after = alike.rows[:-1], alike.rows[1:]
    failed = has_failed[before] | has_failed[requests.wrapper[before]]
    follows = failed & (requests.start[after] + (MS - 1) * leniently >= requests.end[before])
    runs = alike.split(follows & ~_are_final(requests, before))
    return runs.keep(runs.sizes >= 2)


def _are_final(requests: Requests, rows: Int32) -> Mask:
    """Answers after which an equal call is no retry: a challenge, or a write's client error."""
    status = requests.attributes.http_status[rows]
    refused = (status // 100 == 4) & ~is_among(status, _RETRYABLE)
    writes = requests.attributes.method.take(rows).matches(lambda verb: verb.upper() != "GET")
    return is_among(status, _CHALLENGES) | (refused & writes)
