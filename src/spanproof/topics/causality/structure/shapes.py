"""The ways in which a trace is no tree of spans: each gives the rows, and describes one."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Integers
from spanproof.findings.durations import duration, plural
from spanproof.order import Order
from spanproof.order.names import Names
from spanproof.table.facts import parent_cycles
from spanproof.table.identity import MISSING
from spanproof.table.views import valid
from spanproof.vocabulary.attributes import SDK_LANGUAGE
from spanproof.vocabulary.otlp import FLAG_HAS_IS_REMOTE, FLAG_IS_REMOTE

_NEVER_ENDS: Final = 20  # children, where no flag says in which process their parent ran
_CLICK: Final = (
    "look for a span that never ends: in Python, click's instrumentation usually makes one around "
    "the command that starts the server, so set OTEL_PYTHON_DISABLED_INSTRUMENTATIONS=click"
)


class Fault(NamedTuple):
    """Of one shape, faults of a larger `size` come first."""

    message: str
    rows: tuple[int, ...]
    evidence: dict[str, object]
    size: int = 0
    advice: str = ""


Describe = Callable[[int], Fault]
Shape = Callable[[Order, Names], tuple[Integers, Describe]]


def self_parent(order: Order, names: Names) -> tuple[Integers, Describe]:
    parent = order.identity.parent

    def describe(row: int) -> Fault:
        return Fault(f"{names(row)} is its own parent", (row,), {"span_id": names.id_of(row)})

    return np.flatnonzero(parent == np.arange(parent.size)), describe


def parent_cycle(order: Order, names: Names) -> tuple[Integers, Describe]:
    """One row, the first, for each cycle of two spans or more."""
    parent = order.identity.parent
    cycle, _n = parent_cycles(parent)
    on = np.flatnonzero((cycle >= 0) & (parent != np.arange(parent.size)))
    _numbers, first = np.unique(cycle[on], return_index=True)

    def describe(row: int) -> Fault:
        rows = [row]
        while (above := int(parent[rows[-1]])) != row:
            rows.append(above)
        named = " ← ".join(names(r) for r in [*rows[:6], row])
        if len(rows) > 6:
            named += f" (and {plural(len(rows) - 6, 'span')} between)"
        circle = [{"child": names.id_of(r), "parent": names.id_of(int(parent[r]))} for r in rows]
        return Fault(f"spans are each other's ancestors: {named}", tuple(rows), {"circle": circle})

    return np.sort(on[first]), describe


def missing_parent(order: Order, names: Names) -> tuple[Integers, Describe]:
    """One row, the first child, for each absent parent; the one with the most children first.

    `orphans.explain` adds what other traces show.
    """
    identity = order.identity
    rows = np.flatnonzero(identity.parent == MISSING)
    key = (
        (identity.trace[rows].astype(np.int64) << 32) + identity.named[rows] if rows.size else rows
    )
    _keys, first, group, size = np.unique(
        key, return_index=True, return_inverse=True, return_counts=True
    )
    by_parent, ends = rows[np.lexsort((order.start[rows], group))], np.cumsum(size)
    flags = order.table.numbers("spans", "flags")
    languages = cache(partial(order.table.attribute, "resources", SDK_LANGUAGE))

    def describe(row: int) -> Fault:
        at = group[np.searchsorted(rows, row)]
        children = by_parent[ends[at] - size[at] : ends[at]]
        known = flags[children][(flags[children] & FLAG_HAS_IS_REMOTE) != 0]
        where = "unknown"
        if known.size:  # a local child says more: its process did send spans
            where = "elsewhere" if (known & FLAG_IS_REMOTE).all() else "process"
        wanted = names.id_of(row, "parent_span_id")
        others = f" and {plural(children.size - 1, 'other span')}" if children.size > 1 else ""
        evidence = {
            "parent_span_id": wanted,
            "in_another_trace": False,
            "children": int(children.size),
            "where": where,
        }
        message = f"the parent {wanted} of {names(int(children[0]))}{others} is missing"
        never_ends = children.size >= {"process": 2, "unknown": _NEVER_ENDS}.get(where, np.inf)
        may_be_python = languages()[identity.resource[row]] in ("python", None)
        advice = _CLICK if never_ends and may_be_python else ""
        return Fault(message, tuple(children[:100].tolist()), evidence, int(children.size), advice)

    return rows[first[np.lexsort((first, -size))]], describe


def duplicate_span_id(order: Order, names: Names) -> tuple[Integers, Describe]:
    """One row, the first, for each id that several spans carry."""
    identity = order.identity
    key = identity.key if identity.duplicate.any() else np.zeros(0, np.int64)
    named = np.flatnonzero(key >= 0)
    by_key = named[np.argsort(key[named], kind="stable")]
    keys, first, size = np.unique(key[by_key], return_index=True, return_counts=True)
    several = size > 1
    group = {
        int(by_key[at]): by_key[at : at + n]
        for at, n in zip(first[several], size[several], strict=True)
    }

    def describe(row: int) -> Fault:
        rows = group[row]
        named = ", ".join(names(int(r)) for r in rows[:4]) + (", …" if rows.size > 4 else "")
        message = f"{plural(int(rows.size), 'different span')} share one id: {named}"
        evidence = {"span_id": names.id_of(row), "spans": int(rows.size)}
        return Fault(message, tuple(int(r) for r in rows[:100]), evidence)

    assert keys.size >= several.sum()
    return np.sort(np.array(list(group), np.int64)), describe


def end_before_start(order: Order, names: Names) -> tuple[Integers, Describe]:
    """Spans with both times, the end first; an end of 0 is a span that never ended."""
    start = order.start
    end = order.table.numbers("spans", "end_time_unix_nano")

    def describe(row: int) -> Fault:
        by = int(start[row]) - int(end[row])
        message = f"{names(row)} ends {duration(by)} before it starts"
        times = {"start_ns": int(start[row]), "end_ns": int(end[row]), "by_ns": by}
        return Fault(
            message, (row,), {**times, "clock": order.clocks.names[order.clocks.of[row]]}, by
        )

    wrong = np.flatnonzero(order.timed & (end != 0) & (end < start))
    return wrong[np.argsort((end - start)[wrong], kind="stable")], describe


def invalid_id(order: Order, names: Names) -> tuple[Integers, Describe]:
    table, identity = order.table, order.identity
    nobody = {"trace id": identity.trace < 0, "span id": identity.nameless}
    odd = {
        what: ~valid(table.spans.column(column))
        for what, column in (("trace id", "trace_id"), ("span id", "span_id"))
    }

    def describe(row: int) -> Fault:
        wrong = {
            what: "missing or zero" if nobody[what][row] else "not of its length"
            for what in nobody
            if nobody[what][row] or odd[what][row]
        }
        named = " and ".join(
            f"the {what} is {why}" if nobody[what][row] else f"the {what} has the wrong length"
            for what, why in wrong.items()
        )
        ids = {"trace_id": names.id_of(row, "trace_id"), "span_id": names.id_of(row)}
        return Fault(f"{names(row)}: {named}", (row,), {"wrong": wrong, **ids})

    either = nobody["trace id"] | nobody["span id"] | odd["trace id"] | odd["span id"]
    return np.flatnonzero(either), describe


SHAPES: Final[dict[str, Shape]] = {
    "self_parent": self_parent,
    "parent_cycle": parent_cycle,
    "missing_parent": missing_parent,
    "duplicate_span_id": duplicate_span_id,
    "end_before_start": end_before_start,
    "invalid_id": invalid_id,
}
