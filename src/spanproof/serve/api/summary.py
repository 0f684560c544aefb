"""What the catalog takes from a table of spans: operations, and calls between services."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, is_in
from spanproof.table import Table, views
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.identity import Identity
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind

UNKNOWN_SERVICE: Final = "unknown_service"
MINUTE: Final = 60 * 10**9
KINDS: Final = {kind.name.lower(): int(kind) for kind in SpanKind if kind}
"""Jaeger's names of span kinds. It lists a span of any other kind as internal."""


class Operation(NamedTuple):
    service: str
    name: str
    kind: str


class Calls(NamedTuple):
    """How many spans of `child` started in one minute below a span of `parent`."""

    minute: int  # since the epoch
    parent: str
    child: str
    n: int


def number_services(table: Table) -> tuple[Int32, list[str]]:
    """For each span the number of its service, and the names of those numbers."""
    numbers: dict[str, int] = {}
    of_resource = [
        numbers.setdefault(
            name if name and isinstance(name, str) else UNKNOWN_SERVICE, len(numbers)
        )
        for name in table.attribute("resources", SERVICE_NAME)
    ]
    resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]
    return np.array(of_resource, np.int32)[resource], list(numbers)


def read_kinds(table: Table) -> Int32:
    """The kind of each span, as one of `KINDS`."""
    kind = table.numbers("spans", "kind")
    return np.where(np.isin(kind, list(KINDS.values())), kind, SpanKind.INTERNAL).astype(np.int32)


def list_operations(table: Table) -> list[Operation]:
    """The distinct operations of the spans."""
    service, services = number_services(table)
    name, names = table.codes("spans", "name")
    kind = read_kinds(table)
    keys = (service.astype(np.int64) * len(names) + name) * len(SpanKind) + kind
    rows = np.unique(keys, return_index=True)[1]
    texts = views.taken(names, name[rows]).to_pylist()
    return [
        Operation(services[number], text, SpanKind(code).name.lower())
        for number, text, code in zip(
            service[rows].tolist(), texts, kind[rows].tolist(), strict=True
        )
    ]


def count_calls(identity: Identity, counted: bytes, arrival: int) -> tuple[list[Calls], bytes]:
    """The calls whose keys are not in `counted`, and their keys.

    A key is eight bytes made of the called span's ids. A span without a start counts at `arrival`.
    """
    service, services = number_services(identity.table)
    rows = np.flatnonzero((identity.parent >= 0) & ~identity.duplicate)
    rows = rows[service[identity.parent[rows]] != service[rows]]
    trace, span = (id_words(identity.table, "spans", name) for name in ("trace_id", "span_id"))
    keys = hash_columns(*trace[rows].T, *span[rows].T)
    is_new = ~is_in(keys, np.frombuffer(counted, "<i8"))
    rows = rows[is_new]
    start = identity.table.numbers("spans", "start_time_unix_nano")[rows]
    minute = np.where(start > 0, start, arrival) // MINUTE
    columns = np.stack([minute, service[identity.parent[rows]], service[rows]], axis=1)
    groups, counts = np.unique(columns, axis=0, return_counts=True)
    calls = [
        Calls(at, services[parent], services[child], n)
        for (at, parent, child), n in zip(groups.tolist(), counts.tolist(), strict=True)
    ]
    return calls, keys[is_new].astype("<i8").tobytes()
