"""Simulated incidents and quiet pairs of periods, whose labels are true by construction.

A case is one run of a random system (`incident_systems`), cut in two at the moment when its faults
(`incident_faults`) and any change in the mix of traffic begin. A trace belongs to the period in
which its request was made, so the last traces of `before` may already meet a fault. A run is drawn
again unless each fault strikes ten sampled traces of `during`; no other filter is applied. The same
seed gives the same bytes.

Limits: there are only traces, periods last 4 to 20 seconds, faults begin abruptly, and the total
rate of requests is constant.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import count
from random import Random
from typing import Final

from benchmarks.incident_faults import Fault, draw_fault, draw_kind
from benchmarks.incident_nodes import Run, simulate
from benchmarks.incident_systems import make_system
from benchmarks.incident_tables import collect, draw_collection

from spanproof.simulation.streams import Stream
from spanproof.table.mixed import Mixed

STRUCK_MIN: Final = 10
_PLACES_MAX: Final = 4  # tried in one system


@dataclass(frozen=True, slots=True)
class Cause:
    """Where a fault was injected. `kind` is one of `incident_faults.KINDS`."""

    service: str
    instance: str | None  # None: all replicas, also where there is only one
    operation: str | None  # a span's name; for changed calls, their parent's. None: all operations
    kind: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Case:
    before: Mixed
    during: Mixed
    causes: tuple[Cause, ...]  # in different services
    began_ns: int  # the true Unix time at which `during` begins
    n_services: int  # in the system; those that are rarely called may have no spans
    mix_changed: bool
    features: frozenset[str]


def make_incident(seed: int) -> Case:
    """One fault, or two in a tenth of the cases. In a quarter, the mix of traffic changes too."""
    random = _random(seed, "incident")
    kinds = [draw_kind(random) for _ in range(2 if random.random() < 0.1 else 1)]
    return _make(random, kinds, mix_changed=random.random() < 0.25)


def make_quiet(seed: int) -> Case:
    """No fault. In 40% of the cases, the mix of traffic changes."""
    random = _random(seed, "quiet")
    return _make(random, [], mix_changed=random.random() < 0.4)


def _random(seed: int, name: str) -> Random:
    return Random(Stream(seed, name).next())


def _make(random: Random, kinds: list[str], *, mix_changed: bool) -> Case:
    for attempt in count():
        if attempt % _PLACES_MAX == 0:
            system = make_system(random)
        mix = system.mixes[mix_changed]
        faults = [fault for kind in kinds if (fault := draw_fault(random, system, mix, kind))]
        if len({fault.service for fault in faults}) < len(kinds):
            continue
        run = Run(system=system, mix_during=mix, faults=faults, random=random)
        simulate(run)
        if all(_n_struck(run, fault) >= STRUCK_MIN for fault in faults):
            break
    collection = draw_collection(random, system)
    before, during = collect(run, collection)
    features = system.features | collection.features
    return Case(
        before=before,
        during=during,
        causes=tuple(map(_cause, faults)),
        began_ns=collection.origin_ns + run.onset_ns,
        n_services=len(system.services),
        mix_changed=mix_changed,
        features=features | ({"head_sampling"} if system.sampling < 1 else set()),
    )


def _n_struck(run: Run, fault: Fault) -> int:
    return sum(trace > run.n_traces_before for trace in fault.struck)


def _cause(fault: Fault) -> Cause:
    return Cause(
        service=fault.service.name,
        instance=fault.instance.name if fault.instance else None,
        operation=fault.operation.name if fault.operation else None,
        kind=fault.kind,
    )
