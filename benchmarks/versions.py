"""Isolation levels of list-append histories, whose versions are in the order of their reads.

    python benchmarks/run.py versions

Histories come from a simulated store (transactions.py): 4 operations a transaction, 20 sessions,
100 keys at a time, each given up after 32 writes. The baseline is the same analysis as one would
write it in plain Python, for serializability alone. Published: Elle's README gives 100,000 to
160,000 transactions a second on the JVM, and its cycle search times out on `huge-scc.edn`.
"""

from __future__ import annotations

import math
import tracemalloc
from collections import defaultdict
from itertools import pairwise

from measuring import SHARED, Ratio, cpu, missing, row
from transactions import generate

from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.history import Access, Outcome, Transactions
from spanproof.topics.stores.levels import decide

HUGE = SHARED / "consistency/elle/huge-scc.edn"


def versions(_n_spans: int, repeats: int) -> None:
    for level in ("serializable", "snapshot-isolation"):
        _generated(level, repeats)
    if missing(HUGE):
        return
    huge = read_histories(HUGE, kind="list-append")[0].history
    assert isinstance(huge, Transactions)
    r = Ratio(lambda: cpu(lambda: decide(huge)), lambda: cpu(lambda: plain(huge)), repeats)
    row(
        f"`huge-scc.edn`, {len(huge):,} transactions, all nine levels",
        f"{r.piece * 1000:.0f} ms",
        f"{r.of(lambda a, b: b / a)} × plain Python, one level",
        "no time-out",
    )


def _generated(level: str, repeats: int) -> None:
    large, small = _history(level, 100_000), _history(level, 10_000)
    r = Ratio(lambda: cpu(lambda: _holds(large, level)), lambda: cpu(lambda: plain(small)), repeats)
    grown = math.log10(r.piece / min(cpu(lambda: _holds(small, level)) for _ in range(5)))
    row(
        f"list-append, {level}, {len(large):,} transactions",
        f"{r.piece:.2f} s, O(n^{grown:.2f}); {_bytes(large, level):.0f} bytes an operation",
        f"{r.of(lambda a, b: b * 10 / a)} × plain Python",
        "≤ 1 s",
    )


def _history(level: str, transactions: int) -> Transactions:
    return generate(
        level, kind="list-append", transactions=transactions, operations=4, keys=100, lifetime=32
    )


def _holds(history: Transactions, level: str) -> None:
    assert decide(history, [level])[level].verdict is Verdict.HOLDS


def _bytes(history: Transactions, level: str) -> float:
    """The most that was allocated at a time, by operation."""
    tracemalloc.start()
    _holds(history, level)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    return peak / history.f.size


def plain(history: Transactions) -> bool:
    """Whether the dependencies of committed transactions have no cycle."""
    first, f, key, value = (getattr(history, c).tolist() for c in ("first", "f", "key", "value"))
    lists, items = history.lists.tolist(), history.items.tolist()
    writer, longest, reads = {}, defaultdict(list), []
    for t, outcome in enumerate(history.outcome.tolist()):
        own = defaultdict(int)
        for i in range(first[t], first[t + 1]):
            k = key[i]
            if f[i] == Access.APPEND and outcome != Outcome.FAIL:
                writer[k, value[i]] = t
                own[k] += 1
            elif f[i] == Access.READ_LIST and outcome == Outcome.OK:
                seen = items[lists[value[i]] : lists[value[i] + 1]]
                reads.append((t, k, seen, len(seen) - own[k]))
                if len(seen) > len(longest[k]):
                    longest[k] = seen
    after = defaultdict(set)
    for k, seen in longest.items():
        for a, b in pairwise(seen):
            after[writer[k, a]].add(writer[k, b])
    unread = defaultdict(list)
    for (k, v), t in writer.items():
        if v not in longest[k]:
            unread[k].append(t)
            if longest[k]:
                after[writer[k, longest[k][-1]]].add(t)
    for t, k, seen, outside in reads:
        assert seen == longest[k][: len(seen)]
        if outside:
            after[writer[k, seen[outside - 1]]].add(t)
        after[t].update(
            [writer[k, longest[k][outside]]] if outside < len(longest[k]) else unread[k]
        )
    waiting = [0] * len(history)
    for t, later in after.items():
        later.discard(t)
        for u in later:
            waiting[u] += 1
    order = [t for t, n in enumerate(waiting) if not n]
    for t in order:
        for u in after.get(t, ()):
            waiting[u] -= 1
            if not waiting[u]:
                order.append(u)
    return len(order) == len(history)


PARTS = {"versions": versions}
