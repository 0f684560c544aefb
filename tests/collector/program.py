"""A real Collector as a process, with its configuration, log and counters in one folder."""

import asyncio
import re
import resource
import subprocess
from contextlib import contextmanager

import aiohttp
import yaml
from tests.collector.waiting import until
from tests.support.ports import reserve_port
from tests.support.server import clean_environment


class Collector:
    """Each start appends to one log. `max_file_bytes` limits the files of the next start."""

    def __init__(self, program, folder, metrics_port):
        self._program, self._metrics_port, self._process = program, metrics_port, None
        self.config, self.log = folder / "collector.yaml", folder / "collector.log"
        self.metrics, self.max_file_bytes = folder / "metrics.txt", None
        self._log_start = 0

    def configure(self, config):
        address = {"host": "127.0.0.1", "port": self._metrics_port}
        metrics = {"readers": [{"pull": {"exporter": {"prometheus": address}}}]}
        telemetry = config["service"].get("telemetry", {}) | {"metrics": metrics}
        service = config["service"] | {"telemetry": telemetry}
        self.config.write_text(yaml.safe_dump(config | {"service": service}, sort_keys=False))

    async def start(self, base=None, variables=None):
        """Its own configuration is merged over the file `base`."""
        files = [f"--config={path}" for path in (base, self.config) if path]
        environment = {name: str(value) for name, value in (variables or {}).items()}
        with self.log.open("ab") as log:
            self._log_start = log.tell()
            self._process = subprocess.Popen(  # noqa: ASYNC220 - it returns at once
                [self._program, *files],
                cwd=self.config.parent,
                env=clean_environment() | environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        if self.max_file_bytes:
            resource.prlimit(self._process.pid, resource.RLIMIT_FSIZE, (self.max_file_bytes,) * 2)
        await self.wait_for_line("Everything is ready")

    async def wait_for_line(self, words):
        await until(lambda: self._has_logged(words) or self.has_ended(), f"it logs {words!r}")
        assert self._has_logged(words), self.log.read_text()[-1000:]

    def _has_logged(self, words):
        return words.encode() in self.log.read_bytes()[self._log_start :]

    def has_ended(self):
        return self._process.poll() is not None

    async def wait_for_empty_queues(self, gauge="queue_size"):
        """Twice in a row, because data can pass from one queue to the next during a scrape."""
        sizes = re.compile(rf"^otelcol_\w+_{gauge}\{{.*\}} (\S+)$", re.MULTILINE)
        n_empty = 0
        async with aiohttp.ClientSession(f"http://127.0.0.1:{self._metrics_port}") as session:
            while n_empty < 2:
                await asyncio.sleep(0.15)
                async with session.get("/metrics") as response:
                    self.metrics.write_text(text := await response.text())
                n_empty = 0 if any(map(float, sizes.findall(text))) else n_empty + 1

    async def begin_shutdown(self):
        self._process.terminate()
        await self.wait_for_line("Starting shutdown")

    async def stop(self):
        await self.begin_shutdown()
        await until(self.has_ended, "it stops with healthy backends")
        assert self._process.returncode == 0, self.log.read_text()[-1000:]

    def kill(self):
        if self._process:
            self._process.kill()
            self._process.wait()


@contextmanager
def collector_in(folder, program):
    collector = Collector(program, folder, reserve_port())
    try:
        yield collector
    finally:
        collector.kill()
