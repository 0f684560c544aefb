"""Deliveries: the spans in which a service works on one message, job or activity.

    PRODUCER send        ━
    ├ CONSUMER process      ━━━✗               two deliveries of one message
    └ CONSUMER process            ━━━━

A *message* is its destination, its id or offset, and the span that scheduled it, as far as those
are known. Spans that receive or settle, that handle a batch, or that take no time do not count.
"""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.forests import find_tops
from spanproof.calls.requests import Requests
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.habits import REPLAYED
from spanproof.vocabulary.otlp import SpanKind

_INSTANT_NS: Final = 100_000
_OTHER_STEPS: Final = ("receive", "poll", "settle", "ack", "nack", "commit")
_WRAP_CALLBACKS: Final = "pika"  # the libraries whose `receive` span includes the handler
_JOB_ID: Final = (  # a key of a job queue's own instrumentation, such as bullmq.job.id
    r"(?i)^(?:messaging\.)?(?:bull(?:mq)?|dramatiq|rq|arq|huey|taskiq|sidekiq|oban|pgboss)\."
    r"(?:job|task|message)[._]?id$"
)
_JOB_QUEUES: Final = ("dramatiq", "rq")  # which have no broadcasts
_TASK_LIBRARY: Final = r"(?i)\b(?:taskiq|arq|huey|saq|procrastinate|bullmq|sidekiq|pg-?boss)\b"
_FAILURE: Final = r"(?i)exception|fail"  # in the name of an event


def find_deliveries(requests: Requests) -> Int32:
    """Return the rows of the deliveries. Some of them may turn out to name no message."""
    attributes, is_consumer = requests.attributes, requests.of_kind(SpanKind.CONSUMER)
    rows = rows_where((is_consumer | (requests.scheduler >= 0)) & requests.ordinary)
    if not rows.size:
        return rows
    step = attributes.texts(names.MESSAGING_STEP).take(rows)
    chosen = ~step.matches(lambda text: text.lower() in _OTHER_STEPS)
    chosen |= attributes.library.take(rows).matches(lambda name: _WRAP_CALLBACKS in name)
    chosen &= attributes.counts(names.MESSAGE_COUNT)[rows] <= 1
    chosen &= (requests.duration[rows] > _INSTANT_NS) | attributes.failed[rows]
    rows = rows[chosen & ~attributes.name.take(rows).matches(REPLAYED.search)]
    # A second span for the same delivery lies inside the first.
    above, own = requests.parent[rows], requests.remember(hash_message_ids)[rows]
    is_inner = mask_of(rows, len(requests) + 1)[above] & is_consumer[above]
    is_inner &= (requests.process[above] == requests.process[rows]) & (
        requests.start[rows] < requests.end[above]
    )
    is_inner[is_inner] = own[is_inner] == requests.remember(hash_message_ids)[above[is_inner]]
    return rows[~is_inner]


def read_groups(requests: Requests, rows: Int32) -> Texts:
    """For these rows: the consumer group or subscription."""
    return requests.attributes.texts(names.CONSUMER_GROUP).take(rows)


def read_sharing(requests: Requests, rows: Int32) -> dict[str, np.ndarray]:
    """For these rows: whether a message is known to be for one replica, for each, and a job.

    It `is_task` if the instrumentation of a task queue recorded it, whatever broker that uses.
    """
    system, model = (
        requests.attributes.texts(keys).take(rows)
        for keys in (names.MESSAGING_SYSTEM, names.CONSUMPTION_MODEL)
    )
    for_each = model.matches(lambda text: text.lower() == "broadcasting")
    is_job = system.matches(_JOB_QUEUES.__contains__)
    for_one = read_groups(requests, rows).present | is_job
    is_task = requests.attributes.library.take(rows).matches(re.compile(_TASK_LIBRARY).search)
    return {
        "is_for_one": for_one & ~for_each,
        "is_for_each": for_each,
        "is_job": is_job,
        "is_task": is_task,
    }


def describe_deliveries(requests: Requests, linked: Requests | None) -> dict[str, np.ndarray]:
    """Columns for all deliveries. `linked` has the spans of other parts that links name too.

    own_id      a hash of the destination and the id or offset, or −1
    message     the same with the scheduler, or −1 if neither an id nor the scheduler is known
    job         the same, but equal for a retry that is sent as a new message
    failed      whether the span or its handler's span fails, or has an event that says so
    is_done     whether it neither fails nor only asks for a later run
    scheduler   the position of that span, or −1; `sent_from` and `sent_until` are its times, and
                `sender` is its process
    is_delayed  whether it or its scheduler says that the message is to wait for a given time
    is_starved  whether a busy machine took most of the time of its work
    """
    rows, linked = requests.remember(find_deliveries), linked or requests
    attributes, scheduler = requests.attributes, linked.scheduler[rows]
    own, failed = requests.remember(hash_message_ids)[rows], _find_failed(requests)[rows]
    is_batch = linked.attributes.counts(names.MESSAGE_COUNT)[scheduler] > 1
    position = np.where(scheduler >= 0, linked.positions[scheduler], -1)
    is_known = (own >= 0) | ((scheduler >= 0) & ~is_batch)
    place = attributes.destination.take(rows), attributes.read_message_names(rows).offset
    # An offset is unique only in its cluster, and RQ keeps the id of a job that repeats by design.
    # Neither is a part of `own_id`, since the sender may not record it.
    scope = requests.hashes.of_texts(attributes.texts((*names.CLUSTER, *names.ROUND)).take(rows))
    scoped = np.where(own >= 0, hash_columns(own, scope), -1)
    message = hash_columns(scoped, position, *map(requests.hashes.of_texts, place))
    message = np.where(is_known, message, -1)
    first = _find_first_tries(requests, rows, failed)
    is_sent_for_later = (scheduler >= 0) & linked.attributes.is_delayed_message[scheduler]
    return {
        "own_id": own,
        "message": message,
        "job": np.where((own >= 0) | ~is_known, scoped, message[first]),
        "failed": failed,
        "is_done": ~failed & ~attributes.is_postponed[rows],
        "scheduler": position,
        "sent_from": linked.start[scheduler],
        "sent_until": linked.end[scheduler],
        "sender": linked.hashes.of_processes(scheduler),
        "is_delayed": attributes.is_delayed_message[rows] | is_sent_for_later,
        "is_starved": requests.delays.are_delayed[rows],
    }


def describe_senders(requests: Requests) -> dict[str, np.ndarray]:
    """For the PRODUCER spans that name their message: its id, and the columns of a scheduler."""
    rows = rows_where(requests.of_kind(SpanKind.PRODUCER))
    own = requests.remember(hash_message_ids)[rows]
    rows = rows[own >= 0]
    return {
        "own_id": own[own >= 0],
        "scheduler": requests.positions[rows],
        "sent_from": requests.start[rows],
        "sent_until": requests.end[rows],
        "sender": requests.hashes.of_processes(rows),
        "is_delayed": requests.attributes.is_delayed_message[rows],
    }


def hash_message_ids(requests: Requests) -> Int64:
    """Return, by row, a hash of the message's destination and name, or −1 without a name.

    The name is its partition and offset, else its id, else its job's id. All rows are read at once,
    since only numbers from one dictionary can be compared.
    """
    rows = rows_where(requests.of_kind(SpanKind.PRODUCER) | requests.of_kind(SpanKind.CONSUMER))
    attributes, of_texts = requests.attributes, requests.hashes.of_texts
    own, partition, offset = map(of_texts, attributes.read_message_names(rows))
    job = of_texts(attributes.identifiers(attributes.find_keys(re.compile(_JOB_ID).search), rows))
    has_offset, has_id, has_job = (partition >= 0) & (offset >= 0), own >= 0, job >= 0
    is_named = has_offset | has_id | has_job
    if not is_named.any():
        return np.broadcast_to(np.int64(-1), len(requests))  # in no memory
    choices = [has_offset, has_id, has_job]
    value = np.select(choices, [hash_columns(partition, offset), own, job])
    dictionary = np.select(choices, [1, 2, 3])  # keeps an id apart from a job's with the same code
    destination = of_texts(attributes.destination.take(rows))
    hashes = np.full(len(requests), -1, np.int64)
    hashes[rows] = np.where(is_named, hash_columns(dictionary, value, destination), -1)
    return hashes


def _find_failed(requests: Requests) -> Mask:
    """Return, by row, whether a span or its handler shows a failure.

    A job queue may catch the error of the handler's span, and leave its own status unset. Any child
    in the same process can be the handler, but for CLIENT spans and queued work.
    """
    table, attributes = requests.identity.table, requests.attributes
    events = Texts(*table.codes("events", "name")).matches(re.compile(_FAILURE).search)
    failed = attributes.failed | attributes.has(names.RETRY_REASON)
    failed[table.numbers("events", "parent_id")[events]] = True
    if attributes.is_postponed.any():
        # Such a run has failed after all if a call of it has. A poll may well get HTTP 404 or 429.
        calls = requests.under(attributes.is_postponed) & attributes.failed
        failed &= ~attributes.is_postponed
        failed[requests.parent[calls & (attributes.http_status // 100 != 4)]] = True
    steps = rows_where(failed & (requests.parent >= 0) & ~requests.of_kind(SpanKind.CLIENT))
    steps = steps[requests.process[steps] == requests.process[requests.parent[steps]]]
    failed[requests.parent[steps[requests.scheduler[steps] < 0]]] = True
    return failed


def _find_first_tries(requests: Requests, rows: Int32, failed: Mask) -> Int32:
    """Return the place of each delivery's first try, which is its own unless it is a retry.

    A delivery is a retry if a failed delivery of the same name sent it. `failed` is by place.
    """
    place, name = np.full(len(requests) + 1, -1, np.int32), requests.masked_name.codes[rows]
    place[rows] = np.arange(rows.size)
    parent = requests.parent[rows]
    is_sent = (parent >= 0) & (parent == requests.scheduler[rows])
    before = np.where(is_sent, place[requests.entry[parent]], np.int32(-1))
    is_retry = failed[before] & (name[before] == name)
    return find_tops(np.where(is_retry, before, np.int32(-1)))[0]
