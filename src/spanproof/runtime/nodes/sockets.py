"""A node on TCP: one port for clients and peers, a line of JSON each.

A peer begins with {"type": "peer", …} and then sends lists of messages; it keeps a connection to
each other node. What cannot be sent now is dropped, since every protocol asks again. Nobody is
authenticated. Anything else, such as a browser's request, closes the connection.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec

from spanproof.errors import UsageError
from spanproof.runtime.nodes.addresses import Address
from spanproof.runtime.nodes.codec import encoded
from spanproof.runtime.nodes.driver import Driver
from spanproof.runtime.nodes.service import Service
from spanproof.vocabulary.maelstrom import Body, Error, error

REQUEST_MAX, _FRAME_MAX, _BACKLOG_MAX = 2**16, 2**30, 2**22  # bytes
_RETRY_S, _CONNECT_S = 0.05, 1.0
_SILENCE: Final = 10  # election time-outs without an acknowledgement of TCP: then connect anew


class Station:
    """Listens, and dials the other nodes."""

    def __init__(
        self, driver: Driver, peers: Mapping[int, Address], say: Callable[[str], None]
    ) -> None:
        self.driver, self.service, self._peers, self._say = driver, Service(driver), peers, say
        self.incoming: set[_Connection] = set()
        self._links: dict[int, asyncio.StreamWriter] = {}
        self._said: set[str] = set()
        driver.transmit = self._transmit

    def hello(self, sender: int, to: int) -> Body:
        plan, nodes = self.driver.plan, list(self._peers)
        return {
            "type": "peer",
            "protocol": plan.protocol.name,
            "nodes": nodes,
            "to": to,
            "id": sender,
        }

    def warn(self, what: str) -> None:
        if what not in self._said and len(self._said) < 100:
            self._said.add(what)
            self._say(f"warning: {what}")

    async def serve(self, listen: Address) -> None:
        """Until the node fails. Raises UsageError if it cannot listen there."""
        loop, node = asyncio.get_running_loop(), self.driver.node
        try:
            server = await loop.create_server(lambda: _Connection(self), *listen)
        except OSError as failure:
            why = os.strerror(failure.errno) if failure.errno and failure.errno > 0 else failure
            raise UsageError(
                f"cannot listen on {listen}: {why}", "choose another address"
            ) from None
        dialling = [loop.create_task(self._dial(each)) for each in self._peers if each != node.id]
        try:
            self.driver.start()
            self._say(f"{self.driver.plan.protocol.name} node {node.id} listens on {listen}")
            await self.driver.failure
        finally:
            server.close()
            for connection in list(self.incoming):
                connection.transport.abort()
            for task in dialling:
                task.cancel()
            await asyncio.gather(*dialling, return_exceptions=True)

    async def _dial(self, peer: int) -> None:
        timeout_s = self.driver.plan.timeout_ns / 1e9
        while True:
            with suppress(OSError):
                async with asyncio.timeout(max(_CONNECT_S, 2 * timeout_s)):
                    reader, writer = await asyncio.open_connection(*self._peers[peer])
                try:
                    if option := getattr(socket, "TCP_USER_TIMEOUT", 0):  # Linux, tcp(7)
                        silence_ms = int(_SILENCE * max(timeout_s, 0.1) * 1000)
                        writer.get_extra_info("socket").setsockopt(
                            socket.IPPROTO_TCP, option, silence_ms
                        )
                    writer.write(msgspec.json.encode(self.hello(self.driver.node.id, peer)) + b"\n")
                    self._links[peer] = writer
                    await reader.read(1)  # a peer never answers here
                finally:
                    self._links.pop(peer, None)
                    writer.transport.abort()
            await asyncio.sleep(_RETRY_S)

    def _transmit(self, to: int, stamp: str, messages: list[Hashable]) -> None:
        link = self._links.get(to)
        if link and not link.is_closing() and link.transport.get_write_buffer_size() < _BACKLOG_MAX:
            link.write(msgspec.json.encode([stamp, *map(encoded, messages)]) + b"\n")


class _Connection(asyncio.Protocol):
    transport: asyncio.Transport

    def __init__(self, station: Station) -> None:
        self._station, self._begun = station, bytearray()
        self.peer: int | None = None
        self._replies: list[Body] = []
        self._n_open, self._has_ended = 0, False

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        self._station.incoming.add(self)

    def connection_lost(self, _error: Exception | None) -> None:
        self._station.incoming.discard(self)

    def pause_writing(self) -> None:
        self.transport.pause_reading()

    def resume_writing(self) -> None:
        self.transport.resume_reading()

    def eof_received(self) -> bool:
        """A client that has said all still gets its answers."""
        if self.peer is None:
            self.data_received(b"\n")
        self._has_ended = True
        return self._n_open > 0

    def data_received(self, data: bytes) -> None:
        *lines, rest = data.split(b"\n")
        if lines and self._begun:
            lines[0], self._begun = bytes(self._begun) + lines[0], bytearray()
        self._begun += rest
        try:
            for line in lines:
                self._expect_at_most(len(line))
                if line.strip():
                    self._take(msgspec.json.decode(line))
            self._expect_at_most(len(self._begun))
        except (ValueError, RecursionError) as wrong:
            if self.peer is None:
                self._n_open += 1
                self._reply(error(Error.MALFORMED_REQUEST, str(wrong)))
                self._flush()
            else:
                self._station.warn(f"node {self.peer} sent an invalid message: {wrong!s:.100}")
            self.transport.close()

    def _expect_at_most(self, n_bytes: int) -> None:
        if n_bytes > (most := REQUEST_MAX if self.peer is None else _FRAME_MAX):
            raise ValueError(f"the line is longer than {most:,} bytes")

    def _take(self, said: Any) -> None:
        station = self._station
        if self.peer is not None and isinstance(said, list) and said:
            station.driver.receive(self.peer, str(said[0]), said[1:])
        elif self.peer is not None or not isinstance(said, dict):
            raise ValueError("a request must be a JSON object on one line")
        elif said.get("type") == "peer":
            self._admit(said)
        else:
            self._n_open += 1
            station.service.ask(said, self._reply)

    def _admit(self, said: Body) -> None:
        station, node, peer = self._station, self._station.driver.node, said.get("id")
        is_other = type(peer) is int and peer in node.cluster and peer != node.id
        if not is_other or said != station.hello(said["id"], node.id):
            station.warn(
                f"refused a node whose protocol, id or --peers do not match: {said!r:.200}"
            )
            raise ValueError("the node belongs to a different cluster")
        for old in [each for each in station.incoming if each.peer == peer]:
            old.transport.abort()
        self.peer = peer

    def _reply(self, body: Body) -> None:
        if not self._replies:
            asyncio.get_running_loop().call_soon(self._flush)
        self._replies.append(body)

    def _flush(self) -> None:
        replies, self._replies = self._replies, []
        self._n_open -= len(replies)
        if not self.transport.is_closing():
            self.transport.write(b"".join(msgspec.json.encode(body) + b"\n" for body in replies))
            if self._has_ended and not self._n_open:
                self.transport.close()
