"""A node on standard input and output, as Maelstrom runs one. Its id is its place in `node_ids`."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Hashable
from contextlib import suppress
from functools import partial
from pathlib import Path
from threading import Thread
from typing import Any, Final

import msgspec

from spanproof.errors import UsageError
from spanproof.runtime.nodes.addresses import ID_MAX
from spanproof.runtime.nodes.codec import encoded
from spanproof.runtime.nodes.driver import Driver, Plan
from spanproof.runtime.nodes.service import Service
from spanproof.vocabulary.maelstrom import Body, Error, error

_PEER: Final = "peer"


class _Message(msgspec.Struct):
    src: str
    dest: str
    body: Body


class Streams:
    """`data` and `traces` may hold {node}, which becomes the node's name."""

    def __init__(
        self, plan: Plan, data: str, traces: str, keyless: str, say: Callable[[str], None]
    ) -> None:
        self._plan, self._data, self._traces, self._keyless = plan, data, traces, keyless
        self._say, self._name, self._names = say, "", list[str]()
        self._driver: Driver | None = None
        self._service: Service | None = None
        self._loop = asyncio.get_running_loop()
        self._end: asyncio.Future[None] = self._loop.create_future()

    async def serve(self) -> None:
        """Until the input ends, or the node fails."""
        Thread(target=self._read, daemon=True).start()  # the loop cannot wait for a plain file
        try:
            await self._end
        finally:
            if self._driver:
                self._driver.close()

    def _read(self) -> None:
        begun: list[bytes] = []
        with suppress(RuntimeError):  # the loop has ended
            with suppress(OSError):
                while data := os.read(0, 2**16):
                    begun.append(data)
                    if b"\n" in data:
                        lines, _newline, rest = b"".join(begun).rpartition(b"\n")
                        self._loop.call_soon_threadsafe(self._take, lines)
                        begun = [rest]
            self._loop.call_soon_threadsafe(self._take, b"".join(begun))
            self._loop.call_soon_threadsafe(self._loop.call_soon, self._stop, None)

    def _stop(self, failure: BaseException | None) -> None:
        if self._end.done():
            return
        if failure:
            self._end.set_exception(failure)
        else:
            self._end.set_result(None)

    def _take(self, lines: bytes) -> None:
        for line in filter(bytes.strip, lines.split(b"\n")):
            try:
                self._handle(msgspec.json.decode(line, type=_Message))
            except (ValueError, RecursionError) as wrong:
                self._say(f"warning: skipped {line[:60]!r}: {wrong!s:.100}")
            except (UsageError, OSError) as failure:
                self._stop(failure)

    def _handle(self, message: _Message) -> None:
        body, reply = message.body, partial(self._send, message.dest, message.src)
        answering = {"in_reply_to": body["msg_id"]} if "msg_id" in body else {}
        if body.get("type") == "init":
            if self._driver is None:
                self._begin(body.get("node_id"), body.get("node_ids"))
            reply({"type": "init_ok", **answering})
        elif self._driver and body.get("type") == _PEER:
            if message.src not in self._names or not isinstance(body.get("messages"), list):
                raise ValueError("not a message from a peer")
            source = self._names.index(message.src) + 1
            self._driver.receive(source, str(body.get("stamp", "")), body["messages"])
        elif body.get("in_reply_to") is not None or body.get("type") == _PEER:
            return
        elif self._service:
            self._service.ask(body, reply)
        else:
            reply(
                error(Error.TEMPORARILY_UNAVAILABLE, "the node has not received init yet")
                | answering
            )

    def _begin(self, name: Any, names: Any) -> None:
        is_listed = isinstance(names, list) and name in names and len(names) <= ID_MAX
        if not is_listed or not isinstance(name, str) or Path(name).name != name or name == "..":
            raise ValueError(
                f"node_id must be a plain name listed in node_ids (at most {ID_MAX} names)"
            )
        self._name, self._names = name, names
        data, traces = (path.replace("{node}", name) for path in (self._data, self._traces))
        cluster = tuple(range(1, len(names) + 1))
        self._driver = driver = Driver(self._plan, names.index(name) + 1, cluster, data, traces)
        self._service, driver.transmit = Service(driver, self._keyless), self._transmit
        driver.failure.add_done_callback(self._failed)
        driver.start()

    def _failed(self, end: asyncio.Future[None]) -> None:
        if not end.cancelled():
            self._stop(end.exception())

    def _transmit(self, to: int, stamp: str, messages: list[Hashable]) -> None:
        body: Body = {"type": _PEER, "messages": list(map(encoded, messages))}
        self._send(self._name, self._names[to - 1], body | {"stamp": stamp} if stamp else body)

    def _send(self, source: str, to: str, body: Body) -> None:
        rest = memoryview(msgspec.json.encode(_Message(source, to, body)) + b"\n")
        while rest:
            rest = rest[os.write(1, rest) :]
