"""Levels of consistency by their definitions, and replayers of what a judge says.

An access is (session, key, seen, put, open): what it read and wrote, None for nothing; `open`, if
it may take effect after what its session did next, or never. Accesses of a session stand in its
order. Everything here tries all orders: for histories of a handful of accesses.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import combinations, product
from typing import NamedTuple

INITIAL = -1


class Access(NamedTuple):
    session: int
    key: int
    seen: int | None = None
    put: int | None = None
    open: bool = False


Edges = set[tuple[int, int]]


def orders(
    accesses: Sequence[Access], members: Iterable[int], edges: Edges, source: dict[int, int]
) -> bool:
    """Is there an order of the members, containing the edges, in which each read that has a source
    sees the last write of its key?"""
    members = list(members)
    causes = {v: {a for a, b in edges if b == v and a in members} for v in members}
    stack, seen = [(frozenset[int](), frozenset[tuple[int, int]]())], set()
    while stack:
        state = stack.pop()
        if state in seen:
            continue
        seen.add(state)
        done, held = state
        if len(done) == len(members):
            return True
        store = dict(held)
        for v in members:
            if v in done or not causes[v] <= done:
                continue
            access = accesses[v]
            if v in source and store.get(access.key, INITIAL) != source[v]:
                continue
            after = store | ({access.key: v} if access.put is not None else {})
            stack.append((done | {v}, frozenset(after.items())))
    return False


def closure(edges: Edges) -> Edges:
    """Whatever follows."""
    found = set(edges)
    while more := {(a, d) for a, b in found for c, d in found if b == c} - found:
        found |= more
    return found


def session_order(accesses: Sequence[Access]) -> Edges:
    return {
        (a, b)
        for a, b in combinations(range(len(accesses)), 2)
        if accesses[a].session == accesses[b].session and not accesses[a].open
    }


def choices(accesses: Sequence[Access], initial: int) -> Iterator[dict[int, int]]:
    """Every way to say which write each read saw."""
    reads = [v for v, a in enumerate(accesses) if a.seen is not None]
    options = [
        [w for w, b in enumerate(accesses) if b.key == a.key and b.put == a.seen and w != v]
        + [INITIAL] * (a.seen == initial)
        for v, a in ((v, accesses[v]) for v in reads)
    ]
    for chosen in product(*options):
        yield dict(zip(reads, chosen, strict=True))


def _level(level: str, accesses: Sequence[Access], source: dict[int, int]) -> bool:
    everything = range(len(accesses))
    so = session_order(accesses)
    writes = {v for v in everything if accesses[v].put is not None}
    if level == "sequential":
        return orders(accesses, everything, so, source)
    if level == "cache":
        return all(
            orders(accesses, [v for v in everything if accesses[v].key == key], so, source)
            for key in {a.key for a in accesses}
        )
    read_from = {(w, r) for r, w in source.items() if w != INITIAL}
    causes = closure(so | read_from)
    if level in {"cc", "cm", "ccv"} and any(a == b for a, b in causes):
        return False
    if level == "cc":
        return all(
            orders(accesses, [v for v in writes if (v, r) in causes] + [r], causes, {r: w})
            for r, w in source.items()
        )
    if level == "ccv":
        return any(
            all(_sees(accesses, order, r, causes) == w for r, w in source.items())
            for order in extensions(writes, causes)
        )
    for session in {a.session for a in accesses}:
        own = {v for v in everything if accesses[v].session == session}
        mine = {r: w for r, w in source.items() if r in own}
        if not orders(accesses, writes | own, view_order(level, accesses, source, session), mine):
            return False
    return True


def view_order(
    level: str, accesses: Sequence[Access], source: dict[int, int], session: int
) -> Edges:
    """What the view of a session must keep in order."""
    so = session_order(accesses)
    writes = {v for v, a in enumerate(accesses) if a.put is not None}
    mine = {r for r in source if accesses[r].session == session}
    read_order = {(a, b) for a, b in so if {a, b} <= mine}
    if level == "cm":
        return closure(so | {(w, r) for r, w in source.items() if w != INITIAL})
    if level == "pram":
        return so
    if level == "weak-read-your-writes":
        return {(a, b) for a, b in so if a in writes and b in mine}
    if level == "read-your-writes":  # also its writes of a key in order, and none read too early
        own = {w for w in writes if accesses[w].session == session}
        return (
            view_order("weak-read-your-writes", accesses, source, session)
            | {(a, b) for a, b in so if {a, b} <= own and accesses[a].key == accesses[b].key}
            | {(r, source[r]) for r in mine if source[r] in own and r < source[r]}
        )
    if level == "monotonic-writes":
        return read_order | {(a, b) for a, b in so if {a, b} <= writes}
    if level == "writes-follow-reads":
        return read_order | {
            (source[r], w) for r, w in so if r in source and w in writes and source[r] != INITIAL
        }
    assert level == "monotonic-reads"
    return read_order


def extensions(members: set[int], edges: Edges) -> Iterator[list[int]]:
    """Every order of the members that contains the edges."""
    if not members:
        yield []
    for last in members:
        if not any((last, v) in edges for v in members):
            for order in extensions(members - {last}, edges):
                yield [*order, last]


def _sees(accesses: Sequence[Access], order: Sequence[int], r: int, causes: Edges) -> int:
    """The last write of its key that a read knows of."""
    known = [
        w
        for w in order
        if (w, r) in causes and accesses[w].key == accesses[r].key and accesses[w].put is not None
    ]
    return known[-1] if known else INITIAL


def holds(level: str, accesses: Sequence[Access], initial: int = 0) -> bool:
    """Does the level hold for one way to say what had an effect, and what each read saw?"""
    open_ = [v for v, a in enumerate(accesses) if a.open]
    for size in range(len(open_) + 1):
        for left_out in combinations(open_, size):
            kept = [a for v, a in enumerate(accesses) if v not in left_out]
            if any(_level(level, kept, source) for source in choices(kept, initial)):
                return True
    return False


def replays(
    level: str,
    accesses: Sequence[Access],
    order: Sequence[int] | None,
    views: Mapping[int, Sequence[int]],
) -> bool:
    """Does what a judge showed explain every read? Values are unique; an open write that nobody
    read may be left out. `views`: by session, or by key."""
    (source,) = choices(accesses, 0)
    writes = {v for v, a in enumerate(accesses) if a.put is not None}
    unread = {v for v in writes if accesses[v].open} - set(source.values())
    so = session_order(accesses)
    needed = set(range(len(accesses))) - unread
    if level == "sequential":
        return order is not None and _replay(accesses, order, needed, so, source)
    if level == "cache":
        return all(
            _replay(accesses, view, {v for v in needed if accesses[v].key == key}, so, source)
            for key, view in views.items()
        ) and set(views) == {accesses[v].key for v in needed}
    causes = closure(so | {(w, r) for r, w in source.items() if w != INITIAL})
    if level in {"cc", "ccv"}:
        assert order is not None
        explained = {
            r: _sees(accesses, order, r, causes) == w
            if level == "ccv"  # the last write that it knows of; or some order of what it knows of
            else not any(
                (v, r) in causes and (w == INITIAL or (w, v) in causes)
                for v in writes
                if accesses[v].key == accesses[r].key
            )
            for r, w in source.items()
        }
        return _replay(accesses, order, needed, causes, {}) and all(explained.values())
    for session in {accesses[r].session for r in source}:
        mine = {r: w for r, w in source.items() if accesses[r].session == session}
        edges = view_order(level, accesses, source, session)
        if not _replay(accesses, views[session], (writes - unread) | set(mine), edges, mine):
            return False
    return True


def _replay(
    accesses: Sequence[Access],
    order: Sequence[int],
    needed: set[int],
    edges: Edges,
    source: dict[int, int],
) -> bool:
    place = {v: i for i, v in enumerate(order)}
    if set(place) != needed or len(order) != len(needed):
        return False
    store: dict[int, int] = {}
    for v in order:
        if v in source and store.get(accesses[v].key, INITIAL) != source[v]:
            return False
        if accesses[v].put is not None:
            store[accesses[v].key] = v
    return all(place[a] < place[b] for a, b in edges if {a, b} <= needed)
