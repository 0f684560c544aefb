"""Runs a system of services in the simulator, with a node for each instance and one for the users.

Users arrive as a Poisson process and never wait for each other. A request holds a worker until it
is answered, also while it waits for its callees, and goes on after its caller has timed out. A
caller chooses a replica at random for each attempt. Own times are log-normal, with rare pauses of
Pareto length. A message goes straight to a consumer's replica and waits there. Spans are recorded
in true time; `incident_tables` applies the hosts' clocks.

Limits: there are no health checks, so a dead replica keeps its share of the calls, and instances
on one host do not compete for it.
"""

from __future__ import annotations

import gc
from collections import deque
from collections.abc import Generator
from dataclasses import dataclass, field
from itertools import accumulate, count
from math import exp
from random import Random
from typing import Any, Final, NamedTuple

from benchmarks.incident_faults import ADDED_NS_MIN, Fault
from benchmarks.incident_systems import MS, PAUSE_NS, SECOND, Call, Operation, System

from spanproof.protocols import Protocol
from spanproof.protocols.node import Effects, Node, Settings
from spanproof.simulation.conditions import Conditions
from spanproof.simulation.setup import Setup
from spanproof.simulation.world import World

OK, FAILED, OVERLOADED, REFUSED, TIMED_OUT = range(5)
WARM_UP_NS: Final = SECOND // 2
_USERS: Final = 0  # their node
_DRAIN_NS: Final = 60 * SECOND
_WAITING_MAX: Final = 64  # for a worker or a connection; one more is rejected
_PAUSE_NS_MAX: Final = 600 * MS
_BACKOFF_NS: Final = 20 * MS
_ONSET: Final = "onset"

Task = Generator[Any, Any, Any]
"""It yields nanoseconds to sleep, a queue to wait in, or (name, timeout) to await an answer."""


class Span(NamedTuple):
    trace: int
    id: int
    parent: int  # 0: none
    node: int
    operation: Operation
    is_call: bool  # the caller's side of a request or a message
    start: int
    end: int
    outcome: int


@dataclass(slots=True, kw_only=True)
class Run:
    """What the nodes share. Sampled traces are numbered from 1; all others are trace 0."""

    system: System
    mix_during: list[float]
    faults: list[Fault]
    random: Random
    spans: list[Span] = field(default_factory=list)
    n_traces_before: int = 0
    ids: count[int] = field(default_factory=lambda: count(1))

    @property
    def onset_ns(self) -> int:
        return WARM_UP_NS + self.system.period_ns

    @property
    def end_ns(self) -> int:
        return self.onset_ns + self.system.period_ns


def simulate(run: Run) -> None:
    """Fill in `run.spans`, `run.n_traces_before` and the traces that each fault struck."""
    instances = run.system.instances
    protocol = Protocol(
        name="services",
        node=lambda node, *rest: (Users if node == _USERS else Replica)(node, *rest),
        ids=lambda n: tuple(range(n)),
    )
    setup = Setup(
        protocol=protocol,
        n_nodes=len(instances) + 1,
        seed=run.random.getrandbits(63),
        settings=Settings(run=run, instances=instances),
        conditions=Conditions(delay=run.system.network_ns),
    )
    world = World(setup, traced=False)
    world.notes = []  # where the world keeps a node's exception
    was_collecting = gc.isenabled()
    gc.disable()  # collections would take a fifth of the time
    try:
        world.run(run.end_ns + _DRAIN_NS)
    finally:
        if was_collecting:
            gc.enable()
    if world.troubled:
        raise RuntimeError(f"a node failed: {world.notes[:1]}")


class Users(Node):
    def on_start(self, io: Effects) -> None:
        self.zero, self.n_traces = io.now, 0
        run: Run = self.settings.run
        self.mixes = [list(accumulate(mix)) for mix in (run.system.mixes[0], run.mix_during)]
        io.set_timer("arrival", 1)

    def on_timer(self, io: Effects, name: str) -> None:
        run: Run = self.settings.run
        now, system, random = io.now - self.zero, run.system, run.random
        if now >= run.end_ns:
            return
        during, trace = now >= run.onset_ns, 0
        if now >= WARM_UP_NS and random.random() < system.sampling:
            self.n_traces = trace = self.n_traces + 1
            run.n_traces_before += not during
        [endpoint] = random.choices(system.endpoints, cum_weights=self.mixes[during])
        io.send(random.choice(endpoint.service.instances).node, (endpoint, trace, 0, ""))
        io.set_timer(name, 1 + int(random.expovariate(system.rate)))


@dataclass(slots=True)
class Pool:
    size: int
    busy: int = 0
    waiting: deque[Task] = field(default_factory=deque)


class Replica(Node):
    """A request is (operation, trace, parent span, name), and its answer is (name, outcome)."""

    def on_start(self, io: Effects) -> None:
        self.run: Run = self.settings.run
        self.instance = self.settings.instances[self.id - 1]
        self.io, self.zero, self.random = io, io.now, self.run.random
        self.pools = {name: Pool(size) for name, size in self.instance.service.pools.items()}
        self.sleeping: dict[str, Task] = {}
        self.names = map(str, count())
        self.by_operation: dict[Operation, Fault] = {}
        self.fault: Fault | None = None  # of the whole instance
        self.ailment = ""  # its kind
        self.is_dead = False
        features = self.run.system.features
        self.worker_wait_in_span = "worker_wait_in_span" in features
        self.connection_wait_in_span = "connection_wait_in_span" in features
        io.set_timer(_ONSET, self.run.onset_ns)

    def on_timer(self, _io: Effects, name: str) -> None:
        if name == _ONSET:
            self._start_faults()
        elif not self.is_dead:
            self._resume(self.sleeping.pop(name), TIMED_OUT)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        if len(message) == 2:
            name, outcome = message
            if not self.is_dead and (task := self.sleeping.pop(name, None)):
                io.cancel_timer(name)
                self._resume(task, outcome)
        elif not self.is_dead:
            self._resume(self._serve(source, *message))
        elif self.fault and message[3]:
            self.fault.struck.add(message[1])
            if self.ailment == "crash":
                io.send(source, (message[3], REFUSED))

    def _start_faults(self) -> None:
        for fault in self.run.faults:
            if fault.service is not self.instance.service:
                continue
            if fault.instance is not None and fault.instance.node != self.id:
                continue
            if fault.operation is not None:
                self.by_operation[fault.operation] = fault
                continue
            self.fault, self.ailment = fault, fault.kind
            self.is_dead = fault.kind in ("crash", "hang")
            if fault.kind == "shrunken_pool":
                self.pools["server"].size = int(fault.amount)

    # -- tasks

    def _resume(self, task: Task, value: int | None = None) -> None:
        try:
            wait = task.send(value)
        except StopIteration:
            return
        if type(wait) is deque:
            wait.append(task)
            return
        name, delay_ns = (next(self.names), wait) if type(wait) is int else wait
        self.sleeping[name] = task
        self.io.set_timer(name, delay_ns)

    def _release(self, pool: Pool) -> None:
        """Hand the place to the first task that waits, unless the pool has shrunk."""
        if pool.waiting and pool.busy <= pool.size:
            self._resume(pool.waiting.popleft())
        else:
            pool.busy -= 1

    def _send(self, to: int, message: tuple[Any, ...], trace: int) -> None:
        if self.ailment == "network_delay":
            self._resume(self._send_late(to, message, self._link_delay_ns(trace)))
        else:
            self.io.send(to, message)

    def _send_late(self, to: int, message: tuple[Any, ...], delay_ns: int) -> Task:
        yield delay_ns
        self.io.send(to, message)

    def _link_delay_ns(self, trace: int) -> int:
        """Everything that leaves the instance is late, as under `tc netem`."""
        assert self.fault is not None
        self.fault.struck.add(trace)
        return int(self.fault.amount * self.random.uniform(0.7, 1.3))

    def _record(
        self, trace: int, span: int, parent: int, what: Operation, start: int, outcome: int
    ) -> None:
        """End a span. `start` is on the node's clock."""
        if trace:
            is_call, zero = what.service is not self.instance.service, self.zero
            times = start - zero, self.io.now - zero
            self.run.spans.append(
                Span(trace, span, parent, self.id, what, is_call, *times, outcome)
            )

    # -- operations

    def _serve(self, source: int, operation: Operation, trace: int, parent: int, name: str) -> Task:
        pool, span, start = self.pools[operation.role], next(self.run.ids), self.io.now
        is_request = operation.role == "server"
        if pool.busy < pool.size:
            pool.busy += 1
        elif is_request and len(pool.waiting) >= _WAITING_MAX:
            self._note_queueing(trace)
            self._record(trace, span, parent, operation, start, OVERLOADED)
            if name:
                self._send(source, (name, OVERLOADED), trace)
            return
        else:
            yield pool.waiting
            if is_request and self.io.now - start >= ADDED_NS_MIN:
                self._note_queueing(trace)
            if not (is_request and self.worker_wait_in_span):
                start = self.io.now
        outcome = yield from self._work(operation, trace, span)
        self._record(trace, span, parent, operation, start, outcome)
        if name:
            self._send(source, (name, outcome), trace)
        self._release(pool)

    def _note_queueing(self, trace: int) -> None:
        if self.fault and self.ailment == "shrunken_pool":
            self.fault.struck.add(trace)

    def _work(self, operation: Operation, trace: int, span: int) -> Task:
        """The inside of a span: own time, the stages of calls, and own time again."""
        draw, stages = self.random.random, operation.stages
        own_ns = operation.own_ns * exp(self.random.gauss(0, operation.sigma))
        fails = draw() < operation.error_rate
        if operation.role != "query":
            own_ns *= self.instance.slowness
            if self.fault and self.ailment == "slow_instance":
                own_ns *= self.fault.amount
                self.fault.struck.add(trace)
        if draw() < self.run.system.pause_rate:
            own_ns += min(_PAUSE_NS_MAX, PAUSE_NS * self.random.paretovariate(1.4))
        fault = self.by_operation.get(operation)
        if fault and fault.call is None and draw() < fault.share:
            fault.struck.add(trace)
            if fault.kind == "errors":
                fails = True
            else:
                own_ns += fault.amount * exp(self.random.gauss(0, 0.3))
        elif fault and fault.call and fault.kind == "calls_appeared":
            stages = [*stages, [fault.call]]
        chosen = [calls for stage in stages if (calls := [c for c in stage if draw() < c.chance])]
        if fails and draw() < 0.6:  # most failures come before the calls
            chosen = []
        first_ns = int(own_ns * (0.4 + 0.5 * draw()) if chosen else own_ns)
        yield first_ns
        for calls in chosen:
            tasks = [
                self._changed_call(fault, call, trace, span)
                if fault and call is fault.call
                else self._call(call, trace, span)
                for call in calls
            ]
            if (yield from (tasks[0] if len(tasks) == 1 else self._in_parallel(tasks))):
                fails = True
                break
        if chosen:
            yield int(own_ns) - first_ns
        return FAILED if fails else OK

    def _in_parallel(self, tasks: list[Task]) -> Task:
        outcomes: list[int] = []
        joining: deque[Task] = deque()

        def branch(task: Task) -> Task:
            outcomes.append((yield from task))
            if joining and len(outcomes) == len(tasks):
                self._resume(joining.pop())

        for task in tasks:
            self._resume(branch(task))
        if len(outcomes) < len(tasks):
            yield joining
        return max(outcomes)

    # -- calls

    def _changed_call(self, fault: Fault, call: Call, trace: int, parent: int) -> Task:
        fault.struck.add(trace)
        n = int(fault.amount)
        if fault.kind == "calls_multiplied":
            n = max(2, round(n * self.random.uniform(0.6, 1.4)))
        for _ in range(n):
            if outcome := (yield from self._call(call, trace, parent)):
                return outcome
        return OK

    def _call(self, call: Call, trace: int, parent: int) -> Task:
        if call.target.role == "internal":
            return self._internal(call.target, trace, parent)
        if call.target.role == "consumer":
            return self._publish(call.target, trace, parent)
        return self._request(call, trace, parent)

    def _internal(self, operation: Operation, trace: int, parent: int) -> Task:
        span, start = next(self.run.ids), self.io.now
        outcome = yield from self._work(operation, trace, span)
        self._record(trace, span, parent, operation, start, outcome)
        return outcome

    def _publish(self, consumer: Operation, trace: int, parent: int) -> Task:
        span, start = next(self.run.ids), self.io.now
        if self.ailment == "network_delay":
            yield self._link_delay_ns(trace)
        self.io.send(
            self.random.choice(consumer.service.instances).node, (consumer, trace, span, "")
        )
        yield int(self.run.system.network_ns * self.random.uniform(0.5, 1.5))  # the broker's answer
        self._record(trace, span, parent, consumer, start, OK)
        return OK

    def _request(self, call: Call, trace: int, parent: int) -> Task:
        """Call a service or the database, with a CLIENT span for each attempt."""
        target, outcome = call.target, OK
        pool = self.pools["query" if target.role == "query" else "client"]
        for attempt in range(1 + call.retries):
            if attempt:
                yield int(_BACKOFF_NS * 2**attempt * self.random.uniform(0.25, 0.75))
            span, start = next(self.run.ids), self.io.now
            if pool.busy < pool.size:
                pool.busy += 1
            elif len(pool.waiting) >= _WAITING_MAX:
                outcome = OVERLOADED  # nothing is sent, so there is no span
                continue
            else:
                yield pool.waiting
                if not self.connection_wait_in_span:
                    start = self.io.now
            if target.role == "query":
                if self.ailment == "network_delay":
                    yield self._link_delay_ns(trace)
                outcome = yield from self._work(target, trace, span)
            else:
                name, replica = next(self.names), self.random.choice(target.service.instances)
                self._send(replica.node, (target, trace, span, name), trace)
                outcome = yield name, call.timeout_ns
            self._record(trace, span, parent, target, start, outcome)
            self._release(pool)
            if outcome == OK:
                break
        return OK if call.has_fallback else outcome
