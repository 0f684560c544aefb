"""The clock offsets of a table, without the report that `spanproof.skew` makes of them."""

from dataclasses import dataclass

from spanproof.findings import Verdict
from spanproof.order.relations import Relation
from spanproof.order.skew.answer import Model, Skew
from spanproof.order.skew.decision import Judged
from spanproof.order.skew.system import system_of
from spanproof.order.vouched import Vouched
from spanproof.table.identity import Identity, identify


@dataclass(frozen=True, kw_only=True)
class Solved(Skew):
    judged: Judged

    @property
    def verdict(self) -> Verdict:
        """Violated if not even drift fits the definite edges, whatever the model."""
        definite = self.judged.definite
        if not definite.constant and definite.drifting is False:
            return Verdict.VIOLATED
        return Verdict.HOLDS if self.feasible_all else Verdict.UNKNOWN

    @property
    def n_reversed(self) -> int:
        """The edges whose effect is timed before their cause. A link counts once."""
        return sum(self.raw_violations.values()) - self.raw_violations["link_end"]

    @property
    def explained(self) -> int:
        """The reversed edges that offsets explain, and resolution alone does not."""
        found = self.judged.constraints
        fits_all, fits_definite = (
            grade.fitting[grade.graph.component[found.source]]
            for grade in (self.judged.all, self.judged.definite)
        )
        is_reversed = (found.slack_ns < 0) & (found.kind != Relation.LINK_END)
        is_between = found.source != found.target
        return int((is_reversed & is_between & (fits_all | (found.definite & fits_definite))).sum())


def solve(
    source, *, model=Model.CONSTANT, resolution=True, reference=None, same_clock=(), trust=()
) -> Solved:
    identity = source if isinstance(source, Identity) else identify(source)
    vouched = Vouched(
        trust=tuple(trust), same_clock=tuple(map(tuple, same_clock)), drifting=model is Model.DRIFT
    )
    system = system_of(identity, vouched, resolution=resolution, reference=reference)
    judged = Judged(system.setting, system.constraints)
    return Solved(**vars(judged.skew()), judged=judged)
