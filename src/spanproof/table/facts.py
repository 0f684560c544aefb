"""What a reader wants to know of a file first: counts of what stands in it, nothing repaired.

Definitions: the columns of a plain reader's table, as docs/reference/tables.md lists them.
A start of 0 among modern times is no start, and such spans take no part in what is timed;
in a file that lies near 0 as a whole (tests, simulators), 0 is a time.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct, mark_changes
from spanproof.table.identity import MISSING, NO_PARENT, Identity
from spanproof.table.indexing import take
from spanproof.table.interning import Numbering
from spanproof.table.schema import TIME_MAX
from spanproof.table.table import Table
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind

Facts = dict[str, int | float]
_Columns = dict[str, Int64]
"""For each fact, its value by input."""

ORIGIN_NS: Final = 1_767_225_600 * 10**9
"""2026: what is added to times that are no Unix times, so that they can be read as such."""
MODERN_NS: Final = 10**17  # 1973: no clock of a traced host shows less, in nanoseconds
LATEST: Final = "latest time"  # among the surveys of a part
_MOST_EARLY: Final = "max_early_us"  # the one fact that is a maximum; in nanoseconds until the end


def latest_ns(table: Table) -> int:
    """The latest start or end; for a part, that of the whole input."""
    surveyed = table.part.surveys.get(LATEST, 0) if table.part else 0
    return int(surveyed or table.remember(_find_latest))


def _find_latest(table: Table) -> int:
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    return int(max(start.max(initial=0), end.max(initial=0)))


def from_zero(table: Table) -> bool:
    """Whether all times lie near 0, so that 0 is a time and not the lack of one."""
    return latest_ns(table) < MODERN_NS


def started(table: Table) -> Mask:
    """bool[n]: spans that have a start."""
    return (table.numbers("spans", "start_time_unix_nano") != 0) | from_zero(table)


def has_start(table: Table) -> Mask:
    """bool[n]: spans with a usable start; where no time but 0 occurs, there is none."""
    start = table.numbers("spans", "start_time_unix_nano")
    return started(table) & (start < TIME_MAX) & (latest_ns(table) > 0)


def has_end(table: Table) -> Mask:
    """bool[n]: spans with a usable start, and an end that was recorded.

    An end of 0 is none, but for a span of no length at 0 where times are near 0.
    """
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    left_out = (table.numbers("spans", "dialect") & Dialect.NO_DURATION) != 0
    return has_start(table) & (end < TIME_MAX) & ~left_out & ((end > 0) | (start == 0))


def parent_cycles(parent: Int32) -> tuple[Int32, int]:
    """(int32[n]: the cycle a row is on, or −1; how many), a span that is its own parent too."""
    from spanproof.kernels.forest import parent_cycles as kernel

    cycle, seen = np.empty(parent.size, np.int32), np.zeros(parent.size, np.int32)
    return cycle, int(kernel(np.ascontiguousarray(parent), cycle, seen))


class FactCounts(NamedTuple):
    """The facts of each input, as far as some whole traces show them.

    Whether 0 is a time depends on the whole input, so the facts of times are counted both ways.
    """

    shapes: _Columns
    services: dict[object, Int64]  # for each name, the inputs in which it occurs
    n_modern: Int64  # spans with a time that is not near 0
    times: _Columns  # if a start of 0 is no start
    times_from_zero: _Columns

    def merged(self, other: FactCounts) -> FactCounts:
        """The facts of the traces of both."""
        services = self.services | other.services
        for name in self.services.keys() & other.services.keys():
            services[name] = distinct(np.concatenate([self.services[name], other.services[name]]))
        return FactCounts(
            _add(self.shapes, other.shapes),
            services,
            self.n_modern + other.n_modern,
            _add(self.times, other.times),
            _add(self.times_from_zero, other.times_from_zero),
        )

    def by_input(self, n_targets_elsewhere: Int64 | int = 0) -> list[Facts]:
        """For each input, every fact by name, in the order of the reference.

        `n_targets_elsewhere`: by input, the links whose target is in it, but in another part.
        """
        columns = self.shapes | {
            name: np.where(self.n_modern > 0, values, self.times_from_zero[name])
            for name, values in self.times.items()
        }
        columns["links_to_absent_span"] = columns["links_to_absent_span"] - n_targets_elsewhere
        named = np.concatenate([np.zeros(0, np.int64), *self.services.values()])
        columns["services"] = np.bincount(named, minlength=self.n_modern.size)
        rows = zip(*(values.tolist() for values in columns.values()), strict=True)
        facts = [dict(zip(columns, row, strict=True)) for row in rows]
        return [each | {_MOST_EARLY: _micros(each[_MOST_EARLY])} for each in facts]


def facts_of(identity: Identity) -> Facts:
    """Every fact of one input by name, in the order of the reference. O(spans · log spans)."""
    return count_facts(identity, np.zeros(len(identity.table), np.int32), 1).by_input()[0]


def count_facts(identity: Identity, input_of_span: Int32, n_inputs: int) -> FactCounts:
    """Count the facts of each input by itself: a parent or a target in another input is missing.

    `identity` holds whole traces, unrepaired and in the order of the input. Nothing else need be
    known of an input, not even whether its times count from zero. O(spans · log spans + inputs).
    """
    table = identity.table
    owner = table.numbers("links", "parent_id")
    if input_of_span.size and input_of_span.min() != input_of_span.max():
        identity = _separate(identity, input_of_span, input_of_span[owner])

    def count(spans: Mask | Int32 | Int64) -> Int64:
        if n_inputs > 1:
            return np.bincount(input_of_span[spans], minlength=n_inputs)
        return np.array([np.count_nonzero(spans) if spans.dtype == np.bool_ else spans.size])

    parent = identity.plain_parent
    own = parent == np.arange(parent.size)
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    everyone = np.ones(parent.size, np.bool_)
    shapes = {
        "spans": count(everyone),
        "traces": count(_pick_one_of_each(identity.trace)),
        "services": np.zeros(n_inputs, np.int64),  # holds its place: it is no sum
        "roots": count(parent == NO_PARENT),
        "links": count(owner),
        "links_to_absent_span": count(owner[identity.target == MISSING]),
        "links_to_other_trace": count(owner[identity.trace[owner] != identity.link_trace]),
        "events": count(table.numbers("events", "parent_id")),
        "missing_parents": count(parent == MISSING),
        "self_parents": count(own),
        "parent_cycles": count(_pick_one_of_each(parent_cycles(parent)[0])) - count(own),
        "duplicate_ids": count(identity.duplicate),
        "shared_client_server_pairs": count(_find_shared_pairs(identity)),
    }
    times = _count_times(identity, start != 0, input_of_span, count)
    return FactCounts(
        shapes,
        _find_services(identity, input_of_span, n_inputs),
        count((start >= MODERN_NS) | (end >= MODERN_NS)),
        times,
        times if start.all() else _count_times(identity, everyone, input_of_span, count),
    )


def _add(first: _Columns, second: _Columns) -> _Columns:
    return {
        name: (np.maximum if name == _MOST_EARLY else np.add)(values, second[name])
        for name, values in first.items()
    }


def _separate(identity: Identity, input_of_span: Int32, input_of_link: Int32) -> Identity:
    """The same spans, as if no two inputs had a trace id in common."""
    numbering = Numbering(8, identity.n_traces)
    traces = [
        numbering.numbers((inputs.astype(np.int64) << 32) + trace + 1, trace >= 0)
        for inputs, trace in ((input_of_span, identity.trace), (input_of_link, identity.link_trace))
    ]
    return Identity(identity.table, *traces)


def _pick_one_of_each(numbers: Int32) -> Int32:
    """A row for each number that occurs, except for −1."""
    rows = np.full(int(numbers.max(initial=-1)) + 2, -1, np.int32)
    rows[numbers] = np.arange(numbers.size, dtype=np.int32)
    return rows[:-1][rows[:-1] >= 0]


def _find_services(identity: Identity, input_of_span: Int32, n_inputs: int) -> dict[object, Int64]:
    """For each service name, the inputs that have spans of it."""
    resource = identity.resource
    rows = np.flatnonzero(mark_changes(resource) | mark_changes(input_of_span))
    pairs = identity.service[rows].astype(np.int64) * n_inputs + input_of_span[rows]
    pairs, at = np.unique(pairs, return_index=True)
    starts = np.unique(pairs // n_inputs, return_index=True)[1]
    names, numbers = identity.service_names, identity.service[rows[at[starts]]].tolist()
    inputs = np.split(pairs % n_inputs, starts[1:])
    return {names[number]: inputs[k] for k, number in enumerate(numbers)}


def _find_shared_pairs(identity: Identity) -> Int64:
    """A row for each key that exactly one CLIENT and one SERVER row carry."""
    if not identity.duplicate.any():
        return np.zeros(0, np.int64)
    named = np.flatnonzero(identity.key >= 0)
    kind = identity.table.numbers("spans", "kind")[named]
    _keys, first, number = np.unique(identity.key[named], return_index=True, return_inverse=True)
    clients, servers = (
        np.bincount(number[kind == k], minlength=first.size)
        for k in (SpanKind.CLIENT, SpanKind.SERVER)
    )
    return named[first[(clients == 1) & (servers == 1)]]


def _count_times(
    identity: Identity, begun: Mask, input_of_span: Int32, count: Callable[[Mask | Int64], Int64]
) -> _Columns:
    table, parent = identity.table, identity.plain_parent
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    # A format that says no duration says no end; in these columns such a span has length 0.
    instant = (table.numbers("spans", "dialect") & Dialect.NO_DURATION) != 0
    end = np.where(instant, start, end) if instant.any() else end
    above = parent.clip(0)
    is_child, parent_end = (parent >= 0) & begun & take(begun, above), take(end, above)
    early = np.flatnonzero(is_child & (start < take(start, above)))
    n_early = count(early)
    most = np.zeros_like(n_early)
    np.maximum.at(most, input_of_span[early], start[parent[early]] - start[early])
    across = identity.service[early] != identity.service[parent[early]]
    return {
        "no_start_time": count(~begun),
        "end_before_start": count(begun & (end < start)),
        "child_starts_before_parent": n_early,
        "of_which_cross_service": count(early[across]),
        _MOST_EARLY: most,
        "child_ends_after_parent": count(is_child & (end > parent_end)),
        "starts_after_parent_end": count(is_child & (start > parent_end)),
    }


def _micros(ns: int) -> int | float:
    """Microseconds; an int where it is one."""
    return ns // 1000 if ns % 1000 == 0 else ns / 1000
