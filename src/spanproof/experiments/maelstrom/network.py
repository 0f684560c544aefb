"""`Network`: the nodes' processes, and the way of each message between them, services and clients.

Clients are close to their nodes: their messages have no latency, and no partition cuts them off.
"""

from __future__ import annotations

import asyncio
import math
import os
import signal
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any, Final

import msgspec

from spanproof.errors import UsageError
from spanproof.experiments.maelstrom.services import services
from spanproof.simulation.streams import Stream
from spanproof.vocabulary.maelstrom import Body, Error, error

LATENCIES: Final[dict[str, Callable[[float], float]]] = {  # of a number in [0, 1); the mean is 1
    "constant": lambda _u: 1.0,
    "uniform": lambda u: 2 * u,
    "exponential": lambda u: -math.log1p(-u),
}
HOST: Final = "c0"
_LINE_MAX: Final = 2**26  # bytes; and of what waits for a node that does not read
_TAIL: Final = 2000


class NodeError(Exception):
    """A node broke the protocol, or ended."""


class _Message(msgspec.Struct):
    src: str
    dest: str
    body: Body
    id: Any = None


def _is_request(body: Body) -> bool:
    """Known by its type: Maelstrom's services do not look at `in_reply_to` (service.clj)."""
    return body.get("type") != "error" and not str(body.get("type")).endswith("_ok")


class Network:
    """`failure` gets the first NodeError. `blocked`: the (sender, receiver) pairs that are cut."""

    def __init__(
        self, names: Sequence[str], store: Path, latency_s: float, distribution: str, seed: int
    ) -> None:
        self.names, self._store, self._loop = names, store, asyncio.get_running_loop()
        self.failure: asyncio.Future[None] = self._loop.create_future()
        self.blocked: set[tuple[str, str]] = set()
        self.n_between_servers = 0
        self._early: dict[str, list[bytes]] = {}  # for nodes that are not introduced yet
        draw, shape = Stream(seed, "latency").next, LATENCIES[distribution]
        self._latency_s: Callable[[], float] = lambda: latency_s * shape((draw() >> 11) / 2**53)
        self._services, self._ids = services(seed), count(1)
        self._processes: dict[str, asyncio.subprocess.Process] = {}
        self._readers: set[asyncio.Task[None]] = set()
        self._calls: dict[tuple[str, int], asyncio.Future[Body]] = {}
        self._clients: set[str] = set()

    def log_of(self, name: str) -> Path:
        return self._store / f"{name}.log"

    # -- processes

    async def start(self, name: str, command: Sequence[str], more: Mapping[str, str]) -> None:
        """In a process group of its own, so that signals reach its children too. Until
        `introduced`, it hears only from HOST and the services."""
        self._early[name] = []
        with self.log_of(name).open("ab") as log:
            try:
                self._processes[name] = process = await asyncio.create_subprocess_exec(
                    *command,
                    stdin=asyncio.subprocess.PIPE,
                    stdout=asyncio.subprocess.PIPE,
                    stderr=log,
                    env={**os.environ, **more},
                    limit=_LINE_MAX,
                    start_new_session=True,
                )
            except OSError as failure:
                hint = "name a program that can be run, such as: -- python node.py"
                raise UsageError(f"cannot run {command[0]}: {failure.strerror}", hint) from None
        self._readers.add(self._loop.create_task(self._read(name, process)))

    def introduced(self, name: str) -> None:
        self._write(name, b"".join(self._early.pop(name)))

    def signal(self, name: str, number: signal.Signals) -> None:
        if process := self._processes.get(name):
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, number)

    async def kill(self, *names: str) -> None:
        for name in names:
            self.signal(name, signal.SIGKILL)
        for process in [self._processes.pop(name) for name in names if name in self._processes]:
            assert process.stdin is not None
            process.stdin.close()
            with suppress(TimeoutError):  # a child that left its group may hold the pipes
                await asyncio.wait_for(process.wait(), 2)

    async def close(self) -> None:
        await self.kill(*self.names)
        for reader in self._readers:
            reader.cancel()
        await asyncio.gather(*self._readers, return_exceptions=True)

    def fail(self, what: str) -> None:
        if not self.failure.done():
            self.failure.set_exception(NodeError(what))

    async def _read(self, name: str, process: asyncio.subprocess.Process) -> None:
        assert process.stdout is not None
        while True:
            try:
                line = await process.stdout.readline()
            except ValueError:
                self.fail(f"{name} printed a line of over {_LINE_MAX >> 20} MiB")
                continue
            if not line:
                break
            if self._processes.get(name) is process and line.strip():
                self._printed(name, line)
        status = await process.wait()
        if self._processes.get(name) is process:
            with self.log_of(name).open("rb") as log:
                log.seek(max(log.seek(0, os.SEEK_END) - _TAIL, 0))
                last = log.read().decode(errors="replace").strip().splitlines()[-1:]
            self.fail(": ".join([f"{name} ended with status {status}", *last]))

    def _printed(self, name: str, line: bytes) -> None:
        try:
            self._send(name, msgspec.json.decode(line, type=_Message))
        except (ValueError, RecursionError) as wrong:
            shown = line.strip()[:80].decode(errors="replace")
            self.fail(f"{name} printed {shown!r}, which is not a message ({wrong}); log to stderr")

    # -- messages

    async def ask(self, client: str, name: str, body: Body, timeout_s: float) -> Body:
        """The answer; without one in time, an error that says so."""
        number = next(self._ids)
        self._clients.add(client)
        answer = self._calls[client, number] = self._loop.create_future()
        self._send(client, _Message(client, name, {**body, "msg_id": number}))
        try:
            async with asyncio.timeout(timeout_s):
                return await answer
        except TimeoutError:
            return error(Error.TIMEOUT, "no answer")
        finally:
            del self._calls[client, number]

    def _send(self, sender: str, message: _Message) -> None:
        """`sender` is who printed it: a node may pass a request on under its client's name."""
        message.id = next(self._ids)
        if sender in self._clients or message.dest in self._clients:
            self._deliver(sender, message)
        else:
            self.n_between_servers += 1
            self._loop.call_later(self._latency_s(), self._deliver, sender, message)

    def _deliver(self, sender: str, message: _Message) -> None:
        to, body = message.dest, message.body
        if (sender, to) in self.blocked:
            return
        if to in self._early and sender != HOST and sender not in self._services:
            self._early[to].append(msgspec.json.encode(message) + b"\n")
        elif to in self._processes:
            self._write(to, msgspec.json.encode(message) + b"\n")
        elif to in self._clients:
            if type(number := body.get("in_reply_to")) is not int:
                self.fail(f"{sender} answered {to} without an integer in_reply_to: {body!r:.100}")
            elif (call := self._calls.get((to, number))) and not call.done():
                call.set_result(body)
        elif to not in self.names and _is_request(body):
            answer = self._served(to, message.src, body) | {"in_reply_to": body.get("msg_id")}
            self._send(to, _Message(to, message.src, answer))

    def _write(self, name: str, data: bytes) -> None:
        stdin = self._processes[name].stdin
        assert stdin is not None
        if not stdin.is_closing() and stdin.transport.get_write_buffer_size() < _LINE_MAX:
            stdin.write(data)

    def _served(self, service: str, sender: str, body: Body) -> Body:
        if service not in self._services:
            return error(Error.NODE_NOT_FOUND, f"there is no node {service!r:.40}")
        try:
            return self._services[service](sender, body)
        except KeyError as missing:
            return error(Error.MALFORMED_REQUEST, f"the request has no {missing}")
