"""One test: start the nodes, let clients ask while faults come and go, and keep what they were
told.

The seed fixes the order of requests and faults; the nodes' timing is their own.
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections import Counter
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from shutil import which
from tempfile import TemporaryDirectory
from typing import Any, Final

from spanproof.experiments.maelstrom.network import HOST, Network, NodeError
from spanproof.experiments.maelstrom.workloads import WORKLOADS, Call, Sizes, topology
from spanproof.history import Operation
from spanproof.simulation.faults import SHAPES, cut
from spanproof.simulation.streams import Stream
from spanproof.vocabulary.maelstrom import DATA, DEFINITE, WORKLOAD, Body, Error

_START_S: Final = 30.0
_LAST_TRIES: Final = 3


@dataclass(frozen=True, kw_only=True)
class Test:
    """Times are seconds. `store`: the directory of the nodes' logs."""

    workload: str
    command: tuple[str, ...]
    store: Path
    n_nodes: int
    n_clients: int
    rate: float
    time_limit: float
    timeout: float
    latency: float
    distribution: str
    faults: tuple[str, ...]
    interval: float
    recovery: float
    topology: str
    sizes: Sizes
    seed: int


@dataclass
class Record:
    """`settling`: nanoseconds between the last other operation and the last reads. `failure`: how a
    node broke the protocol."""

    operations: list[Operation] = field(default_factory=list)
    errors: Counter[str] = field(default_factory=Counter)
    faults: Counter[str] = field(default_factory=Counter)
    n_between_servers: int = 0
    settling: int | None = None
    failure: str = ""


def run(test: Test, progress: Callable[[str], None]) -> Record:
    """Raises UsageError if the command cannot be run."""
    with TemporaryDirectory(prefix="spanproof-") as data:
        return asyncio.run(_Host(test, Path(data), progress).run())


async def _all(jobs: Iterable[Coroutine[Any, Any, None]]) -> None:
    """The first error ends the others."""
    try:
        async with asyncio.TaskGroup() as group:
            for job in jobs:
                group.create_task(job)
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None


class _Host:
    def __init__(self, test: Test, data: Path, progress: Callable[[str], None]) -> None:
        self._test, self._data, self._progress = test, data, progress
        self._names = [f"n{number}" for number in range(test.n_nodes)]
        self._workload = WORKLOADS[test.workload](Stream(test.seed, "workload"), test.sizes)
        self._record, self._processes, self._origin = Record(), count(), 0
        self._over, self._afflicted = asyncio.Event(), set[str]()

    async def run(self) -> Record:
        test = self._test
        self._network = network = Network(
            self._names, test.store, test.latency, test.distribution, test.seed
        )
        for name in self._names if which(test.command[0]) else ():  # else the old logs stay
            network.log_of(name).write_bytes(b"")
        phases = asyncio.ensure_future(self._phases())
        try:
            await next(asyncio.as_completed([phases, network.failure]))
        except NodeError as failure:
            self._record.failure = str(failure)
        finally:
            phases.cancel()
            network.failure.cancel()
            await asyncio.gather(phases, network.failure, return_exceptions=True)
            await network.close()
        self._record.n_between_servers = network.n_between_servers
        self._record.operations.sort(key=lambda op: op.invoke)
        return self._record

    async def _phases(self) -> None:
        test = self._test
        self._progress("starting the nodes")
        await _all(map(self._start, self._names))
        self._origin = time.monotonic_ns()
        asyncio.get_running_loop().call_later(test.time_limit, self._over.set)
        await _all([*map(self._client, range(test.n_clients)), *map(self._nemesis, test.faults)])
        if (read := self._workload.last_read) is not None:
            self._progress(f"waiting {test.recovery:g} s for the nodes to recover")
            ended = time.monotonic_ns()
            await asyncio.sleep(test.recovery)
            self._record.settling = min(time.monotonic_ns() - ended, round(test.recovery * 1e9))
            await _all(self._read_last(name, read) for name in self._names)

    async def _start(self, name: str) -> None:
        """A node that was killed is introduced again."""
        test, data = self._test, self._data / name
        data.mkdir(exist_ok=True)
        await self._network.start(name, test.command, {DATA: str(data), WORKLOAD: test.workload})
        introductions: list[Body] = [{"type": "init", "node_id": name, "node_ids": self._names}]
        if test.workload == "broadcast":
            introductions += [
                {"type": "topology", "topology": topology(test.topology, self._names)}
            ]
        for body in introductions:
            answer = await self._network.ask(HOST, name, body, _START_S)
            if answer.get("type") != f"{body['type']}_ok":
                said = answer.get("text") or answer
                raise NodeError(f"{name} did not confirm {body['type']}: {said!s:.100}")
        self._network.introduced(name)

    async def _rest(self, seconds: float) -> bool:
        """False if the time is up."""
        try:
            await asyncio.wait_for(self._over.wait(), seconds)
        except TimeoutError:
            return not self._over.is_set()
        return False

    # -- clients

    async def _client(self, number: int) -> None:
        test, process = self._test, next(self._processes)
        stream, name = Stream(test.seed, f"client {number}"), self._names[number % test.n_nodes]
        ask = self._workload.watch if number // test.n_nodes % 2 else self._workload.call
        due = time.monotonic()
        while True:
            due = max(
                due + 2 * test.n_clients / test.rate * stream.next() / 2**64, time.monotonic()
            )
            if not await self._rest(max(due - time.monotonic(), 1e-6)):
                return
            self._progress(f"{len(self._record.operations):,} operations")
            if await self._perform(process, name, ask(process)) == "info":
                process = next(self._processes)  # the call may go on for ever

    async def _read_last(self, name: str, read: Call) -> None:
        for _ in range(_LAST_TRIES):
            if await self._perform(next(self._processes), name, read) == "ok":
                return
        raise NodeError(
            f"{name} still answers no read {self._test.recovery:g} s after the last fault"
        )

    async def _perform(self, process: int, name: str, call: Call) -> str:
        operations, began = self._record.operations, time.monotonic_ns() - self._origin
        row = len(operations)
        operations.append(Operation(call.f, call.arg, None, began, None, process, "info", call.key))
        answer = await self._network.ask(f"c{process + 1}", name, call.body, self._test.timeout)
        ended, result, outcome = time.monotonic_ns() - self._origin, None, "ok"
        try:
            if answer["type"] == f"{call.body['type']}_ok":
                result = call.result(answer)
            elif answer["type"] != "error" or type(code := answer["code"]) is not int:
                raise ValueError(f"expected {call.body['type']}_ok, or an error with a code")  # noqa: TRY301 - as the others
            elif code != call.absent:
                outcome = "fail" if code in DEFINITE or call.f == "read" else "info"
                known = Error(code).name.lower().replace("_", "-") if code in tuple(Error) else code
                self._record.errors[str(known)] += 1
        except (KeyError, ValueError) as wrong:
            why = f"it has no {wrong}" if isinstance(wrong, KeyError) else wrong
            raise NodeError(
                f"{name} answered {call.body['type']} with {answer!r:.120}: {why}"
            ) from None
        returned = None if outcome == "info" else ended
        operations[row] = operations[row]._replace(ret=result, returned=returned, outcome=outcome)
        return outcome

    # -- faults

    async def _nemesis(self, kind: str) -> None:
        """A fault comes and goes; none is left when the time is up."""
        stream, network, names = Stream(self._test.seed, kind), self._network, self._names

        def rest() -> Coroutine[Any, Any, bool]:
            return self._rest(self._test.interval * (0.5 + stream.next() / 2**64))

        while await rest():
            if kind == "partition":
                shape, ids = stream.one_of(SHAPES), stream.shuffled(range(len(names)))
                group = ids[: 1 if shape == "isolate" else max(len(ids) // 2, 1)]
                pairs = cut(shape, group, ids) or cut("halves", group, ids)
                network.blocked = {(names[a], names[b]) for a, b in pairs}
                self._record.faults[kind] += bool(pairs)
                await rest()
                network.blocked = set()
            elif healthy := [name for name in names if name not in self._afflicted]:
                self._afflicted.add(name := stream.one_of(healthy))
                self._record.faults[kind] += 1
                if kind == "kill":
                    await network.kill(name)
                    await rest()
                    await self._start(name)
                else:
                    network.signal(name, signal.SIGSTOP)
                    await rest()
                    network.signal(name, signal.SIGCONT)
                self._afflicted.remove(name)
