"""Requests and calls, whatever the habits of the instrumentation.

    SERVER GET                  the *entry* of a request
    ├ INTERNAL GET /books       a second layer: same path, begun before the first ended
    │ └ INTERNAL findAuthor     a *wrapper*: it stands for its only child
    │   └ CLIENT SELECT         a *call*
    └ INTERNAL GET /shelves     a leaked request, which is an entry of its own

An entry is a SERVER or CONSUMER span, a leaked request, or a span without a parent in its process.
A *request* is an entry with what lies below it down to the next entries. A CLIENT span belongs to
its parent's request whatever its resource: some tracers file it under the service that it calls. A
*process* is all spans with equal resources. Spans without a start or an end take no part.
"""

from __future__ import annotations

from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.delays import Delays
from spanproof.calls.entries import cut_requests, find_handlers
from spanproof.calls.forests import find_tops, subtree_maxima
from spanproof.calls.hashes import SpanHashes
from spanproof.calls.open_spans import shorten_open_spans
from spanproof.calls.racing import has_holds, measure_holds
from spanproof.calls.services import SERVICES, Service, name_services
from spanproof.calls.timeline import Timeline
from spanproof.table.facts import has_end, parent_cycles
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import id_words
from spanproof.table.identity import NO_PARENT, Identity
from spanproof.table.indexing import take
from spanproof.table.remembering import Remembering
from spanproof.table.resources import same_resource
from spanproof.table.texts import Style, Texts
from spanproof.vocabulary.calls import SCOPE_KEYS
from spanproof.vocabulary.habits import CONNECTS, SCHEDULES
from spanproof.vocabulary.instrumentations import Role
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

DURATION_MAX_NS: Final = 2**55  # over a year: a wrong time, which products must not overflow on
_WRAPPER_NS: Final = 2 * MS  # by which a wrapper may outlast its call; or by a tenth


def _correct_kinds(kind: Int32, attributes: CallAttributes, parent: Int32) -> Int32:
    """INTERNAL is the default, which many programs leave on their requests and their queries."""
    runs = attributes.own_statement.only(kind == SpanKind.INTERNAL).present
    if not runs.any() and not attributes.spellings.has_role(Role.REQUEST):
        return kind
    runs &= ~mask_of(parent[parent >= 0], kind.size)  # an ORM's span has the driver's below it
    serves = attributes.spellings.are(Role.REQUEST)
    return np.select([serves, runs], [SpanKind.SERVER, SpanKind.CLIENT], kind).astype(np.int32)


class Requests(Timeline, Remembering):
    """The spans of a table as requests. Arrays are by row, and made when first asked for.

    timed   bool[n]   has a start and an end
    parent  int32[n]  the parent's row; −1 if there is none, it is on a cycle, or either is untimed

    A query ends when its rows are read, and a span that only stays open is shortened
    (open_spans.py). The table has the times as they were recorded.
    """

    def __init__(self, identity: Identity, attributes: CallAttributes) -> None:
        self.identity, self.attributes, table = identity, attributes, identity.table
        super().__init__(
            table.numbers("spans", "start_time_unix_nano"),
            table.numbers("spans", "end_time_unix_nano"),
            id_words(table, "spans", "span_id")[:, 0],
        )
        self.kind = _correct_kinds(table.numbers("spans", "kind"), attributes, identity.parent)
        self.timed = has_end(table) & (self.duration >= 0) & (self.duration < DURATION_MAX_NS)
        parent = identity.parent
        usable = self.timed & (parent >= 0) & (parent_cycles(parent)[0] < 0)
        if not self.timed.all():
            usable &= self.timed[parent.clip(0)]
        self.parent = np.where(usable, parent, np.int32(-1))
        self.shortened = shorten_open_spans(attributes, self, self.parent)
        if self.shortened:
            super().__init__(*self.shortened.join_rows(), self.tiebreak)
        self._kinds: dict[SpanKind, Mask] = {}

    def of_kind(self, kind: SpanKind) -> Mask:
        """The timed spans of a kind; those without one count as INTERNAL, as OTLP allows."""
        if kind not in self._kinds:
            chosen = self.kind <= int(kind) if kind is SpanKind.INTERNAL else self.kind == int(kind)
            self._kinds[kind] = chosen & self.timed
        return self._kinds[kind]

    def under(self, parents: Mask) -> Mask:
        """The spans whose parent is one of these."""
        if not parents.any():
            return np.zeros(len(self), np.bool_)
        return take(np.append(parents, False), self.parent)

    @cached_property
    def in_tests(self) -> Mask:
        """The spans that a test has caused, also in other processes."""
        is_marked = self.attributes.marks_test
        if not is_marked.any():
            return is_marked
        return is_marked[find_tops(np.where(is_marked, np.int32(-1), self.parent))[0]]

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
        """The number of each span's children, including those without times."""
        parent = self.identity.parent
        # The shift makes room for the two negative values: no parent, and a missing one.
        return np.bincount(parent + 2, minlength=parent.size + 2)[2:].astype(np.int32)

    @cached_property
    def connects(self) -> Mask:
        """The spans in which a socket is opened, or its address is looked up."""
        return self.attributes.name.matches(CONNECTS.search) & self.timed

    @cached_property
    def n_steps(self) -> Int32:
        """The number of children, without those that only connect."""
        parents = self.parent[self.connects]
        if not parents.size:
            return self.n_children
        n_connects = np.bincount(parents + 1, minlength=len(self) + 1)[1:]
        return self.n_children - n_connects.astype(np.int32)

    @cached_property
    def connecting_ns(self) -> Int64:
        """The duration of the longest child that only connects, or 0."""
        rows, time = rows_where(self.connects & (self.parent >= 0)), np.zeros(len(self), np.int64)
        np.maximum.at(time, self.parent[rows], self.duration[rows])
        return time

    @cached_property
    def delays(self) -> Delays:
        attributes, held = self.attributes, None
        if has_holds(attributes):
            held = measure_holds(attributes, self.parent, self.duration, self.only_servers)
        return Delays(attributes, self.duration, self.of_kind(SpanKind.CLIENT), held)

    def measure_transits(self, callers: Int32, servers: Int32) -> Int64:
        """Return the time of each call outside its server's span, and not in connecting."""
        held, duration = self.delays.held, self.duration
        outside = duration[callers] - duration[servers] - self.connecting_ns[callers]
        return outside - (held[callers] - held[servers]).clip(0)

    @cached_property
    def services(self) -> frozenset[Service]:
        """The services of the whole input, even if this table is only a part of it."""
        return SERVICES.of(self.identity)

    @cached_property
    def service(self) -> Texts:
        return name_services(self.identity, self.services)

    @cached_property
    def process(self) -> Int32:
        return take(same_resource(self.identity.table, ignoring=SCOPE_KEYS), self.identity.resource)

    @cached_property
    def masked_name(self) -> Texts:
        """The name without its ids."""
        return self.attributes.name.templates(Style.NAME)

    @cached_property
    def positions(self) -> Int64:
        """What identifies a span across the parts of an input."""
        return self.identity.table.positions

    @cached_property
    def hashes(self) -> SpanHashes:
        return SpanHashes(self.identity, self.service, self.process)

    def coverage(self) -> dict[str, int]:
        """What a check of requests saw, and what it could not use."""
        calls = self.of_kind(SpanKind.CLIENT)
        serves = self.of_kind(SpanKind.SERVER) | self.of_kind(SpanKind.CONSUMER)
        callers = self.entry[calls]
        return {
            "spans": len(self),
            "calls": int(np.count_nonzero(calls)),
            "request_spans": int(np.count_nonzero((serves | mask_of(callers, len(self))) & ~calls)),
            "without_kind": int(np.count_nonzero(self.kind == 0)),
            "without_times": int(np.count_nonzero(~self.timed & ~self.attributes.own)),
        }

    # -- requests

    @property
    def local_parent(self) -> Int32:
        """The parent within the request; −1 for entries."""
        return self._entries[0]

    @property
    def entry(self) -> Int32:
        """The row of the span that begins each span's request."""
        return self._entries[1]

    @property
    def is_intruder(self) -> Mask:
        """The requests that start below a span of another one, which does not wait for them."""
        return self._entries[2]

    def list_entries(self) -> Int32:
        """Return the rows of the entries. Spans of spanproof's own runtime begin no request."""
        return rows_where((self.local_parent < 0) & self.ordinary)

    @cached_property
    def is_served(self) -> Mask:
        """The spans that answer a client: SERVER spans, and leaked requests."""
        handlers = self._handlers
        leaked = mask_of(handlers[self.local_parent[handlers] < 0], len(self))
        return self.of_kind(SpanKind.SERVER) | leaked

    @cached_property
    def busy_until(self) -> Int64:
        """The last end at or below the span, within its request."""
        return subtree_maxima(self.local_parent, self.end)

    @cached_property
    def _handlers(self) -> Int32:
        return find_handlers(self)

    @cached_property
    def _entries(self) -> tuple[Int32, Int32, Mask]:
        return cut_requests(self, self._handlers)

    # -- calls

    @cached_property
    def is_call(self) -> Mask:
        """CLIENT spans, and spans whose only children are SERVER spans of another process.

        Some proxies, such as Caddy, have no CLIENT span. A PRODUCER is never a call, and children
        that only connect are ignored. If several spans describe one call, outgoing.py chooses.
        """
        servers = rows_where(self.of_kind(SpanKind.SERVER) & (self.parent >= 0))
        callers = self.parent[servers]
        callers = callers[self.process[callers] != self.process[servers]]
        callers, n_servers = np.unique(callers, return_counts=True)
        proxies = callers[n_servers == self.n_steps[callers]]
        proxies = proxies[self.kind[proxies] != SpanKind.PRODUCER]
        return self.of_kind(SpanKind.CLIENT) | mask_of(proxies, len(self))

    @property
    def wrapped(self) -> Int32:
        """For a wrapper, the call that it stands for; for any other span, its own row."""
        return self._wrappers[0]

    @property
    def wrapper(self) -> Int32:
        """For a call, its outermost wrapper; for a span without one, its own row."""
        return self._wrappers[1]

    @cached_property
    def caller(self) -> Int32:
        """The parent; for a call in wrappers, that of the outermost one."""
        return take(self.parent, self.wrapper)

    @cached_property
    def is_wrapper(self) -> Mask:
        return np.asarray(self.wrapped != np.arange(len(self), dtype=np.int32))

    @cached_property
    def _wrappers(self) -> tuple[Int32, Int32]:
        """`wrapped` and `wrapper`, found as chains of only children that end in a call.

        A span and its parent form a *pair* if the parent is INTERNAL, has no other child but those
        that connect, and lasts as long to within a tenth or `_WRAPPER_NS`.
        """
        plain = self.of_kind(SpanKind.INTERNAL) & self.ordinary & ~self.is_served
        rows = rows_where(self.under(plain & (self.n_steps == 1)) & (self.local_parent >= 0))
        rows = rows[~self.connects[rows]]
        length = self.duration[self.parent[rows]]
        rows = rows[abs(length - self.duration[rows]) <= np.maximum(length // 10, _WRAPPER_NS)]
        # From here on, arrays are by pair: `rows` has the child, and `above` the parent. `below`
        # is the next pair of the chain, whose parent is this pair's child, or −1.
        above, order = self.parent[rows], np.argsort(self.parent[rows])
        at = np.searchsorted(above[order], rows).clip(max=max(rows.size - 1, 0))
        below = np.where(above[order[at]] == rows, order[at], -1).astype(np.int32)
        innermost = rows[find_tops(below)[0]]  # `below` points down, so its top is the chain's end
        wraps_call = self.is_call[innermost]
        is_outermost = wraps_call & ~mask_of(below, rows.size + 1)[:-1]
        wrapped, wrapper = (np.arange(len(self), dtype=np.int32) for _ in range(2))
        wrapped[above[wraps_call]] = innermost[wraps_call]
        wrapper[innermost[is_outermost]] = above[is_outermost]
        return wrapped, wrapper

    @cached_property
    def answer(self) -> Int32:
        """The child that answered the span, if exactly one did; else −1. Times do not matter.

        An answer is a SERVER span, or a span without a kind in another service.
        """
        parent, service = self.identity.parent, self.service.codes
        answers = (self.kind == SpanKind.SERVER) | (self.kind == SpanKind.UNSPECIFIED)
        rows = rows_where(answers & (parent >= 0))
        rows = rows[(self.kind[rows] == SpanKind.SERVER) | (service[rows] != service[parent[rows]])]
        answer = np.full(len(self), -1, np.int32)
        answer[parent[rows]] = rows
        is_overwritten = answer[parent[rows]] != rows  # so its parent has several answers
        answer[parent[rows[is_overwritten]]] = -1
        return answer

    @cached_property
    def only_servers(self) -> Int32:
        """The rows of SERVER spans that are the only step of a call, which waits for them."""
        attributes, rows = self.attributes, rows_where(self.of_kind(SpanKind.SERVER))
        rows = rows[(self.parent[rows] >= 0) & (self.scheduler[rows] < 0)]
        callers = self.parent[rows]
        # A build that starts a server is no proxy.
        asks = (attributes.method.codes[callers] >= 0) | (attributes.rpc_method.codes[callers] >= 0)
        asks |= self.of_kind(SpanKind.CLIENT)[callers]
        return rows[asks & self.is_call[callers] & (self.n_steps[callers] == 1)]

    # -- queued work

    @cached_property
    def scheduler(self) -> Int32:
        """For queued work, the span that scheduled it and did not wait for it; else −1.

        A CONSUMER is scheduled by its one PRODUCER, a parent or a link within this table. A SERVER
        span is scheduled by a CLIENT span that is known to, or that had ended in the same process
        and has no method.
        """
        attributes, scheduler = self.attributes, np.full(len(self), -1, np.int32)
        rows = rows_where(self.of_kind(SpanKind.CONSUMER))
        # `work` and `cause` are the two rows of each edge: first the parents, then the links.
        work = np.append(rows, self.identity.table.numbers("links", "parent_id"))
        cause = np.append(self.parent[rows], self.identity.target)
        work, cause = work[cause >= 0], cause[cause >= 0]
        chosen = self.of_kind(SpanKind.CONSUMER)[work] & self.of_kind(SpanKind.PRODUCER)[cause]
        work, cause = work[chosen], cause[chosen]
        scheduler[work] = cause
        is_overwritten = scheduler[work] != cause  # so the consumer has several producers
        scheduler[work[is_overwritten]] = -1
        # A call that failed may have timed out before its server began, and so did wait for it.
        rows = rows_where(self.of_kind(SpanKind.SERVER) & (self.parent >= 0))
        rows = rows[(self.of_kind(SpanKind.CLIENT) & ~attributes.failed)[self.parent[rows]]]
        calls = self.parent[rows]
        later = (self.process[calls] == self.process[rows]) & (
            self.start[rows] > self.end[calls] + MS
        )
        later &= (attributes.method.codes[calls] < 0) & (attributes.rpc_method.codes[calls] < 0)
        chosen = later | attributes.name.take(calls).matches(SCHEDULES.match)
        scheduler[rows[chosen]] = calls[chosen]
        return scheduler
