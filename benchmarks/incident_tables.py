"""The spans of a simulated run, as a collector would have them: with clock skew, and some lost.

Names, kinds and attributes follow OpenTelemetry's semantic conventions. A caller names the service
that it calls, never the replica. A span takes its start from the host's clock and its duration from
a monotonic one, so a clock that steps changes no duration. Clocks do not drift.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from random import Random
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa
from benchmarks.incident_nodes import FAILED, OK, OVERLOADED, REFUSED, TIMED_OUT, Run, Span
from benchmarks.incident_systems import MS, SECOND, Operation, System, log_uniform

from spanproof.simulation.streams import words
from spanproof.table import Table
from spanproof.table.building import attributes, batch
from spanproof.table.mixed import Mixed

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
STATUS_ERROR: Final = 2
_EPOCH_NS: Final = 1_790_000_000 * SECOND
_HTTP_CODES: Final = {OK: 200, FAILED: 500, OVERLOADED: 503}
_GRPC_CODES: Final = {OK: 0, FAILED: 13, OVERLOADED: 8, REFUSED: 14, TIMED_OUT: 4}
_UNANSWERED: Final = {REFUSED: "connection_refused", TIMED_OUT: "timeout"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Collection:
    """How a run is observed."""

    origin_ns: int  # the true Unix time at which the run starts
    offsets_ns: list[int]  # by host
    steps_ns: list[int]  # by host, at the onset
    loss: float
    features: frozenset[str]


class _Description(NamedTuple):
    name: str
    kind: int
    attributes: dict[str, Any]


def draw_collection(random: Random, system: System) -> Collection:
    features = set()
    scale_ns = log_uniform(random, 1, 30) * MS
    if random.random() < 0.3:
        scale_ns = log_uniform(random, 0.1, 3) * SECOND
        features.add("large_skew")
    offsets = [int(random.gauss(0, scale_ns)) for _ in range(system.n_hosts)]
    steps, used = [0] * system.n_hosts, [instance.host for instance in system.instances]
    if random.random() < 0.05:
        offsets[random.choice(used)] += random.choice((-3600, 3600)) * SECOND
        features.add("hour_skew")
    if random.random() < 0.2:
        size_ns = int(log_uniform(random, 0.02, 5) * SECOND)
        steps[random.choice(used)] = random.choice((-size_ns, size_ns))
        features.add("clock_step")
    loss = 0.0 if random.random() < 0.25 else random.uniform(0.0005, 0.01)
    return Collection(
        origin_ns=_EPOCH_NS + random.randrange(10**7 * SECOND),
        offsets_ns=offsets,
        steps_ns=steps,
        loss=loss,
        features=frozenset(features | ({"lost_spans"} if loss else set())),
    )


def collect(run: Run, collection: Collection) -> tuple[Mixed, Mixed]:
    """The traces whose request was made before the onset, and the others. No trace is split."""
    draw, key = run.random.random, run.random.getrandbits(63)
    kept = sorted((s for s in run.spans if draw() >= collection.loss), key=lambda span: span.node)
    before = [span for span in kept if span.trace <= run.n_traces_before]
    during = [span for span in kept if span.trace > run.n_traces_before]
    ids = words(key, 0, 2 * next(run.ids)).astype("<u8")
    first, second = (Mixed(traces=_table(run, collection, each, ids)) for each in (before, during))
    return first, second


def _table(run: Run, collection: Collection, spans: list[Span], ids: np.ndarray) -> Table:
    """`ids` holds random words: one for each span's number, then more for the traces."""
    traces, numbers, parents, nodes, operations, sides, starts, ends, outcomes = zip(
        *spans, strict=True
    )
    everyone = run.system.instances
    used, scopes = np.unique(nodes, return_inverse=True)
    instances = [everyone[node - 1] for node in used]
    hosts = np.array([instance.host for instance in instances])[scopes]
    start, end, trace = np.array(starts), np.array(ends), np.array(traces)
    shift = collection.origin_ns + np.array(collection.offsets_ns)[hosts]
    shift += np.array(collection.steps_ns)[hosts] * (start >= run.onset_ns)
    describe = cache(lambda *key: _describe(run.system, *key))
    names, kinds, fields = zip(*map(describe, operations, sides, outcomes), strict=True)
    resources = [
        {
            "service.name": instance.service.name,
            "service.instance.id": instance.name,
            "host.name": f"node-{instance.host:02}",
        }
        for instance in instances
    ]
    n, parent = len(resources), np.array(parents)
    return replace(
        Table.empty(),
        resources=batch("resources", n, present=True),
        resource_attributes=attributes("resource_attributes", resources),
        scopes=batch("scopes", n, resource=list(range(n)), present=True, name="simulated"),
        spans=batch(
            "spans",
            len(spans),
            scope=scopes.astype(np.int32),
            trace_id=_ids(np.stack([ids[-trace], ids[-trace] * np.uint64(2**32 + 15)], axis=1)),
            span_id=_ids(ids[np.array(numbers)][:, None]),
            parent_span_id=_ids(ids[parent][:, None], parent > 0),
            flags=1,
            name=names,
            kind=kinds,
            start_time_unix_nano=start + shift,
            end_time_unix_nano=end + shift,
            status_code=np.where(np.array(outcomes) == OK, 0, STATUS_ERROR).astype(np.int32),
        ),
        span_attributes=attributes("span_attributes", fields),
    )


def _ids(rows: np.ndarray, present: np.ndarray | None = None) -> pa.Array:
    valid = None if present is None else pa.py_buffer(np.packbits(present, bitorder="little"))
    kind = pa.binary(8 * rows.shape[1])
    return pa.Array.from_buffers(kind, len(rows), [valid, pa.py_buffer(rows.tobytes())])


def _describe(system: System, operation: Operation, is_call: bool, outcome: int) -> _Description:
    name, subject, service = operation.name, operation.subject, operation.service
    fields: dict[str, Any] = {}
    error = _UNANSWERED.get(outcome, "_OTHER")
    if operation.role == "internal":
        kind = INTERNAL
    elif operation.role == "query":
        kind = CLIENT
        fields = {
            "db.system.name": "postgresql",
            "db.operation.name": name.partition(" ")[0],
            "db.collection.name": subject,
            "server.address": f"{service.name}-db",
        }
    elif operation.role == "consumer":
        kind, verb = (PRODUCER, "send") if is_call else (CONSUMER, "process")
        name = f"{verb} {subject}"
        fields = {
            "messaging.system": "kafka",
            "messaging.operation.type": verb,
            "messaging.destination.name": subject,
        }
    else:
        kind = CLIENT if is_call else SERVER
        if "rpc_names" in system.features and service.layer:
            interface, _, method = subject.partition("/")
            fields = {"rpc.system": "grpc", "rpc.service": interface, "rpc.method": method}
            fields["rpc.grpc.status_code"] = _GRPC_CODES[outcome]
        else:
            fields["http.request.method"] = method = name.partition(" ")[0]
            if is_call:
                name = method
            else:
                fields["http.route"] = subject
            if outcome in _HTTP_CODES:
                fields["http.response.status_code"] = _HTTP_CODES[outcome]
                error = str(_HTTP_CODES[outcome])
        if is_call:
            fields["server.address"] = service.name
            if "peer_service" in system.features:
                fields["peer.service"] = service.name
    if outcome != OK:
        fields["error.type"] = error
    return _Description(name, kind, fields)
