"""Context lost in a queue: a consumer has neither parent nor link in the trace of its producer.

Producers and consumers meet by message. Each consumer's part then looks for a connection, and the
consumers of one message in one service meet to see whether any of them has one.
"""

from __future__ import annotations

from operator import add
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.order.requests import Requests
from spanproof.order.tallies import Tally, find_worst, merge_tallies
from spanproof.recording import Recording
from spanproof.recording.cases import (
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
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, regroup, scatter
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.identity import MISSING
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.otlp import SpanKind

_NAMINGS: Final = ((names.PARTITION, names.OFFSET), (names.MESSAGE_ID,))  # the later one prevails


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
    produces, destination = requests.of_kind(SpanKind.PRODUCER), attributes.texts(names.DESTINATION)
    rows = rows_where((produces | requests.of_kind(SpanKind.CONSUMER)) & destination.present)
    rows = rows[requests.identity.trace[rows] >= 0]
    queue = requests.keys.of_texts(destination.take(rows))
    values = {
        keys: requests.keys.of_texts(attributes.identifiers(keys, rows))
        for naming in _NAMINGS
        for keys in naming
    }
    tables = []
    for nth, naming in enumerate(_NAMINGS):
        named = np.all([values[keys] >= 0 for keys in naming], axis=0)
        own, number = rows[named], np.full(np.count_nonzero(named), nth, np.int8)
        columns: Columns = {
            "message": hash_columns(number, queue[named], *(values[k][named] for k in naming)),
            "naming": number,
            "produces": produces[own],
            "trace": requests.keys.of_traces(own),
            "partition": values[names.PARTITION][named],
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
        requests.keys.of_services(rows),
        requests.attributes.texts(names.DESTINATION),
    )
    columns = identify_spans(requests, rows) | {
        "delivery": hash_columns(pairs["producer"], service),
        "producer": pairs["producer"],
        "start": requests.start[rows],
        "connected": _are_connected(requests, rows, pairs["trace"]),
        "group": hash_columns(service, requests.keys.of_texts(destination.take(rows))),
    }
    return Sent(columns["delivery"], columns)


def _are_connected(requests: Requests, consumers: Int32, other: Int64) -> Mask:
    """In the other trace; or the consumer's trace has a link to it, or lacks spans or links."""
    identity, table, keys = requests.identity, requests.identity.table, requests.keys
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


def _describe_consumer(requests: Requests, consumer: int, _facts: Facts) -> Description:
    service = requests.service(consumer)
    destination = requests.attributes.texts(names.DESTINATION).at(consumer)
    facts = {
        "service": service,
        "operation": requests.label(consumer),
        "destination": destination,
        "new_trace_id": requests.trace_id(consumer),
    }
    return (service, destination), facts


def _describe_producer(requests: Requests, producer: int, _facts: Facts) -> Description:
    return (), {"producer": requests.title(producer)}
