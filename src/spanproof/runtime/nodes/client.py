"""`Client`: one connection to one node of `spanproof node`."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, Final, Self

from spanproof.runtime.nodes.addresses import address
from spanproof.runtime.stores.connection import LostError, RefusedError
from spanproof.vocabulary.maelstrom import DEFINITE, Body, Error

_ANSWER_MAX: Final = 2**28


class Client:
    """A client of a store node, such as `Client("127.0.0.1:7101", timeout=10)`.

    It connects on first use, and reconnects on the next request after a failure. Keys and values
    can be any JSON values.

    Requests raise RefusedError if they definitely had no effect, and LostError if their outcome is
    unknown.
    """

    def __init__(self, where: str, timeout: float = 10.0) -> None:
        self.address, self._timeout = address(where), timeout
        self._file: Any = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection."""
        if self._file is not None:
            self._file.close()
            self._socket.close()
            self._file = None

    def read(self, key: Any) -> Any:
        """Return the value of the key, or None if it has never been written."""
        return self.ask({"type": "read", "key": key}, Error.KEY_DOES_NOT_EXIST).get("value")

    def write(self, key: Any, value: Any) -> None:
        """Set the key to that value."""
        self.ask({"type": "write", "key": key, "value": value})

    def cas(self, key: Any, expected: Any, new: Any) -> bool:
        """Write `new` if the key's value is `expected`, and return whether it was written."""
        body = {"type": "cas", "key": key, "from": expected, "to": new}
        return (
            self.ask(body, Error.KEY_DOES_NOT_EXIST, Error.PRECONDITION_FAILED)["type"] != "error"
        )

    def ask(self, body: Body, *expected: Error) -> Body:
        """Send any request, and return the response.

        An error response with one of the `expected` codes is returned instead of raised.
        """
        (answer,) = self.pipeline([body])
        if answer.get("type") == "error" and answer.get("code") not in expected:
            kind = RefusedError if answer.get("code") in DEFINITE else LostError
            raise kind(f"{self.address}: {answer.get('text')}")
        return answer

    def pipeline(self, bodies: Iterable[Body], window: int = 1000) -> Iterator[Body]:
        """Send requests with up to `window` in flight, and yield the responses as they arrive.

        Error responses are yielded too. A response's `in_reply_to` is the index of its request,
        starting at 0. Requests that are in flight together may take effect in any order.
        """
        self._connect()
        lines = (
            json.dumps({**body, "msg_id": n}).encode() + b"\n" for n, body in enumerate(bodies)
        )
        n_open = 0
        try:
            while True:
                if n_open <= window // 2 and (more := list(islice(lines, window - n_open))):
                    n_open += len(more)
                    self._socket.sendall(b"".join(more))
                if not n_open:
                    return
                answer = self._answer()
                n_open -= 1
                yield answer
        except OSError as failure:
            raise LostError(f"{self.address}: {failure.strerror or failure}") from None
        finally:
            if n_open:
                self.close()

    def _answer(self) -> Body:
        if not (line := self._file.readline(_ANSWER_MAX)):
            raise ConnectionError("the node closed the connection")
        try:
            answer = json.loads(line)
        except (ValueError, RecursionError):
            answer = None
        if not isinstance(answer, dict) or "type" not in answer:
            raise ConnectionError(f"not a spanproof node: the server sent {line[:40]!r}")
        if "in_reply_to" not in answer:  # it has closed the connection
            self.close()
        return answer

    def _connect(self) -> None:
        if self._file is None:
            try:
                self._socket = socket.create_connection(self.address, self._timeout)
            except OSError as failure:
                raise RefusedError(f"{self.address}: {failure.strerror or failure}") from None
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._file = self._socket.makefile("rb")
