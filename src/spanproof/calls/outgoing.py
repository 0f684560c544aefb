"""The calls that a request made, each once, however many spans describe it; and its retries.

One span is chosen for each call, and gives the call its name, its time and its outcome: it *failed*
if that span has status ERROR, or an HTTP status of 500 or more. Each span that is left out here
still counts in the time of its request.

A *request* is an entry, usually a SERVER or CONSUMER span, with the spans below it down to the next
entries (requests.py). The four rules below apply to each request by itself. In the drawings, times
are milliseconds, and the top spans are children of an entry that runs from 0 to 100.

**1. Candidates.** Every CLIENT span with a start and an end is a candidate, whether or not the
callee recorded a span. Where the CLIENT span is missing, a span whose only children are SERVER
spans of other processes takes its place, unless it is a PRODUCER span or the entry itself. No other
span is a candidate, not even a *wrapper*: an INTERNAL span that has a call as its only child, and
lasts about as long. The callee's span lends its route to the name of an HTTP call, but never its
time or its outcome. A span that only prepares a query is no candidate either (prepared.py).

    CLIENT GET /a             10-20           call
    └ SERVER GET /a           11-19  failed   -       the call itself did not fail
    CLIENT GET /b             20-30           call    the callee has no span
    INTERNAL loadCart         30-40           call    it replaces the missing CLIENT span
    └ SERVER GET /cart        31-39           -
    SERVER GET /c             40-50           -       no span of the caller stands for this call
    INTERNAL findAuthor       50-60           -       a wrapper
    └ CLIENT SELECT a FROM t  51-60           call
    PRODUCER send             60-61           -

**2. Nested candidates.** A candidate is *inside* the nearest candidate above it, whatever spans lie
between them, unless its start is later than that one's end. Its *key* is what it asks for, without
the values (keys.py), and its *rank* is how much that says. From the lowest to the highest, it has:

- only a name that different calls share, such as `GET`, `connect`, or any name of a database or
  HTTP span that has none of the details below (*vague*);
- only some other name (*vague*);
- a URL or an RPC method, or the attributes of a broker or a model;
- a database operation with its collection, or a query's summary, but no statement (*vague*);
- a statement.

A candidate is a *container*, and no call, if it is vague and a candidate directly inside it ranks
higher and has more than a name. It is also a container if more than four candidates directly inside
it are above the lowest rank, since that is a loop. A container hides nothing inside it: even a
`connect` there is a call.

    CLIENT findOne users      10-20           -       an ORM's operation, which is vague
    └ CLIENT SELECT a FROM t  11-19           call    the driver's span
    CLIENT GET /all           20-30           -       it has more than four inside it
    ├ CLIENT GET /a           21-22           call
    ├ CLIENT GET /b           22-23           call
    ├ CLIENT GET /c           23-24           call
    ├ CLIENT GET /d           24-25           call
    └ CLIENT GET /e           25-26           call

A candidate is a *step*, and no call, if it is inside one that is no container (up to eight levels
deep), and either ranks no higher than that one or has only a name. All other candidates are calls.

    CLIENT SELECT a FROM t    10-20           call    of equal ranks, the outer one counts
    ├ CLIENT connect          11-12           -
    ├ CLIENT SELECT a FROM t  12-19           -
    └ CLIENT SELECT b FROM u  21-25           call    a callback: it starts after its parent's end
    CLIENT findOne users      30-40           call
    └ CLIENT POST /query      31-39           -       the transport ranks lower
    CLIENT GET /a             40-50           call    it is not vague, so it is no container
    └ CLIENT SELECT a FROM t  41-42           call    it ranks higher, so it is no step

**3. Timers.** A timer keeps the context of the request that set it. So a request is over once its
entry has ended and more than a second passes in which no span runs. Later calls are left out.

    CLIENT GET /a             900-1500        call
    CLIENT GET /b             2400-2500       call    the call before it kept the request going
    CLIENT GET /c             3600-3700       -

**4. Twins.** Two libraries (instrumentation scopes) may record one query side by side. The calls
with one key are taken in the order of their starts. If a call of the first call's library is
directly followed by another library's, and the two overlap, only the first library's calls count.

    CLIENT SELECT a FROM t    10-20  orm      call
    CLIENT SELECT a FROM t    11-19  driver   -
    CLIENT SELECT a FROM t    30-40  driver   -       one overlap decides for the whole key

**Retries and redirects** are not merged. Side by side, each attempt and each hop is a call. Inside
another candidate, they follow rule 2. `find_attempts` finds retries apart from these rules, so it
also sees those that are no calls.

    CLIENT GET /a             10-20  failed   call
    CLIENT GET /a             20-30           call    a retry
    CLIENT GET /old           30-40  302      call
    CLIENT GET /new           40-50           call
    CLIENT GET /b             50-70           call    it took 20 ms, and did not fail
    ├ CLIENT GET /b           51-60  failed   -
    └ CLIENT GET /b           60-69           -       a retry
    CLIENT loadCart           70-90           -       a container, since it has only a name
    ├ CLIENT GET /cart        71-80  failed   call
    └ CLIENT GET /cart        80-89           call    a retry

tests/calls/test_outgoing.py runs these drawings.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, is_among
from spanproof.calls.forests import find_tops
from spanproof.calls.keys import Basis, Keys, find_keys, number_targets
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.indexing import take
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

LONG_POLL_NS: Final = 10**10  # calls that last as long wait for news, and need no pause
_RETRYABLE: Final = (408, 425, 429)
_CHALLENGES: Final = (401, 407)
_STEPS_MAX: Final = 4  # calls inside a span that are still its own steps, such as prepare and run
_NESTING_MAX: Final = 8
_NO_RANK: Final = -1  # below every `Basis`
_SILENCE_NS: Final = 10**9  # after which a request is over


def group_calls(requests: Requests, n_min: int) -> tuple[Groups, Keys]:
    """Return the calls of each key in each request, ordered by start, and each group's key.

    Failed calls and CLIENT spans without a parent are left out, and then the groups of fewer than
    `n_min`. Twins are dropped last, so a group can end up smaller than that.
    """
    rows = rows_where(_find_candidates(requests) & (requests.local_parent >= 0))
    entry = requests.entry[rows]
    # Keys are costly, so requests with too few candidates for any group are dropped first.
    rows = rows[np.bincount(entry)[entry] >= n_min]
    keys = find_keys(requests, rows)
    counted = _choose_among_nested(requests, rows, keys.basis) & ~_are_late(requests, rows)
    places = rows_where(counted & ~requests.attributes.failed[rows])
    groups = Groups.by(rows[places], requests.entry[rows[places]], keys.number[places])
    groups = _drop_twins(requests, requests.by_start(groups.keep(groups.sizes >= n_min)))
    return groups, keys.take(np.searchsorted(rows, groups.first))


def find_calls(requests: Requests, spans: Integers) -> tuple[Int32, Keys]:
    """Return the ascending rows of the calls in these spans' requests, and their keys.

    Failed calls count. So does a CLIENT span without a parent, which is its own request's entry.
    """
    calls = (requests.local_parent >= 0) | requests.of_kind(SpanKind.CLIENT)
    calls &= take(mask_of(requests.entry[spans], len(requests)), requests.entry)
    rows = rows_where(calls & _find_candidates(requests))
    keys = find_keys(requests, rows)
    counted = _choose_among_nested(requests, rows, keys.basis) & ~_are_late(requests, rows)
    places = rows_where(counted)
    groups = Groups.by(rows[places], requests.entry[rows[places]], keys.number[places])
    kept = np.sort(_drop_twins(requests, requests.by_start(groups)).rows)
    return kept, keys.take(np.searchsorted(rows, kept))


def find_real_ends(requests: Requests, entries: Int32) -> Int64:
    """Return when the last span of each entry's request ended, without the spans of timers."""
    spans = rows_where(mask_of(entries, len(requests))[requests.entry] & requests.timed)
    spans, ends = spans[~_are_late(requests, spans)], requests.end.copy()
    np.maximum.at(ends, requests.entry[spans], requests.end[spans])
    return ends[entries]


def _find_candidates(requests: Requests) -> Mask:
    return requests.is_call & requests.ordinary & ~requests.attributes.prepared.is_step


def _choose_among_nested(requests: Requests, rows: Int32, basis: Integers) -> Mask:
    """Return which candidates are neither containers nor steps (rule 2).

    `rows` must have all candidates of their requests. Arrays are by place in `rows`, except that
    `inner`, `outer` and `says_more` are by pair of nested candidates.
    """
    if not requests.n_children[rows].any():
        return np.ones(rows.size, np.bool_)
    inner, outer = _pair_nested(requests, rows)
    # An RPC, a broker or a model may be reached over HTTP, so none says more than a URL does.
    rank = np.where((basis == Basis.RPC) | (basis == Basis.BROKER_OR_MODEL), Basis.URL, basis)

    n_inside = np.bincount(outer[rank[inner] > Basis.NONE], minlength=rows.size)
    is_container = n_inside > _STEPS_MAX
    is_vague = (rank <= Basis.NAME) | (rank == Basis.OPERATION)
    says_more = rank[inner] > np.maximum(rank[outer], Basis.NAME)
    is_container[outer[is_vague[outer] & says_more]] = True

    # Each pass hands the highest enclosing rank one level down. A container adds no rank of its
    # own, because what it contains are calls.
    own_rank = np.where(is_container, _NO_RANK, rank)
    enclosing_rank = np.full(rows.size, _NO_RANK)
    for _ in range(_NESTING_MAX):
        enclosing_rank[inner] = np.maximum(own_rank[outer], enclosing_rank[outer])
    is_enclosed = enclosing_rank != _NO_RANK
    is_step = is_enclosed & ((rank <= enclosing_rank) | (rank == Basis.NAME))
    return np.asarray(~is_container & ~is_step)


def _pair_nested(requests: Requests, rows: Int32) -> tuple[Int32, Int32]:
    """Return the inner and the outer candidate of each direct nesting, as places in `rows`."""
    place_by_row = np.full(len(requests), -1, np.int32)
    place_by_row[rows] = np.arange(rows.size)
    # With the trees cut above every candidate, a span's top is the nearest candidate at or above
    # it, or else its entry.
    top_by_row = find_tops(np.where(place_by_row >= 0, np.int32(-1), requests.local_parent))[0]
    parent_rows = requests.local_parent[rows]
    above = np.where(parent_rows >= 0, place_by_row[top_by_row[parent_rows]], -1)  # by place
    inner = rows_where(above >= 0)
    # A callback that runs after its call has ended may still have that call as its parent.
    inner = inner[requests.start[rows[inner]] <= requests.end[rows[above[inner]]]]
    return inner, above[inner]


def _are_late(requests: Requests, rows: Int32) -> Mask:
    """Return which of these spans start after their request is over (rule 3)."""
    entry = requests.entry[rows]
    may_be_late = requests.start[rows] > requests.end[entry] + _SILENCE_NS
    if not may_be_late.any():
        return may_be_late
    # Any span can keep a request going, so all spans of these requests are put in order.
    spans = rows_where(mask_of(entry[may_be_late], len(requests))[requests.entry])
    groups = requests.by_start(Groups.by(spans, requests.entry[spans]))
    spans, end = groups.rows, requests.end
    # The arrays below are by place in `spans`. `busy_until` is the request's latest end so far.
    busy_until = np.maximum(end[groups.find_leaders(end[spans])], end[requests.entry[spans]])
    silence = requests.delays.time_pauses(spans, requests.start[spans] - np.roll(busy_until, 1))
    follows_silence = silence.least > _SILENCE_NS
    follows_silence &= groups.position > 0
    # The count runs through all requests, so it is compared with that at a request's first span.
    n_silences = np.cumsum(follows_silence)
    is_late = n_silences > n_silences[groups.bounds[groups.number]]
    return mask_of(spans[is_late], len(requests))[rows]


def _drop_twins(requests: Requests, groups: Groups) -> Groups:
    """Keep only the first library's spans in a group where another's overlap them (rule 4).

    The groups must be ordered by start. Masks are by place in `groups.rows`.
    """
    rows = groups.rows
    library = requests.attributes.library.codes[rows]
    is_other = library != np.repeat(library[groups.bounds[:-1]], groups.sizes)
    if not is_other.any():
        return groups
    # A group never begins with another library, so no twin is found across two groups.
    follows_first_library = is_other & ~np.roll(is_other, 1)
    is_twin = follows_first_library & (requests.start[rows] < requests.end[np.roll(rows, 1)])
    group_has_twins = (groups.sum(is_twin) > 0)[groups.number]
    return groups.only(~(is_other & group_has_twins))


def find_attempts(requests: Requests, *, leniently: bool = False) -> Groups:
    """Return each run of attempts as a group, ordered by start.

    *Attempts* are two or more children of one span, equal in process, name, kind and target
    (`number_targets`), each of which starts after the one before it has failed with an answer that
    is not final (`_are_final`). A wrapper counts as its call, which has failed if either of them
    has. With `leniently`, HTTP 429 is a failure whatever the span's status, and a start may have
    been rounded down to the millisecond.
    """
    attributes = requests.attributes
    has_failed = attributes.failed  # by row
    if leniently:
        has_failed = has_failed | (attributes.http_status == 429)
    if not has_failed.any():
        return Groups(np.zeros(0, np.int32), np.zeros(1, np.int32))
    # Only a failure and its siblings can be attempts. A call's outermost wrapper gives its position
    # in the tree, and the call itself gives its name, target and times.
    failures = requests.wrapper[requests.wrapped[rows_where(has_failed)]]
    parents = requests.parent[failures]
    children = rows_where(requests.under(mask_of(parents[parents >= 0], len(requests))))
    rows = requests.wrapped[children[requests.ordinary[children]]]
    parent, kind = requests.parent[requests.wrapper[rows]], requests.kind[rows].clip(0, 6)
    keys = parent, requests.process[rows], attributes.name.codes[rows], kind
    alike = requests.by_start(Groups.by(rows, *keys, number_targets(requests, rows)))
    # The masks below are by pair of neighbours. `split` also cuts between two groups.
    before, after = alike.rows[:-1], alike.rows[1:]
    failed = has_failed[before] | has_failed[requests.wrapper[before]]
    rounding_ns = MS - 1 if leniently else 0
    follows = requests.start[after] + rounding_ns >= requests.end[before]
    runs = alike.split(failed & follows & ~_are_final(requests, before))
    return runs.keep(runs.sizes >= 2)


def _are_final(requests: Requests, rows: Int32) -> Mask:
    """Return which calls got an answer after which an equal call is no retry.

    After a challenge, the client adds credentials. After a client error that waiting does not cure,
    a method other than GET probably sends another body, which spans do not show.
    """
    status = requests.attributes.http_status[rows]
    refused = (status // 100 == 4) & ~is_among(status, _RETRYABLE)
    writes = requests.attributes.method.take(rows).matches(lambda verb: verb.upper() != "GET")
    return is_among(status, _CHALLENGES) | (refused & writes)
