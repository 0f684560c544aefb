"""Causality: can every cause have come before its effects, and which are timed otherwise?

Sound about the recorded times: what clocks explain is another question, which `skew` asks, but
each finding says whether one clock timed both spans. Complete for direct edges, for cycles, and
for recorded vector clocks that have not counted what came before them. Deliveries out of causal
order are found where their receivers recorded them.
Holds with the counts of edges, violated with edges and cycles.
Source: Lamport 1978, Time, clocks, and the ordering of events in a distributed system.
"""

from __future__ import annotations

from collections.abc import Sequence

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.order import Order
from spanproof.order.names import Names, covered
from spanproof.order.pairs import reversed_pairs
from spanproof.order.recorded import has_clocks
from spanproof.recording import Recording
from spanproof.topics.causality.cycles import cycle_findings
from spanproof.topics.causality.deliveries import delivery_findings
from spanproof.topics.causality.reversals import reversal_findings


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Run the `causality` check.

    The result lists at most `limit` findings of each code, but counts all of them. O(spans · log
    spans + links). The figure `causality.reversed_pairs` is computed within a separate budget.
    """
    order = recording.order
    names = Names(order.table)
    reversals, n_reversed = reversal_findings(order, names, limit)
    cycles, n_cycles = cycle_findings(order, names, limit)
    early, n_early = delivery_findings(order.table, names, limit)
    stale, n_stale, of_clocks = _of_clocks(order, names, limit)
    pairs, exact = reversed_pairs(order)
    counts = {
        "causality.reversed_edge": n_reversed,
        "causality.cycle": n_cycles,
        "causality.delivery": n_early,
        "causality.stale_clock": n_stale,
    }
    return Judgement(
        check="causality",
        findings=(*reversals, *cycles, *early, *stale),
        counts={code: n for code, n in counts.items() if n},
        covered=covered(order),
        figures={
            "causality.reversed_pairs": pairs,
            "causality.reversed_pairs_exact": exact,
            "order.edges": order.counts(),
            "order.temporal_pairs": order.precedence.pairs if order.precedence else 0,
            **of_clocks,
        },
        lacking=_lacking(order) or _unread(of_clocks),
    )


def _of_clocks(
    order: Order, names: Names, limit: int | None
) -> tuple[Sequence[Finding], int, dict[str, int]]:
    if not has_clocks(order.table):  # as in most traces, which then load no order of events
        return [], 0, {}
    from spanproof.topics.causality.stale_clocks import clock_findings

    return clock_findings(order, names, limit)


def _unread(figures: dict[str, int]) -> str:
    """Why clocks leave the question open, or ""."""
    n = figures.get("causality.unreadable_clocks", 0)
    return f"{plural(n, 'vector clock')} could not be read as an event of a node" if n else ""


def _lacking(order: Order) -> str:
    """What is missing for an answer: spans, or the starts of all that edges join."""
    if not len(order.table):
        return "there are no spans"
    edges = [edges for edges in order.edges if len(edges)]
    if not edges or any((order.timed[e.cause] & order.timed[e.effect]).any() for e in edges):
        return ""
    return "no parent or link could be checked: each has a span without a start"
