"""The page of `spanproof serve` in Chromium: each view of a large store, and a large trace.

    python benchmarks/run.py page
    python benchmarks/run.py page --spans 10000 --repeats 1   # small

It needs Linux. The store has 50 times --spans, with the log records and metrics of their time. The
trace has a quarter of --spans, and is also opened in Jaeger.

Each visit has a new browser context with empty caches, and is timed from navigation to paint. New
telemetry arrives before each visit to the store, so that no server can repeat its last answer. The
first visit is stated separately, since it may import code and fill caches. The servers are
otherwise idle. Chromium draws without a GPU, at 60 frames a second at most: 16.7 ms is the best.
"""

from __future__ import annotations

import http.client
import statistics
from collections.abc import Callable
from contextlib import closing
from functools import partial
from operator import itemgetter, truediv
from typing import Any, NamedTuple
from urllib.parse import urlencode

import jaeger
from browsing import Scroll, Transfer, measure_transfer, scroll, visit
from measuring import Ratio, missing_program, row
from senders import HOST, TIMEOUT_S, Shop
from shop_signals import ShopSignals
from shop_spans import FAULTY
from shop_trace import TRACE_ID, make_trace
from tests.support.browser import CHROMIUM, running_browser

from serve import CHECKING, Server, segment_bytes, start_spanproof

_GOAL = "1 s"
_REQUEST = "[aria-label=requests] [role=cell]"
_SEARCH = "a search for one service's errors"
_BUSIEST = urlencode({"service": "catalogue", "operation": "GET /products/<name>"})
# By address: what is waited for, its selector, and the goal.
_VIEWS = {
    "#/findings": [("the findings", ".finding-row", _GOAL)],
    "#/requests": [("the newest requests", _REQUEST, _GOAL)],
    "#/requests?q=service%3Dcart+status%3Derror": [
        (f"{_SEARCH}, first hits", _REQUEST, _GOAL),
        (f"{_SEARCH}, to the end", f"main:has(progress[hidden]) {_REQUEST}", ""),
    ],
    "#/endpoints": [("the endpoints", "[aria-label='entry points'] [role=cell]", _GOAL)],
    f"#/endpoint?{_BUSIEST}": [("the busiest endpoint over time", ".lines svg", _GOAL)],
    "#/logs": [("the newest log records", ".log-row", _GOAL)],
    "#/metrics": [("the metrics, with a chart", ".lines svg", _GOAL)],
    "#/services": [("the graph of the services", ".graph svg", _GOAL)],
    "#/status": [("the status", ".figures b", _GOAL)],
}
_SPANS_AT_ONCE = 50_000
_VISITS_MAX = 3  # repeats of each view, so that the whole takes about ten minutes
_SCROLLS_MAX = 2  # likewise, since Jaeger takes most of a minute for each


class Viewer(NamedTuple):
    """The address of the trace with all of its rows, and selectors."""

    path: str
    bar: str
    scroller: str
    row: str


_OURS = Viewer(f"#/trace?id={TRACE_ID}&repeats=list", ".tree .bar", ".tree", ".tree .row")
_JAEGERS = Viewer(f"trace/{TRACE_ID}", ".SpanBar--bar", "html", ".VirtualizedTraceView--row")


class Visits:
    """Visits to two servers in turns, each of which gives several figures."""

    def __init__(self, piece: Callable[[], Any], baseline: Callable[[], Any], n: int) -> None:
        self._sides = list(zip(*((piece(), baseline()) for _ in range(n + 1)), strict=True))

    def _compare(self, read: Callable[[Any], float]) -> Ratio:
        """Without the first visits, which `Ratio` takes as its warm-up."""
        piece, baseline = (partial(next, map(read, side)) for side in self._sides)
        return Ratio(piece, baseline, len(self._sides[0]) - 1)

    def print_seconds(self, key: Any, work: str, baseline: str, goal: str) -> None:
        r = self._compare(itemgetter(key))
        ours, theirs = (side[0][key] for side in self._sides)
        row(
            work,
            f"{r.piece:.2f} s; baseline {r.baseline:.2f} s; "
            f"first visit {ours:.2f} s; baseline's {theirs:.2f} s",
            f"{r.of(truediv)} × {baseline}",
            goal,
        )

    def print_frames(self, key: Any, work: str) -> None:
        r = self._compare(lambda figures: statistics.mean(figures[key].frames_ms))
        ours, theirs = ([figures[key] for figures in side[1:]] for side in self._sides)
        busy = self._compare(lambda figures: figures[key].busy_ms)
        row(
            f"{work}: median / 95th percentile / worst frame",
            f"{_describe_frames(ours)}; baseline {_describe_frames(theirs)}; "
            f"main thread {busy.piece:.1f} ms a frame; baseline's {busy.baseline:.1f} ms",
            f"{r.of(truediv)} × Jaeger's mean frame",
            "",
        )


def _describe_frames(scrolls: list[Scroll]) -> str:
    frames_ms = [frame for each in scrolls for frame in each.frames_ms]
    p95 = statistics.quantiles(frames_ms, n=20, method="inclusive")[-1]
    return f"{statistics.median(frames_ms):,.0f} / {p95:,.0f} / {max(frames_ms):,.0f} ms"


def _locate(server: Server, path: str) -> str:
    return f"http://{HOST}:{server.ports['HTTP']}/{path}"


class LiveShop:
    """The faulty shop, which sends all three signals to a server."""

    def __init__(self, server: Server) -> None:
        self.server, self._spans, self._signals = server, Shop(FAULTY), ShopSignals(FAULTY)

    def send(self, n_spans: int) -> None:
        """Whole rounds, with at least that many spans."""
        self.server.send("HTTP", self._spans.make_requests(n_spans))
        port, headers = self.server.ports["HTTP"], {"Content-Type": "application/x-protobuf"}
        with closing(http.client.HTTPConnection(HOST, port, TIMEOUT_S)) as connection:
            for signal, request in self._signals.make_requests(len(self._spans.trace_ids)):
                connection.request("POST", f"/v1/{signal}", request, headers)
                response = connection.getresponse()
                assert (response.status, response.read()) == (200, b""), signal

    def fill(self, n_spans: int) -> None:
        """Until the server has checked that many."""
        while (n_left := n_spans - self._spans.n_spans) > 0:
            self.send(min(n_left, _SPANS_AT_ONCE))
        self.server.finish(self._spans.n_spans)


def _print_transfer(work: str, transfer: Transfer) -> None:
    row(
        f"{work}: bytes sent to the browser",
        f"{transfer.sent / 1e3:,.0f} kB; baseline {transfer.unpacked / 1e3:,.0f} kB",
        f"{transfer.sent / transfer.unpacked:.2f} × without compression",
        "< 1",
    )


def _measure_store(browser, n_spans: int, repeats: int) -> None:
    def measure(shop: LiveShop, path: str) -> list[float]:
        shop.send(1)
        selectors = [selector for _work, selector, _goal in _VIEWS[path]]
        with visit(browser, _locate(shop.server, path), *selectors) as (_tab, seconds):
            return seconds

    start, n_all = partial(start_spanproof, segment_bytes(n_spans), *CHECKING), 50 * n_spans
    work = f"the page, {n_all:,} spans stored and checked"
    with start() as one, start() as other:
        small, large = LiveShop(one), LiveShop(other)
        small.fill(n_spans)
        large.fill(n_all)
        for path, steps in _VIEWS.items():
            visits = Visits(partial(measure, large, path), partial(measure, small, path), repeats)
            for index, (what, _selector, goal) in enumerate(steps):
                visits.print_seconds(index, f"{work}: {what}", f"with {n_spans:,}", goal)
        with visit(browser, _locate(other, "#/findings"), ".finding-row") as (tab, _seconds):
            _print_transfer(f"{work}: the findings, with the page's files", measure_transfer(tab))


def _open_trace(browser, server: Server, viewer: Viewer, n_spans: int, motions=()) -> dict:
    """A motion is (pixels a frame, frames)."""
    with visit(browser, _locate(server, viewer.path), viewer.bar) as (tab, (seconds,)):
        height_px = tab.eval_on_selector(viewer.scroller, "list => list.scrollHeight")
        row_px = tab.eval_on_selector(viewer.row, "row => row.offsetHeight")
        if viewer is _JAEGERS:  # it estimates the height of rows that it has not drawn
            row_px -= 1
        assert height_px >= n_spans * row_px, f"not all spans are listed in {height_px} pixels"
        figures = {"opening": seconds, "transfer": measure_transfer(tab)}
        return figures | {one: scroll(tab, viewer.scroller, viewer.row, *one) for one in motions}


def _compare_with_jaeger(browser, n_spans: int, repeats: int) -> None:
    # A fast wheel, then the scroll bar dragged over much of the trace.
    motions = [(100, min(300, n_spans // 50)), (n_spans * 2 // 5, 25)]
    requests = make_trace(n_spans)
    with start_spanproof("64M", *CHECKING) as ours, jaeger.start_jaeger(n_spans) as theirs:
        ours.send("HTTP", requests)
        jaeger.send_spans(theirs, requests)
        for server in (ours, theirs):
            server.finish(n_spans)
        visits = Visits(
            partial(_open_trace, browser, ours, _OURS, n_spans, motions),
            partial(_open_trace, browser, theirs, _JAEGERS, n_spans, motions),
            min(repeats, _SCROLLS_MAX),
        )
        transfer = _open_trace(browser, ours, _OURS, n_spans)["transfer"]
        for server in (ours, theirs):  # only now, since asking would warm them up
            (trace,) = server.get(f"/api/traces/{TRACE_ID}")["data"]
            assert len({span["spanID"] for span in trace["spans"]}) == n_spans, "spans were lost"
    work = f"the page, a trace of {n_spans:,} spans"
    _print_transfer(f"{work}, with the page's files", transfer)
    visits.print_seconds("opening", f"{work}: open it with all rows listed", "Jaeger", "2 s")
    for motion in motions:
        visits.print_frames(motion, f"{work}, scrolled by {motion[0]:,} pixels a frame")


def page(n_spans: int, repeats: int) -> None:
    if missing_program(CHROMIUM or "chromium", "install it with your system's package manager"):
        return
    has_jaeger = not missing_program(jaeger.PROGRAM, jaeger.ADVICE)
    with running_browser() as browser:
        _measure_store(browser, n_spans, min(repeats, _VISITS_MAX))
        if has_jaeger:
            _compare_with_jaeger(browser, n_spans // 4, repeats)


PARTS = {"page": page}
