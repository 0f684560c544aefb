"""Context lost in a queue: a consumer has neither parent nor link in the trace of its producer.

Producers and consumers meet by message. Each consumer's part then looks for a connection, and the
consumers of one message in one service meet to see whether any of them has one.
"""

from __future__ import annotations

from operator import add

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, regroup, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    stack_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.tallies import Tally, find_worst, merge_tallies
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.identity import MISSING
from spanproof.vocabulary.otlp import SpanKind


def search_messages() -> Steps[tuple[Tally, dict[str, int]]]:
    """Consumers of a message that one other trace produced, with no parent or link to it."""
    rows, n_rows = yield from scatter(_send_messages, add)
    if not n_rows:
        return {}, {}
    rows, n_rows = yield from regroup(rows, _find_producers, add)
    if not n_rows:
        return {}, {}
    rows, _ = yield from scatter(_send_consumers, inbox=rows)
    found = yield from reduce_groups(rows, _tally_unconnected, merge_tallies)
    return (yield from describe_cases(found, _describe_consumer, (0, _describe_producer))), {}


def _send_messages(part: Recording) -> Sent:
    """A row for each way in which a producer or consumer names its message."""
    requests, attributes = part.requests, part.requests.attributes
    produces, destination = requests.of_kind(SpanKind.PRODUCER), attributes.destination
    rows = rows_where((produces | requests.of_kind(SpanKind.CONSUMER)) & destination.present)
    rows = rows[requests.identity.trace[rows] >= 0]
    queue = requests.hashes.of_texts(destination.take(rows))
    by_id, partition, offset = map(requests.hashes.of_texts, attributes.read_message_names(rows))
    tables = []
    for nth, naming in enumerate(((partition, offset), (by_id,))):  # the later one prevails
        named = np.all([values >= 0 for values in naming], axis=0)
        own, number = rows[named], np.full(np.count_nonzero(named), nth, np.int8)
        columns: Columns = {
            "message": hash_columns(number, queue[named], *(values[named] for values in naming)),
            "naming": number,
            "produces": produces[own],
            "trace": requests.hashes.of_traces(own),
            "partition": partition[named],
            "part": np.full(own.size, part.part_number, np.int32),
        }
        tables.append(columns | identify_spans(requests, own))
    columns = stack_rows(*tables)
    return Sent(columns["message"], columns, columns["message"].size)


def _find_producers(rows: Columns) -> Sent:
    """To its part, the producer of each consumer whose message was produced in one trace."""
    messages = group_rows(rows["message"])
    produces, trace = rows["produces"][messages.rows], number_rows(rows["trace"])[messages.rows]
    unique = messages.count_distinct(np.where(produces, trace, -1)) == 1
    known = unique[messages.number] & ~produces
    last = find_worst(messages, [rows["produces"], rows["id"], rows["position"]])
    consumers, producers = messages.rows[known], last[messages.number[known]]
    own, other = rows["partition"][consumers], rows["partition"][producers]
    columns = {
        "consumer": rows["position"][consumers],
        "naming": rows["naming"][consumers],
        "producer": rows["position"][producers],
        "trace": rows["trace"][producers],
        "same_partition": (own == other) | (np.minimum(own, other) < 0),
    }
    return Sent(rows["part"][consumers].astype(np.int64), columns, consumers.size)


def _send_consumers(part: Recording, pairs: Columns) -> Sent:
    requests, chosen = part.requests, find_worst(group_rows(pairs["consumer"]), [pairs["naming"]])
    pairs = take_rows(pairs, chosen[pairs["same_partition"][chosen]])
    rows = part.find_rows(pairs["consumer"]).astype(np.int32)
    service, destination = (
        requests.hashes.of_services(rows),
        requests.attributes.destination,
    )
    columns = identify_spans(requests, rows) | {
        "delivery": hash_columns(pairs["producer"], service),
        "producer": pairs["producer"],
        "start": requests.start[rows],
        "connected": _are_connected(requests, rows, pairs["trace"]),
        "group": hash_columns(service, requests.hashes.of_texts(destination.take(rows))),
    }
    return Sent(columns["delivery"], columns)


def _are_connected(requests: Requests, consumers: Int32, other: Int64) -> Mask:
    """In the other trace; or the consumer's trace has a link to it, or lacks spans or links."""
    identity, table, keys = requests.identity, requests.identity.table, requests.hashes
    trace, linking = identity.trace[consumers], identity.trace[table.numbers("links", "parent_id")]
    pair = number_rows(np.append(linking, trace), np.append(keys.of_linked_traces(), other))
    linked = mask_of(pair[: linking.size], pair.size)[pair[linking.size :]]
    partial = (identity.parent == MISSING) | (table.numbers("spans", "dropped_links_count") > 0)
    incomplete = mask_of(identity.trace[partial], int(identity.trace.max(initial=0)) + 2)
    return np.asarray((keys.of_traces(consumers) == other) | linked | incomplete[trace])


def _tally_unconnected(rows: Columns) -> Tally:
    """A service may write several spans for one message; it is enough that one is connected."""
    deliveries = group_rows(rows["delivery"])
    lost = deliveries.keep(deliveries.sum(rows["connected"][deliveries.rows]) == 0)
    cases = take_rows(rows, lost.rows)
    columns = CaseColumns(cases["start"], cases["position"], cases["producer"])
    return tally_rows(
        cases,
        lambda case: ((cases["producer"][case], cases["position"][case]), {}),
        lambda members: Cases.of(columns.take(members)),
    )


def _describe_consumer(requests: Requests, consumer: Operation, _facts: Facts) -> Description:
    queue = requests.attributes.destination.at(consumer.row)
    facts = {
        "service": consumer.service,
        "operation": consumer.label,
        "destination": queue,
        "new_trace_id": consumer.trace_id,
        "how": "message",
    }
    return Description(facts, (consumer.service, queue))


def _describe_producer(_requests: Requests, producer: Operation, _facts: Facts) -> Description:
    return Description({"producer": producer.title})
