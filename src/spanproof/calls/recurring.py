"""Work that recurs in the trace of a request which has ended: timers, pollers and consumers.

    SERVER GET /start    ━━━
    ├ INTERNAL sweep              ━        a *run*: it starts after its parent and its request
    ├ INTERNAL sweep                    ━
    └ INTERNAL sweep                          ━

The *family* of a request is its own spans, and the consumers below it that it has sent nothing.
A job that queues itself again stays in the family of its first run. A *series* is the runs of the
commonest name in a family, if they are spread over time with pauses, as those of a batch are not.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_in
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.costs import are_long_polls
from spanproof.calls.failing import read_attempt_numbers
from spanproof.calls.forests import find_tops, subtree_maxima
from spanproof.calls.requests import Requests
from spanproof.calls.responses import find_websockets
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.habits import LONG_POLL, RECURS, REPLAYED, SCHEDULES
from spanproof.vocabulary.otlp import FLAG_IS_REMOTE, SpanKind
from spanproof.vocabulary.thresholds import MS

LASTS_MIN_NS: Final = 60_000 * MS  # from the first run to the last
_SLICES, _SLICES_FILLED = 10, 7  # of that time; bursts and a backoff fill fewer
_PAUSE_MIN_NS: Final = 50 * MS  # a batch takes less between two items
_IDLE_SHARE: Final = 0.25
_CLIENT_ERROR: Final = 400
_CONTENT_TYPE: Final = ("http.response.header.content-type", "http.response.header.content_type")
_RECEIVES: Final = re.compile(r"(?i)^(?:receive|poll)\b|\b(?:receive|poll|ReceiveMessage)$")
_RETRIES: Final = re.compile(r"(?i)retry|attempt")
_OF_WORKFLOWS: Final = re.compile(r"(?i)workflow|temporal|restate|durabletask|orchestration")


class Series(NamedTuple):
    """`top` is the row of the request, and `runs` are in the order of their starts."""

    top: int
    runs: Int32


def find_series(requests: Requests, n_min: int) -> list[Series]:
    """Return the series of at least so many runs. O(spans), and a sort of each long family."""
    parent, start, end = requests.parent, requests.start, requests.end
    rows = rows_where((parent >= 0) & (start >= end[parent]) & requests.ordinary)
    if not _keep_long(requests, Groups.by(rows, requests.identity.trace[rows]), n_min):
        return []
    is_rescheduled = _find_rescheduled(requests)
    stays = is_rescheduled | _find_unsent(requests)
    above = np.where(stays, parent, requests.local_parent)
    top = find_tops(above)[0]
    rows = rows[(above[rows] >= 0) & (start[rows] >= end[top[rows]])]
    # A context leaks only within its process. What a sender hands over is its own work.
    is_own = requests.process[rows] == requests.process[parent[rows]]
    rows = rows[is_rescheduled[rows] | (is_own & ~_find_handovers(requests)[parent[rows]])]
    families = _keep_long(requests, Groups.by(rows, top[rows]), n_min)
    if not families:
        return []
    families = families.keep(~_are_long_by_design(requests, top, top[families.first]))
    return [*_list_series(requests, requests.by_start(families), above, top, n_min)]


def are_spread(starts: Int64) -> bool:
    """Whether runs with these ascending starts go on for long enough, and all through that time."""
    lasts_ns = int(starts[-1] - starts[0])
    if lasts_ns < LASTS_MIN_NS:
        return False
    slices = np.minimum((starts - starts[0]) // (lasts_ns // _SLICES), _SLICES - 1)
    return np.unique(slices).size >= _SLICES_FILLED


def is_often_idle(starts: Int64, ends: Int64, since_ns: int, until_ns: int) -> bool:
    """Whether work with these times, ordered by start, leaves enough pauses in that period."""
    busy_until = np.maximum.accumulate(np.append(since_ns, ends))
    pauses = np.append(starts, until_ns).clip(max=until_ns) - busy_until
    return bool(pauses[pauses >= _PAUSE_MIN_NS].sum() >= _IDLE_SHARE * (until_ns - since_ns))


def _keep_long(requests: Requests, groups: Groups, n_min: int) -> Groups:
    groups = groups.keep(groups.sizes >= n_min)
    start = requests.start[groups.rows]
    return groups.keep(groups.max(start) + groups.max(-start) >= LASTS_MIN_NS)


def _list_series(
    requests: Requests, families: Groups, above: Int32, top: Int32, n_min: int
) -> Iterator[Series]:
    """`families` has the runs of each. `above` is each span's parent within its family."""
    within_run = np.where(mask_of(families.rows, len(requests)), np.int32(-1), above)
    is_attempt = subtree_maxima(within_run, _find_attempts(requests)) > 0
    waits = (subtree_maxima(within_run, _find_waiting(requests)) > 0)[find_tops(within_run)[0]]
    work = rows_where(mask_of(top[families.first], len(requests))[top] & ~waits & requests.timed)
    by_top = requests.by_start(Groups.numbered(work, top[work], len(requests)))
    for nth, head in enumerate(top[families.first].tolist()):
        runs = families.members(nth)
        runs = _keep_commonest(requests, runs[~is_attempt[runs]])
        if runs.size < n_min or not are_spread(starts := requests.start[runs]):
            continue
        own = by_top.members(head)
        if is_often_idle(requests.start[own], requests.end[own], starts[0], starts[-1]):
            yield Series(head, runs)


def _keep_commonest(requests: Requests, runs: Int32) -> Int32:
    own = requests.masked_name.take(runs)
    counts = Counter(own.to_list())
    commonest = max(sorted(counts), key=counts.__getitem__, default="")
    return runs[own.matches(commonest.__eq__)]


def _find_receives(requests: Requests) -> Mask:
    attributes = requests.attributes
    is_named = attributes.name.matches(_RECEIVES.search) & attributes.has(names.MESSAGING_SYSTEM)
    return is_named | attributes.texts(names.MESSAGING_STEP).matches(_RECEIVES.search)


def _find_handovers(requests: Requests) -> Mask:
    """The spans that send messages, or that fetch those which their children process."""
    sends = requests.of_kind(SpanKind.PRODUCER) | requests.attributes.sends_message
    return sends | _find_receives(requests)


def _find_unsent(requests: Requests) -> Mask:
    """The consumers whose parent was current in their process, and did not come with a message."""
    table, trace = requests.identity.table, requests.identity.trace
    rows = rows_where(requests.of_kind(SpanKind.CONSUMER) & (requests.parent >= 0))
    rows = rows[requests.process[rows] == requests.process[requests.parent[rows]]]
    rows = rows[table.numbers("spans", "flags")[rows] & FLAG_IS_REMOTE == 0]
    # A library may inject the context of the request instead of that of its send.
    sends = rows_where(requests.of_kind(SpanKind.PRODUCER) | requests.attributes.sends_message)
    queue = requests.attributes.destination.codes
    taken, sent = (hash_columns(trace[own], queue[own]) for own in (rows, sends))
    is_sent = is_in(taken, sent) | _find_handovers(requests)[requests.parent[rows]]
    return mask_of(rows[~is_sent], len(requests))


def _find_rescheduled(requests: Requests) -> Mask:
    """The consumers whose message was sent by an earlier run of the same consumer."""
    is_consumer = requests.of_kind(SpanKind.CONSUMER)
    rows = rows_where(is_consumer & requests.under(requests.of_kind(SpanKind.PRODUCER)))
    before = requests.entry[requests.parent[rows]]
    is_same = is_consumer[before]
    for codes in (requests.service.codes, requests.masked_name.codes):
        is_same = is_same & (codes[before] == codes[rows])
    return mask_of(rows[is_same], len(requests))


def _are_long_by_design(requests: Requests, top: Int32, heads: Int32) -> Mask:
    """Which of these requests are streams, or have a span of a workflow or of a library's timer."""
    attributes = requests.attributes
    is_stream = are_long_polls(requests, heads) | (attributes.http_status[heads] == WEBSOCKET)
    is_stream |= find_websockets(attributes, mask_of(heads, len(requests)))[heads]
    content_type = attributes.texts_or_lists(_CONTENT_TYPE).take(heads)
    is_stream |= content_type.matches(lambda text: "event-stream" in text)
    is_marked = attributes.has(attributes.find_keys(_OF_WORKFLOWS.search))
    is_marked = is_marked | attributes.library.matches(_OF_WORKFLOWS.search)
    for habit in (SCHEDULES, REPLAYED, RECURS):
        is_marked |= attributes.name.matches(habit.search)
    return np.asarray(is_stream | mask_of(top[is_marked], len(requests))[heads])


def _find_attempts(requests: Requests) -> Mask:
    """The spans that fail, or that say that they are retries. Those end with their success."""
    attributes, table = requests.attributes, requests.identity.table
    is_raised = Texts(*table.codes("events", "name")).matches("exception".__eq__)
    found = attributes.failed | (attributes.http_status >= _CLIENT_ERROR)
    found |= mask_of(table.numbers("events", "parent_id")[is_raised], len(requests))
    found |= attributes.is_postponed | attributes.has(names.RETRY_REASON)
    found |= read_attempt_numbers(requests, np.arange(len(requests))) > 1
    is_inner = requests.local_parent >= 0  # a route such as /retry says nothing of its timer
    return np.asarray(found | (is_inner & attributes.name.matches(_RETRIES.search)))


def _find_waiting(requests: Requests) -> Mask:
    """The spans that wait for work or take it from other traces, however little they pause."""
    identity = requests.identity
    owner = identity.table.numbers("links", "parent_id")
    is_linked = mask_of(owner[identity.link_trace != identity.trace[owner]], len(requests))
    polls = requests.attributes.name.matches(LONG_POLL.search) | _find_receives(requests)
    return polls | (is_linked & requests.of_kind(SpanKind.CONSUMER))
