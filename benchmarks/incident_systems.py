"""Random systems of services, for simulated incidents.

Services stand in layers and call only deeper ones, so the graph is acyclic. Every operation has a
caller, and a few services are shared by many. Calls are made optional until a trace has the
intended mean size. Pools are sized by Little's law for the heavier of two mixes of traffic, with
room to spare, so that neither mix saturates one.

Limits: databases and the broker never queue, there are no caches or circuit breakers, and the
estimates of load ignore retries.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from math import ceil, exp, log, sqrt
from random import Random
from typing import Final, Literal, NamedTuple

MS: Final = 10**6
SECOND: Final = 10**9
PAUSE_NS: Final = 8 * MS  # the shortest pause; the mean is about three times that
Role = Literal["server", "consumer", "internal", "query"]

_AREAS: Final = (
    "account ad audit basket billing catalog coupon delivery fraud geo invoice ledger loyalty "
    "mail media order partner price profile quote rating refund review search session stock tax"
)
_SUFFIXES: Final = ("api", "core", "engine", "hub", "manager", "service")
_NOUNS: Final = ("items", "status", "summary", "history", "rules", "details", "limits", "events")


@dataclass(slots=True, eq=False)
class Call:
    target: Operation
    chance: float = 1.0
    timeout_ns: int = SECOND
    retries: int = 0
    has_fallback: bool = False


@dataclass(slots=True, eq=False)
class Operation:
    """The work of one span. Its stages run in turn, and the calls of a stage in parallel."""

    service: Service = field(repr=False)
    role: Role
    name: str
    subject: str  # the route, method, topic or table
    own_ns: float  # the median
    sigma: float
    error_rate: float
    stages: list[list[Call]] = field(default_factory=list, repr=False)
    mean_ns: float = 0  # estimated, with its calls
    mean_spans: float = 0  # likewise

    @property
    def calls(self) -> list[Call]:
        return [call for stage in self.stages for call in stage]


@dataclass(slots=True, eq=False)
class Service:
    name: str
    layer: int
    operations: list[Operation] = field(default_factory=list)  # callers before callees
    instances: list[Instance] = field(default_factory=list)
    pools: dict[str, int] = field(default_factory=dict)  # the sizes, in each instance


class Instance(NamedTuple):
    node: int
    service: Service
    name: str
    host: int
    slowness: float


@dataclass(slots=True, kw_only=True)
class System:
    services: list[Service]  # by layer
    endpoints: list[Operation]
    mixes: tuple[list[float], list[float]]  # the usual and the changed share of each endpoint
    features: frozenset[str]
    network_ns: int
    pause_rate: float
    sampling: float
    n_hosts: int
    period_ns: int
    rate: float = 0  # requests per nanosecond

    @property
    def operations(self) -> list[Operation]:
        """Callers before callees."""
        return [operation for service in self.services for operation in service.operations]

    @property
    def instances(self) -> list[Instance]:
        return [instance for service in self.services for instance in service.instances]

    def visits(self, mix: list[float]) -> dict[Operation, float]:
        """How often one request runs each operation, on average."""
        visits = dict.fromkeys(self.operations, 0.0) | dict(zip(self.endpoints, mix, strict=True))
        for operation in self.operations:
            for call in operation.calls:
                visits[call.target] += visits[operation] * call.chance
        return visits

    def loads(self, service: Service, visits: dict[Operation, float]) -> dict[str, float]:
        """The mean number of busy places in each pool of one instance."""
        loads = dict.fromkeys(("server", "consumer", "query", "client"), 0.0)
        for operation in service.operations:
            rate = self.rate * visits[operation] / len(service.instances)
            if operation.role != "internal":
                loads[operation.role] += rate * operation.mean_ns
            for call in operation.calls:
                if call.target.role == "server":
                    loads["client"] += rate * call.chance * (call.target.mean_ns + self.network_ns)
        return loads


def log_uniform(random: Random, low: float, high: float) -> float:
    return exp(random.uniform(log(low), log(high)))


def make_system(random: Random) -> System:
    """A system of 10 to 100 services, and its traffic."""
    styles = {
        "rpc_names": 0.5,  # else HTTP, whose clients are named after the method alone
        "peer_service": 0.4,  # besides `server.address`
        "messaging": 0.7,
        "worker_wait_in_span": 0.3,  # else the wait for a worker precedes the SERVER span
        "connection_wait_in_span": 0.6,  # else it precedes the CLIENT span
    }
    features = frozenset(name for name, chance in styles.items() if random.random() < chance)
    services = _services(random, random.randint(10, 100), features)
    _connect(random, services)
    for service in services:
        _add_local_work(random, service)
    endpoints = [o for s in services if not s.layer for o in s.operations if o.role == "server"]
    system = System(
        services=services,
        endpoints=endpoints,
        mixes=_mixes(random, len(endpoints)),
        features=features,
        network_ns=int(log_uniform(random, 0.2, 1.5) * MS),
        pause_rate=log_uniform(random, 0.002, 0.02),
        sampling=random.choice((0.5, 0.8, 0.9, 0.9, 1.0, 1.0)),
        n_hosts=max(4, len(services) * 2 // 3),
        period_ns=int(log_uniform(random, 4, 20) * SECOND),
    )
    _place_instances(random, system)
    size = _thin_out(random, system, random.uniform(12, 20) + len(services) / 12)
    n_traces = min(max(random.uniform(3500, 6500) / size, 220), 700)
    system.rate = n_traces / system.sampling / system.period_ns
    _size_pools(random, system)
    return system


def _operation(random: Random, service: Service, role: Role, name: str, subject: str) -> Operation:
    error_rate = log_uniform(random, 0.0005, 0.01) if random.random() < 0.25 else 0.0
    own_ns = log_uniform(random, 0.7, 10) * MS
    return Operation(service, role, name, subject, own_ns, random.uniform(0.2, 0.7), error_rate)


def _services(random: Random, n: int, features: frozenset[str]) -> list[Service]:
    names = random.sample([f"{a}-{b}" for a in _AREAS.split() for b in _SUFFIXES], n)
    depth, n_entries = random.randint(3, 4 + n // 35), 1 + n // 25
    inner = [1 + i % depth for i in range(n - n_entries)]
    services = list(map(Service, names, [0] * n_entries + sorted(inner)))
    for service in services:
        area = service.name.partition("-")[0]
        count = random.choice((1, 1, 2, 2, 3, 4) if service.layer else (3, 4))
        consumes = service.layer and "messaging" in features and random.random() < 0.2
        for i, noun in enumerate(random.sample(_NOUNS, count)):
            role: Role = "consumer" if consumes and not i else "server"
            if role == "consumer":
                subject = f"{service.name}.{noun}"
                name = f"process {subject}"
            elif "rpc_names" in features and service.layer:
                method = random.choice(("Get", "List", "Update")) + noun.title()
                name = subject = f"{service.name.title().replace('-', '')}/{method}"
            else:
                subject = f"/{area}/{noun}"
                name = f"{random.choice(('GET', 'GET', 'POST'))} {subject}"
            service.operations.append(_operation(random, service, role, name, subject))
    return services


def _connect(random: Random, services: list[Service]) -> None:
    """Give each operation a caller in the layer above, then add calls to shared services."""
    layers: list[list[Operation]] = [[] for _ in range(services[-1].layer + 1)]
    for service in services:
        layers[service.layer] += service.operations
    for number in range(1, len(layers)):
        for operation in layers[number]:
            above = number - 1 if random.random() < 0.85 else random.randrange(number)
            _add_call(random, random.choice(layers[above]), operation)
    popularity = {service: random.paretovariate(1.0) for service in services}
    for number, layer in enumerate(layers[:-1]):
        deeper = [operation for each in layers[number + 1 :] for operation in each]
        weights = [popularity[operation.service] for operation in deeper]
        for operation in layer:
            n_calls = random.choice((0, 0, 1, 1, 2) if operation.stages or number else (1, 2))
            for target in random.choices(deeper, weights, k=n_calls):
                if all(call.target is not target for call in operation.calls):
                    _add_call(random, operation, target)


def _add_call(random: Random, caller: Operation, target: Operation) -> None:
    call = Call(target)
    if target.role == "server":
        call.retries = random.choice((0, 0, 0, 0, 1, 2))
        call.has_fallback = random.random() < 0.15
    if caller.stages and target.role != "internal" and random.random() < 0.35:
        random.choice(caller.stages).append(call)
    else:
        caller.stages.insert(random.randint(0, len(caller.stages)), [call])


def _add_local_work(random: Random, service: Service) -> None:
    """Add queries and INTERNAL spans. Some of the latter enclose a stage of calls."""
    handlers, queries = list(service.operations), []
    if service.layer and random.random() < 0.55:
        for noun in random.sample(_NOUNS, random.randint(1, 3)):
            verb = random.choice(("SELECT", "SELECT", "INSERT", "UPDATE"))
            queries.append(_operation(random, service, "query", f"{verb} {noun}", noun))
    for handler, noun in zip(handlers, random.sample(_NOUNS, len(handlers)), strict=True):
        for query in queries:
            if random.random() < 0.6:
                _add_call(random, handler, query)
        if random.random() < 0.3:
            name = f"{random.choice(('validate', 'render', 'compute', 'load'))} {noun}"
            inner = _operation(random, service, "internal", name, noun)
            if handler.stages and random.random() < 0.5:
                inner.stages.append(handler.stages.pop(random.randrange(len(handler.stages))))
            _add_call(random, handler, inner)
            service.operations.append(inner)
    service.operations += queries


def _mixes(random: Random, n: int) -> tuple[list[float], list[float]]:
    """Two mixes between which at least 15% of the requests move."""

    def shares(weights: list[float]) -> list[float]:
        total = sum(weights)
        return [weight / total for weight in weights]

    usual = shares([1 / rank for rank in random.sample(range(1, n + 1), n)])
    while True:
        changed = shares([share * random.lognormvariate(0, 0.9) for share in usual])
        if sum(abs(a - b) for a, b in zip(usual, changed, strict=True)) >= 0.3:
            return usual, changed


def _place_instances(random: Random, system: System) -> None:
    nodes: Iterator[int] = iter(range(1, 4 * len(system.services) + 1))
    for service in system.services:
        for suffix in random.sample(range(0x1000, 0x10000), random.randint(1, 4)):
            name, host = f"{service.name}-{suffix:x}", random.randrange(system.n_hosts)
            slowness = random.uniform(0.85, 1.2)
            service.instances.append(Instance(next(nodes), service, name, host, slowness))


def _thin_out(random: Random, system: System, size_max: float) -> float:
    """Make calls optional until the mean trace is small enough. Returns its number of spans."""
    calls = [call for operation in system.operations for call in operation.calls]
    while True:
        for call in random.sample(calls, 1 + len(calls) // 8):
            call.chance *= random.uniform(0.25, 0.85)
        _estimate(system)
        size = sum(o.mean_spans * p for o, p in zip(system.endpoints, system.mixes[0], strict=True))
        if size <= size_max:
            return size


def _estimate(system: System) -> None:
    for operation in reversed(system.operations):
        mean_ns = operation.own_ns * exp(operation.sigma**2 / 2) + system.pause_rate * 3 * PAUSE_NS
        spans = 1.0
        for stage in operation.stages:
            waits = []
            for call in stage:
                target = call.target
                spans += call.chance * (target.mean_spans + (target.role in ("server", "consumer")))
                waited_ns = 0 if target.role == "consumer" else target.mean_ns
                waits.append(call.chance * (waited_ns + system.network_ns))
            mean_ns += 0.6 * max(waits) + 0.4 * sum(waits)
        operation.mean_ns, operation.mean_spans = mean_ns, spans


def _size_pools(random: Random, system: System) -> None:
    """Set the sizes of pools, and the timeouts of calls."""
    visits = [system.visits(mix) for mix in system.mixes]
    for service in system.services:
        usual, changed = (system.loads(service, each) for each in visits)
        for pool in usual:
            load = max(usual[pool], changed[pool])
            spare = {"consumer": 0, "server": 2}.get(pool, 4)
            size = 1.3 * load + random.uniform(3, 4.5) * sqrt(load)
            service.pools[pool] = max(1, ceil(size) + spare)
        for operation in service.operations:
            for call in operation.calls:
                patience_ns = 100 * MS + call.target.mean_ns * log_uniform(random, 5, 25)
                call.timeout_ns = ceil(patience_ns / (50 * MS)) * 50 * MS
