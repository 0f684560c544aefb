"""From a trace to its histories, with the mappings that a user gave or the usual ones."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.history.operations import Servers
from spanproof.history.recorded.answer import Recorded
from spanproof.history.recorded.defaults import CONVENTIONS, find_described, find_own_operations
from spanproof.history.recorded.excerpts import FAN_OUT, Excerpt
from spanproof.history.recorded.mapping import Mapping
from spanproof.history.recorded.operations import find_losses, operations
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.requests import NO_ANSWERS
from spanproof.history.recorded.selection import selected
from spanproof.history.recorded.servers import find_servers
from spanproof.history.recorded.transaction_spans import told_whole, whole
from spanproof.history.recorded.transactions import transactions
from spanproof.history.windows import mark_as_window
from spanproof.table.identity import Identity
from spanproof.vocabulary import consistency as names
from spanproof.vocabulary.windows import NO_EDGES, Edges


def histories(
    identity: Identity,
    mappings: Sequence[Mapping] = (),
    *,
    initial: Any = ...,
    coarse_ns: Int64 | None = None,
    edges: Edges = NO_EDGES,
) -> list[Recorded]:
    """A history for each mapping; without one, whatever the spans say of themselves, else the
    first of the usual mappings that finds operations.

    `initial`: what every object holds at first, if the spans do not say it. `coarse_ns`: how
    coarse the times of each span are, if not exact. `edges`: where spans may be missing.
    O(n log n) each, for n spans.
    """
    places = Places(identity, coarse_ns)
    found = _read(places, mappings, initial, edges)
    if found:
        servers = find_servers(places)
        found = [_add_servers(each, servers) for each in found]
    if any(edges):
        return [replace(each, history=mark_as_window(each.history)) for each in found]
    return found


def _add_servers(recorded: Recorded, of_spans: Servers) -> Recorded:
    history = recorded.history
    return replace(recorded, history=replace(history, servers=of_spans.keep(history.row)))


def _read(
    places: Places, mappings: Sequence[Mapping], initial: Any, edges: Edges
) -> list[Recorded]:
    if mappings:
        return [replace(_history(places, each, edges), found_at=each.found_at) for each in mappings]
    own = find_own_operations(places)
    if initial is not ...:
        own = [(replace(mapping, initial=initial), rows) for mapping, rows in own]
    if own:
        return list(_read_own(Excerpt.of_all(places.identity), places, own))
    for mapping in CONVENTIONS:
        found = _history(places, replace(mapping, initial=initial), edges)
        if len(found.history) or {*found.lacking} - {NO_ANSWERS}:
            return [found]
    return []


def _read_own(
    excerpt: Excerpt, places: Places, own: Sequence[tuple[Mapping, Int64]]
) -> Iterator[Recorded]:
    """The histories of spans that describe themselves; many are read from excerpts."""
    if len(own) <= FAN_OUT:
        transactions_told = told_whole(places)
        for mapping, rows in own:
            yield excerpt.locate(
                whole(places, mapping, excerpt.mark(rows), transactions_told)
                if _of_transactions(mapping.object)
                else operations(places.within(excerpt.mark(rows)), mapping)
            )
        return
    size = max(FAN_OUT, -(-len(own) // FAN_OUT))
    for some in (own[at : at + size] for at in range(0, len(own), size)):
        kept = excerpt.find_traces(excerpt.mark(np.concatenate([rows for _, rows in some])))
        smaller = excerpt.keep(kept)
        yield from _read_own(smaller, Places(smaller.identity, places.coarse_ns[kept]), some)


def concerns(identity: Identity, mappings: Sequence[Mapping]) -> bool:
    """Whether a span is an operation by one of these."""
    places = Places(identity)
    return any(selected(places, mapping).rows.any() for mapping in mappings)


def find_candidates(identity: Identity, mappings: Sequence[Mapping]) -> Mask:
    """The spans that `histories` may read as operations, and one that shows a loss, if any does."""
    places = Places(identity)
    chosen = np.zeros(len(places), np.bool_) if mappings else find_described(places)
    for mapping in mappings or CONVENTIONS:
        chosen |= places.holds(mapping.select)
    chosen[np.flatnonzero(find_losses(places))[:1]] = True
    return chosen


def _history(places: Places, mapping: Mapping, edges: Edges) -> Recorded:
    if mapping.transaction is not None or _of_transactions(mapping.object):
        return transactions(places, mapping, edges)
    return operations(places, mapping)


def _of_transactions(kind: str) -> bool:
    known = names.OBJECTS.get(kind)
    return known is not None and not known.functions
