"""Clients that repeat a request as OTLP tells them to. Each attempt is a unit of its own."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import dataclass

import aiohttp
import grpc
from tests.collector import units

N_ATTEMPTS = 3
_PAUSE_S = 0.05
_GRPC_ANSWERS = {
    grpc.StatusCode.UNAVAILABLE: "refused",
    grpc.StatusCode.DEADLINE_EXCEEDED: "given up",
    grpc.StatusCode.CANCELLED: "given up",  # the Collector saw the deadline first
}
_HTTP_ANSWERS = {200: "acknowledged", 429: "refused", 503: "refused"}


@dataclass
class Attempt:
    """Its answer is "acknowledged", "refused", "rejected" (for good), "given up" or "open"."""

    number: int
    request: int
    name: str
    answer: str = "open"


@asynccontextmanager
async def connect_grpc(port):
    options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
    async with grpc.aio.insecure_channel(f"127.0.0.1:{port}", options) as channel:
        await channel.channel_ready()
        call = channel.unary_unary(f"/{units.SERVICE}/Export")

        async def export(body, deadline_s):
            try:
                await call(body, timeout=deadline_s)
            except grpc.aio.AioRpcError as error:
                return _GRPC_ANSWERS.get(error.code(), "rejected")
            return "acknowledged"

        yield export


@asynccontextmanager
async def connect_http(port):
    headers = {"Content-Type": "application/x-protobuf"}
    async with aiohttp.ClientSession(f"http://127.0.0.1:{port}", headers=headers) as session:

        async def export(body, deadline_s):
            timeout = aiohttp.ClientTimeout(total=deadline_s)
            try:
                async with session.post("/v1/traces", data=body, timeout=timeout) as response:
                    return _HTTP_ANSWERS.get(response.status, "rejected")
            except TimeoutError:
                return "given up"
            except aiohttp.ClientConnectionError:
                return "refused"

        yield export


CONNECTIONS = {"grpc": connect_grpc, "http": connect_http}


class Clients:
    """One for each request, so that none waits for another."""

    def __init__(self, export, deadline_s=None):
        self._export, self._deadline_s = export, deadline_s
        self.attempts, self._tasks = [], []

    def start(self, name=units.WANTED, n_bytes=0, trace=None):
        """Return the task that sends one more request."""
        self._tasks.append(asyncio.create_task(self._send(len(self._tasks), name, n_bytes, trace)))
        return self._tasks[-1]

    async def _send(self, request, name, n_bytes, trace):
        for _ in range(N_ATTEMPTS):
            attempt = Attempt(len(self.attempts) + 1, request, name)
            self.attempts.append(attempt)
            body = units.encode(attempt.number, name, n_bytes, trace)
            attempt.answer = await self._export(body, self._deadline_s)
            if attempt.answer in ("acknowledged", "rejected"):
                return
            await asyncio.sleep(_PAUSE_S)

    async def finish(self):
        await asyncio.gather(*self._tasks)

    async def cancel(self, answer):
        """End the open calls with this answer, and repeat nothing."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks = []
        for attempt in self.attempts:
            if attempt.answer == "open":
                attempt.answer = answer
