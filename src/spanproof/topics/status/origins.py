"""Where errors began: spans that report one while no span below them does, grouped."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Integers, Mask
from spanproof.findings.cases import CaseColumns, Cases, add_cases
from spanproof.order import recorded
from spanproof.order.names import Names
from spanproof.order.requests import Requests
from spanproof.table import Table, views
from spanproof.table.facts import has_start
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.identity import Identity
from spanproof.table.texts import Texts
from spanproof.topics.status.reasons import callee_in, is_address, reason_of, without_particulars
from spanproof.vocabulary.attributes import CALLEE, CALLEE_PORT, ERROR_CODE, ERROR_STACK, ERROR_TEXT
from spanproof.vocabulary.calls import ASGI_EVENT
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_CANCEL: Final = re.compile("cancel", re.IGNORECASE)
_RESPONSE_START: Final = "http.response.start"
_FEW: Final = 64  # spans that are followed upwards one by one


class Origin(NamedTuple):
    """Errors of one operation that are alike, as plain data that adds up over parts.

    `message` is that of the first span of the input; `reason` says why its callee was not reached,
    or is "". `earliest` is (start, position) of the span that starts first, whose `stack_trace` it
    has, and `is_timed` says whether that start is a time.
    """

    service: str
    operation: str
    callee: str
    message: str
    reason: str
    position: int
    n_spans: int
    earliest: tuple[int, int]
    last_ns: int
    is_timed: bool
    stack_trace: str
    cases: Cases

    @property
    def key(self) -> tuple[str, ...]:
        shape, reason = without_particulars(self.message), reason_of(self.message)
        return self.service, self.operation, self.callee, shape, reason

    def plus(self, other: Origin) -> Origin:
        early = min(self, other, key=lambda origin: origin.earliest)
        return min(self, other, key=lambda origin: origin.position)._replace(
            n_spans=self.n_spans + other.n_spans,
            earliest=early.earliest,
            last_ns=max(self.last_ns, other.last_ns),
            is_timed=early.is_timed,
            stack_trace=early.stack_trace,
            cases=add_cases((self.cases, other.cases)),
        )


Origins = dict[tuple[str, ...], Origin]


def add_origins(known: Origins, origins: Iterable[Origin]) -> Origins:
    """Add these to the known ones, which are changed and returned."""
    for origin in origins:
        key = origin.key
        known[key] = known[key].plus(origin) if key in known else origin
    return known


def failures(requests: Requests) -> Mask:
    """bool[n]: spans in error, and calls with HTTP 500 or more whose status is unset.

    Not work that was cancelled because its caller gave up: the caller's error came first. Nor the
    span in which ASGI sends a failed request's response: it only repeats the request's status.
    """
    table = requests.identity.table
    status, kind = table.numbers("spans", "status_code"), table.numbers("spans", "kind")
    remote = (kind == SpanKind.SERVER) | (kind == SpanKind.CLIENT)
    unmarked = remote & (status == StatusCode.UNSET) & requests.attributes.failed
    failed: Mask = (status == StatusCode.ERROR) | unmarked
    if failed.any():
        failed &= ~(requests.under(failed) & _sends_response(table))
    rows = rows_where(failed & requests.timed)
    rows = rows[Texts(*table.codes("spans", "status_message")).take(rows).matches(_CANCEL.search)]
    if rows.size:
        entry = requests.entry[rows]
        caller = requests.parent[entry]
        lasted = 10 * requests.duration[entry] >= 9 * requests.duration[caller]
        failed[rows[(kind[entry] == SpanKind.SERVER) & (caller >= 0) & failed[caller] & lasted]] = (
            False
        )
    return failed


def _sends_response(table: Table) -> Mask:
    found = np.zeros(len(table), np.bool_)
    for key in (*ASGI_EVENT, "type"):  # the second until 2024
        codes, texts = recorded.texts(table, key)
        if _RESPONSE_START in texts:
            found |= codes == texts.index(_RESPONSE_START)
    return found


def find_above(identity: Identity, failed: Mask, seeds: Integers | None = None) -> Mask:
    """The rows with a failed one below them; `seeds` are known to have one. O(spans)."""
    parent, above = find_callers(identity), np.zeros(failed.size, np.bool_)
    if seeds is not None:
        above[seeds] = True
    front = np.flatnonzero((failed | above) & (parent != np.arange(parent.size)))
    while front.size > _FEW:
        up = parent[front]
        front = np.unique(up[(up >= 0) & ~above[up.clip(0)]])
        above[front] = True
    for start in front.tolist():
        row = start
        while (row := int(parent[row])) >= 0 and not above[row]:
            above[row] = True
    return above


def find_callers(identity: Identity) -> Int32:
    """The parents; for a root that starts within a span of its service and links to it, that span.

    Servers begin a new trace so where they do not trust the caller's.
    """
    table, target = identity.table, identity.target
    root = table.numbers("links", "parent_id")[target >= 0]
    if not root.size:
        return identity.parent
    target = target[target >= 0]
    start, end = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    within = (start[target] <= start[root]) & (start[root] <= end[target]) & (root != target)
    within &= (identity.parent[root] < 0) & (identity.service[root] == identity.service[target])
    parent = identity.parent.copy()
    parent[root[within]] = target[within]
    return parent


def origins(identity: Identity, rows: Int32) -> Iterator[Origin]:
    """Those rows by service, operation, callee and message; messages lose their numbers and ids."""
    if not rows.size:
        return
    chosen = np.zeros(len(identity.table), np.bool_)
    chosen[rows] = True
    table, timed = identity.table.keep(chosen), has_start(identity.table)[rows]
    positions = identity.table.positions[rows]
    kind = table.numbers("spans", "kind")
    calls: Mask = (kind == SpanKind.CLIENT) | (kind == SpanKind.PRODUCER)
    columns = [
        _Texts(*table.codes("spans", "name")),
        _callees(table, calls),
        _message(table),
    ]
    shapes = columns[2].mapped(without_particulars)
    reasons = columns[2].mapped(reason_of)
    stacks = _first(
        [_in_events(table, ERROR_STACK), _Texts(*recorded.texts(table, ERROR_STACK))],
        np.ones(len(table), np.bool_),
    )
    start = table.numbers("spans", "start_time_unix_nano")
    key = np.stack(
        [identity.service[rows], columns[0].codes, columns[1].codes, shapes.codes, reasons.codes]
    )
    order, names = np.lexsort(key[::-1]), Names(identity.table)
    heads = np.flatnonzero(np.diff(key[:, order], prepend=-2).any(axis=0))
    for part in np.split(order, heads[1:]):
        at = int(part[0])
        operation, callee, message = (column.at(at) for column in columns)
        reason = reasons.at(at) if calls[at] else ""
        first = int(part[start[part].argmin()])
        yield Origin(
            service=names.service(int(rows[at])),
            operation=operation,
            callee=callee,
            message=message,
            reason=reason,
            position=int(positions[at]),
            n_spans=int(part.size),
            earliest=(int(start[first]), int(positions[first])),
            last_ns=int(start[part].max()),
            is_timed=bool(timed[first]),
            stack_trace=stacks.at(first),
            cases=Cases.of(CaseColumns(start, positions, positions).take(part)),
        )


class _Texts:
    """A text for each span, as codes; −1: none."""

    def __init__(self, codes: Int32, texts: Sequence[str] | pa.Array) -> None:
        if isinstance(texts, pa.Array):  # a dictionary of the whole table: those in use
            used, number = np.unique(codes[codes >= 0], return_inverse=True)
            codes = codes.copy()
            codes[codes >= 0] = number
            texts = views.taken(texts, used).to_pylist()
        self.texts = list(texts)
        self.codes = np.where(np.array([*map(bool, self.texts), False])[codes], codes, -1)

    def at(self, row: int) -> str:
        return self.texts[self.codes[row]] if self.codes[row] >= 0 else ""

    def mapped(self, change: Callable[[str], str]) -> _Texts:
        new: dict[str, int] = {}
        codes = [new.setdefault(change(text), len(new)) for text in self.texts]
        return _Texts(np.array([*codes, -1], np.int32)[self.codes], list(new))


def _first(columns: list[_Texts], among: Mask) -> _Texts:
    """Of each span the first of these texts that it has."""
    codes, texts = np.full(among.size, -1, np.int32), list[str]()
    for column in columns:
        mine = among & (codes < 0) & (column.codes >= 0)
        if mine.any():
            codes[mine] = column.codes[mine] + len(texts)
            texts += column.texts
    return _Texts(codes, texts)


def _callees(table: Table, calls: Mask) -> _Texts:
    """Whom each call went to; a bare address with its port."""
    found = _first([_Texts(*recorded.texts(table, key)) for key in CALLEE], calls).mapped(callee_in)
    bare = np.array(
        [
            *(is_address(name) and not name.rpartition(":")[2].isdecimal() for name in found.texts),
            False,
        ]
    )
    port = _first([_Texts(*recorded.codes(table, key)) for key in CALLEE_PORT], bare[found.codes])
    rows = np.flatnonzero(port.codes >= 0)
    pairs, number = np.unique([found.codes[rows], port.codes[rows]], axis=1, return_inverse=True)
    found.codes[rows] = len(found.texts) + number.reshape(-1)
    found.texts += [f"{found.texts[host]}:{port.texts[at]}" for host, at in pairs.T.tolist()]
    return found


def find_services_at(addresses: frozenset[str], identity: Identity) -> set[tuple[str, str]]:
    """(address, service) wherever a service answered a call to one of these addresses."""
    table, parent = identity.table, identity.parent
    servers = np.flatnonzero((table.numbers("spans", "kind") == SpanKind.SERVER) & (parent >= 0))
    callees = _callees(table, mask_of(parent[servers], parent.size))
    wanted = np.array([*(text in addresses for text in callees.texts), False])
    servers = servers[wanted[callees.codes[parent[servers]]]]
    pairs = Groups.by(servers, callees.codes[parent[servers]], identity.service[servers])
    names = Names(table)
    return {(callees.at(int(parent[row])), names.service(row)) for row in pairs.first.tolist()}


def _in_events(table: Table, key: str) -> _Texts:
    """For each span, the attribute's text in the last event that has it."""
    owner, values = table.numbers("events", "parent_id"), table.attribute("events", key)
    events = [at for at, text in enumerate(values) if isinstance(text, str)]
    texts: dict[str, int] = {}
    codes = np.full(len(table), -1, np.int32)
    codes[owner[events]] = [texts.setdefault(values[at], len(texts)) for at in events]
    return _Texts(codes, list(texts))


def _message(table: Table) -> _Texts:
    """The status message, else what an attribute or an exception says, else a status code."""
    columns = [_Texts(*table.codes("spans", "status_message"))]
    for key in ERROR_TEXT:
        columns += [_Texts(*recorded.texts(table, key)), _in_events(table, key)]
    for key in ERROR_CODE:
        codes, values = recorded.codes(table, key)
        word = "gRPC status " if "grpc" in key else "HTTP " * ("http" in key)
        columns.append(_Texts(codes, [word + value for value in values]))
    return _first(columns, np.ones(len(table), np.bool_))
