"""What clients say ↔ a node's requests. The bodies are Maelstrom's, over TCP too.

Keys and values are any JSON, kept as canonical text. Each request in progress has a session of its
own, so that a node may hand it on as often as it likes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final

import msgspec

from spanproof.protocols import NOBODY
from spanproof.protocols.node import Request
from spanproof.runtime.nodes.driver import Driver
from spanproof.vocabulary.maelstrom import Body, Error, error

Reply = Callable[[Body], None]
OPEN_MAX: Final = 10_000  # requests in progress
_PATIENCE: Final = 30  # election time-outs
_READS: Final = {"register": "get", "counter": "count", "set": "members", "siblings": "siblings"}
_CANONICAL: Final = msgspec.json.Encoder(order="sorted").encode


class Service:
    """`keyless`: the object that a read without a key is about."""

    def __init__(self, driver: Driver, keyless: str = "set") -> None:
        self._driver, self._keyless, self._listed_as = driver, keyless, "value"
        self._loop, self._patience_s = (
            asyncio.get_running_loop(),
            _PATIENCE * driver.plan.timeout_ns / 1e9,
        )
        self._open: dict[Request, tuple[Body, Reply, float]] = {}
        self._idle: list[str] = []  # sessions
        self._number = driver.start_number << 30
        self._sweep: asyncio.TimerHandle | None = None
        driver.answer = self._answered

    def ask(self, body: Body, reply: Reply) -> None:
        """`reply` is called once, with the answer or an error."""
        self._number += 1
        try:
            found = self._meant(body)
        except KeyError as missing:
            found = error(Error.MALFORMED_REQUEST, f"the request lacks the field {missing}")
        except (TypeError, RecursionError) as wrong:
            found = error(Error.MALFORMED_REQUEST, str(wrong))
        protocol = self._driver.plan.protocol
        if isinstance(found, tuple) and found[0] not in protocol.serves:
            found = error(Error.NOT_SUPPORTED, f"{protocol.name} does not support {found[0]}")
        elif len(self._open) >= OPEN_MAX:
            found = error(Error.TEMPORARILY_UNAVAILABLE, f"{OPEN_MAX:,} requests are in progress")
        if isinstance(found, dict):
            _send(body, reply, found)
            return
        node = self._driver.node
        session = self._idle.pop() if self._idle else f"{node.id}.{len(self._open)}"
        request = (found[0], session, self._number, *found[1:])
        self._open[request] = (body, reply, self._loop.time() + self._patience_s)
        self._sweep = self._sweep or self._loop.call_later(self._patience_s, self._give_up)
        self._driver.step(node.on_request, request)

    def _meant(self, body: Body) -> Request | Body:
        """A request without its session, or the answer at once."""

        def text(name: str) -> str:
            return _CANONICAL(body[name]).decode()

        node, key = self._driver.node, text("key") if "key" in body else ""
        match body["type"]:
            case "write":
                return ("put", key or text("key"), text("value"))
            case "read":
                kind = body.get("object", "register" if key else self._keyless)
                return (_READS.get(kind, f"{kind!r:.40}"), key)
            case "cas" if not body.get("create_if_not_exists"):
                return ("cas", text("key"), text("from"), text("to"))
            case "add" if "delta" in body:
                if type(body["delta"]) is not int:
                    raise TypeError("delta is not a whole number")
                return ("add", key, body["delta"])
            case "add" | "broadcast" as kind:
                return ("insert", key, text("element" if kind == "add" else "message"))
            case "topology":
                self._keyless, self._listed_as = "set", "messages"
                return {}
            case "echo":
                return {"echo": body["echo"]}
            case "generate":
                return {"id": f"{node.id}-{self._number}"}
            case "status":
                leader = getattr(node, "leader", NOBODY)
                return {"id": node.id, "leader": None if leader == NOBODY else leader}
            case kind:
                return error(Error.NOT_SUPPORTED, f"unknown request type {kind!r:.40}")

    def _answered(self, request: Request, result: Any) -> None:
        if (waiting := self._open.pop(request, None)) is not None:
            self._idle.append(request[1])
            _send(waiting[0], waiting[1], self._answer(request, result))

    def _answer(self, request: Request, result: Any) -> Body:
        match request[0]:
            case "get" | "cas" if result == 0:
                return error(Error.KEY_DOES_NOT_EXIST, "the key does not exist")
            case "get":
                return {"value": msgspec.Raw(result)}
            case "cas" if result != request[4]:
                return error(Error.PRECONDITION_FAILED, f"the current value is {result:.200}")
            case "count":
                return {"value": result}
            case "members" | "siblings":
                return {self._listed_as: list(map(msgspec.Raw, result))}
            case _:
                return {}

    def _give_up(self) -> None:
        self._sweep, now = None, self._loop.time()
        for request, (body, reply, deadline) in list(self._open.items()):
            if deadline > now:
                self._sweep = self._loop.call_at(deadline + self._patience_s / 10, self._give_up)
                return
            del self._open[request]
            self._idle.append(request[1])
            _send(body, reply, error(Error.TIMEOUT, "timed out: too few nodes responded"))


def _send(asked: Body, reply: Reply, answer: Body) -> None:
    if "type" not in answer:
        answer = {"type": f"{asked['type']}_ok", **answer}
    reply(answer | {"in_reply_to": asked["msg_id"]} if "msg_id" in asked else answer)
