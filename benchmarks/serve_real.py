"""The server on the real recordings of ../shared. Needs Linux.

    python benchmarks/run.py serve_queries serve_fetching serve_indexing serve_memory
    python benchmarks/run.py serve_queries --spans 4000 --repeats 1   # small

The first two parts compare the median answer with the first, for which no file was loaded yet.
Sizes grow with --spans, as in serve.py.
"""

from __future__ import annotations

import json
import statistics
import time
from collections.abc import Callable
from functools import partial
from itertools import islice
from typing import Any, NamedTuple

from measuring import Ratio, row, wait_until_idle
from real_spans import OFTEN_FAILING, RARELY_FAILING, are_missing
from senders import SPANS_PER_REQUEST, RealSpans, Spans
from shop_trace import TRACE_ID, make_trace

from serve import Load, Server, segment_bytes, start_rotel, start_spanproof

_SERVICES = "/api/view/services?lookback=all"
_REQUESTS_AT_ONCE = 200


def _fill(server: Server, spans: Spans, n_spans: int) -> None:
    requests = spans.make_requests(n_spans - spans.n_spans)
    while some := list(islice(requests, _REQUESTS_AT_ONCE)):
        server.send("HTTP", some)
    server.finish(spans.n_spans, allow_unchecked=True)


class Timed(NamedTuple):
    answer: Any  # the last one
    first_seconds: float
    seconds: float  # the median of the later times

    def print_row(self, work: str, goal: str) -> None:
        row(
            work,
            f"{self.seconds:.3f} s; the first time {self.first_seconds:.3f} s",
            f"{self.seconds / self.first_seconds:.2f} × the first time",
            goal,
        )


def _time(
    server: Server, ask: Callable[[Server], Any], repeats: int, spans: Spans | None = None
) -> Timed:
    """With `spans`, the server gets a request before each time, so that no cache has the answer."""
    times = []
    for _ in range(repeats + 1):
        if spans:
            server.send("HTTP", list(spans.make_requests(1)))
        begun = time.perf_counter()
        answer = ask(server)
        times.append(time.perf_counter() - begun)
    return Timed(answer, times[0], statistics.median(times[1:]))


def _search_errors(service: str, server: Server) -> list[dict]:
    """All steps of the search."""
    path = f"/api/view/search?service={service}&status=error"
    steps = [server.get(path)]
    while (cursor := steps[-1]["cursor"]) is not None:
        steps.append(server.get(f"{path}&cursor={cursor}"))
    return steps


def serve_queries(n_spans: int, repeats: int) -> None:
    if are_missing():
        return
    n_all = 50 * n_spans
    with start_spanproof(segment_bytes(n_spans), "--no-check") as server:
        _fill(server, spans := RealSpans(n_all), n_all)
        for service, how in ((OFTEN_FAILING, "often"), (RARELY_FAILING, "rarely")):
            timed = _time(server, partial(_search_errors, service), repeats, spans)
            n_matches = sum(step["n_matches"] for step in timed.answer)
            timed.print_row(
                f"`serve`: search {n_all:,} spans to the end for the errors of a service that "
                f"{how} fails ({n_matches:,} traces)",
                "1 s",
            )
        timed = _time(server, partial(Server.get, path=_SERVICES), repeats, spans)
    assert not timed.answer["is_estimate"], timed.answer["notes"]
    assert {OFTEN_FAILING, RARELY_FAILING} <= {each["service"] for each in timed.answer["services"]}
    timed.print_row(f"`serve`: services and endpoints of all {n_all:,} spans", "1 s")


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
    with start_spanproof("64M", "--no-check") as server:
        server.send("HTTP", requests)
        server.finish(n_spans, allow_unchecked=True)
        for api, path in zip(("older API", "API v3"), paths, strict=True):
            timed = _time(server, partial(Server.download, path=path), repeats)
            n_fetched = _count_fetched(json.loads(timed.answer))
            assert n_fetched == n_spans, f"{path} gave {n_fetched} of {n_spans} spans"
            timed.print_row(f"`serve`: fetch {n_spans:,} spans by Jaeger's {api}, {how}", "–")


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
            _fill(server, spans, n_stored)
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
