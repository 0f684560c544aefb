"""`solve`: the system of constraints put up and decided, model by model."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers, Nanoseconds
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.findings.durations import duration
from spanproof.order.clocks import clock_domains, domain_number
from spanproof.order.relations import Relation
from spanproof.order.resolution import resolution_ns, suspected_ns
from spanproof.order.skew.answer import Model, Skew
from spanproof.order.skew.constraints import Constraints, clocked, constraints
from spanproof.order.skew.decision import Judged
from spanproof.order.skew.grades import Setting
from spanproof.table import Table
from spanproof.table.identity import Identity, identify

_NAMED: Final = 5  # clocks that a sentence names
TRUSTED: Final = (Relation.SYNC_END, Relation.LINK_START)


def solve(
    source: Table | Identity,
    *,
    model: Model = Model.CONSTANT,
    resolution: bool = True,
    reference: str | None = None,
    same_clock: Sequence[Sequence[str]] = (),
    trust: Collection[Relation] = (),
) -> Skew:
    """Decide whether clocks of this model can have timed the spans of a table.

    resolution  read each recorded time t as [t, t + its resolution]; False: at face value
    reference   the domain with offset 0; the one with the most spans unless named
    same_clock  names of domains that share a clock; the first names the whole
    trust       kinds of assumed edges to take as definite: SYNC_END, LINK_START

    Sound: *violated* and every cycle and refutation come with constraints that add up to a
    contradiction in integers; complete for constant offsets; under drift, what can be
    certified neither way is unknown.
    Raises UsageError for a name that no domain has and for a kind that cannot be trusted,
    LimitError for a system too large.
    O(spans + links) and a sort, and for d domains with e pairs that talk O(d · e) at worst.
    """
    wrong = [kind for kind in trust if kind not in TRUSTED]
    if wrong:
        kinds = ", ".join(kind.label for kind in TRUSTED)
        raise UsageError(f"{wrong[0].label} is no kind of assumed edge", f"choose of {kinds}")
    identity = source if isinstance(source, Identity) else identify(source)
    domain_of, names = clock_domains(identity, same_clock)
    n_spans = np.bincount(domain_of, minlength=len(names))
    zero = _reference(names, n_spans, reference)
    coarse = resolution_ns(identity) if resolution else None

    def solved(fine: Nanoseconds | None) -> Skew:
        found = constraints(identity, clocked(identity.table, domain_of, fine), trust)
        coarsest = np.ones(len(names), np.int64)
        if fine is not None:
            np.maximum.at(coarsest, domain_of, fine)
        setting = Setting(
            names=tuple(names),
            domain_of=domain_of,
            n_spans=n_spans,
            resolution_ns=coarsest,
            reference=zero,
            origin_ns=_origin(identity.table, domain_of, zero, found),
            model=model,
            resolution=resolution,
        )
        return Judged(setting, found).skew()

    skew = solved(coarse)
    if coarse is None or skew.verdict is not Verdict.VIOLATED:
        return skew
    suspected = suspected_ns(identity)
    again = solved(suspected) if (suspected > coarse).any() else skew
    if again.verdict is Verdict.VIOLATED:
        return skew
    return replace(again, verdict=Verdict.UNKNOWN, lacking=_suspicion(again, skew))


def _suspicion(coarser: Skew, finer: Skew) -> str:
    """What would have to be known: how finely some clocks were read."""
    names = [
        f"{a.name} ({duration(a.resolution_ns)})"
        for a, b in zip(coarser.domains, finer.domains, strict=True)
        if a.resolution_ns > b.resolution_ns
    ]
    more = f" and {len(names) - _NAMED:,} others" if len(names) > _NAMED else ""
    return (
        "some times are impossible, unless clocks were read as coarsely as their few spans look: "
        f"{', '.join(names[:_NAMED])}{more}"
    )


def _reference(names: list[str], n_spans: Integers, named: str | None) -> int:
    """Number of the reference: the first of those with the most spans unless named."""
    if named is None:
        return int(np.argmax(n_spans)) if names else 0
    return domain_number({name: number for number, name in enumerate(names)}, named)


def _origin(table: Table, domain_of: Int32, reference: int, found: Constraints) -> int:
    """The first time of the reference that takes part; where none does, of anybody."""
    there = np.concatenate(
        [
            found.cause_ns[found.source == reference],
            found.effect_ns[found.target == reference],
        ]
    )
    if there.size:
        return int(there.min())
    start = table.numbers("spans", "start_time_unix_nano")
    own = start[(domain_of == reference) & (start > 0)]
    if own.size:
        return int(own.min())
    return int(found.cause_ns.min(initial=0)) if len(found) else 0
