"""`Proxy`: a TCP link that can be cut, for machines that do not allow network namespaces."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Literal

from spanproof.runtime.nodes.addresses import LOOPBACK, Address

State = Literal["open", "one-way", "cut"]


class Proxy:
    """A TCP proxy that forwards connections to `target`, and can simulate a broken link.

    Its `state` is "open", "cut" or "one-way". In the state "one-way", requests still arrive, but a
    response cuts the link.

    The asyncio event `refused` is set once a connection has been refused, and `answered` is set
    once a response has been forwarded.
    """

    def __init__(self, target: Address) -> None:
        self._target, self.refused, self.answered = target, asyncio.Event(), asyncio.Event()
        self.state: State = "open"
        self._ends: set[asyncio.StreamWriter] = set()

    async def listen(self, port: int = 0) -> Address:
        """Listen on the loopback interface, and return the address. Port 0 picks a free port."""
        self._server = await asyncio.start_server(self._pass_on, LOOPBACK, port)
        return Address(*self._server.sockets[0].getsockname()[:2])

    def set(self, state: State) -> None:
        """Change the state of the link. "cut" also aborts the existing connections."""
        self.state = state
        for end in self._ends if state == "cut" else ():
            end.transport.abort()

    def close(self) -> None:
        """Stop listening, and abort all connections."""
        self._server.close()
        self.set("cut")

    async def _pass_on(self, asking: asyncio.StreamReader, near: asyncio.StreamWriter) -> None:
        ends = {near}
        try:
            if self.state == "cut":
                self.refused.set()
                return
            answering, far = await asyncio.open_connection(*self._target)
            ends.add(far)
            self._ends |= ends
            await asyncio.gather(
                self._copy(asking, far, is_back=False), self._copy(answering, near, is_back=True)
            )
        except (OSError, asyncio.CancelledError):
            pass
        finally:
            self._ends -= ends
            for end in ends:
                end.close()

    async def _copy(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, is_back: bool
    ) -> None:
        with suppress(OSError):
            while data := await reader.read(2**16):
                if is_back and self.state == "one-way":
                    self.set("cut")
                if self.state == "cut":
                    break
                writer.write(data)
                if is_back:
                    self.answered.set()
                await writer.drain()
        writer.close()
