"""Cycles of causes that pass through several parts.

Such a cycle enters a part at a span that links elsewhere, and leaves it at a span that another part
links to. Each part keeps only the edges on paths from the first kind to the second, and parts drop
their exits to links that were dropped, round by round. The driver finds the strong components of
what remains (Tarjan 1972). A node is a span's position, or the negated key of a link's target.
"""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.order.edges import Edges, link_edges, linked_early, parent_edges
from spanproof.order.order import adjacency
from spanproof.order.relations import Relation
from spanproof.recording.contents import Circles
from spanproof.recording.steps import Columns
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.fragments import receive_rows, send_rows
from spanproof.scale.routing import Router
from spanproof.table.components import find_strong
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.identity import Identity

# `part` is that of the target for an edge that enters, and −1 for the others.
_EDGE: Final = {"cause": "<i8", "effect": "<i8", "early": "|b1", "part": "<i8"}
_FEW_EDGES: Final = 100_000  # are not worth another round
_EDGE_BYTES: Final = 160  # at the driver
_SHRINK: Final = 0.97  # rounds that leave more than this share are the last


def find_edges(
    identity: Identity, router: Router, part: int, exits: Int64, exit_keys: Int64
) -> Columns:
    """The edges of a part that may be on such a cycle. `exits` are the rows linked to."""
    table = identity.table
    high, low = id_words(table, "links", "trace_id").T
    owner, to = table.numbers("links", "parent_id"), router.route(low)
    leaving = np.flatnonzero(to != part)
    if not leaving.size or not exits.size:
        return {name: np.zeros(0, dtype) for name, dtype in _EDGE.items()}
    parents, links = parent_edges(identity), link_edges(identity)
    cause, effect = np.append(parents.cause, links.cause), np.append(parents.effect, links.effect)
    through = _find_paths(len(table), cause, effect, owner[leaving], exits)
    inner, leaving = (
        np.flatnonzero(through[cause] & through[effect]),
        leaving[through[owner[leaving]]],
    )
    keys = hash_columns(high, low, id_words(table, "links", "span_id")[:, 0])[leaving]
    exits, exit_keys, at = exits[through[exits]], exit_keys[through[exits]], table.positions
    early = (inner < len(parents)) | linked_early(table, effect[inner])
    return {
        "cause": np.concatenate([at[cause[inner]], at[exits], ~keys]),
        "effect": np.concatenate([at[effect[inner]], ~exit_keys, at[owner[leaving]]]),
        "early": np.concatenate([early, exits >= 0, linked_early(table, owner[leaving])]),
        "part": np.append(np.full(inner.size + exits.size, -1), to[leaving]),
    }


def send_edges(task: Task, channel: str, edges: Columns) -> None:
    """Keep a part's edges in the channel, and tell other parts which targets it still links to."""
    own, wanted = _channels(channel)
    send_rows(task, own, edges, np.full(edges["cause"].size, task.number))
    enters = edges["part"] >= 0
    send_rows(task, wanted, {"key": edges["cause"][enters]}, edges["part"][enters])


def find_circles(engine: Engine, n_parts: int, channel: str, n_edges: int) -> Circles:
    """The spans on cycles, from the `n_edges` edges that the parts kept in the channel."""
    n_before = 2 * n_edges
    while _FEW_EDGES < n_edges < _SHRINK * n_before:
        stage = Stage("following links", n_parts, partial(_peel, channel), _channels(channel))
        channel, n_before, n_edges = f"{channel}+", n_edges, sum(engine.run(stage))
    if not n_edges:
        return Circles()
    if engine.reserve(n_edges * _EDGE_BYTES) is not None:
        return Circles(
            lacking=f"{n_edges:,} parents and links form chains across traces, too many to search "
            "for cycles in this memory (raise --memory)"
        )
    stage = Stage(
        "looking for cycles", n_parts, partial(_receive_edges, channel), _channels(channel)
    )
    parts = list(engine.run(stage))
    edges = {name: np.concatenate([part[name] for part in parts]) for name in _EDGE}
    nodes, cause, effect = _number_nodes(edges)
    by_links = _find_cycles(nodes.size, cause, effect)
    by_order = _find_cycles(nodes.size, cause[edges["early"]], effect[edges["early"]])
    chosen = (nodes >= 0) & (by_links >= 0)
    return Circles(nodes[chosen], by_links[chosen], by_order[chosen])


def _channels(channel: str) -> tuple[str, str]:
    return channel, f"targets of {channel}"


def _receive_edges(channel: str, task: Task) -> Columns:
    """The part's edges that are still on a path from an entry to an exit."""
    own, wanted = _channels(channel)
    edges = receive_rows(task, own, _EDGE)
    keys = receive_rows(task, wanted, {"key": "<i8"})["key"]
    nodes, cause, effect = _number_nodes(edges)
    exits = effect[np.isin(edges["effect"], keys)]
    through = _find_paths(nodes.size, cause, effect, cause[edges["part"] >= 0], exits)
    return {name: values[through[cause] & through[effect]] for name, values in edges.items()}


def _peel(channel: str, task: Task) -> int:
    edges = _receive_edges(channel, task)
    send_edges(task, f"{channel}+", edges)
    return edges["cause"].size


def _number_nodes(edges: Columns) -> tuple[Int64, Int32, Int32]:
    nodes, number = np.unique(np.append(edges["cause"], edges["effect"]), return_inverse=True)
    cause, effect = number.astype(np.int32).reshape(2, -1)
    return nodes, cause, effect


def _find_paths(n: int, cause: Int32, effect: Int32, entries: Integers, exits: Integers) -> Mask:
    """The nodes on a path from an entry to an exit: on a cycle with a node that joins those."""
    cause = np.concatenate([cause, np.full(entries.size, n), exits])
    effect = np.concatenate([effect, entries, np.full(exits.size, n)])
    component = _find_cycles(n + 1, cause, effect)
    return np.asarray((component[:n] == component[n]) & (component[n] >= 0))


def _find_cycles(n: int, cause: Integers, effect: Integers) -> Int64:
    """For each node its strong component, or −1 if it is alone in that."""
    indptr, target, _kind = adjacency(n, [Edges.sure(Relation.LINK, cause, effect)])
    component = find_strong(indptr, target)
    return np.where(np.bincount(component)[component] > 1, component, -1).astype(np.int64)
