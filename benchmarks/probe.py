"""What the probe of `spanproof dev` adds to two Django requests, and to a start.

python benchmarks/run.py probe

The baseline is the official instrumentation of Django and sqlite3, with its batch processor and
OTLP exporter. Neither figure includes the process that receives the spans.
"""

from __future__ import annotations

import resource
import shutil
import signal
import subprocess
import tempfile
import threading
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from dev_delay import time_first_finding
from measuring import ENVIRONMENT, PYTHON, Ratio, missing_peer, row

from spanproof.serve.dev.environment import add_probe

ROOT = Path(__file__).parents[1]
N_TURNS, N_REQUESTS = 30, 5  # the speed of a shared machine changes within a second
REQUESTS = f"""
import sys, time
import manage
from django.test import Client

flush = int
if endpoint := "".join(sys.argv[1:]):
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.instrumentation.django import DjangoInstrumentor
    from opentelemetry.instrumentation.sqlite3 import SQLite3Instrumentor
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor

    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter(endpoint), 10**5))
    DjangoInstrumentor().instrument(tracer_provider=provider)
    SQLite3Instrumentor().instrument(tracer_provider=provider)
    flush = provider.force_flush

client = Client(SERVER_NAME="127.0.0.1")
while sys.stdin.readline():
    for _ in range({N_REQUESTS}):
        assert b"Author 20" in client.get("/books").content
    print(time.process_time(), flush=True)
flush()
"""
LARGE_REQUESTS = """
import sys, time
import manage
from django.http import HttpResponse
from django.test import Client
from django.urls import path

books = manage.Book.objects
books.bulk_create(manage.Book(title="Book", author_id=1) for _ in range(10_000 - books.count()))
manage.urlpatterns.append(path("all", lambda _request: HttpResponse(len(books.all()))))
client = Client(SERVER_NAME="127.0.0.1")
while sys.stdin.readline():
    assert client.get("/all").content == b"10000"
    print(time.process_time(), flush=True)
"""


class _Discarding(BaseHTTPRequestHandler):
    n_queries = 0

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        _Discarding.n_queries += body.count(b"db.statement") + body.count(b"db.query.text")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_words: object) -> None:
        pass


def probe(_n_spans: int, repeats: int) -> None:
    if missing_peer("opentelemetry.instrumentation.django"):
        return
    with (
        tempfile.TemporaryDirectory() as name,
        ThreadingHTTPServer(("127.0.0.1", 0), _Discarding) as server,
    ):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        folder = Path(name)
        shutil.copytree(ROOT / "examples/dev", folder, dirs_exist_ok=True)
        (folder / "spool").mkdir()
        plain = ENVIRONMENT | {"no_proxy": "*"}
        probed = add_probe(plain, [PYTHON], folder / "spool", ())

        def run(environment: dict[str, str], *words: str) -> tuple[str, float]:
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            out = subprocess.check_output([PYTHON, "-c", *words], cwd=folder, env=environment)
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            return out.decode(), after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

        endpoint = f"http://127.0.0.1:{server.server_port}/v1/traces"
        kinds = {"alone": (plain, ""), "probe": (probed, ""), "official": (plain, endpoint)}
        # Two equal processes differ by some percent, so there are many short rounds.
        rounds = [_time_requests(folder, kinds) for _ in range(3 * repeats)]
        written = b"".join(path.read_bytes() for path in (folder / "spool").iterdir())
        n_queries = 21 * N_REQUESTS * N_TURNS * len(rounds)
        assert min(written.count(b"db.query.text"), _Discarding.n_queries) >= n_queries
        r, alone = _compare(rounds), [one["alone"] for one in rounds]
        row(
            "processor time that the probe adds to a Django request of 21 queries",
            f"{r.piece * 1e3:.2f} ms; baseline {r.baseline * 1e3:.2f} ms; "
            f"{sorted(alone)[len(alone) // 2] * 1e3:.2f} ms",
            f"{r.of(lambda a, b: a / b)} × the official instrumentation",
            "< 1",
        )
        for what, program in (("an empty process", "pass"), ("Django", "import manage")):
            r = Ratio(
                lambda program=program: run(probed, program)[1],
                lambda program=program: run(plain, program)[1],
                max(repeats, 101),
            )
            # The noise of a start is larger than the difference, and only ever adds time.
            own, usual = (min(times) * 1e3 for times in zip(*r.pairs, strict=True))
            row(
                f"processor time of starting {what} with the probe, at best",
                f"{own:.0f} ms; baseline {usual:.0f} ms; {own - usual:.1f} ms",
                f"{r.of(lambda a, b: a / b)} × without it",
                "≤ 20 ms more",
            )
        server.shutdown()
        _time_large_requests(folder, {name: kinds[name] for name in ("alone", "probe")}, repeats)
        time_first_finding(folder, repeats)


def _time_large_requests(
    folder: Path, kinds: dict[str, tuple[dict[str, str], str]], repeats: int
) -> None:
    """The request does nothing with its objects, which is the worst case for the ratio."""
    rounds = [_time_requests(folder, kinds, LARGE_REQUESTS, 1) for _ in range(repeats + 1)]
    own, usual = (iter([one[name] for one in rounds]) for name in ("probe", "alone"))
    r = Ratio(own.__next__, usual.__next__, repeats)
    row(
        "processor time of a Django request that loads 10,000 objects, with the probe",
        f"{r.piece * 1e3:.1f} ms; baseline {r.baseline * 1e3:.1f} ms",
        f"{r.of(lambda a, b: a / b)} × without it",
        "≤ 1.25",
    )


def _time_requests(
    folder: Path,
    kinds: dict[str, tuple[dict[str, str], str]],
    program: str = REQUESTS,
    n_requests: int = N_REQUESTS,
) -> dict[str, float]:
    """Processor seconds for a request. Each kind has a process, and these take short turns.

    Between its turns a process is stopped, or the waking of its idle threads would count.
    """
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0, "cwd": folder}
    with ExitStack() as stack:
        processes, times = {}, {name: [] for name in kinds}
        for _ in range(N_TURNS + 4):  # the first ones warm up
            for name, (environment, endpoint) in kinds.items():
                if name not in processes:
                    words = [PYTHON, "-c", program, endpoint]
                    process = subprocess.Popen(words, env=environment, **pipes)
                    processes[name] = stack.enter_context(process)
                    stack.callback(process.send_signal, signal.SIGCONT)
                processes[name].stdin.write(b"\n")
                processes[name].send_signal(signal.SIGCONT)
                times[name].append(float(processes[name].stdout.readline()))
                processes[name].send_signal(signal.SIGSTOP)
    return {name: (own[-1] - own[3]) / (N_TURNS * n_requests) for name, own in times.items()}


def _compare(rounds: list[dict[str, float]]) -> Ratio:
    """Of what the probe and the official packages add. `Ratio` drops its first pair."""
    own, usual = (
        iter([0, *(one[name] - one["alone"] for one in rounds)]) for name in ("probe", "official")
    )
    return Ratio(own.__next__, usual.__next__, len(rounds))


PARTS = {"probe": probe}
