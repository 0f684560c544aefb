"""The faults of simulated incidents: what goes wrong, where, and how badly.

The eight families are equally likely, and so are the kinds within one. A place is drawn with a
weight of the square of its layer, among those that enough sampled traces are expected to reach.
A fault starts at full strength and lasts to the end of the run.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Final

from benchmarks.incident_systems import MS, Call, Instance, Operation, Service, System, log_uniform

FAMILIES: Final = (
    ("slow_operation", "slow_fraction"),
    ("slow_instance",),
    ("slow_query",),
    ("network_delay",),
    ("shrunken_pool", "slow_consumer"),
    ("errors",),
    ("crash", "hang"),
    ("calls_multiplied", "calls_appeared", "calls_vanished"),
)
KINDS: Final = tuple(kind for family in FAMILIES for kind in family)
ADDED_NS_MIN: Final = 3 * MS
_EXPECTED_MIN: Final = 14  # strikes in sampled traces
_ADDED_SPANS_MAX: Final = 15  # by calls that multiply or appear, in the mean trace
_ROLES: Final = {
    "slow_query": ("query",),
    "slow_consumer": ("consumer",),
    "slow_operation": ("server", "internal"),
    "slow_fraction": ("server", "internal"),
}
_OF_INSTANCES: Final = ("slow_instance", "network_delay", "shrunken_pool", "crash", "hang")


@dataclass(slots=True, eq=False)
class Fault:
    """`amount` is added nanoseconds, a factor, a pool's size or a number of calls, by the kind."""

    kind: str
    service: Service
    instance: Instance | None  # None: all replicas
    operation: Operation | None  # None: all operations
    amount: float = 0
    share: float = 1  # of the operation's runs
    call: Call | None = None
    struck: set[int] = field(default_factory=set)  # the traces that it changed, noted by the run


def draw_kind(random: Random) -> str:
    return random.choice(random.choice(FAMILIES))


def draw_fault(random: Random, system: System, mix: list[float], kind: str) -> Fault | None:
    """A fault of this kind, or None if no fitting place was found."""
    visits = system.visits(mix)
    n_sampled = system.rate * system.period_ns * system.sampling
    places = list(_places(system, kind))
    if not places:
        return None
    in_one = random.random() < 0.55
    weights = [service.layer**2 for service, _operation in places]
    for service, operation in random.choices(places, weights, k=150):
        one = in_one and len(service.instances) > 1
        fault = Fault(kind, service, random.choice(service.instances) if one else None, operation)
        reach = _set_size(random, system, visits, fault) / (len(service.instances) if one else 1)
        if reach * n_sampled >= _EXPECTED_MIN:
            return fault
    return None


def _places(system: System, kind: str) -> Iterator[tuple[Service, Operation | None]]:
    roles = _ROLES.get(kind, ("server", "consumer", "internal"))
    for service in system.services:
        if service.layer and kind in _OF_INSTANCES:
            yield service, None
        elif service.layer:
            yield from ((service, each) for each in service.operations if each.role in roles)


def _set_size(
    random: Random, system: System, visits: dict[Operation, float], fault: Fault
) -> float:
    """Draw the fault's size. Returns its strikes per request if it were in all replicas."""
    service, operation, factor = fault.service, fault.operation, log_uniform(random, 3, 80)
    if operation is None:
        handlers = [each for each in service.operations if each.role in ("server", "consumer")]
        served = sum(visits[each] for each in handlers if each.role == "server")
        if fault.kind == "slow_instance":
            fault.amount = max(factor / 2, 3, 1 + ADDED_NS_MIN / max(o.own_ns for o in handlers))
            return sum(visits[each] for each in handlers)
        if fault.kind == "network_delay":
            fault.amount = log_uniform(random, 4, 300) * MS
        elif fault.kind == "shrunken_pool":
            load = system.loads(service, visits)["server"]
            fault.amount = max(1, round(load / random.uniform(0.8, 1.3)))
            return served if load >= 0.45 else 0
        return served
    if fault.kind.startswith("calls_"):
        return _choose_call(random, system, visits[operation], fault)
    fault.amount = max(ADDED_NS_MIN, operation.own_ns * (factor - 1))
    if fault.kind == "slow_fraction":
        fault.share = random.uniform(0.1, 0.5)
        fault.amount *= 2
    elif fault.kind == "errors":
        fault.share = min(1, log_uniform(random, 0.1, 1.5))
    elif fault.kind == "slow_consumer":
        rate = system.rate * visits[operation] / len(service.instances)
        busy_ns = random.uniform(0.8, 1.6) * service.pools["consumer"] / rate
        fault.amount = max(ADDED_NS_MIN, 2 * operation.own_ns, busy_ns - operation.mean_ns)
    return visits[operation] * fault.share


def _choose_call(random: Random, system: System, visits: float, fault: Fault) -> float:
    assert fault.operation is not None
    calls = [call for call in fault.operation.calls if call.target.role != "internal"]
    if fault.kind == "calls_appeared":
        called = {call.target for call in calls}
        calls = [
            Call(each, timeout_ns=100 * MS + int(10 * each.mean_ns))
            for each in system.operations
            if each not in called
            if (each.role == "server" and each.service.layer > fault.service.layer)
            or (each.role == "query" and each.service is fault.service)
        ]
    if not calls:
        return 0
    fault.call = call = random.choice(calls)
    if fault.kind == "calls_vanished":
        return visits * call.chance
    fault.amount = round(log_uniform(random, 3, 25)) if fault.kind == "calls_multiplied" else 1
    added = visits * call.chance * fault.amount * (call.target.mean_spans + 1)
    return visits * call.chance if added <= _ADDED_SPANS_MAX else 0
