"""Vector clocks of an order, written onto its spans: `vector_clock` and whose count it is.

A node is a process, or where a process ran several things at once, each of its chains; the
clock is that of the span's start. Another tool then needs no order to say what came first:
a → b iff the clock of b counts a. Refuses to write more than a trace can carry.
Source: Mattern 1989, 4; docs/order.md.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.errors import LimitError
from spanproof.order.event_order import EventOrder
from spanproof.order.index import Vectors, chains_of
from spanproof.order.processes import processes_of
from spanproof.table import Table, views
from spanproof.table.building import batch
from spanproof.table.marks import with_span_attributes
from spanproof.vocabulary.attributes import NODE, VECTOR_CLOCK
from spanproof.vocabulary.clock_text import clock_json
from spanproof.vocabulary.otlp import ValueType

ENTRIES_MAX: Final = 10**7  # of all clocks together: some 200 MB of text


def with_vector_clocks(order: EventOrder) -> Table:
    """The order's table, each span with its vector clock; clocks it had are replaced.

    Clocks are those of each trace alone: they begin anew with each. Raises LimitError where
    they would be too long. O(spans · chains).
    """
    graph = order.traces.graph
    place = order.process[order.points.span][graph.point(np.arange(len(graph), dtype=np.int32))]
    effect = np.repeat(np.arange(len(graph)), np.diff(graph.in_ptr))
    chains = chains_of(graph, place[graph.cause] == place[effect])
    if int(chains.sizes.sum()) > ENTRIES_MAX:
        raise LimitError(
            "these traces have so much concurrency that their vector clocks would be too long",
            hint="choose fewer traces",
        )
    spans = order.points.start
    names = _names(chains.vectors, order)
    nodes, clocks = [], []
    for node in graph.node[spans].tolist():
        own, counts = chains.vectors.clock(node)
        component = int(graph.component[node])
        nodes.append(names[component, own])
        clocks.append(clock_json({names[component, chain]: n for chain, n in counts.items()}))
    return _written(order.identity.table, nodes, clocks)


def _names(vectors: Vectors, order: EventOrder) -> dict[tuple[int, int], str]:
    """(component, chain) → a name, different within a trace: its process, numbered if need be."""
    graph = vectors.chains.graph
    _process, processes = processes_of(order.identity)
    found: dict[tuple[int, int], str] = {}
    taken: dict[int, set[str]] = {}
    for node in range(len(graph)):
        key = (int(graph.component[node]), vectors.chain(node))
        if key in found:
            continue
        span = int(order.points.span[graph.point(np.array([node], np.int32))[0]])
        names = taken.setdefault(int(order.identity.trace[span]), set())
        name = told = processes[order.process[span]]
        k = 1
        while told in names:
            k += 1
            told = f"{name}#{k}"
        names.add(told)
        found[key] = told
    return found


def _written(table: Table, nodes: list[str], clocks: list[str]) -> Table:
    n = len(nodes)
    added = batch(
        "span_attributes",
        2 * n,
        parent_id=np.tile(np.arange(n, dtype=np.int32), 2),
        key=[NODE] * n + [VECTOR_CLOCK] * n,
        type=int(ValueType.STR),
        str=nodes + clocks,
    )
    keys, texts = table.codes("span_attributes", "key")
    old = [views.code_of(texts, key) for key in (NODE, VECTOR_CLOCK)]
    kept = ~np.isin(keys, [code for code in old if code >= 0])
    return with_span_attributes(table, added, kept)
