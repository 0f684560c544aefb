"""Direct edges whose effect is timed before its cause."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask, distinct
from spanproof.findings import Finding
from spanproof.findings.durations import duration
from spanproof.order import EDGE_KINDS, Order, Relation
from spanproof.order.edges import dated_back
from spanproof.order.names import Names
from spanproof.order.resolution import SECOND_NS, start_units_ns
from spanproof.recording import Recording
from spanproof.table.indexing import take
from spanproof.topics.causality.codes import CODES

CODE = "causality.reversed_edge"
_WHAT = {Relation.PARENT: "its parent", Relation.LINK: "the span it links to,"}


def reversal_findings(
    recording: Recording, names: Names, limit: int | None
) -> tuple[Sequence[Finding], int]:
    """(findings, the worst first, and how many there are in all).

    An edge whose cause could as well be another span counts only if that one started later
    too. Spans without a start are skipped. Links repeated count once.
    """
    order, positions = recording.order, recording.positions
    start, timed = order.start, order.timed
    causes, effects, kinds = [], [], []
    for edges in order.edges:
        if edges.relation is Relation.PARENT:
            begun = take(order.identity.earliest_parent(start), edges.effect)
        else:  # the first of several with that id was taken
            begun = np.where(edges.doubtful, np.iinfo(np.int64).min, start[edges.cause])
        wrong = begun > take(start, edges.effect)
        wrong[wrong] = timed[edges.cause[wrong]] & timed[edges.effect[wrong]]
        if wrong.any():
            wrong[wrong] = ~_allowed(order, edges.relation, edges.cause[wrong], edges.effect[wrong])
        causes.append(edges.cause[wrong])
        effects.append(edges.effect[wrong])
        kinds.append(np.full(int(wrong.sum()), int(edges.relation)))
    found = np.stack([np.concatenate(c) for c in (kinds, causes, effects)], axis=1)
    if not found.size and not order.vouched.same_clock:  # whose names are checked below
        return [], 0
    links = found[:, 0] == Relation.LINK  # a span has one parent, but may repeat a link
    found = np.concatenate([found[~links], distinct(found[links], axis=0)])
    early = start[found[:, 1]] - start[found[:, 2]]
    n = int(early.size)
    if limit is not None and 0 < limit < n:
        among = early >= np.partition(early, n - limit)[n - limit]
        found, early = found[among], early[among]
    worst = np.lexsort((found[:, 0], positions[found[:, 1]], found[:, 2], -early))[:limit]
    listed = found[worst, 2]
    units = dict(zip(listed.tolist(), start_units_ns(order.identity, listed).tolist(), strict=True))
    clocks = Clocks(order.clocks.of, order.clocks.names, units)
    findings = []
    for kind, cause, effect in found[worst].tolist():
        ends = positions[[effect, cause]]
        inner, outer = (
            order.components[[cause, effect]],
            recording.circles.number(ends, in_order=True),
        )
        on_cycle = bool(inner[0] == inner[1] or outer[0] == outer[1] >= 0)
        finding = _finding(order, names, Relation(kind), cause, effect, clocks, on_cycle=on_cycle)
        rank = (0, -finding.evidence["early_ns"], *ends.tolist(), kind)
        findings.append(finding.within(positions, *rank))
    return findings, n


def _allowed(order: Order, relation: Relation, cause: Int32, effect: Int32) -> Mask:
    """bool[m]: spans that may start before their parent, or before what they link to."""
    if relation is Relation.PARENT:
        return dated_back(order.identity, cause, effect)
    return np.full(cause.size, Relation.LINK_START in order.vouched.distrust)


class Clocks(NamedTuple):
    """What is known of the clocks that timed the spans, by row."""

    domain: Int32
    names: list[str]
    start_unit_ns: dict[int, int]  # of the listed spans

    def of(self, row: int) -> str:
        return self.names[self.domain[row]]


def _finding(
    order: Order,
    names: Names,
    relation: Relation,
    cause: int,
    effect: int,
    clocks: Clocks,
    *,
    on_cycle: bool,
) -> Finding:
    early_ns = int(order.start[cause] - order.start[effect])
    one_clock = bool(clocks.domain[cause] == clocks.domain[effect])
    unit_ns = clocks.start_unit_ns[effect]
    truncated = early_ns <= unit_ns if unit_ns == SECOND_NS else early_ns < unit_ns
    kind = EDGE_KINDS[relation]
    if one_clock:
        sentence = f"timed by the same clock ({clocks.of(cause)})"
    else:
        sentence = f"timed by different clocks ({clocks.of(cause)}, {clocks.of(effect)})"
    if truncated:
        service = names.service(effect)
        habit = (
            "records whole seconds"
            if unit_ns == SECOND_NS
            else "rounds start times down to the millisecond"
        )
        sentence += f"; {service} {habit}, which can explain it"
    return Finding.of(
        CODES,
        CODE,
        f"{names(effect)} starts {duration(early_ns)} before {_WHAT[relation]} "
        f"{names(cause)}; {sentence}",
        (effect, cause),
        {
            "edge": relation.name.lower(),
            "early_ns": early_ns,
            "grade": kind.grade,
            "cause": {"span_id": names.id_of(cause), "start_ns": int(order.start[cause])},
            "effect": {"span_id": names.id_of(effect), "start_ns": int(order.start[effect])},
            "path": [names.id_of(cause), names.id_of(effect)],
            "because": kind.says.format(cause=names(cause), effect=names(effect)),
            "one_clock": one_clock,
            "clocks": {"cause": clocks.of(cause), "effect": clocks.of(effect)},
            "within_resolution": truncated,
            "on_cycle": on_cycle,
        },
    )
