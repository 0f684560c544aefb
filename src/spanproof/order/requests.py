"""Requests: the part of a trace that one process spends on one call, message or job.

An *entry* is a SERVER or CONSUMER span, or one without a parent in its process. A *request* is an
entry with what lies below it down to the next entries. A CLIENT span belongs to its parent's
request whatever its resource: some tracers file it under the service that it calls. A *process* is
all spans with equal resources. Spans without a start or an end take no part.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable
from functools import cached_property
from typing import Any, Final, TypeVar

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.order.names import Names
from spanproof.order.span_keys import SpanKeys
from spanproof.order.timeline import Timeline
from spanproof.table.calls import CallAttributes
from spanproof.table.facts import has_end, parent_cycles
from spanproof.table.grouping import mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.identity import NO_PARENT, Identity
from spanproof.table.resources import same_resource
from spanproof.table.texts import MASK, Style, Texts
from spanproof.vocabulary.attributes import SDK_LANGUAGE
from spanproof.vocabulary.calls import SCOPE_KEYS
from spanproof.vocabulary.otlp import SpanKind

T = TypeVar("T")
_DURATION_MAX_NS: Final = 2**55  # over a year: a wrong time, which products must not overflow on
_LABEL_MAX: Final = 70
_COLUMNS: Final = re.compile(r"(?<=^SELECT ).+?(?= FROM )", re.IGNORECASE)
_LOOPBACK: Final = re.compile(r"(?<= )(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?(?=/)")
_BARE: Final = re.compile(r"(?:HTTPS? ?)?[A-Z]*|query|execute", re.IGNORECASE)


def find_tops(parent: Int32) -> tuple[Int32, Int32]:
    """(the root of each row's tree, its depth) of a parent function without cycles. O(n)."""
    from spanproof.kernels.requests import climb

    top, depth = np.full(parent.size, -1, np.int32), np.empty(parent.size, np.int32)
    climb(parent, top, depth)
    return top, depth


def subtree_maxima(parent: Int32, values: Integers | Mask) -> Int64:
    """For each row the greatest value at or below it. O(n)."""
    from spanproof.kernels.requests import raise_maxima

    maxima = values.astype(np.int64)
    raise_maxima(parent, np.zeros(parent.size, np.int32), maxima)
    return maxima


class Requests(Timeline):
    """The spans of a table as requests. Arrays are by row, and made when first asked for.

    timed   bool[n]   has a start and an end
    parent  int32[n]  the parent's row; −1 if there is none, it is on a cycle, or either is untimed
    """

    def __init__(self, identity: Identity, attributes: CallAttributes) -> None:
        self.identity, self.attributes, table = identity, attributes, identity.table
        super().__init__(
            table.numbers("spans", "start_time_unix_nano"),
            table.numbers("spans", "end_time_unix_nano"),
            id_words(table, "spans", "span_id")[:, 0],
        )
        self.timed = has_end(table) & (self.duration >= 0) & (self.duration < _DURATION_MAX_NS)
        parent = identity.parent
        usable = self.timed & (parent >= 0) & (parent_cycles(parent)[0] < 0)
        if not self.timed.all():
            usable &= self.timed[parent.clip(0)]
        self.parent = np.where(usable, parent, np.int32(-1))
        self._kinds: dict[SpanKind, Mask] = {}
        self._remembered: dict[tuple[object, ...], Any] = {}

    def remember(self, compute: Callable[..., T], *arguments: Hashable) -> T:
        """`compute(self, *arguments)`, once for all the steps that run on a whole recording."""
        if (key := (compute, *arguments)) not in self._remembered:
            self._remembered[key] = compute(self, *arguments)
        result: T = self._remembered[key]
        return result

    def of_kind(self, kind: SpanKind) -> Mask:
        """The timed spans of a kind; those without one count as INTERNAL, as OTLP allows."""
        if kind not in self._kinds:
            kinds = self.identity.table.numbers("spans", "kind")
            chosen = kinds <= int(kind) if kind is SpanKind.INTERNAL else kinds == int(kind)
            self._kinds[kind] = chosen & self.timed
        return self._kinds[kind]

    def under(self, parents: Mask) -> Mask:
        """The spans whose parent is one of these."""
        return np.append(parents, False)[self.parent]

    @cached_property
    def ordinary(self) -> Mask:
        """Timed spans, but for those of spanproof's runtime and machines."""
        return self.timed & ~self.attributes.own

    @cached_property
    def roots(self) -> Mask:
        """Timed spans with neither a parent id nor a link."""
        linking = mask_of(self.identity.table.numbers("links", "parent_id"), len(self))
        return (self.identity.parent == NO_PARENT) & ~linking & self.timed

    @cached_property
    def n_children(self) -> Int32:
        """Untimed ones too."""
        parent = self.identity.parent
        return np.bincount(parent + 2, minlength=parent.size + 2)[2:].astype(np.int32)

    @cached_property
    def process(self) -> Int32:
        return same_resource(self.identity.table, ignoring=SCOPE_KEYS)[self.identity.resource]

    @cached_property
    def keys(self) -> SpanKeys:
        return SpanKeys(self.identity, self.process)

    @cached_property
    def local_parent(self) -> Int32:
        """The parent within the request; −1 for entries."""
        local = self.process[self.parent] == self.process
        local &= ~(self.of_kind(SpanKind.SERVER) | self.of_kind(SpanKind.CONSUMER))
        return np.where(local | self.of_kind(SpanKind.CLIENT), self.parent, np.int32(-1))

    @cached_property
    def entry(self) -> Int32:
        return find_tops(self.local_parent)[0]

    @cached_property
    def busy_until(self) -> Int64:
        """The last end at or below the span, within its request."""
        return subtree_maxima(self.local_parent, self.end)

    @cached_property
    def operation(self) -> Texts:
        """The name without its ids."""
        return self.attributes.name.templates(Style.NAME)

    @cached_property
    def positions(self) -> Int64:
        """What identifies a span across the parts of an input."""
        return self.identity.table.positions

    @cached_property
    def only_servers(self) -> Int32:
        """The rows of SERVER spans that are the only child of a CLIENT span."""
        callers = self.of_kind(SpanKind.CLIENT) & (self.n_children == 1)
        return rows_where(self.of_kind(SpanKind.SERVER) & self.under(callers))

    def endpoints(self, rows: Int32) -> Int32:
        """A number for each row's HTTP method and path, else its RPC method; −1 without either."""
        http, method, path, service, rpc = self._addresses(rows)
        first, second = np.where(http, (method.codes, path.codes), (service.codes, rpc.codes))
        return np.where(second >= 0, number_keys(http.view(np.int8), first, second), np.int32(-1))

    def hash_endpoints(self, rows: Int32) -> Int64:
        """The same as a hash that all parts agree on, for rows that have an endpoint."""
        http, *texts = self._addresses(rows)
        method, path, service, rpc = map(self.keys.of_texts, texts)
        return hash_columns(http.view(np.int8), *np.where(http, (method, path), (service, rpc)))

    def _addresses(self, rows: Int32) -> tuple[Mask, Texts, Texts, Texts, Texts]:
        """(whether it has both of the next two, HTTP method, path, RPC service, RPC method)."""
        attributes = self.attributes
        path = attributes.path.take(rows).otherwise(attributes.url.take(rows)).templates(Style.PATH)
        method, rpc = attributes.method.take(rows), attributes.rpc_method.take(rows)
        return method.present & path.present, method, path, attributes.rpc_service.take(rows), rpc

    def targets(self, rows: Int32) -> Int32:
        """A number for each row's method and whole URL, else endpoint, else statement, or −1."""
        attributes = self.attributes
        url, endpoint = attributes.url.codes[rows], self.endpoints(rows)
        choices = [url >= 0, endpoint >= 0]
        value = np.select(choices, [url, endpoint], attributes.statement.codes[rows])
        number = number_keys(np.select(choices, [1, 2]), attributes.method.codes[rows], value)
        return np.where(value >= 0, number, np.int32(-1))

    # -- single spans, for sentences

    def service(self, row: int) -> str:
        return self._names.service(row)

    def trace_id(self, row: int) -> str:
        return self._names.id_of(row, "trace_id")

    def template(self, row: int) -> str:
        """The name without its ids."""
        return self.operation.at(row).replace(MASK, "{id}")

    def label(self, row: int) -> str:
        """The name; where that is only `GET` or `SELECT`, the route, URL or statement."""
        name, attributes = self.template(row), self.attributes
        if not _BARE.fullmatch(name):
            return shorten(attributes.name.at(row) if ":{id}" in name else name)  # a port is no id
        called = self.of_kind(SpanKind.CLIENT)[row] or not name.isalpha() or name.isupper()
        detail = attributes.describe(row) if called else name
        if route := attributes.route.at(row):
            detail = f"{attributes.method.at(row)} {route}".strip()
        verb, _, rest = detail.partition(" ")
        if name.upper().endswith(verb.upper()):
            return shorten(f"{name} {rest}".strip())
        return shorten(detail if name in detail else f"{name} {detail}")

    def title(self, row: int) -> str:
        """ "service · label"."""
        return " · ".join(filter(None, (self.service(row), self.label(row)))) or "a span"

    def language(self, row: int) -> str:
        """That of the span's SDK, or ""."""
        return str(self._languages[self.identity.resource[row]] or "").lower()

    def coverage(self) -> dict[str, int]:
        """What a check of requests saw, and what it could not use."""
        kinds = self.identity.table.numbers("spans", "kind")
        return {
            "spans": len(self),
            "calls": int(np.count_nonzero(self.of_kind(SpanKind.CLIENT))),
            "without_kind": int(np.count_nonzero(kinds == 0)),
            "without_times": int(np.count_nonzero(~self.timed & ~self.attributes.own)),
        }

    @cached_property
    def _names(self) -> Names:
        return Names(self.identity.table)

    @cached_property
    def _languages(self) -> list[Any]:
        return self.identity.table.attribute("resources", SDK_LANGUAGE)


def shorten(text: str) -> str:
    """A label that fits a sentence; without a loopback address, or a long query's columns."""
    text = _LOOPBACK.sub("", text)
    if len(text) > _LABEL_MAX:
        text = _COLUMNS.sub("…", text[:10_000], count=1)
    return text if len(text) <= _LABEL_MAX else text[: _LABEL_MAX - 1] + "…"
