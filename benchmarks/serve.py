"""`spanproof serve` against rotel, a collector in Rust that here discards everything. Needs Linux.

    python benchmarks/run.py serve serve_latency serve_large
    python benchmarks/run.py serve serve_latency serve_large --spans 10000 --repeats 1   # small

Every size, that of a segment too, grows with --spans; the default gives the server's own 64 MiB
and a store of 10 M spans. Processor time and memory are those of all of a server's processes, from
/proc. Time is counted from after a warm-up until all is sealed, indexed and checked. The senders
run on the same machine and are not counted, but they take their share of its cores.
"""

from __future__ import annotations

import http.client
import json
import random
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from functools import partial
from importlib.metadata import distribution
from os import sysconf
from pathlib import Path
from typing import Any, NamedTuple

from measuring import ENVIRONMENT, Ratio, row, sample_processes, wait_until_idle
from senders import HOST, SPANS_PER_REQUEST, TIMEOUT_S, Shop, Spans, send
from starting import SPANPROOF

CHECKS = "causality, structure, skew, status and requests"  # the last are three checks
CHECKING = ("--only", "causality,structure,skew,status,propagation,pattern,convention")
N_WARM_UP_SPANS = 5_000
N_LOOKUPS = 50
_POLL_S = 0.5
_UNLIMITED = "1000GB"
_SETTINGS = ("OTEL_", "ROTEL_", "SPANPROOF_TOKEN", "SPANPROOF_WEBHOOK")  # no server inherits them


class Server(NamedTuple):
    process: subprocess.Popen
    ports: dict[str, int]
    has_status: bool
    store: Path | None = None

    def send(self, protocol: str, requests, rate: float = 0) -> list[float]:
        return send(protocol, self.ports[protocol], requests, rate)

    def get(self, path: str) -> Any:
        return json.loads(self.download(path))

    def download(self, path: str) -> bytes:
        with closing(http.client.HTTPConnection(HOST, self.ports["HTTP"], TIMEOUT_S)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            assert response.status == 200, (path, response.status, response.read(500))
            return response.read()

    def read_usage(self) -> tuple[float, int]:
        """Processor seconds so far, and bytes of memory now."""
        assert self.process.poll() is None, "the server has ended"
        samples = [sample for _pid, sample in sample_processes(self.process.pid)]
        ticks, n_bytes = map(sum, zip(*samples, strict=True))
        return ticks / sysconf("SC_CLK_TCK"), n_bytes

    def finish(self, n_spans: int, *, allow_unchecked: bool = False) -> None:
        """Wait until it has done all that it does with the spans, which are all that it got."""
        while self.has_status:
            status = self.get("/api/status")
            checking = status["checking"]
            assert status["received"]["accepted"].get("traces", 0) == n_spans, status
            assert not checking or not checking["restarts"], status
            for gap in checking["unchecked"] if checking else ():
                assert allow_unchecked, status
                assert "a bug in spanproof" not in gap["reason"], status
            if not checking or checking["spans_checked"] >= n_spans:
                break
            time.sleep(_POLL_S)
        deadline = time.monotonic() + TIMEOUT_S
        while self.store and (left := _list_unfinished(self.store)):
            assert time.monotonic() < deadline, f"not sealed, or not indexed: {left}"
            time.sleep(_POLL_S)
        wait_until_idle(self.process.pid)


def _list_unfinished(store: Path) -> list[str]:
    """The logs other than the open one, and the segments that have no file in `index/` yet."""
    logs = sorted(path.name for path in store.glob("*.log"))[:-1]
    segments = store.glob("*.segment")
    return logs + [s.name for s in segments if not (store / "index" / f"{s.stem}.index").exists()]


def find_ports(*names: str) -> dict[str, int]:
    """A free port of loopback for each name."""
    with ExitStack() as stack:
        held = {name: stack.enter_context(socket.create_server((HOST, 0))) for name in names}
        return {name: listener.getsockname()[1] for name, listener in held.items()}


def _start(
    command: Callable[[str, str], list[str]], *, has_status: bool
) -> AbstractContextManager[Server]:
    """`command` takes the addresses for HTTP and gRPC."""
    ports = find_ports("HTTP", "gRPC")
    environment = {k: v for k, v in ENVIRONMENT.items() if not k.startswith(_SETTINGS)}
    arguments = command(*(f"{HOST}:{port}" for port in ports.values()))
    return run_server(arguments, environment, ports, has_status=has_status)


@contextmanager
def run_server(
    arguments: list[str], environment: dict[str, str], ports: dict[str, int], *, has_status: bool
) -> Iterator[Server]:
    """Waits until it listens on all of the ports."""
    with (
        tempfile.TemporaryFile("w+") as output,
        subprocess.Popen(arguments, stdout=output, stderr=output, env=environment) as process,
    ):
        try:
            while not all(map(_is_listening, ports.values())):
                assert process.poll() is None, f"{arguments[0]} has ended"
                time.sleep(0.05)
            yield Server(process, ports, has_status)
        except Exception as error:
            output.seek(0)
            error.add_note(output.read())
            raise
        finally:
            process.terminate()


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def start_rotel() -> AbstractContextManager[Server]:
    agent = str(distribution("rotel").locate_file("rotel/rotel-agent"))
    return _start(
        lambda http, grpc: [
            *(agent, "start", "--exporter", "blackhole"),
            *("--otlp-http-endpoint", http, "--otlp-grpc-endpoint", grpc),
        ],
        has_status=False,
    )


@contextmanager
def start_spanproof(segment_size: object, *options: str) -> Iterator[Server]:
    def command(http: str, grpc: str) -> list[str]:
        places = ("--data", data, "--http", http, "--grpc", grpc)
        sizes = ("--max-size", _UNLIMITED, "--segment-size", str(segment_size))
        return [SPANPROOF, "serve", *places, *sizes, *options]

    with tempfile.TemporaryDirectory() as data, _start(command, has_status=True) as server:
        yield server._replace(store=Path(data))


def segment_bytes(n_spans: int) -> int:
    return (64 << 20) * n_spans // 200_000


class Load:
    """A warm-up, and requests that fill just over five segments."""

    def __init__(self, n_spans: int, spans: Spans) -> None:
        self.warm_up = list(spans.make_requests(N_WARM_UP_SPANS))
        self.n_warm_up, self.requests = spans.n_spans, []
        n_bytes, wanted = sum(map(len, self.warm_up)), 5.1 * segment_bytes(n_spans)
        while (n_left := wanted - sum(map(len, self.requests))) > 0:
            self.requests += spans.make_requests(1 + int(n_left * self.n_warm_up / n_bytes))
        self.n_spans = spans.n_spans - self.n_warm_up

    @contextmanager
    def start_warm(self, start: Callable, protocol: str) -> Iterator[Server]:
        with start() as server:
            server.send(protocol, self.warm_up)
            server.finish(self.n_warm_up)
            yield server

    def measure_cpu(self, start: Callable, protocol: str) -> float:
        with self.start_warm(start, protocol) as server:
            before, _memory = server.read_usage()
            server.send(protocol, self.requests)
            server.finish(self.n_warm_up + self.n_spans)
            return server.read_usage()[0] - before

    def measure_rate(self, start: Callable, protocol: str) -> float:
        """Requests a second, when each connection sends as soon as it has its answer."""
        with self.start_warm(start, protocol) as server:
            begun = time.perf_counter()
            server.send(protocol, self.requests)
            return len(self.requests) / (time.perf_counter() - begun)

    def measure_p99(self, start: Callable, protocol: str, rate: float) -> float:
        with self.start_warm(start, protocol) as server:
            return statistics.quantiles(server.send(protocol, self.requests, rate), n=100)[-1]


def serve(n_spans: int, repeats: int) -> None:
    load, segment = Load(n_spans, Shop()), segment_bytes(n_spans)
    for work, protocol, options, goal in (
        ("acknowledged on disk", "HTTP", (100 * segment, "--no-check"), "≥ 2"),
        ("acknowledged on disk", "gRPC", (100 * segment, "--no-check"), "≥ 1.3"),
        ("also sealed and indexed", "HTTP", (segment, "--no-check"), "≥ 1.2"),
        (f"also checked for {CHECKS}", "HTTP", (segment, *CHECKING), "≥ 0.3"),
    ):
        r = Ratio(
            partial(load.measure_cpu, partial(start_spanproof, *options), protocol),
            partial(load.measure_cpu, start_rotel, protocol),
            repeats,
        )
        ours, theirs = (load.n_spans / seconds / 1e3 for seconds in (r.piece, r.baseline))
        row(
            f"`serve`, {load.n_spans:,} spans by {protocol}, {SPANS_PER_REQUEST} a request: {work}",
            f"{ours:,.0f} k spans a CPU second; baseline {theirs:,.0f} k",
            f"{r.of(lambda a, b: b / a)} × rotel, discarding",
            goal,
        )


def serve_latency(n_spans: int, repeats: int) -> None:
    load = Load(n_spans, Shop())
    start = partial(start_spanproof, segment_bytes(n_spans), *CHECKING)
    for protocol in ("HTTP", "gRPC"):
        rate = load.measure_rate(start, protocol) / 2
        r = Ratio(
            partial(load.measure_p99, start, protocol, rate),
            partial(load.measure_p99, start_rotel, protocol, rate),
            repeats,
        )
        row(
            f"`serve` by {protocol}, sealing and checking: 99th percentile of acknowledgements at "
            "half of its highest load",
            f"{r.piece * 1e3:.1f} ms; baseline {r.baseline * 1e3:.1f} ms; "
            f"load {rate * SPANS_PER_REQUEST / 1e3:,.0f} k spans/s",
            f"{r.of(lambda a, b: a / b)} × rotel, discarding the same load",
            "",
        )


def fill(server: Server, shop: Shop, n_spans: int) -> int:
    """Send until it has that many spans. Returns its memory when it has checked them."""
    server.send("HTTP", shop.make_requests(n_spans - shop.n_spans))
    server.finish(shop.n_spans)
    return server.read_usage()[1]


def _measure_lookup(server: Server, shop: Shop, chance: random.Random) -> float:
    """The median seconds to get a trace, drawn from the whole store."""
    seconds = []
    for trace_id in chance.choices(shop.trace_ids, k=N_LOOKUPS):
        begun = time.perf_counter()
        trace = server.get(f"/api/v3/traces/{trace_id}")
        seconds.append(time.perf_counter() - begun)
        assert trace["result"]["resourceSpans"], trace_id
    return statistics.median(seconds)


def serve_large(n_spans: int, repeats: int) -> None:
    start = partial(start_spanproof, segment_bytes(n_spans), *CHECKING)
    n_tenth, n_all = 5 * n_spans, 50 * n_spans
    with ExitStack() as stack:
        small, large = ((stack.enter_context(start()), Shop()) for _ in range(2))
        fill(*small, n_spans)
        early, late = fill(*large, n_tenth), fill(*large, n_all)
        chance = random.Random(1)
        r = Ratio(
            partial(_measure_lookup, *large, chance),
            partial(_measure_lookup, *small, chance),
            repeats,
        )
    row(
        f"`serve`: a trace by its id among {n_all:,} spans",
        f"{r.piece * 1e3:.1f} ms; baseline {r.baseline * 1e3:.1f} ms",
        f"{r.of(lambda a, b: a / b)} × among {n_spans:,}",
        "≤ 1.5; 50 ms",
    )
    row(
        f"`serve`: memory after storing and checking {n_all:,} spans",
        f"{late / 1e6:,.0f} MB; baseline {early / 1e6:,.0f} MB",
        f"{late / early:.2f} × after {n_tenth:,}",
        "≤ 1.2",
    )


PARTS = {"serve": serve, "serve_latency": serve_latency, "serve_large": serve_large}
