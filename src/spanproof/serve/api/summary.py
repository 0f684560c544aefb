"""What the catalog takes from a table of spans: operations, and calls between services."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, is_in
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind

UNKNOWN_SERVICE: Final = "unknown_service"
MINUTE: Final = 60 * 10**9
KINDS: Final = {kind.name.lower(): int(kind) for kind in SpanKind if kind}
"""Jaeger's names of span kinds. It lists a span of any other kind as internal."""
_ODD: Final = np.uint64(0x9E3779B97F4A7C15)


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


def read_trace_ids(table: Table) -> npt.NDArray[np.void]:
    """The trace id of each span. Unlike bytes in NumPy, this type keeps trailing zeros."""
    return views.id_bytes(table.spans.column("trace_id")).reshape(-1).view("V16")


def list_operations(table: Table) -> list[Operation]:
    """The distinct operations of the spans."""
    service, services = number_services(table)
    name, names = table.codes("spans", "name")
    kind = table.numbers("spans", "kind")
    kind = np.where(np.isin(kind, list(KINDS.values())), kind, SpanKind.INTERNAL)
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
    trace, span = (
        views.id_bytes(identity.table.spans.column(name))[rows].view("<u8")
        for name in ("trace_id", "span_id")
    )
    keys = (trace[:, 0] * _ODD + trace[:, 1]) * _ODD + span[:, 0]
    is_new = ~is_in(keys, np.frombuffer(counted, "<u8"))
    rows = rows[is_new]
    start = identity.table.numbers("spans", "start_time_unix_nano")[rows]
    minute = np.where(start > 0, start, arrival) // MINUTE
    columns = np.stack([minute, service[identity.parent[rows]], service[rows]], axis=1)
    groups, counts = np.unique(columns, axis=0, return_counts=True)
    calls = [
        Calls(at, services[parent], services[child], n)
        for (at, parent, child), n in zip(groups.tolist(), counts.tolist(), strict=True)
    ]
    return calls, keys[is_new].astype("<u8").tobytes()
