"""The clock offsets of a table, without the report that `spanproof.skew` makes of them."""

from spanproof.order.skew.answer import Model, Skew
from spanproof.order.skew.decision import Judged
from spanproof.order.skew.system import system_of
from spanproof.order.vouched import Vouched
from spanproof.table.identity import Identity, identify


def solve(
    source, *, model=Model.CONSTANT, resolution=True, reference=None, same_clock=(), trust=()
) -> Skew:
    identity = source if isinstance(source, Identity) else identify(source)
    vouched = Vouched(
        trust=tuple(trust), same_clock=tuple(map(tuple, same_clock)), drifting=model is Model.DRIFT
    )
    system = system_of(identity, vouched, resolution=resolution, reference=reference)
    return Judged(system.setting, system.constraints).skew()
