"""Causality: can every cause have come before its effects, and which are timed otherwise?

Sound about the recorded times: what clocks explain is another question, which `skew` asks, but
each finding says whether one clock timed both spans. Complete for direct edges, for cycles, and
for recorded vector clocks that have not counted what came before them. Deliveries out of causal
order are found where their receivers recorded them.
Holds with the counts of edges, violated with edges and cycles.
Source: Lamport 1978, Time, clocks, and the ordering of events in a distributed system.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import LimitError
from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.order.names import Names
from spanproof.order.pairs import reversed_pairs
from spanproof.order.recorded import has_clocks
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, gather
from spanproof.recording.totals import count_covered
from spanproof.table import views
from spanproof.table.grouping import mask_of
from spanproof.topics.causality.cycles import cycle_findings
from spanproof.topics.causality.deliveries import delivery_findings
from spanproof.topics.causality.reversals import reversal_findings
from spanproof.vocabulary.attributes import MERGED_CLOCK, VECTOR_CLOCK

_PAIRS_EXACT: Final = "causality.reversed_pairs_exact"


class _Digest(NamedTuple):
    judgement: Judgement
    has_timed_edge: bool
    has_clocks: bool
    has_outer_cycles: bool
    has_outer_links: bool


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Run the `causality` check.

    The result lists at most `limit` findings of each code, but counts all of them. O(spans · log
    spans + links). The figure `causality.reversed_pairs` is computed within a separate budget.
    """
    return recording.run(analyse(limit))


def analyse(limit: int | None) -> Steps[Judgement]:
    """Edges are checked in their effect's part. Outer cycles and vector clocks are gathered."""
    plus = partial(Judgement.plus, limit=limit)
    digest = yield from collect(partial(_digest, limit), partial(_merge, limit))
    judgement, lacking = digest.judgement, [_find_lacking(digest), digest.judgement.lacking]
    for needed, select, work in (
        (digest.has_outer_cycles, _select_circles, _judge_circles),
        (digest.has_clocks, _select_clocked, _judge_clocks),
    ):
        try:
            if needed:
                judgement = plus(judgement, (yield from gather(select, partial(work, limit), plus)))
        except LimitError as error:
            lacking.append(f"{error.found} ({error.hint})")
    figures = judgement.figures
    if digest.has_outer_links and figures["causality.reversed_pairs"]:
        figures = figures | {_PAIRS_EXACT: False}  # paths through other parts are not followed
    if figures.get("causality.unchecked_clocks"):
        lacking.append("the vector clocks have too many nodes and events to check")
    if n := figures.get("causality.unreadable_clocks", 0):
        lacking.append(f"{plural(n, 'vector clock')} could not be read as an event of a node")
    return replace(judgement, figures=figures, lacking=next(filter(None, lacking), ""))


def _digest(limit: int | None, recording: Recording) -> _Digest:
    linked = recording.linked
    order, names = linked.order, Names(linked.spans)
    reversals, n_reversed = reversal_findings(linked, names, limit)
    cycles, n_cycles = cycle_findings(linked, names, limit, outer=False)
    early, n_early = delivery_findings(recording.spans, names, limit)
    pairs, exact = reversed_pairs(order, circle=_number_circles(linked))
    unmerged, n_unreadable = _check_merges(recording)
    counts = {
        "causality.stale_clock": len(unmerged),
        "causality.reversed_edge": n_reversed,
        "causality.cycle": n_cycles,
        "causality.delivery": n_early,
    }
    judgement = Judgement(
        check="causality",
        findings=(*reversals, *cycles, *early, *unmerged[:limit]),
        counts={code: n for code, n in counts.items() if n},
        covered=count_covered(recording),
        figures={
            "causality.reversed_pairs": pairs,
            _PAIRS_EXACT: exact,
            **({"causality.unreadable_clocks": n_unreadable} if n_unreadable else {}),
            "order.edges": order.counts(),
            **({} if recording.is_part else {"order.temporal_pairs": _count_temporal(recording)}),
        },
        lacking=recording.circles.lacking,
    )
    return _Digest(
        judgement,
        any((order.timed[e.cause] & order.timed[e.effect]).any() for e in order.edges),
        has_clocks(recording.spans),
        bool((recording.circles.by_order >= 0).any()),
        bool((order.identity.target >= len(recording.spans)).any()),
    )


def _check_merges(recording: Recording) -> tuple[list[Finding], int]:
    if views.code_of(recording.spans.codes("span_attributes", "key")[1], MERGED_CLOCK) < 0:
        return [], 0
    from spanproof.topics.causality.merges import find_bad_merges

    return find_bad_merges(recording.spans, Names(recording.spans))


def _count_temporal(recording: Recording) -> int:
    return recording.order.precedence.pairs if recording.order.precedence else 0


def _merge(limit: int | None, first: _Digest, second: _Digest) -> _Digest:
    flags = (a or b for a, b in zip(first[1:], second[1:], strict=True))
    return _Digest(first.judgement.plus(second.judgement, limit), *flags)


def _find_lacking(digest: _Digest) -> str:
    """What is missing for an answer: spans, or the starts of all that edges join."""
    covered = digest.judgement.covered
    if not covered["spans"]:
        return "there are no spans"
    if digest.has_timed_edge or not (covered["edges"]["parent"] or covered["edges"]["link"]):
        return ""
    return "no parent or link could be checked: each has a span without a start"


def _number_circles(recording: Recording) -> Int64 | None:
    circles = recording.circles
    return circles.number(recording.positions, in_order=True) if circles.positions.size else None


def _select_traces(recording: Recording, spans: Mask) -> Int64:
    trace = recording.identity.trace + 1
    return mask_of(trace[spans], int(trace.max(initial=0)) + 1)[trace].astype(np.int64) - 1


def _select_circles(recording: Recording) -> Int64:
    return _select_traces(recording, recording.circles.number(recording.positions) >= 0)


def _judge_circles(limit: int | None, recording: Recording) -> Judgement:
    cycles, n = cycle_findings(recording, Names(recording.spans), limit, outer=True)
    return Judgement(check="causality", findings=cycles, counts={"causality.cycle": n} if n else {})


def _select_clocked(recording: Recording) -> Int64:
    """Traces with clocks, and those whose links or spanproof's attributes may order them."""
    table = recording.spans
    chosen = recording.call_attributes.has_prefix((VECTOR_CLOCK, "spanproof."))
    chosen[table.numbers("links", "parent_id")] = True
    clocked = [value is not None for value in table.attribute("events", VECTOR_CLOCK)]
    chosen[table.numbers("events", "parent_id")[np.array(clocked, np.bool_)]] = True
    return _select_traces(recording, chosen)


def _judge_clocks(limit: int | None, recording: Recording) -> Judgement:
    from spanproof.topics.causality.stale_clocks import clock_findings

    stale, n, figures = clock_findings(recording.order, Names(recording.spans), limit)
    return Judgement(
        check="causality",
        findings=tuple(f.within(recording.positions, 3, nth) for nth, f in enumerate(stale)),
        counts={"causality.stale_clock": n} if n else {},
        figures=figures,
    )
