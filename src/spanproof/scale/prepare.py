"""The second stage: normalise, keep and survey each part, and answer requests for its spans."""

from __future__ import annotations

import pickle
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, distinct
from spanproof.recording.rules import Touched, normalised
from spanproof.recording.steps import Columns
from spanproof.scale import circles
from spanproof.scale.engine import Task
from spanproof.scale.fragments import cut_table, join_tables, receive_rows
from spanproof.scale.routing import Router
from spanproof.scale.scatter import REQUEST, Channels
from spanproof.scale.surveys import SURVEYS
from spanproof.table import Table, views
from spanproof.table.batches import no_rows
from spanproof.table.facts import FactCounts, count_facts, latest_ns
from spanproof.table.hashes import hash_columns, id_words, match_keys
from spanproof.table.identity import Identity, identify
from spanproof.table.part import TASK_BITS
from spanproof.table.parts import share_scopes
from spanproof.vocabulary.otlp import Message

WholeIds = dict[int, bytes]
"""For a trace id that was cut and is linked to, by its low half: the whole id."""


class Kept(NamedTuple):
    """The channels that one attempt at this stage writes."""

    spans: str
    derived: str
    targets: str
    edges: str

    @classmethod
    def of(cls, attempt: int) -> Kept:
        return cls(*(f"normalised {name} {attempt}" for name in cls._fields))


class Derived(NamedTuple):
    """What a part keeps beside its spans: the repairs, and the numbers of an `Identity`."""

    touched: list[Touched]
    trace: Int32
    link_trace: Int32


class Prepared(NamedTuple):
    """What is known of the parts once they are normalised."""

    facts: FactCounts
    n_targets_elsewhere: Int64  # by input: links whose target is in it, in another part
    surveys: dict[str, Any]
    whole_ids: WholeIds
    n_edges: int  # that may be on cycles through other parts
    latest_ns: int

    def merged(self, other: Prepared) -> Prepared:
        return Prepared(
            self.facts.merged(other.facts),
            self.n_targets_elsewhere + other.n_targets_elsewhere,
            {s.name: s.merge(self.surveys[s.name], other.surveys[s.name]) for s in SURVEYS},
            self.whole_ids | other.whole_ids,
            self.n_edges + other.n_edges,
            max(self.latest_ns, other.latest_ns),
        )


class Prepare(NamedTuple):
    """The work of the stage. `input_numbers` has the input of each task that read."""

    router: Router
    channels: Channels
    kept: Kept
    surveys: Mapping[str, Any]
    input_numbers: Int64

    def run(self, task: Task) -> Prepared:
        spans = join_tables(Table, task.receive(self.channels.spans), self.surveys)
        identity = identify(share_scopes(spans))
        inputs = self.input_numbers[spans.positions >> TASK_BITS].astype(np.int32)
        n_inputs = int(self.input_numbers[-1]) + 1
        facts = count_facts(identity, inputs, n_inputs)
        requests = receive_rows(task, self.channels.requests, REQUEST)
        ids, positions = id_words(spans, "spans", "trace_id"), spans.positions
        n_targets = _count_targets(spans, ids, inputs, requests, n_inputs)
        del spans
        identity, touched = normalised(identity)
        whole_ids = _find_whole_ids(identity, touched, ids, positions, requests)
        exits = _answer(task, self.kept.targets, identity.table, requests, whole_ids)
        edges = circles.find_edges(identity, self.router, task.number, *exits)
        circles.send_edges(task, self.kept.edges, edges)
        everyone = np.arange(len(identity.table))
        for to, message in cut_table(identity.table, everyone, np.full_like(everyone, task.number)):
            task.send(self.kept.spans, to, message)
        derived = pickle.dumps(Derived(touched, identity.trace, identity.link_trace))
        task.send(self.kept.derived, task.number, pa.py_buffer(derived))
        surveys = {survey.name: survey.take(identity) for survey in SURVEYS}
        latest = latest_ns(replace(identity.table, part=None))
        return Prepared(facts, n_targets, surveys, whole_ids, edges["cause"].size, latest)


def _count_targets(spans: Table, ids: Int64, inputs: Int32, requests: Columns, n: int) -> Int64:
    """By input: the requests of its links that a span of the same input meets."""
    if not requests["span"].size:
        return np.zeros(n, np.int64)
    regular = views.valid(spans.spans.column("trace_id")).view(np.uint8)
    own = hash_columns(*ids.T, id_words(spans, "spans", "span_id")[:, 0], inputs, regular)
    wanted = hash_columns(*(requests[name] for name in ("high", "low", "span", "input", "regular")))
    return np.bincount(requests["input"][distinct(match_keys(wanted, own)[0])], minlength=n)


def _find_whole_ids(
    identity: Identity, touched: list[Touched], ids: Int64, positions: Int64, requests: Columns
) -> WholeIds:
    """`ids` and `positions` are those of the spans before they were normalised."""
    rows = next((each.rows for each in touched if each.rule == "cut_trace_id"), None)
    if rows is None:
        return {}
    cut = ids[np.searchsorted(positions, identity.table.positions[rows]), 1]
    wanted = np.isin(cut, requests["low"][(requests["high"] == 0) & (requests["input"] >= 0)])
    whole = id_words(identity.table, "spans", "trace_id")[rows[wanted]]
    return dict(zip(cut[wanted].tolist(), map(np.ndarray.tobytes, whole), strict=True))


def _answer(
    task: Task, channel: str, spans: Table, requests: Columns, whole_ids: WholeIds
) -> tuple[Int64, Int64]:
    """Send the requested spans. Returns (the row, the key) of each that a link asked for."""
    if not requests["span"].size:
        return np.zeros(0, np.int64), np.zeros(0, np.int64)
    ids = np.stack([requests["high"], requests["low"]], axis=1)
    keys = wanted = hash_columns(*ids.T, requests["span"])
    if whole_ids:
        cut = np.flatnonzero((ids[:, 0] == 0) & np.isin(ids[:, 1], list(whole_ids)))
        whole = b"".join(whole_ids[low] for low in ids[cut, 1].tolist())
        ids[cut] = np.frombuffer(whole, np.int64).reshape(-1, 2)
        wanted = hash_columns(*ids.T, requests["span"])
    words = *id_words(spans, "spans", "trace_id").T, id_words(spans, "spans", "span_id")[:, 0]
    request, row = match_keys(wanted, hash_columns(*words))
    to, rows = np.divmod(distinct(requests["part"][request].astype(np.int64) << 32 | row), 2**32)
    for part, message in cut_table(_without_causes(spans), rows, to):
        task.send(channel, part, message)
    first = (np.diff(request, prepend=-1) != 0) & (requests["input"][request] >= 0)
    return row[first], keys[request[first]]


def _without_causes(spans: Table) -> Table:
    """Without parents, links and events. Of the residue, the span's own ids stay."""
    owner, field = spans.numbers("residue", "owner"), spans.numbers("residue", "field")
    own_ids = (owner == Message.SPAN) & (field <= 2)
    batches = ("events", "event_attributes", "links", "link_attributes")
    spans = spans.replacing(
        **{name: no_rows(spans.signal, name) for name in batches},
        residue=views.taken(spans.residue, np.flatnonzero(own_ids)),
    )
    return spans.with_columns("spans", {"parent_span_id": pa.nulls(len(spans), pa.binary(8))})
