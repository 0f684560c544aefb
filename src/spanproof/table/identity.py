"""Who is whose parent: ids resolved to row numbers.

A span's key is (trace id, span id), as raw bytes, whatever their length; ids that are
missing or all zero name nobody. Where several spans carry a parent's key, the child goes to
the first one of its own service and address, else of its service, else to the first SERVER,
else to the first; whether another could be meant as well is kept. A SERVER half that shares
its CLIENT's id (Zipkin) has that CLIENT as its parent. Source: docs/reference/formats.md.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.table.ids import (
    MISSING,
    SPAN_BYTES,
    FirstRows,
    Ids,
    join_halves,
    number_ids,
    number_pairs,
    raw_ids,
)
from spanproof.table.indexing import mask_of, rows_where, take
from spanproof.table.interning import SEED, Numbering
from spanproof.table.resources import same_resource
from spanproof.table.table import Table
from spanproof.table.texts import no_codes
from spanproof.vocabulary.attributes import LOCAL_ADDRESS, SERVICE_NAME
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind

__all__ = ["MISSING", "NO_PARENT", "Doubt", "Identity", "find_resources", "identify", "raw_ids"]

Doubt = tuple[Int32, Int64, Int32, Int64]
"""Children and the class of each one's likely parents; rows and the class of each."""

NO_PARENT = -1

_DEFAULT_SERVICE: Final = "unknown_service"  # semantic conventions, service.name


@dataclass(frozen=True)
class Identity:
    """Ids as numbers; made by `identify`, every array in row order.

    trace        int32[n]  dense number of the trace id, by first appearance; −1 for none
    link_trace   int32[m]  the same for the targets of links
    """

    table: Table
    trace: Int32
    link_trace: Int32

    def with_table(self, table: Table) -> Identity:
        """Internal: the same parents, for a table that differs only in its times."""
        other = Identity(table, self.trace, self.link_trace)
        vars(other)["_resolved"] = self._resolved
        return other

    @property
    def span(self) -> Int32:
        """int32[n]: number of the span id's bytes; −1 for none."""
        return self._numbers[0]

    @property
    def named(self) -> Int32:
        """int32[n]: number of the parent id's bytes; −1 for none."""
        return self._numbers[1]

    @property
    def link_span(self) -> Int32:
        """int32[m]: number of the bytes of the targets' span ids; −1 for none."""
        return self._numbers[2]

    @property
    def nameless(self) -> Mask:
        """bool[n]: `span < 0`, mostly without numbering the ids."""
        ids = Ids(self.table, "spans", "span_id")
        return self.span < 0 if ids.raw else ~ids.valid | (ids.words == 0)

    @cached_property
    def _numbers(self) -> list[Int32]:
        links = Ids(self.table, "links", "span_id")
        return number_ids(Ids(self.table, "spans", "span_id"), self._named_ids, links)

    @cached_property
    def _named_ids(self) -> Ids:
        return Ids(self.table, "spans", "parent_span_id")

    @cached_property
    def n_traces(self) -> int:
        """Traces that have spans; spans without a trace id are in none."""
        return int(np.count_nonzero(mask_of(self.trace, int(self.trace.max(initial=0)) + 2)[:-1]))

    @cached_property
    def resource(self) -> Int32:
        """int32[n]: row of the span's resource."""
        return find_resources(self.table)

    @cached_property
    def service(self) -> Int32:
        """int32[n]: number of the span's service name; −1 where the resource has none."""
        return take(self.resource_service, self.resource)

    @cached_property
    def resource_service(self) -> Int32:
        """Internal: the same by row of the resources."""
        return _number_values(self._names_of_resources)

    @cached_property
    def _names_of_resources(self) -> list[object]:
        """An empty name is no name."""
        names = self.table.attribute("resources", SERVICE_NAME)
        return [None if name == "" else name for name in names]

    @cached_property
    def service_names(self) -> list[object]:
        """The value of `service.name` for each number of `service`; the last, for −1, is None."""
        values = dict.fromkeys(self._names_of_resources)
        return [*(value for value in values if value is not None), None]

    @cached_property
    def unnamed_program(self) -> Int32:
        """int32[n]: under an SDK's default service name, a number for equal resources; else −1."""
        names = self.service_names
        default = np.array([str(name).partition(":")[0] == _DEFAULT_SERVICE for name in names])
        if not default.any():
            return no_codes(len(self.table))
        programs = np.where(default[self.resource_service], same_resource(self.table), -1)
        return take(programs.astype(np.int32), self.resource)

    @cached_property
    def key(self) -> Int64:
        """int64[n]: (trace, span) as one number; −1 where either is missing."""
        return join_halves(self.trace, self.span)

    @cached_property
    def duplicate(self) -> Mask:
        """bool[n]: another span before this one has the same key."""
        if self._plain is not None:
            return np.zeros(self.trace.size, np.bool_)
        first = FirstRows(self.key).rows_of(self.key)
        return (first != np.arange(self.key.size)) & (self.key >= 0)

    @cached_property
    def parent(self) -> Int32:
        """int32[n]: the parent's row, NO_PARENT, or MISSING; a span may be its own."""
        return self._resolved[0]

    @cached_property
    def doubtful(self) -> Mask:
        """bool[n]: another span is as likely the parent as the chosen one."""
        doubtful = np.zeros(len(self.table), np.bool_)
        for children, *_likely in self._resolved[1]:
            doubtful[children] = True
        return doubtful

    def earliest_parent(self, start: Int64) -> Int64:
        """int64[n]: of all spans that may be the parent, the earliest start; `start` by row.

        Only where there is a parent; elsewhere the value means nothing.
        """
        earliest = take(start, np.maximum(self.parent, 0))
        for children, wanted, rows, classes in self._resolved[1]:
            least = np.full(int(classes.max(initial=-1)) + 1, np.iinfo(np.int64).max)
            np.minimum.at(least, classes, start[rows])
            earliest[children] = least[wanted]
        return earliest

    @cached_property
    def target(self) -> Int32:
        """int32[m]: the row that each link points to (the first of its key), or MISSING."""
        if not self.link_trace.size:
            return np.zeros(0, np.int32)
        ids, wanted = (Ids(self.table, batch, "span_id") for batch in ("spans", "links"))
        if ids.raw or wanted.raw:
            return FirstRows(self.key).rows_of(join_halves(self.link_trace, self.link_span))
        # Only the spans of the traces that links name need numbers.
        is_named = mask_of(self.link_trace, int(np.append(self.trace, self.link_trace).max()) + 2)
        rows = rows_where(take(is_named, self.trace))
        numbering = Numbering(SPAN_BYTES, rows.size)
        keys = join_halves(self.trace[rows], numbering.numbers(ids.words[rows], ids.valid[rows]))
        targets = join_halves(self.link_trace, numbering.numbers(wanted.words, wanted.valid))
        found = FirstRows(keys).rows_of(targets)
        found[found >= 0] = rows[found[found >= 0]]
        return found

    @cached_property
    def elsewhere(self) -> Mask:
        """bool[n]: the parent is missing here, but its id stands in another trace."""
        missing = self.parent == MISSING
        if not missing.any():  # and no id needs a number
            return missing
        return missing & np.isin(self.named, self.span[self.span >= 0], kind="table")

    @cached_property
    def plain_parent(self) -> Int32:
        """int32[n]: as `parent`, by service alone: what the facts of a file are about."""
        return self._resolve(near=False)[0]

    @cached_property
    def _resolved(self) -> tuple[Int32, list[Doubt]]:
        return self._resolve(near=True)

    @cached_property
    def _plain(self) -> Int32 | None:
        """The parents, where all ids have their length and no two spans of a trace share one.

        That is how it should be; else None. O(spans), a trace at a time.
        """
        from spanproof.kernels.event_graph import by_cause
        from spanproof.kernels.identifiers import DONE, parents_within

        ids, named = Ids(self.table, "spans", "span_id"), self._named_ids
        if ids.raw or named.raw:
            return None
        n = int(self.trace.max(initial=-1)) + 1
        traced = rows_where(self.trace >= 0)
        bounds, rows = np.zeros(n + 2, np.int32), np.empty(traced.size, np.int32)
        by_cause(take(self.trace, traced), traced, bounds, rows)
        most = int(np.diff(bounds[:-1]).max(initial=1))
        parent = np.full(named.valid.size, NO_PARENT, np.int32)
        parent[named.valid & (named.words != 0)] = MISSING
        status = parents_within(
            bounds[:-1], rows, ids.words, ids.valid.view(np.uint8), named.words,
            named.valid.view(np.uint8), SEED, np.empty(4 * most + 4096, np.int32), parent,
        )  # fmt: skip
        return parent if status == DONE else None

    def _resolve(self, *, near: bool) -> tuple[Int32, list[Doubt]]:
        """Parents, and what is in doubt; `near`: addresses count as well as services."""
        if self._plain is not None:
            return self._plain, []
        keys = join_halves(self.trace, self.named)
        parent = FirstRows(self.key).rows_of(keys)
        parent[self.named < 0] = NO_PARENT
        if not self.duplicate.any():
            return parent, []
        itself = (self.key == keys) & (keys >= 0)
        parent[itself] = np.flatnonzero(itself)
        several = self._among_namesakes(parent, ~itself, near)
        kinds = self.table.numbers("spans", "kind")
        shared = (self.table.numbers("spans", "dialect") & Dialect.SHARED_ID) != 0
        servers = np.flatnonzero(shared & (kinds == SpanKind.SERVER)).astype(np.int32)
        clients = np.flatnonzero(kinds == SpanKind.CLIENT).astype(np.int32)
        found = FirstRows(self.key[clients]).rows_of(self.key[servers])
        halves = servers[found >= 0]
        parent[halves] = clients[found[found >= 0]]
        return parent, [
            (*_beside(children, wanted, halves), rows, classes)
            for children, wanted, rows, classes in several
        ]

    def _among_namesakes(self, parent: Int32, eligible: Mask, near: bool) -> list[Doubt]:
        """Choose among spans with one key; changes `parent`, returns what stays in doubt."""
        _unique, key = np.unique(self.key, return_inverse=True)
        doubled = np.zeros(key.size, np.bool_)
        doubled[key[self.duplicate]] = True
        rows = np.flatnonzero(doubled[key]).astype(np.int32)  # the namesakes
        left = np.flatnonzero(eligible & (parent >= 0)).astype(np.int32)
        left = left[doubled[key[parent[left]]]]
        kinds = self.table.numbers("spans", "kind")
        address = _number_values(self.table.attribute("resources", LOCAL_ADDRESS))
        place = number_pairs(self.service, address[self.resource])
        alike = np.zeros(key.size, np.int64)
        everyone = number_pairs(key, alike)
        doubts = []
        for trait, among, known in (
            (place, rows if near else rows[:0], True),
            (self.service, rows, True),
            (alike, rows[kinds[rows] == SpanKind.SERVER], False),
            (alike, rows, False),
        ):
            # A class is a key with a trait; the child's class has the parent's key.
            both = np.concatenate([key[among], key[parent[left]]])
            traits = np.concatenate([trait[among], trait[left]])
            numbers = number_pairs(both, traits)
            classes, wanted = numbers[: among.size], numbers[among.size :]
            found = FirstRows(classes.astype(np.int64)).rows_of(wanted.astype(np.int64))
            hit = found >= 0
            size = np.bincount(classes, minlength=int(numbers.max(initial=-1)) + 1)
            if known:
                unsure = hit.copy()
                unsure[hit] = size[wanted[hit]] > 1
                doubts.append((left[unsure], wanted[unsure], among, classes))
            else:  # only a guess: any namesake may be meant
                whole = everyone[parent[left[hit]]]
                doubts.append((left[hit], whole, rows, everyone[rows]))
            parent[left[hit]] = among[found[hit]]
            left = left[~hit]
        return doubts


def _number_values(values: list[object]) -> Int32:
    numbers: dict[object, int] = {None: -1}
    return np.array([numbers.setdefault(value, len(numbers) - 1) for value in values], np.int32)


def find_resources(table: Table) -> Int32:
    """int32[n]: row of each span's resource."""
    return table.remember(_find_resources)


def _find_resources(table: Table) -> Int32:
    return take(table.numbers("scopes", "resource"), table.numbers("spans", "scope"))


def identify(table: Table) -> Identity:
    """Resolve a table's ids. O(spans · log spans)."""
    trace, link_trace = number_ids(Ids(table, "spans", "trace_id"), Ids(table, "links", "trace_id"))
    return Identity(table, trace, link_trace)


def _beside(children: Int32, wanted: Int64, gone: Int32) -> tuple[Int32, Int64]:
    keep = ~np.isin(children, gone)
    return children[keep], wanted[keep]
