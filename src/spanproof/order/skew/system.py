"""The system of constraints that the times of a table put on its clocks."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.order.clocks import Clocks, clocks_of, domain_number
from spanproof.order.relations import Relation
from spanproof.order.resolution import MILLISECOND_NS, resolution_ns, suspected_ns
from spanproof.order.skew.answer import Model
from spanproof.order.skew.constraints import Constraints, clocked, constraints
from spanproof.order.skew.grades import Setting
from spanproof.order.vouched import Vouched
from spanproof.table import Table
from spanproof.table.identity import Identity

TRUSTED: Final = (Relation.SYNC_END, Relation.LINK_START)


class System(NamedTuple):
    """The constraints of a table, ready to be decided."""

    clocks: Clocks
    vouched: Vouched
    setting: Setting
    constraints: Constraints
    reference_named: bool


def system_of(
    identity: Identity,
    vouched: Vouched,
    *,
    resolution: bool = True,
    reference: str | None = None,
    clocks: Clocks | None = None,
) -> System:
    """Return the constraints of an identity. Each named clock domain counts as a single clock.

    - `resolution`: treat each timestamp t as the range [t, t + its resolution]. With False,
      timestamps are taken as exact.
    - `reference`: the clock whose offset is 0. The default is the clock with the most spans.
    - `clocks`: those of the identity, if they are known.

    Where a time is in the wrong order, times that look rounded are taken to be. Raises UsageError
    for an unknown clock name.
    """
    table, clocks = identity.table, clocks or clocks_of(identity, vouched.same_clock)
    fine = resolution_ns(identity) if resolution else None
    found = constraints(identity, clocked(table, clocks.of, fine), vouched.trust, vouched.distrust)
    if resolution and (found.slack_ns < 0).any():
        found = read_as_rounded(found)
    n_spans = np.bincount(clocks.of, minlength=len(clocks.names))
    weight = np.where(clocks.device, 0, n_spans)
    zero = _reference(clocks, weight, reference)
    coarsest = np.ones(n_spans.size, np.int64)
    if found.resolution.any():
        np.maximum.at(coarsest, clocks.of, found.resolution)
    setting = Setting(
        names=tuple(clocks.names),
        domain_of=clocks.of,
        n_spans=n_spans,
        weight=weight,
        resolution_ns=coarsest,
        reference=zero,
        origin_ns=_origin(table, clocks.of, zero, found),
        model=Model.DRIFT if vouched.drifting else Model.CONSTANT,
        resolution=resolution,
    )
    return System(clocks, vouched, setting, found, reference is not None)


def read_as_rounded(found: Constraints) -> Constraints:
    """The same constraints, with the times that look rounded taken to be."""
    known = np.maximum(found.resolution, 1)
    suspected = suspected_ns(found.identity, known)
    if suspected is not known:
        found = found.read_to(np.where(suspected > 1, suspected, 0))
    return _with_cut_starts(found)


def _with_cut_starts(found: Constraints) -> Constraints:
    """A start on a whole millisecond, less than one before a time that is none, was cut.

    One service may have instrumentation of both kinds.
    """
    starts = (found.kind == Relation.PARENT_START) | (found.kind == Relation.LINK_START)
    rows = np.flatnonzero(starts & (found.slack_ns < 0) & (found.face_ns > -MILLISECOND_NS))
    rows = rows[(found.effect_ns[rows] % MILLISECOND_NS == 0) & (found.effect_ns[rows] > 0)]
    if not rows.size:
        return found
    resolution = found.resolution.copy()
    resolution[found.effect[rows]] = MILLISECOND_NS
    return found.read_to(resolution)


def _reference(clocks: Clocks, n_spans: Integers, named: str | None) -> int:
    """Number of the reference: the first of those with the most spans unless named."""
    if named is None:
        return int(np.argmax(n_spans)) if clocks.names else 0
    return domain_number(clocks.number_names(), named)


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
