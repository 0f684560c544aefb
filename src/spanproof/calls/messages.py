"""Which span sent the message that a consumer processes, and whether anyone waits for the reply.

    SERVER GET /plan              ━━━━━━━━━━━━━━━
    └ PRODUCER create             ╹                  it only makes the message
      ├ PRODUCER publish           ━━━━━━━━━━━━━     the *send*, and here the *waiter* too
      └ CONSUMER process            ━━━━━━━━━━━
        └ PRODUCER _INBOX.x                   ╹      a *reply*

The send is the consumer's PRODUCER parent or link; else the only producer with the message's id;
else the only producer beside it under a common parent. A message with a waiter is a call. Only
durations are compared, so the two clocks may differ.

Source: OpenTelemetry, semantic conventions for messaging spans ("create" and "send").
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.deliveries import find_deliveries, hash_message_ids
from spanproof.calls.requests import Requests
from spanproof.findings.credentials import hide_credentials
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import hash_columns, match_keys
from spanproof.table.texts import MASK, Style, Texts, combine_texts
from spanproof.vocabulary.calls import CONVERSATION_ID, IS_TEMPORARY, MESSAGE_COUNT, ROUTING_KEY
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

# The inboxes of NATS, RabbitMQ's direct and server-named queues. They hold only replies.
_INBOX: Final = re.compile(
    r"(?i)\b_INBOX\.|\bamq[._](?:gen-|rabbitmq\.reply-to|[\da-f]{32})|\(temporary\)"
)
# The usual names elsewhere. A work queue may have one too, as in `survey.responses`.
_REPLY_NAME: Final = re.compile(r"(?i)[._-](?:reply|replies|responses?)(?: |$)|(?:^| )reply[._-]")
_WORK_MIN_NS: Final = 50 * MS  # shorter work may fit into a broker's acknowledgement by chance
_WORK_SHARE: Final = 0.75  # of a send that waits, although no span shows the reply


class Pairs(NamedTuple):
    """Rows, by message. `waiter` is the send, its parent or −1, and is in the consumer's trace."""

    consumer: Int32
    send: Int32
    waiter: Int32


def are_replies(requests: Requests, rows: Integers) -> Mask:
    """Which of these producers or consumers have a destination that is meant for replies.

    A usual name needs a second sign. A consumer always has the first of them, so `_take_replies`
    asks its send too.
    """
    attributes, entry = requests.attributes, requests.entry[rows]
    is_consumer, is_producer = map(requests.of_kind, (SpanKind.CONSUMER, SpanKind.PRODUCER))
    answers_message = (is_consumer | requests.under(is_producer))[entry]
    is_marked = attributes.has(CONVERSATION_ID)[rows] | attributes.are_true(IS_TEMPORARY)[rows]
    has_usual_name = _are_named(requests, rows, _REPLY_NAME)
    return _are_named(requests, rows, _INBOX) | (has_usual_name & (answers_message | is_marked))


def _take_replies(requests: Requests, rows: Int32, send: Int32) -> Mask:
    """Which of these consumers take a reply. Their `send` may then be that of the request."""
    is_work = _are_named(requests, send, _REPLY_NAME) & ~are_replies(requests, send)
    return are_replies(requests, rows) & ~is_work


def _are_named(requests: Requests, rows: Integers, pattern: re.Pattern[str]) -> Mask:
    attributes = requests.attributes
    names = attributes.destination, attributes.texts(ROUTING_KEY), attributes.name
    return np.asarray(np.any([texts.take(rows).matches(pattern.search) for texts in names], axis=0))


def find_separate_sends(requests: Requests) -> Int32:
    """Return the sends whose parent only created the message, and had ended by then."""
    is_producer = requests.of_kind(SpanKind.PRODUCER) & requests.ordinary
    rows = rows_where(is_producer & requests.under(is_producer))
    parent = requests.parent[rows]
    follows = requests.start[rows] + MS > requests.end[parent]  # a start may be rounded down
    follows &= (requests.end[rows] > requests.end[parent]) & (requests.local_parent[rows] >= 0)
    return rows[follows & (np.bincount(parent)[parent] == 1)]


def pair_messages(requests: Requests) -> Pairs:
    """Return the deliveries whose send is in this table, but for those of replies."""
    sends = rows_where(requests.of_kind(SpanKind.PRODUCER))
    if not sends.size or not requests.of_kind(SpanKind.CONSUMER).any():
        return Pairs(sends[:0], sends[:0], sends[:0])
    rows = requests.remember(find_deliveries)
    rows = rows[requests.of_kind(SpanKind.CONSUMER)[rows]]
    is_reply = are_replies(requests, sends)
    send = _find_sends(requests, rows, sends[~is_reply])
    rows, send = rows[send >= 0], send[send >= 0]
    is_work = ~_take_replies(requests, rows, send)
    rows, send = rows[is_work], send[is_work]
    return Pairs(rows, send, _find_waiters(requests, rows, send, sends[is_reply]))


def _find_sends(requests: Requests, rows: Int32, sends: Int32) -> Int32:
    """For these consumers: one of these sends, or −1."""
    send, separate = requests.scheduler[rows], requests.remember(find_separate_sends)
    later = _look_up(send, requests.parent[separate], separate)
    send = np.where(later >= 0, later, send)
    if (send >= 0).all():
        return send
    sends = sends[~mask_of(requests.parent[separate], len(requests))[sends]]
    ids, parent = requests.remember(hash_message_ids), requests.parent
    queue = requests.attributes.destination.codes

    def within(scope: Int32, key: Integers, own: Int32) -> Int64:
        return np.where((scope[own] >= 0) & (key[own] >= 0), hash_columns(scope[own], key[own]), -1)

    # The consumer's own trace is asked first, so that its waiter is the same in any part.
    for scope, key in ((requests.identity.trace, ids), (parent, queue)):
        found = _look_up(within(scope, key, rows), within(scope, key, sends), sends)
        send = np.where(send >= 0, send, found)
    beside = _look_up(parent[rows], parent[sends], sends)
    send = np.where((send < 0) & ((queue[rows] < 0) | (queue[beside] < 0)), beside, send)
    return np.where(send >= 0, send, _look_up(ids[rows], ids[sends], sends))


def _look_up(wanted: Integers, keys: Integers, rows: Int32) -> Int32:
    """For each wanted key: the only row that has it, or −1. A key of −1 matches nothing."""
    distinct, first, n = np.unique(keys, return_index=True, return_counts=True)
    own, other = match_keys(wanted.astype(np.int64) + 1, distinct[n == 1].astype(np.int64) + 1)
    found = np.full(wanted.size, -1, np.int32)
    found[own] = rows[first[n == 1]][other]
    return found


def _find_waiters(requests: Requests, rows: Int32, send: Int32, replies: Int32) -> Int32:
    """For these consumers and their sends: the span that waited for the work, or −1."""
    failed, parent = requests.attributes.failed, requests.local_parent[send]
    sent_ns, work_ns = requests.duration[send], requests.duration[rows]
    reply = _look_up(rows, requests.entry[replies], replies)
    needed_ns = requests.start[reply] - requests.start[rows]
    waits = (reply >= 0) & (failed[send] | (sent_ns >= needed_ns))
    # Without a reply's span, the work must fill the send. If that gave up, the work may go on.
    fills = (work_ns >= _WORK_SHARE * sent_ns) & (failed[send] | (work_ns <= sent_ns))
    waits |= fills & (np.minimum(work_ns, sent_ns) >= _WORK_MIN_NS)
    # Many clients end the send at once, and the application waits for the reply after it.
    left_ns = requests.end[parent] - requests.start[send]
    parent_waits = (reply >= 0) & (parent >= 0) & (failed[parent] | (left_ns >= needed_ns))
    waiter = np.select([waits, parent_waits], [send, parent], -1).astype(np.int32)
    # The consumer must hang below the sender's request, or moving it could make a cycle.
    above = requests.parent[rows]
    is_below = (above >= 0) & (requests.entry[above] == requests.entry[send])
    return np.where(is_below, waiter, np.int32(-1))


def present_as_calls(requests: Requests, parent: Int32) -> tuple[Int32, Integers]:
    """Return these parents and all kinds as they would be if awaited messages were RPCs.

    A separate send moves beside the span that created its message, since its request waits for it.
    """
    if not (requests.kind == SpanKind.PRODUCER).any():
        return parent, requests.kind
    parent, kind = parent.copy(), requests.kind.copy()
    separate = requests.remember(find_separate_sends)
    separate = separate[requests.local_parent[requests.parent[separate]] >= 0]
    parent[separate] = parent[requests.parent[separate]]
    consumer, send, waiter = requests.remember(pair_messages)
    parent[consumer[waiter >= 0]] = waiter[waiter >= 0]
    kind[consumer[waiter >= 0]], kind[send[waiter == send]] = SpanKind.SERVER, SpanKind.CLIENT
    return parent, kind


def find_queued(requests: Requests) -> Int32:
    """The innermost producers that succeed, but for replies and messages that are to wait."""
    attributes = requests.attributes
    rows = rows_where(requests.of_kind(SpanKind.PRODUCER) & requests.ordinary)
    if not rows.size:
        return rows
    rows = rows[~mask_of(requests.parent[rows], len(requests) + 1)[rows]]
    rows = rows[~attributes.failed[rows] & ~attributes.is_delayed_message[rows]]
    return rows[~are_replies(requests, rows)]


def name_queues(requests: Requests, rows: Int32) -> Texts:
    """The destination and routing key without ids, or else the span's name."""
    attributes = requests.attributes
    columns = attributes.destination, attributes.texts(ROUTING_KEY), attributes.name

    def write(destination: str, key: str, name: str) -> str:
        queue = " ".join(dict.fromkeys((destination, key))).strip() or name
        return hide_credentials(queue.replace(MASK, "{id}"))

    return combine_texts(write, *(texts.take(rows).templates(Style.NAME) for texts in columns))


def list_sources(requests: Requests, linked: Requests) -> tuple[Int32, Int32]:
    """Return pairs of a consumer and a span that names its queue as the sender does.

    That is each producer that it has as its parent or links to, so a batch counts for all its
    messages. A delivery without one stands for itself.
    """
    is_producer = np.append(linked.of_kind(SpanKind.PRODUCER), False)
    children = rows_where(
        requests.under(is_producer[: len(requests)]) & (requests.local_parent < 0)
    )
    rows = np.append(children, linked.identity.table.numbers("links", "parent_id"))
    source = np.append(requests.parent[children], linked.identity.target.clip(-1))
    chosen = is_producer[source] & (rows < len(requests)) & linked.timed[rows] & ~is_producer[rows]
    rows, source = rows[chosen], source[chosen]
    first = Groups.by(np.arange(rows.size), rows, source).first  # a parent may be a link too
    # A reply's consumer may hang below the request's send. A source with a usual name is not that.
    is_reply = are_replies(requests, rows[first]) & ~_are_named(linked, source[first], _REPLY_NAME)
    first = first[~is_reply]
    is_work = mask_of(requests.remember(find_deliveries), len(requests))
    is_work |= requests.attributes.counts(MESSAGE_COUNT) > 1
    alone = rows_where(is_work & requests.of_kind(SpanKind.CONSUMER) & ~mask_of(rows, is_work.size))
    return np.append(rows[first], alone), np.append(source[first], alone)
