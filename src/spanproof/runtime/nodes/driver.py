"""`Driver`: a node's `Effects` in an event loop. Refuses to know how messages travel.

All that arrived in one turn of the loop shares one fsync. What the node does after a `persist`
waits for it, as in the simulator. A node that raises, or whose disk fails, is stopped for good.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.protocols import TIMEOUT_NS, Kind, Node, Protocol, Settings
from spanproof.protocols.node import Request
from spanproof.runtime.consensus import NodeTracer
from spanproof.runtime.nodes.codec import Decoder, encoded
from spanproof.runtime.nodes.disk import Disk
from spanproof.runtime.recorder import Recorder
from spanproof.vocabulary.consensus import COLUMNS, EVENTS, SCOPE

_ATTESTED, _OUTPUT = -1, -2  # in place of a receiver
_NOTHING: Final = (None, -1)


class Plan(NamedTuple):
    """What all nodes of a cluster have in common. `timeout_ns` stands for the protocols' 150 ms."""

    protocol: Protocol
    settings: Settings
    mutant: str = ""
    timeout_ns: int = TIMEOUT_NS

    def node(self, id: int, cluster: tuple[int, ...]) -> Node:  # noqa: A002
        made = self.protocol.mutants[self.mutant].node if self.mutant else self.protocol.node
        return self.protocol.server(made)(id, cluster, self.settings)


class Driver:
    """`transmit(to, stamp, messages)` and `answer(request, result)` are for its owner to set before
    `start`. Without `data` nothing survives the process. `failure` gets what stopped the node."""

    transmit: Callable[[int, str, list[Hashable]], None]
    answer: Callable[[Request, Hashable], None]

    def __init__(
        self,
        plan: Plan,
        id: int,  # noqa: A002
        cluster: tuple[int, ...],
        data: str = "",
        traces: str = "",
    ) -> None:
        self.plan, self.node, name = plan, plan.node(id, cluster), plan.protocol.name
        self._loop, self._pace = asyncio.get_running_loop(), plan.timeout_ns / TIMEOUT_NS
        self.failure: asyncio.Future[None] = self._loop.create_future()
        self.decoded = Decoder(self.node)
        self._stamps = plan.protocol.level(plan.settings, len(cluster)) == "eventual"
        self._recorder = self._tracer = None
        if traces:
            about = {"service.name": f"{name}-{id}", "service.instance.id": str(id)}
            self._recorder = Recorder(about, path=traces, flush_every=0.2)
            declared = [kind.name.lower() for kind in sorted(plan.protocol.declared)]
            self._tracer = NodeTracer(
                id, tracer=self._recorder.get_tracer(SCOPE), recorded=declared
            )
        owner = {"protocol": name, "id": id, "nodes": list(cluster)}
        self.disk = Disk(data, owner) if data else None
        self.start_number = self.disk.start if self.disk else int(time.time())
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._local: deque[Hashable] = deque()
        self._outbox: dict[int, list[Hashable]] = {}
        self._unsynced: list[Any] = []
        self._rewrites = self._is_due = False
        self._held: list[tuple[int, Any]] | None = None  # not None: an fsync is due

    def start(self) -> None:
        if self.disk is None or self.disk.records is None:
            self.step(self.node.on_start)
            return
        try:
            self.node.on_recover(self, list(map(self.decoded, self.disk.records)))
        except (ValueError, TypeError, AttributeError, AssertionError) as error:
            raise UsageError(f"{self.disk.path} has an invalid record: {error}") from None
        self.disk.records = []
        self.step(lambda _io: None)

    def close(self) -> None:
        self.failure.cancel()
        for timer in self._timers.values():
            timer.cancel()
        if self._tracer and self._recorder:
            self._tracer.close()
            self._recorder.shutdown()
        if self.disk:
            self.disk.close()

    def step(self, handler: Callable[..., None], *arguments: Any) -> None:
        if self.failure.done():
            return
        try:
            handler(self, *arguments)
        except Exception as error:  # noqa: BLE001 - its state may be half changed
            self.failure.set_exception(error)
        if not self._is_due:
            self._is_due = True
            self._loop.call_soon(self._end_turn)

    def _end_turn(self) -> None:
        self.step(Driver._flush)
        self._is_due = False

    def receive(self, source: int, stamp: str, messages: list[Any]) -> None:
        """Raises ValueError for one that is no message."""
        for message in list(map(self.decoded, messages)):
            if not hasattr(message, "_fields"):
                raise ValueError("not a message of this protocol")
            if self._tracer:
                self._tracer.received(source, stamp, type(message).__name__)
            self.step(self.node.on_message, source, message)

    def _flush(self) -> None:
        while True:
            while self._local:
                self.node.on_message(self, self.node.id, self._local.popleft())
            outbox, self._outbox = self._outbox, {}
            for to, messages in outbox.items():
                self.transmit(to, self._tracer.sending() if self._tracer else "", messages)
            if self._held is None:
                return
            if self.disk:
                write = self.disk.rewrite if self._rewrites else self.disk.append
                write(list(map(encoded, self._unsynced)))
            held, self._held, self._unsynced, self._rewrites = self._held, None, [], False
            for to, what in held:
                if to == _ATTESTED:
                    self.note(*what)
                elif to == _OUTPUT:
                    self.answer(*what)
                else:
                    self.send(to, what)

    # -- Effects

    @property
    def now(self) -> int:
        """Stores that converge stamp their writes with it; the others measure time-outs."""
        return time.time_ns() if self._stamps else int(time.monotonic_ns() / self._pace)

    def random(self, n: int) -> int:
        return random.randrange(n)  # noqa: S311 - for time-outs

    def send(self, to: int, message: Hashable) -> None:
        if self._held is not None:
            self._held.append((to, message))
        elif to == self.node.id:
            self._local.append(message)
        else:
            self._outbox.setdefault(to, []).append(message)

    def set_timer(self, name: str, delay_ns: int) -> None:
        self.cancel_timer(name)
        delay_s = delay_ns * self._pace / 1e9
        self._timers[name] = self._loop.call_later(delay_s, self.step, self.node.on_timer, name)

    def cancel_timer(self, name: str) -> None:
        if timer := self._timers.pop(name, None):
            timer.cancel()

    def persist(self, record: Hashable) -> None:
        self._unsynced.append(record)
        self._held = self._held or []

    def rewrite(self, records: Sequence[Hashable]) -> None:
        self._unsynced, self._rewrites, self._held = list(records), True, self._held or []

    def output(self, request: Request, result: Hashable) -> None:
        if self._held is None:
            self.answer(request, result)
        else:
            self._held.append((_OUTPUT, (request, result)))

    def note(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        if self._tracer:
            columns = dict(zip(COLUMNS, (term, index, peer, mark, value), strict=True))
            said = {name: columns[column] for name, column in EVENTS[kind].fields.items()}
            known = {name: each for name, each in said.items() if each not in _NOTHING}
            self._tracer.record(kind.name.lower(), **known)

    def attest(
        self,
        kind: Kind,
        term: int = -1,
        index: int = -1,
        peer: int = -1,
        mark: int = -1,
        value: Hashable = None,
    ) -> None:
        if self._held is None:
            self.note(kind, term, index, peer, mark, value)
        elif self._tracer:
            self._held.append((_ATTESTED, (kind, term, index, peer, mark, value)))
