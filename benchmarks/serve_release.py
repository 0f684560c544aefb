"""The server on the real recordings of ../shared. Needs Linux.

    python benchmarks/run.py serve_queries serve_fetching serve_indexing serve_memory
    python benchmarks/run.py serve_queries --spans 4000 --repeats 1   # small

The first two parts also ask the server of release 68f2152b, which must give the same answers. The
manual does not show those ratios. SPANPROOF_RELEASE may name the release's program. Otherwise it
is built from this repository into a temporary environment, which needs a package index.
Sizes grow with --spans, as in serve.py.
"""

from __future__ import annotations

import atexit
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple

from installing import ROOT
from measuring import PYTHON, Ratio, row, wait_until_idle
from real_spans import OFTEN_FAILING, RARELY_FAILING, are_missing
from senders import SPANS_PER_REQUEST, RealSpans, Spans
from shop_trace import TRACE_ID, make_trace

from serve import Load, Server, segment_bytes, start_rotel, start_spanproof

RELEASE = "68f2152b"
_SERVICES = "/api/view/services?lookback=all"
_REQUESTS_AT_ONCE = 200


@cache
def find_release() -> str:
    """The path of its program."""
    if path := os.environ.get("SPANPROOF_RELEASE"):
        return path
    folder = Path(tempfile.mkdtemp())
    atexit.register(shutil.rmtree, folder)
    run = partial(subprocess.run, stdout=sys.stderr, check=True)
    run(["git", "archive", "--prefix=source/", "-o", folder / "source.tar", RELEASE], cwd=ROOT)
    run(["tar", "-xf", "source.tar"], cwd=folder)
    run([PYTHON, "-m", "venv", "venv"], cwd=folder)
    run([folder / "venv/bin/pip", "install", "--quiet", "./source[serve]"], cwd=folder)
    return str(folder / "venv/bin/spanproof")


class Pair(NamedTuple):
    """Two servers that get the same requests."""

    ours: Server
    release: Server

    def send(self, requests: Iterable[bytes]) -> None:
        remaining = iter(requests)
        while some := list(islice(remaining, _REQUESTS_AT_ONCE)):
            for server in self:
                server.send("HTTP", some)

    def send_in_order(self, requests: Iterable[bytes]) -> None:
        """One at a time, since the order of arrival decides that of Jaeger's answers."""
        for request in requests:
            self.send([request])

    def finish(self, n_spans: int) -> None:
        for server in self:
            server.finish(n_spans, allow_unchecked=True)

    def fill(self, spans: Spans, n_spans: int) -> None:
        self.send(spans.make_requests(n_spans - spans.n_spans))
        self.finish(spans.n_spans)


@contextmanager
def start_pair(segment_size: object, *options: str) -> Iterator[Pair]:
    start, release = partial(start_spanproof, segment_size, *options), find_release()
    with start() as ours, start(release=release) as theirs:
        yield Pair(ours, theirs)


class Race:
    """The same question to both servers in turns, with the last answer of each."""

    def __init__(self, pair: Pair, ask: Callable[[Server], Any]) -> None:
        self._pair, self._ask = pair, ask
        self.answers: list[Any] = [None, None]
        self._first_seconds: dict[int, float] = {}

    def run(self, repeats: int, spans: Spans | None = None) -> Race:
        """With `spans`, both get a request before each round, so that no cache has the answer."""

        def ask_ours() -> float:
            if spans:
                self._pair.send(spans.make_requests(1))
            return self._measure(0)

        self._ratio = Ratio(ask_ours, partial(self._measure, 1), repeats)
        return self

    def _measure(self, side: int) -> float:
        begun = time.perf_counter()
        self.answers[side] = self._ask(self._pair[side])
        seconds = time.perf_counter() - begun
        self._first_seconds.setdefault(side, seconds)
        return seconds

    def print_row(self, work: str, goal: str) -> None:
        r = self._ratio
        row(
            work,
            f"{r.piece:.3f} s; baseline {r.baseline:.3f} s; "
            f"the first time {self._first_seconds[0]:.3f} s",
            f"{r.of(lambda a, b: b / a)} × as fast as release {RELEASE}",
            goal,
        )


def _search_errors(service: str, server: Server) -> list[dict]:
    """All steps of the search."""
    path = f"/api/view/search?service={service}&status=error"
    steps = [server.get(path)]
    while (cursor := steps[-1]["cursor"]) is not None:
        steps.append(server.get(f"{path}&cursor={cursor}"))
    return steps


def _count_matches(ours: list[dict], theirs: list[dict]) -> int:
    """Asserts that both found the same, as far as their samples show it."""
    if all(len(step["hits"]) == step["n_matches"] for step in ours + theirs):
        a, b = ({h["trace_id"] for step in side for h in step["hits"]} for side in (ours, theirs))
        assert a == b, a ^ b
        return len(a)
    n_ours, n_theirs = (sum(step["n_matches"] for step in side) for side in (ours, theirs))
    assert abs(n_ours - n_theirs) <= 0.02 * n_theirs, (n_ours, n_theirs)  # two steps may share one
    return n_ours


def serve_queries(n_spans: int, repeats: int) -> None:
    if are_missing():
        return
    n_all = 50 * n_spans
    with start_pair(segment_bytes(n_spans), "--no-check") as pair:
        pair.fill(spans := RealSpans(n_all), n_all)
        for service, how in ((OFTEN_FAILING, "often"), (RARELY_FAILING, "rarely")):
            race = Race(pair, partial(_search_errors, service)).run(repeats, spans)
            race.print_row(
                f"`serve`: search {n_all:,} spans to the end for the errors of a service that "
                f"{how} fails ({_count_matches(*race.answers):,} traces)",
                "≥ 20; 1 s",
            )
        race = Race(pair, lambda server: server.get(_SERVICES)).run(repeats, spans)
    ours, theirs = race.answers
    assert not ours["is_estimate"], ours["notes"]
    assert {OFTEN_FAILING, RARELY_FAILING} <= {each["service"] for each in ours["services"]}
    sample = "; the release takes a sample" if theirs["is_estimate"] else ""
    race.print_row(f"`serve`: services and endpoints of all {n_all:,} spans{sample}", "1 s")


def serve_fetching(n_spans: int, repeats: int) -> None:
    if are_missing():
        return
    n_wanted = 48_500 * n_spans // 200_000
    spans, limit = RealSpans(n_wanted), 10**6
    requests = list(spans.make_requests(n_wanted))
    searches = f"/api/traces?limit={limit}", f"/api/v3/traces?query.search_depth={limit}"
    _fetch(requests, spans.n_spans, "as a search", searches, repeats)
    requests = make_trace(n_wanted, RealSpans(2 * n_wanted))
    lookups = f"/api/traces/{TRACE_ID}", f"/api/v3/traces/{TRACE_ID}"
    _fetch(requests, n_wanted, "as one trace", lookups, repeats)


def _fetch(requests: list[bytes], n_spans: int, how: str, paths: tuple, repeats: int) -> None:
    with start_pair("64M", "--no-check") as pair:
        pair.send_in_order(requests)
        pair.finish(n_spans)
        for api, path in zip(("older API", "API v3"), paths, strict=True):
            race = Race(pair, partial(Server.download, path=path)).run(repeats)
            ours, theirs = map(json.loads, race.answers)
            for name, answer in (("the work tree", ours), ("the release", theirs)):
                n_fetched = _count_fetched(answer)
                assert n_fetched == n_spans, f"{name} gave {n_fetched} of {n_spans} spans: {path}"
            assert ours == theirs, f"the answers differ: {path}"
            race.print_row(f"`serve`: fetch {n_spans:,} spans by Jaeger's {api}, {how}", "≥ 3")


def _count_fetched(answer: dict) -> int:
    if "data" in answer:
        return sum(len(trace["spans"]) for trace in answer["data"])
    groups = answer["result"]["resourceSpans"]
    return sum(len(scope["spans"]) for group in groups for scope in group["scopeSpans"])


def serve_indexing(n_spans: int, repeats: int) -> None:
    if are_missing():
        return
    ours = partial(start_spanproof, segment_bytes(n_spans), "--no-check")
    load = Load(n_spans, RealSpans(5 * n_spans))
    r = Ratio(*(partial(load.measure_cpu, each, "HTTP") for each in (ours, start_rotel)), repeats)
    rates = [load.n_spans / seconds / 1e3 for seconds in (r.piece, r.baseline)]
    row(
        f"`serve`, {load.n_spans:,} spans of real recordings by HTTP, {SPANS_PER_REQUEST} a "
        "request: acknowledged, sealed and indexed",
        f"{rates[0]:,.0f} k spans a CPU second; baseline {rates[1]:,.0f} k",
        f"{r.of(lambda a, b: b / a)} × rotel, discarding",
        "> 1",
    )


def _measure_memory(server: Server) -> int:
    """Its bytes after the searches and the list of services."""
    for service in (OFTEN_FAILING, RARELY_FAILING):
        _search_errors(service, server)
    server.get(_SERVICES)
    wait_until_idle(server.process.pid)
    return server.read_usage()[1]


def serve_memory(n_spans: int, _repeats: int) -> None:
    if are_missing():
        return
    n_tenth, n_all = 5 * n_spans, 50 * n_spans
    spans, sizes = RealSpans(n_all), []
    with start_spanproof(segment_bytes(n_spans)) as server:
        for n_stored in (n_tenth, n_all):
            requests = spans.make_requests(n_stored - spans.n_spans)
            while some := list(islice(requests, _REQUESTS_AT_ONCE)):
                server.send("HTTP", some)
            server.finish(spans.n_spans, allow_unchecked=True)
            sizes.append(_measure_memory(server))
    early, late = sizes
    row(
        f"`serve`: memory after storing, checking and searching {n_all:,} real spans",
        f"{late / 1e6:,.0f} MB; baseline {early / 1e6:,.0f} MB",
        f"{late / early:.2f} × after {n_tenth:,}",
        "≤ 1.2",
    )


PARTS = {
    "serve_queries": serve_queries,
    "serve_fetching": serve_fetching,
    "serve_indexing": serve_indexing,
    "serve_memory": serve_memory,
}
