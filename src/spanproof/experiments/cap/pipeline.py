"""OTLP's own pipeline under a partition: a service, a link that is cut, and a receiver.

The link fails just as an answer comes back, so that the exporter must send one batch twice (OTLP
specification, "Duplicate Data"). Everything is counted in the receiver's files.
"""

from __future__ import annotations

import asyncio
import os
import sys
from collections import Counter
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.experiments.cap import parties
from spanproof.experiments.cap.schedule import WINDOWS
from spanproof.recording.tables import read
from spanproof.runtime.nodes.addresses import LOOPBACK, Address
from spanproof.runtime.nodes.proxy import Proxy
from spanproof.table import Table

BATCH: Final = 100
_N_CUT_OFF: Final = 3  # batches that are made while the link is down
_WAIT_S: Final = 60


class Count(NamedTuple):
    """At the end of a window: spans made so far; received, copies too; and distinct."""

    window: str
    made: int
    received: int
    distinct: int

    @property
    def kept(self) -> int:
        return self.made - self.distinct


class Pipeline(NamedTuple):
    """`n_read`: the spans that spanproof reads from the receiver's files, and `n_twice` of them
    that have the ids of another."""

    exporter: str
    counts: list[Count]
    n_read: int
    n_twice: int

    @property
    def is_whole(self) -> bool:
        return self.n_read == self.counts[-1].made and not self.n_twice


def pipeline(exporter: str) -> Pipeline:
    """Raises UsageError if its processes cannot run here."""
    with TemporaryDirectory(prefix="spanproof-") as folder:
        try:
            counts = asyncio.run(_Run(Path(folder)).counts(exporter))
        except (OSError, ValueError) as error:
            why = "it made no progress for a minute" if isinstance(error, TimeoutError) else error
            raise UsageError(
                f"the pipeline failed: {why}", "skip it with --pipeline none"
            ) from None
        spans = read(folder, normalise=True)
    ids = _ids(spans)
    return Pipeline(exporter, counts, len(spans), ids.total() - len(ids))


def _ids(table: Table) -> Counter[tuple[bytes, bytes]]:
    columns = (table.spans.column(name).to_pylist() for name in ("trace_id", "span_id"))
    return Counter(zip(*columns, strict=True))


class _Run:
    def __init__(self, path: Path) -> None:
        self._path, self._n_made, self._ids = path, 0, Counter[tuple[bytes, bytes]]()
        self._stack = AsyncExitStack()

    async def counts(self, exporter: str) -> list[Count]:
        async with self._stack, asyncio.timeout(_WAIT_S):
            self._receiver = await self._started("receiver", str(self._path))
            link = Proxy(Address(LOOPBACK, await _number(self._receiver)))
            url = f"http://{await link.listen()}"
            self._stack.callback(link.close)
            self._service = await self._started("service", url, exporter)
            await self._serve("healthy")
            found = [await self._arrived("healthy")]
            await link.answered.wait()
            link.set("one-way")
            await self._serve("partition")
            await self._arrived("partition")
            for _ in range(_N_CUT_OFF):
                await self._serve("partition")
            await link.refused.wait()  # the exporter has tried, and failed
            ids = _ids(read(self._path))
            found.append(Count("partition", self._n_made, ids.total(), len(ids)))
            link.set("open")
            await self._serve("healed")
            with suppress(TimeoutError):  # then spans were lost, which is a result
                async with asyncio.timeout(_WAIT_S / 2):
                    await self._arrived("healed")
            return [*found, self._count(WINDOWS[-1])]

    async def _started(self, *arguments: str) -> asyncio.subprocess.Process:
        """Its spans stay on this machine, whatever the environment says."""
        kept = {name: value for name, value in os.environ.items() if not name.startswith("OTEL_")}
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-P", "-m", parties.__name__, *arguments),
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
            env=kept | {"no_proxy": "*", "NO_PROXY": "*"},
        )
        self._stack.push_async_callback(_ended, process)
        return process

    async def _serve(self, window: str) -> None:
        assert self._service.stdin is not None
        self._service.stdin.write(f"{window} {BATCH}\n".encode())
        self._n_made += await _number(self._service)

    async def _arrived(self, window: str) -> Count:
        while len(self._ids) < self._n_made:
            self._ids += _ids(read(self._path / f"{await _number(self._receiver)}.otlp"))
        return self._count(window)

    def _count(self, window: str) -> Count:
        return Count(window, self._n_made, self._ids.total(), len(self._ids))


async def _number(process: asyncio.subprocess.Process) -> int:
    assert process.stdout is not None
    if not (line := await process.stdout.readline()):
        raise ChildProcessError(f"a process ended with status {await process.wait()}")
    return int(line)


async def _ended(process: asyncio.subprocess.Process) -> None:
    with suppress(ProcessLookupError):
        process.kill()
    await process.communicate(b"")
