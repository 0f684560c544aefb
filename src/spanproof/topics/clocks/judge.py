"""Skew: can steady clocks have timed these spans, each child after its parent?

Sound and complete for constant offsets of named clocks: difference constraints have a solution or
a negative cycle, never both (Cormen et al., 3rd ed., 24.4); *impossible* is said only where drift
up to 500 ppm does not help the definite edges either. An assumption that the data contradicts is
dropped, and reported. Source: docs/clocks.md.
"""

from __future__ import annotations

from typing import Final

from spanproof.errors import LimitError
from spanproof.findings import Judgement
from spanproof.order.clocks import Clocks
from spanproof.order.skew.constraints import Constraints
from spanproof.order.skew.reconciling import Reconciled
from spanproof.order.skew.system import system_of
from spanproof.order.vouched import Vouched
from spanproof.recording import Recording
from spanproof.table.identity import Identity
from spanproof.topics.clocks.adjusted import moved, restored
from spanproof.topics.clocks.causes import Causes
from spanproof.topics.clocks.evidence import missing

_CONFLICTS: Final = ("skew.impossible", "skew.contradiction", "skew.shared_name")


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `skew`; at most `limit` findings each, all counted.

    Where no offsets fit, each of several runs gets clocks of its own: they may be set in between.
    O(spans + links) and a sort; for d clocks with e pairs that talk O(d · e) at worst.
    """
    order = recording.order
    try:
        judgement = judged(order.identity, order.vouched, limit, clocks=order.clocks)[0]
        if judgement.counts.keys().isdisjoint(_CONFLICTS) or not recording.has_several_runs:
            return judgement
        clocks = recording.runs.split(order.clocks)
        return judged(order.identity, order.vouched, limit, clocks=clocks)[0]
    except LimitError as error:  # of clocks, whose number no other check minds
        return Judgement(
            check="skew",
            covered={"spans": len(order.table)},
            lacking=f"{error.found} ({error.hint})",
        )


def judged(
    identity: Identity,
    vouched: Vouched,
    limit: int | None,
    *,
    resolution: bool = True,
    reference: str | None = None,
    clocks: Clocks | None = None,
) -> tuple[Judgement, Reconciled]:
    """The judgement of the times as they were recorded, and the clocks behind it."""
    by = moved(identity.table)
    system = system_of(
        restored(identity, by), vouched, resolution=resolution, reference=reference, clocks=clocks
    )
    reconciled, found = Reconciled(system), system.constraints
    causes = Causes(reconciled, by, identity.table.numbers("spans", "start_time_unix_nano"), limit)
    unknown = any((one.by_ns == 0).any() for one in by)
    judgement = Judgement(
        check="skew",
        findings=tuple(causes.findings),
        counts=causes.counts,
        covered={
            "spans": len(identity.table),
            "clocks": len(system.clocks.names),
            "constraints": {kind.name.lower(): n for kind, n in found.n.items() if n},
            "took_no_part": missing(found.left_out),
        },
        figures={"skew.violations": causes.how},
        lacking="times were moved by an unknown amount" * unknown
        or _unjudged(found)
        or reconciled.lacking,
        explains=causes.explains,
        cause_of=causes.cause_of,
    )
    return judgement, reconciled


def _unjudged(found: Constraints) -> str:
    """Why nothing could be judged: no spans, or no times of any that edges join; else empty."""
    if not found.domain.size:
        return "there are no spans"
    if any(found.n.values()) or not found.left_out["untimed"]:
        return ""
    return "no parent or link could be checked: each has a span without times"
