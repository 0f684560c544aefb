"""Skew: can steady clocks have timed these spans, each effect after its cause?

Sound and complete for constant offsets: difference constraints have a solution or a negative
cycle, never both (Cormen et al., 3rd ed., 24.4); *impossible* is said only where drift up to
500 ppm does not help the definite edges either. Holds with the offsets that explain what is
timed backwards, violated with the constraints, unknown where an assumed edge or drift decides.
Source: docs/explanation/skew.md.
"""

from __future__ import annotations

from spanproof.errors import LimitError
from spanproof.findings import Judgement
from spanproof.findings.durations import plural
from spanproof.order import Order
from spanproof.order.names import Names
from spanproof.order.skew import Model, Skew, solve
from spanproof.recording import Recording
from spanproof.topics.clocks.evidence import missing
from spanproof.topics.clocks.findings import SkewFindings


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `skew`; at most `limit` findings each, all counted.

    By constant offsets, unless the order's caller says that clocks drift; what else is vouched
    for makes assumed edges definite and clocks one.
    O(spans + links) and a sort; for d clocks with e pairs that talk O(d · e) at worst.
    """
    order = recording.order
    try:
        return _judged(order, limit)
    except LimitError as error:  # of clocks, whose number no other check minds
        return Judgement(
            check="skew",
            covered={"spans": len(order.table)},
            lacking=f"{error.found} ({error.hint})",
        )


def _judged(order: Order, limit: int | None) -> Judgement:
    vouched = order.vouched
    skew = solve(
        order.identity,
        model=Model.DRIFT if vouched.drifting else Model.CONSTANT,
        trust=vouched.trust,
        same_clock=vouched.same_clock,
    )
    wording = SkewFindings(skew, Names(order.table), vouched.trust)
    return Judgement(
        check="skew",
        findings=tuple(wording.findings(limit)),
        counts=wording.counts,
        covered=_covered(skew),
        figures={"skew.violations": dict(skew.how)},
        lacking=unjudged(skew) or wording.lacking,
    )


def _covered(skew: Skew) -> dict[str, object]:
    return {
        "spans": int(skew.domain_of.size),
        "clocks": len(skew.domains),
        "constraints": {kind: n for kind, n in skew.n_constraints.items() if n},
        "took_no_part": missing(skew),
    }


def unjudged(skew: Skew) -> str:
    """Why nothing could be judged: no spans, or no times of any that edges join; else empty."""
    if not skew.domain_of.size:
        return "there are no spans"
    if any(skew.n_constraints.values()) or not skew.left_out["untimed"]:
        return ""
    return f"none of {plural(skew.left_out['untimed'], 'edge')} could be judged: no span has times"
