"""What the probe of `spanproof dev` adds to Node requests of 21 queries, on PostgreSQL.

python benchmarks/run.py node_probe

It needs `npm install --prefix tests/probe/node`, and runs the Node on the PATH. The baseline of the
first rows is the official instrumentation of http, Express and pg, with its batch processor and
OTLP exporter. No figure includes the process that receives the spans.
"""

from __future__ import annotations

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from typing import Any

from measuring import Ratio, missing, row
from tests.support import databases
from tests.support.dev_runs import get
from tests.support.node_runs import APPS, NodeSpool, copy_programs, send, serve_registry
from tests.support.ports import reserve_port

N_WARMING, N_TURNS, N_REQUESTS = 20, 20, 5
SERVER = """
const [way, endpoint] = process.argv.slice(2);
let provider;
if (endpoint) {
  const load = (name) => require(`@opentelemetry/${name}`);
  const { BatchSpanProcessor, NodeTracerProvider } = load("sdk-trace-node");
  const exporter = new (load("exporter-trace-otlp-proto").OTLPTraceExporter)({ url: endpoint });
  provider = new NodeTracerProvider({ spanProcessors: [new BatchSpanProcessor(exporter)] });
  provider.register();
  new (load("instrumentation-http").HttpInstrumentation)();
  new (load("instrumentation-express").ExpressInstrumentation)();
  new (load("instrumentation-pg").PgInstrumentation)();
}
const login = { host: process.env.DATABASE_FOLDER, user: "test", database: "postgres" };
const pool = new (require("pg").Pool)(login);
import("kysely").then(({ Kysely, PostgresDialect }) => {
  const types = new Kysely({ dialect: new PostgresDialect({ pool }) }).selectFrom("pg_type");
  const app = require("express")();
  app.get("/shelves/:shelf", async (_, response) => {
    for (const { oid } of (await pool.query("SELECT oid FROM pg_type LIMIT 20")).rows) {
      if (way === "pg") await pool.query("SELECT typname FROM pg_type WHERE oid = $1", [oid]);
      else await types.select("typname").where("oid", "=", oid).execute();
    }
    response.send("20 found");
  });
  app.get("/time", async (_, response) => {
    await provider?.forceFlush();
    response.json((process.cpuUsage().user + process.cpuUsage().system) / 1e6);
  });
  const server = app.listen(0, "127.0.0.1", () => console.log(server.address().port));
});
"""


class _Discarding(BaseHTTPRequestHandler):
    n_queries = 0

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while "Content-Length" not in self.headers and (size := int(self.rfile.readline(), 16)):
            body += self.rfile.read(size + 2)
        _Discarding.n_queries += body.count(b"pg_type")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_words: object) -> None:
        pass


def node_probe(_n_spans: int, repeats: int) -> None:
    if missing(APPS / "node_modules"):
        return
    with ExitStack() as stack:
        database = stack.enter_context(contextmanager(databases.postgres_folder.__wrapped__)())
        registry = stack.enter_context(serve_registry())
        spools = []
        for _ in range(2):  # Next.js allows one server in a folder
            project, variables = stack.enter_context(copy_programs("newest"))
            (project / "spool").mkdir()
            variables |= registry | {"DATABASE_FOLDER": database}
            spools.append(NodeSpool(project / "spool", project, variables))
        for way in ("pg", "Kysely"):
            _compare_with_official(spools[0], way, repeats)
        probed, plain = (
            stack.enter_context(_run_next(s, is_probed=s is spools[0])) for s in spools
        )
        r = Ratio(probed, plain, 4 * repeats)
        assert _take_queries(spools[0]) >= 21 * N_REQUESTS * len(r.pairs)
        row(
            "a page of 21 queries by Drizzle under `next dev`, with the probe",
            f"{r.piece * 1e3:.0f} ms; baseline {r.baseline * 1e3:.0f} ms",
            f"{r.of(lambda a, b: a / b)} × without it",
            "≤ 1.3",
        )


def _take_queries(spool: NodeSpool) -> int:
    """How many have been written with a line since the last time."""
    files = [*spool.folder.iterdir()]
    n_queries = sum(file.read_bytes().count(b"code.line.number") for file in files)
    for file in files:
        file.unlink()
    return n_queries


def _time_pages(port: int, n_requests: int = N_REQUESTS) -> float:
    start = time.perf_counter()
    for _ in range(n_requests):
        assert b"20 found" in send(port, "/shelves/1")[1]
    return (time.perf_counter() - start) / n_requests


def _compare_with_official(spool: NodeSpool, way: str, repeats: int) -> None:
    (spool.project / "timed.cjs").write_text(SERVER)
    _Discarding.n_queries = 0
    kinds: list[dict[str, Any]] = [{"is_probed": False}, {}, {"is_probed": False}]
    with ThreadingHTTPServer(("127.0.0.1", 0), _Discarding) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        endpoint = f"http://127.0.0.1:{server.server_port}/v1/traces"
        chance = Random(0)
        rounds = [_time_servers(spool, way, endpoint, kinds, chance) for _ in range(repeats + 1)]
        server.shutdown()
    n_queries = 21 * N_REQUESTS * N_TURNS * len(rounds)
    assert min(_take_queries(spool), _Discarding.n_queries) >= n_queries
    r = _compare(rounds)
    row(
        f"processor time that the probe adds to an Express request of 21 queries by {way}",
        f"{r.piece * 1e3:.2f} ms; baseline {r.baseline * 1e3:.2f} ms; "
        f"{sorted(rounds)[len(rounds) // 2][0] * 1e3:.2f} ms",
        f"{r.of(lambda a, b: a / b)} × the official instrumentation",
        "≤ 1",
    )


def _compare(rounds: list[list[float]]) -> Ratio:
    """Of what the probe and the official packages add. `Ratio` drops its first pair."""
    own, usual = (iter([one[kind] - one[0] for one in rounds]) for kind in (1, 2))
    return Ratio(own.__next__, usual.__next__, len(rounds) - 1)


def _time_servers(
    spool: NodeSpool, way: str, endpoint: str, kinds: list[dict[str, Any]], chance: Random
) -> list[float]:
    """Processor seconds for a request: alone, with the probe, and with the official packages.

    The order is random, since two copies of one probe differ by their places in a fixed one.
    """
    with ExitStack() as stack:
        ports = {}  # by the number of the kind
        for n in chance.sample(range(len(kinds)), len(kinds)):
            words = "node", "timed.cjs", way, ("", "", endpoint)[n]
            ports[n] = stack.enter_context(spool.serve(*words, **kinds[n]))[1]
        for port in ports.values():
            _time_pages(port, N_WARMING)
        starts = {n: float(send(port, "/time")[1]) for n, port in ports.items()}
        for _ in range(N_TURNS):
            for port in chance.sample([*ports.values()], len(ports)):
                _time_pages(port)
        seconds = {n: float(send(port, "/time")[1]) - starts[n] for n, port in ports.items()}
        return [seconds[n] / (N_TURNS * N_REQUESTS) for n in sorted(seconds)]


@contextmanager
def _run_next(spool: NodeSpool, *, is_probed: bool) -> Iterator[Callable[[], float]]:
    """A function that returns the seconds which a page takes."""
    port = reserve_port()
    with subprocess.Popen(
        ["next", "dev", "-H", "127.0.0.1", "-p", str(port)],
        cwd=spool.project / "next",
        env=spool.make_environment(is_probed=is_probed),
        stdout=subprocess.DEVNULL,
        process_group=0,
    ) as server:
        try:
            get(server, port, "/shelves/1")
            _time_pages(port, N_WARMING)
            yield lambda: _time_pages(port)
        finally:
            os.killpg(server.pid, signal.SIGKILL)


PARTS = {"node_probe": node_probe}
