"""`World`: hosts, a network, and a heap of events in integer nanoseconds.

Decides what an event does. Refuses to know which comes next unless time says so: `plans`,
`strategies` and `schedules` drive it. Nothing here reads a real clock or a global random source.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Hashable
from heapq import heapify, heappop, heappush
from itertools import count
from typing import Any, Final

import numpy as np

from spanproof.errors import UsageError
from spanproof.protocols.node import TIMEOUT_NS, Node, Request
from spanproof.simulation.faults import LEADER, PPM, Fault, cut
from spanproof.simulation.host import (
    CALL,
    FAULT,
    LOST,
    REQUEST,
    START,
    SYNC,
    TIMER,
    Event,
    Host,
    StillHost,
    TimedHost,
)
from spanproof.simulation.invariants import Invariants
from spanproof.simulation.setup import Setup
from spanproof.simulation.streams import Stream, Words
from spanproof.vocabulary.consensus import Kind

STEPS_MAX: Final = 20_000_000
LOCAL_MAX: Final = 100_000  # messages of nodes to themselves within one step
_LATE_NS: Final = 3 * TIMEOUT_NS


class _Hosts(dict[int, Host]):
    def __missing__(self, node: int) -> Host:
        raise UsageError(
            f"a message was sent to node {node!r:.40}, which does not exist",
            "send only to the ids in `self.cluster`",
        )


class World:
    """`steps` are the events that happened, `notes` and `outputs` have their step's number."""

    def __init__(self, setup: Setup, *, traced: bool = True) -> None:
        self.setup, self.ids, self.now = setup, setup.ids, 0
        conditions, seed = setup.conditions, setup.seed
        self.heap: list[Event] = []
        self.steps: Any = [] if traced else deque(maxlen=0)
        self.notes: Any = [] if traced else deque(maxlen=0)
        self.outputs: list[tuple[int, Request, Hashable]] = []
        self.asked: list[Request] = []
        self.n_deliveries = 0
        self.local: deque[tuple[Host, Hashable]] = deque()
        self.tie: Callable[[], int] = count().__next__
        if conditions.tie == "random":
            order, draw = self.tie, Stream(seed, "ties").next
            self.tie = lambda: draw() << 32 | order()
        self.in_rounds = conditions.timing == "lock-step"
        self.latency = self._latencies(timely=False)
        self.fates, self.disks = Stream(seed, "fates"), Stream(seed, "disks")
        self.loss, self.duplicate = conditions.loss, conditions.duplicate
        self.blocked: set[tuple[int, int]] = set()
        self.troubled = bool(self.loss or self.duplicate)
        self.draws = iter(setup.explored.draws if setup.explored else ())
        host = TimedHost if setup.is_timed else StillHost if setup.explored else Host
        self.hosts = _Hosts({node: host(self, node) for node in self.ids})
        self.invariants, self._watched = Invariants(setup), False
        for node in self.ids:
            self.perform((0, 0, node, START, None, 0))
        if traced and self.invariants.tests:
            self._watched = True
            self.invariants.check(self)

    @property
    def nodes(self) -> list[Node]:
        """Those that are up."""
        return [host.node for host in self.hosts.values() if host.node is not None]

    # -- timing

    def _latencies(self, *, timely: bool) -> Callable[[], int]:
        """From Δ/10 to Δ. Some are late; without synchrony, half of those twice as late, and so
        on."""
        conditions = self.setup.conditions
        unbounded = conditions.timing in ("asynchronous", "partial") and not timely
        late = 0 if timely else int(2**16 * max(conditions.reorder, 0.05 * unbounded))
        least = conditions.delay // 10

        def shaped(bits: Words) -> Words:
            low, middle, high = (
                bits & np.uint64(0xFFFF),
                bits >> np.uint64(16),
                bits >> np.uint64(56),
            )
            delays = np.uint64(least) + middle % np.uint64(conditions.delay - least + 1)
            doubling = (
                (high ^ (high + np.uint64(1))) // np.uint64(2) + np.uint64(1)
                if unbounded
                else np.uint64(1)
            )
            return np.where(
                low < late, middle % np.uint64(_LATE_NS) * doubling + np.uint64(1), delays
            )

        return Stream(self.setup.seed, f"network {timely}", shaped).next

    def arrival(self) -> int:
        """When a message that leaves now arrives."""
        delay = self.setup.conditions.delay
        return (self.now // delay + 1) * delay if self.in_rounds else self.now + self.latency()

    def stabilise(self) -> None:
        """GST (Dwork, Lynch & Stockmeyer 1988): from now on every message arrives within Δ."""
        self.latency, limit = self._latencies(timely=True), self.now + self.setup.conditions.delay
        self.heap[:] = [(limit, *e[1:]) if e[3] >= 0 and e[0] > limit else e for e in self.heap]
        heapify(self.heap)

    def at(self, time: int, node: int, source: int, payload: Any) -> None:
        heappush(self.heap, (time, self.tie(), node, source, payload, 0))

    # -- events

    def run(self, until: int) -> None:
        """Every event up to that time, in order."""
        heap, hosts, local, record = self.heap, self.hosts, self.local, self.steps.append
        n, watched = 0, self._watched
        while heap and heap[0][0] <= until:
            event = heappop(heap)
            if self.troubled or event[3] < 0 or watched:
                self.perform(event)
                continue
            self.now, _tie, to, source, message, _cause = event
            record(event)
            host = hosts[to]
            n += 1
            try:
                node: Any = host.node  # never down while the world is untroubled
                node.on_message(host, source, message)
            except Exception as error:  # noqa: BLE001 - the node's
                self._panic(host, error)
            if local:
                self._finish_step()
            if n > STEPS_MAX:
                break
        self.n_deliveries += n
        self._expect_room()
        self.now = max(self.now, until)

    def _expect_room(self) -> None:
        if max(self.n_deliveries, len(self.steps)) > STEPS_MAX:
            raise UsageError(
                f"the run takes over {STEPS_MAX:,} steps", "shorten it: --faults duration=1s"
            )

    def is_due(self, event: Event) -> bool:
        """False for a timer that was cancelled, and an fsync that a crash ended."""
        if event[3] == TIMER:
            return self.hosts[event[2]].timers.get(event[4]) is event
        return event[3] != SYNC or self.hosts[event[2]].sync is event

    def perform(self, event: Event) -> None:
        """One event, at its time or, if that has passed, now."""
        time, tie, to, source, payload, cause = event
        if source < 0 and not self.is_due(event):
            return
        self.now = now = max(time, self.now)
        if source == CALL:
            payload(self)
            return
        if source == FAULT:
            self._inject(payload)
            return
        host = self.hosts[to]
        if source == REQUEST:
            self.asked.append(payload)
        if source >= 0 and (why := self._loses(source, host)):
            source, payload = LOST, (source, why)
        elif host.paused and source not in (SYNC, LOST):
            host.deferred.append(event)
            return
        elif host.node is None and source not in (START, LOST):
            return
        self.steps.append((now, tie, to, source, payload, cause))
        if not len(self.steps) & 0xFFFF:
            self._expect_room()
        try:
            self._dispatch(host, source, payload)
        except Exception as error:  # noqa: BLE001 - the node's
            self._panic(host, error)
        if source >= 0 and self.duplicate and self.fates.chance(self.duplicate):
            heappush(self.heap, (self.arrival(), self.tie(), to, source, payload, cause))
        if self.local:
            self._finish_step()
        if self._watched:
            self.invariants.check(self)

    def _dispatch(self, host: Host, source: int, payload: Any) -> None:
        node: Any = host.node
        if source >= 0:
            self.n_deliveries += 1
            node.on_message(host, source, payload)
        elif source == TIMER:
            del host.timers[payload]
            node.on_timer(host, payload)
        elif source == SYNC:
            host.synced()
        elif source == REQUEST:
            node.on_request(host, payload)
        elif source == START:
            host.node = self.setup.maker(host.id, self.ids, self.setup.settings)
            if payload is None:
                host.node.on_start(host)
            else:
                host.node.on_recover(host, tuple(host.disk.records))

    def _finish_step(self) -> None:
        """Messages of a node to itself, and fsyncs that take no time."""
        for n in count():
            if not self.local:
                return
            host, message = self.local.popleft()
            try:
                if n > LOCAL_MAX:
                    raise RecursionError("it keeps sending to itself")  # noqa: TRY301 - as its own
                if host.node is None:
                    continue
                if message is None:
                    host.synced()
                elif host.paused:
                    host.deferred.append(
                        (self.now, self.tie(), host.id, host.id, message, len(self.steps))
                    )
                else:
                    host.node.on_message(host, host.id, message)
            except Exception as error:  # noqa: BLE001 - the node's
                self._panic(host, error)

    def _panic(self, host: Host, error: Exception) -> None:
        host.note(Kind.PANICKED, value=f"{type(error).__name__}: {error}")
        host.crash("none", 0)
        self.troubled = True

    def _loses(self, source: int, host: Host) -> str:
        """Why a message does not arrive, if it does not."""
        if host.node is None:
            return "the node is down"
        if source == host.id:
            return ""
        sender = self.hosts[source]
        if (source, host.id) in self.blocked:
            return "partition"
        if sender.omits in ("send", "both") or host.omits in ("receive", "both"):
            return "omission"
        if (lossy := max(sender.loss, host.loss)) and self.fates.below(PPM) < lossy:
            return "lossy link"
        return "loss" if self.loss and self.fates.chance(self.loss) else ""

    # -- faults

    def leader(self) -> int:
        """One that takes itself for the leader; else any node."""
        leading = [node.id for node in self.nodes if self.setup.protocol.leads(node)]
        return self.fates.one_of(leading or self.ids)

    def _inject(self, fault: Fault) -> None:
        if fault.node == LEADER:
            fault = fault._replace(node=self.leader())
        if fault.kind == "partition":
            fault = fault._replace(node=-1, group=fault.group or (fault.node,))
        host = self.hosts.get(fault.node)
        if (
            host
            and fault.kind in ("crash", "pause", "restart")
            and (host.node is None) != (fault.kind == "restart")
        ):
            return
        self.troubled = True
        self.steps.append((self.now, 0, fault.node, FAULT, fault._replace(lasts=0), 0))
        if fault.lasts:
            self.at(self.now + fault.lasts, -1, FAULT, fault.ending())
        if host is None:
            self.blocked = cut(fault.how, fault.group, self.ids) if fault.group else set()
        else:
            self._afflict(host, fault)

    def _afflict(self, host: Host, fault: Fault) -> None:
        match fault.kind:
            case "crash":
                host.crash(fault.how, fault.amount)
                if self._watched:
                    self.invariants.check(self)
            case "restart":
                self.perform((self.now, 0, host.id, START, "again", 0))
            case "pause":
                host.paused = True
            case "resume":
                host.paused = False
                deferred, host.deferred = host.deferred, []
                for event in self.fates.shuffled(
                    deferred
                ):  # sockets and timers are polled in any order
                    self.perform(event)
            case "drift":
                host.set_drift(fault.amount)
            case "jump":
                host.origin += fault.amount
            case "omission":
                host.omits = fault.how
            case "byzantine":
                host.byzantine = fault.how
            case "slow":
                host.slow = fault.amount
            case "slow-disk":
                host.slow_disk = fault.amount
            case "lossy":
                host.loss = fault.amount
            case _:
                host.disk.lying = fault.how == "on"
        host.review()
