"""The operation of each span of raw requests, without decoding the spans.

A kernel cuts each span down to the fields that name it. Only the distinct excerpts are decoded,
and the code that labels any other span labels them.
"""

from __future__ import annotations

from functools import cache
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32
from spanproof.calls.attributes import CallAttributes, drop_users, name_callees
from spanproof.calls.gen_ai import GenAi
from spanproof.calls.label_words import is_bare_method
from spanproof.calls.labels import label_alone
from spanproof.calls.requests import Requests
from spanproof.calls.routes import CATCH_ALL
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.kernels import span_index as k
from spanproof.page.queries import find_queries
from spanproof.serve.query.columns import LINK
from spanproof.table import Table
from spanproof.table.grouping import number_keys
from spanproof.table.identity import identify
from spanproof.table.interning import Interner
from spanproof.table.texts import encode_texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.attributes import LOGFIRE_PENDING, LOGFIRE_SPAN_TYPE, SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind, StatusCode
from spanproof.vocabulary.protobuf import block

KEYS: Final = (
    *(SERVICE_NAME, LOGFIRE_SPAN_TYPE, *names.METHOD, *names.URL, *names.PATH, *names.ROUTE),
    *(*names.URL_TEMPLATE, *names.HTTP_STATUS, *names.CALLEE, *names.STATEMENT, *names.COLLECTION),
    *(*names.RPC_SERVICE, *names.RPC_METHOD, *names.DESTINATION, *names.MODEL, *names.TOOL),
    *names.CLIENT_ADDRESS,
)
"""The attributes on which an operation depends."""
SPAN: Final = np.dtype(
    [
        ("trace_id", "S16"),
        ("span_id", "<i8"),
        ("parent_id", "<i8"),
        ("start", "<u8"),
        ("end", "<u8"),
    ]
)
_ERROR: Final = "error"  # Jaeger's searches for errors also match an attribute of this name
_SPAN_BYTES_MIN: Final = 128  # a guess: requests of smaller spans are scanned twice
_REMEMBERED_BYTES_MAX: Final = 8 << 20
_OPERATION_BYTES: Final = 200  # of memory, beside its texts


class Operation(NamedTuple):
    """What equal spans of any service have in common.

    label        as the span alone gives it, with the numbers of its name
    peer         the database or host that a client's attributes name, or ""
    host         the one that a client called, or ""
    kind         of `SpanKind`; INTERNAL if it has none
    status       of `StatusCode`, or 3 for any other
    failed       by its status, or by an HTTP status of 500 or more
    is_pending   it is marked as Logfire's stand-in for its parent, which has not ended
    needs_trace  its label may depend on its parent or its children
    is_of_ai     it names a model or a tool, which the labels of its HTTP calls repeat
    is_query     it counts among the queries of its request
    """

    name: str
    label: str
    peer: str
    host: str
    kind: int
    status: int
    failed: bool
    is_pending: bool
    needs_trace: bool
    is_of_ai: bool
    is_query: bool


class ScannedSpans(NamedTuple):
    """By span: a SPAN, its offset in the data, and its places in `services` and `operations`.

    `links` has a LINK for each link. `has_error_key` is the kernel's HAS_ERROR_KEY.
    """

    spans: np.ndarray
    offset: Int32
    service: Int32
    services: list[str]
    operation: Int32
    operations: list[Operation]
    links: np.ndarray
    has_error_key: Int32


class SpanScanner:
    """Remembers the latest excerpts, so that a recurring one is decoded once. Not thread-safe."""

    def __init__(self) -> None:
        self._forget()

    def scan(self, requests: bytes) -> ScannedSpans:
        """`requests` are valid ones of traces, joined. O(bytes)."""
        if self._n_bytes > _REMEMBERED_BYTES_MAX:
            self._forget()
        data = np.frombuffer(requests, np.uint8)
        spans, numbers, excerpts, links = _cut_spans(data)
        services = Interner()
        service = services.codes(data, numbers[k.SERVICE_AT], numbers[k.SERVICE_SIZE])
        at, size = numbers[k.EXCERPT_AT], numbers[k.EXCERPT_SIZE]
        try:
            excerpt = self._excerpts.codes(excerpts, at, size)
            new = np.flatnonzero(excerpt >= self._operation_of_excerpt.size)
            new = new[np.unique(excerpt[new], return_index=True)[1]]
            ends = at[new] + size[new]
            slices = map(slice, at[new].tolist(), ends.tolist())
            self._learn([*map(excerpts.data.__getitem__, slices)])
        except BaseException:
            self._forget()
            raise
        return ScannedSpans(
            spans,
            numbers[k.OFFSET],
            service,
            services.dictionary().to_pylist(),
            self._operation_of_excerpt[excerpt],
            list(self._numbers),
            links,
            numbers[k.HAS_ERROR_KEY],
        )

    def _forget(self) -> None:
        self._excerpts, self._n_bytes = Interner(text=False), 0
        self._operation_of_excerpt = np.zeros(0, np.int32)
        self._numbers: dict[Operation, int] = {}

    def _learn(self, excerpts: list[memoryview]) -> None:
        if excerpts:
            n_known, (place, operations) = len(self._numbers), _read_operations(excerpts)
            numbers = [self._numbers.setdefault(one, len(self._numbers)) for one in operations]
            new = np.array(numbers, np.int32)[place]
            self._operation_of_excerpt = np.append(self._operation_of_excerpt, new)
            n_new = len(self._numbers) - n_known
            self._n_bytes += sum(map(len, excerpts)) + _OPERATION_BYTES * n_new


def find_incomplete(calls: CallAttributes) -> np.ndarray:
    """The spans whose label may depend on other spans: callers, and servers without a route."""
    is_bare = calls.name.matches(is_bare_method)
    is_server = calls.table.numbers("spans", "kind") == SpanKind.SERVER
    has_route = calls.route.present & ~calls.route.matches(CATCH_ALL.fullmatch)
    return np.asarray(((calls.method.present | is_bare) & ~is_server) | (is_bare & ~has_route))


def _cut_spans(data: Bytes) -> tuple[np.ndarray, Int32, Bytes, np.ndarray]:
    """(a SPAN for each, the kernel's numbers by column, the excerpts, a LINK for each link)."""
    excerpts, targets = np.empty(data.size, np.uint8), np.empty(data.size, np.uint8)
    n, room = data.size // _SPAN_BYTES_MIN + 1, 0
    while n > room:
        room = n
        rows, numbers = np.empty(n * k.ROW_BYTES, np.uint8), np.empty(n * k.ROW_NUMBERS, np.int32)
        n = k.scan_spans(data, *_list_keys(), rows, numbers, excerpts, targets)
    columns = np.ascontiguousarray(numbers.reshape(-1, k.ROW_NUMBERS)[:n].T)
    links = np.empty(columns[k.N_LINKS].sum(), LINK)
    links["row"] = np.repeat(np.arange(n), columns[k.N_LINKS])
    links[["trace_id", "span_id"]] = targets[: links.size * k.LINK_BYTES].view("S16,<i8")
    return rows.view(SPAN)[:n].copy(), columns, excerpts, links


@cache
def _list_keys() -> tuple[Bytes, Int32]:
    """The kernel's `keys` and `firsts`."""
    roles = dict.fromkeys(KEYS, k.KEPT) | {SERVICE_NAME: k.SERVICE, _ERROR: k.ERROR}
    roles |= dict.fromkeys(names.ROUTE, k.ROUTE) | dict.fromkeys(names.URL + names.PATH, k.ADDRESS)
    keys = sorted((key.encode() + bytes([role]) for key, role in roles.items()), key=len)
    firsts = [sum(len(key) for key in keys if len(key) <= n) for n in range(k.KEY_BYTES_MAX + 2)]
    return np.frombuffer(b"".join(keys), np.uint8), np.array(firsts, np.int32)


def _read_operations(excerpts: list[memoryview]) -> tuple[Int32, list[Operation]]:
    """(by excerpt, a place in the list; the distinct operations)."""
    request = wire.Wire.of([block(1, block(2, _complete_spans(excerpts)))])
    table = Table(**collect(request, bounded=False).batches())
    calls, kind = CallAttributes(table), table.numbers("spans", "kind")
    status = table.numbers("spans", "status_code")
    gen_ai, rows, is_client = GenAi(calls), np.arange(len(table)), kind == SpanKind.CLIENT
    texts = (
        calls.name,
        encode_texts(label_alone(Requests(identify(table), calls), rows, keep_names=True)),
        name_callees(calls, rows).only(is_client),
        drop_users(calls.peer.only(is_client)),
    )
    numbers = (
        np.where((kind > 0) & (kind <= max(SpanKind)), kind, SpanKind.INTERNAL),
        np.where(np.isin(status, list(StatusCode)), status, len(StatusCode)),
        calls.failed,
        calls.texts((LOGFIRE_SPAN_TYPE,)).matches(LOGFIRE_PENDING.__eq__),
        find_incomplete(calls),
        gen_ai.model.present | gen_ai.tool.present,
        find_queries(calls),
    )
    place = number_keys(*(one.codes for one in texts), *(one.astype(np.int32) for one in numbers))
    example = np.unique(place, return_index=True)[1]
    columns = (
        *(one.take(example).to_list() for one in texts),
        *(one[example].tolist() for one in numbers),
    )
    return place, [*map(Operation._make, zip(*columns, strict=True))]


def _complete_spans(excerpts: list[memoryview]) -> bytes:
    """Each excerpt becomes a trace of its own, so that none changes the label of another."""
    fields = block(1, bytes(16)) + block(2, b"\1" * 8)
    fields += wire.fixed64(7, 10**18) + wire.fixed64(8, 10**18 + 1)
    heads = np.tile(np.frombuffer(b"\x12" + bytes(5) + fields, np.uint8), (len(excerpts), 1))
    sizes = np.array([*map(len, excerpts)])[:, None] + len(fields)
    heads[:, 1:6] = sizes >> np.arange(0, 35, 7) & 0x7F  # as a varint of five bytes
    heads[:, 1:5] |= 0x80
    heads[:, 8:16] = np.arange(1, len(excerpts) + 1).view(np.uint8).reshape(-1, 8)  # the trace id
    pairs = zip(heads.view(f"V{heads.shape[1]}").reshape(-1).tolist(), excerpts, strict=True)
    return b"".join(chain.from_iterable(pairs))
