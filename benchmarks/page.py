"""The page of `spanproof serve` in Chromium: on a large store, and beside Jaeger's. Needs Linux.

    python benchmarks/run.py page
    python benchmarks/run.py page --spans 10000 --repeats 1   # small

The store has 50 times --spans, and the trace a quarter of it. Each visit has a new browser context
with empty caches, and is timed from navigation to paint. The first visit to each view is
stated separately, since it imports code and fills the server's caches. The servers are otherwise
idle. Chromium draws without a GPU, at 60 frames a second at most, so 16.7 ms is the best frame.
"""

from __future__ import annotations

import statistics
from collections.abc import Callable
from functools import partial
from operator import itemgetter, truediv
from typing import Any, NamedTuple

import jaeger
from browsing import Scroll, scroll, visit
from measuring import Ratio, missing_program, row
from senders import HOST, Shop
from shop_spans import FAULTY
from shop_trace import TRACE_ID, make_trace
from tests.support.browser import CHROMIUM, running_browser

from serve import CHECKING, Server, fill, segment_bytes, start_spanproof

_HIT = "[aria-label=traces] [role=cell]"
_SEARCHED = f"main:has(progress[hidden]) {_HIT}"
_GRAPH = "main:not([aria-busy]) [aria-label=operations] [role=cell]"
# By address: what is waited for, its selector, and the goal.
_VIEWS = {
    "": [("the first screen, with findings", "article.finding", "1 s")],
    "#/services": [("the services of the last 15 minutes", _GRAPH, "")],
    "#/services?lookback=all": [("the services of all time, from a sample", _GRAPH, "")],
    "#/search?service=cart&status=error": [
        ("a search for one service's errors, first hits", _HIT, ""),
        ("a search for one service's errors, to the end", _SEARCHED, ""),
    ],
}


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


def _measure_store(browser, n_spans: int, repeats: int) -> None:
    def measure(server: Server, shop: Shop, path: str) -> list[float]:
        if path.startswith("#/services"):  # new spans void the cached summary, as on a live server
            server.send("HTTP", shop.make_requests(1))
        selectors = [selector for _work, selector, _goal in _VIEWS[path]]
        with visit(browser, _locate(server, path), *selectors) as (_tab, seconds):
            return seconds

    start, n_all = partial(start_spanproof, segment_bytes(n_spans), *CHECKING), 50 * n_spans
    with start() as one, start() as other:
        small, large = (one, Shop(FAULTY)), (other, Shop(FAULTY))
        fill(*small, n_spans)
        fill(*large, n_all)
        for path, steps in _VIEWS.items():
            visits = Visits(partial(measure, *large, path), partial(measure, *small, path), repeats)
            for index, (what, _selector, goal) in enumerate(steps):
                work = f"the page, {n_all:,} spans stored and checked: {what}"
                visits.print_seconds(index, work, f"with {n_spans:,}", goal)


def _measure_trace(browser, n_spans: int, repeats: int) -> None:
    # (pixels a frame, frames): a fast wheel, then the scroll bar dragged over most of the trace.
    motions = [(100, min(300, n_spans // 50)), (n_spans * 2 // 5, 50)]

    def measure(server: Server, viewer: Viewer) -> dict:
        with visit(browser, _locate(server, viewer.path), viewer.bar) as (tab, (seconds,)):
            height_px = tab.eval_on_selector(viewer.scroller, "list => list.scrollHeight")
            row_px = tab.eval_on_selector(viewer.row, "row => row.offsetHeight")
            assert height_px >= n_spans * row_px, "not all spans are listed"
            scrolls = {each: scroll(tab, viewer.scroller, viewer.row, *each) for each in motions}
        return {"opening": seconds, **scrolls}

    requests = make_trace(n_spans)
    with start_spanproof("64M", *CHECKING) as ours, jaeger.start_jaeger(n_spans) as theirs:
        ours.send("HTTP", requests)
        jaeger.send_spans(theirs, requests)
        for server in (ours, theirs):
            server.finish(n_spans)
        visits = Visits(partial(measure, ours, _OURS), partial(measure, theirs, _JAEGERS), repeats)
        for server in (ours, theirs):  # only now, since asking would warm them up
            (trace,) = server.get(f"/api/traces/{TRACE_ID}")["data"]
            assert len({span["spanID"] for span in trace["spans"]}) == n_spans, "spans were lost"
    work = f"the page, a trace of {n_spans:,} spans"
    visits.print_seconds("opening", f"{work}: open it with all rows listed", "Jaeger", "2 s")
    for motion in motions:
        visits.print_frames(motion, f"{work}, scrolled by {motion[0]:,} pixels a frame")


def page(n_spans: int, repeats: int) -> None:
    if missing_program(CHROMIUM or "chromium", "install it with your system's package manager"):
        return
    has_jaeger = not missing_program(jaeger.PROGRAM, jaeger.ADVICE)
    with running_browser() as browser:
        _measure_store(browser, n_spans, repeats)
        if has_jaeger:
            _measure_trace(browser, n_spans // 4, repeats)


PARTS = {"page": page}
