"""What our extension adds to OpenTelemetry's Java agent, on examples/spring with 15 rows a table.

    python benchmarks/run.py java_extension

It needs Linux, a JDK and Maven. The JVMs use only the quick compiler, as under `spring-boot:run`.
Two run side by side, and take turns every 20 requests, since a machine's speed can change within a
second. Their processor time is that of all threads, with the export. A start is that of `dev` until
the first answer, beside one of `dev` with the agent alone in the command.
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from measuring import PYTHON, Ratio, missing_program, row
from tests.support.paths import ROOT
from tests.support.ports import reserve_port

from spanproof.serve.dev.cache import locate_cache
from spanproof.serve.dev.java import compiling, fetching
from spanproof.serve.dev.java.launching import Jars, add_agent
from spanproof.serve.dev.java.sources import find_roots

N_REQUESTS, N_IN_TURN, N_WARMING = 600, 20, 1500
FEWER_ROWS = "".join(f"delete from {one} where id > 15;\n" for one in ("review", "book", "author"))
OFF = {"OTEL_INSTRUMENTATION_SPANPROOF_ENABLED": "false"}
QUIET = {f"OTEL_RESOURCE_PROVIDERS_{cloud}_ENABLED": "false" for cloud in ("AWS", "AZURE", "GCP")}
APPLICATION = "-XX:TieredStopAtLevel=1", "-jar", "target/library.jar"


class _Counting(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    n_loads = 0

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        _Counting.n_loads += body.count(b"spanproof.orm.relation")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_words: object) -> None:
        pass


def java_extension(_n_spans: int, repeats: int) -> None:
    if missing_program("mvn", "install Maven and a JDK"):
        return
    with tempfile.TemporaryDirectory() as folder:
        project = Path(shutil.copytree(ROOT / "examples/spring", Path(folder, "library")))
        (project / "src/main/resources/data.sql").write_text(FEWER_ROWS)
        subprocess.run(["mvn", "-B", "-q", "package"], cwd=project, check=True)
        cache = locate_cache("java")
        agent = fetching.fetch_agent(["mvn"], project, cache)
        built = compiling.build_starter(cache), compiling.build_extension(cache, agent)
        compare_requests(project, Jars(cache, find_roots(project), agent, *built), repeats)
        compare_starts(project, agent, repeats)


def compare_requests(project: Path, jars: Jars, repeats: int) -> None:
    with ExitStack() as stack:
        server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), _Counting))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stack.callback(server.shutdown)
        variables = add_agent(os.environ, jars) | {
            "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{server.server_port}",
            "OTEL_BSP_SCHEDULE_DELAY": "500",
            "SPANPROOF_SPOOL": str(project / "target"),
        }
        both = [
            stack.enter_context(_run(["java", *APPLICATION], project, variables | more))
            for more in ({}, OFF)
        ]
        for path, work in (("/authors", "lazy collections"), ("/reviews", "eager objects")):
            for _process, port in both:
                _ask(port, path, N_WARMING)
            r = _pair([_time_requests(both, path) for _ in range(repeats + 1)])
            assert _Counting.n_loads >= 15 * N_REQUESTS * len(r.pairs), "the extension did not run"
            _Counting.n_loads = 0
            row(
                f"processor time of a Spring request of 16 queries for {work}, with the extension",
                f"{r.piece * 1e3:.2f} ms; baseline {r.baseline * 1e3:.2f} ms",
                f"{r.of(lambda a, b: a / b)} × the agent alone",
                "≤ 1.2",
            )


def compare_starts(project: Path, agent: Path, repeats: int) -> None:
    def time_start(options: list[str], variables: Mapping[str, str]) -> float:
        words = [PYTHON, "-m", "spanproof", "dev", "--", "java", *options, *APPLICATION]
        begun = time.perf_counter()
        with _run(words, project, {**os.environ, **variables}):
            return time.perf_counter() - begun

    kinds = ([], [f"-javaagent:{agent}"]), ({}, OFF | QUIET)
    with ThreadPoolExecutor(2) as pool:
        r = _pair([[*pool.map(time_start, *kinds)] for _ in range(repeats + 1)])
    added = sorted(a - b for a, b in r.pairs)[len(r.pairs) // 2]
    row(
        "start of that application under `dev`, until its first answer",
        f"{r.piece:.1f} s; baseline {r.baseline:.1f} s; {added:+.2f} s",
        f"{r.of(lambda a, b: a / b)} × the agent alone",
        "< 1 s more",
    )


@contextmanager
def _run(
    words: list[str], project: Path, variables: Mapping[str, str]
) -> Iterator[tuple[int, int]]:
    """Yield its process id and its port, once it answers."""
    port, quiet = reserve_port(), subprocess.DEVNULL
    with subprocess.Popen(
        words,
        cwd=project,
        env={**variables, "PORT": str(port)},
        stdout=quiet,
        stderr=quiet,
        process_group=0,
    ) as process:
        try:
            while not _answers(port):
                assert process.poll() is None, "the application did not start"
                time.sleep(0.05)
            yield process.pid, port
        finally:
            process.send_signal(signal.SIGTERM)


def _answers(port: int) -> bool:
    with suppress(ConnectionError):
        _ask(port, "/authors", 1)
        return True
    return False


def _ask(port: int, path: str, n_requests: int) -> None:
    connection = HTTPConnection("127.0.0.1", port, timeout=120)
    for _ in range(n_requests):
        connection.request("GET", path)
        assert connection.getresponse().read().count(b",") == 14
    connection.close()


def _time_requests(both: list[tuple[int, int]], path: str) -> list[float]:
    """Return the processor seconds of a request in each JVM."""
    before = [_read_seconds(pid) for pid, _port in both]
    for nth in range(N_REQUESTS // N_IN_TURN):
        for _pid, port in both[:: -1 if nth % 2 else 1]:
            _ask(port, path, N_IN_TURN)
    time.sleep(0.7)  # for the export of the last spans
    return [(_read_seconds(pid) - s) / N_REQUESTS for (pid, _), s in zip(both, before, strict=True)]


def _read_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def _pair(rounds: list[list[float]]) -> Ratio:
    """`Ratio` drops the first round."""
    own, alone = (iter(column).__next__ for column in zip(*rounds, strict=True))
    return Ratio(own, alone, len(rounds) - 1)


PARTS = {"java_extension": java_extension}
