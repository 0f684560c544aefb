"""The experiment on one slide: every request of every store, and what became of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from spanproof.drawing.charts.shapes import box, circle, element, line
from spanproof.experiments.cap import report
from spanproof.experiments.cap.measures import Fate, Measured
from spanproof.experiments.cap.pipeline import Pipeline
from spanproof.experiments.cap.schedule import END_NS, SIDES, START_NS, WINDOW_NS, WINDOWS
from spanproof.experiments.slides import MARGIN, WIDTH, slide, text

_LEFT, _RIGHT, _TOP, _ROW, _LANE = 320, 900, 140, 58, 21
_COLUMNS: Final = {"answered": 955, "linearizable": 1065, "latency": 1185}
_TITLES: Final = {
    "raft": "Raft",
    "quorum": "Quorum, write-back",
    "quorum-no-write-back": "Quorum",
    "lww": "Last writer wins",
    "crdt": "CRDT",
}


def svg(result: report.Result) -> str:
    bottom, third = _TOP + _ROW * len(result.stores), (_RIGHT - _LEFT) / len(WINDOWS)
    marks = [box(_LEFT + third - 4, _TOP - 34, third, bottom - _TOP + 30, "fill-band", 6)]
    for nth, window in enumerate(WINDOWS):
        style = "bold" if window == "partition" else ""
        marks.append(text(_LEFT + third * nth, _TOP - 13, window, 15, style=style))
    for (name, x), more in zip(
        _COLUMNS.items(), ("in the partition", "", "when healthy"), strict=True
    ):
        marks += [
            text(x, _TOP - (28 if more else 13), name, 14, style="bold mid"),
            text(x, _TOP - 12, more, 12, "soft", "mid"),
        ]
    for nth, each in enumerate(result.stores):
        marks += _row(each, _TOP + _ROW * nth)
    keys: dict[str, Callable[[float], str]] = {
        "answered": lambda x: box(x, bottom + 6, 14, 14, "fill-c0-soft", 0),
        "no answer": lambda x: box(x, bottom + 11, 14, 3, "fill-c8", 0),
        "stale read (taller is older)": lambda x: box(x + 4, bottom + 6, 5, 14, "fill-c1", 0),
        "lost acknowledged write": lambda x: circle(x + 7, bottom + 13, 4, "fill-ink"),
    }
    x = _LEFT
    for name, key in keys.items():
        marks += [key(x), text(x + 20, bottom + 18, name, 13, "soft")]
        x += 50 + 7 * len(name)
    if result.pipeline:
        marks += _pipeline(result.pipeline, bottom + 44, third)
    height = bottom + (124 if result.pipeline else 44)
    return slide(height, f"CAP: {result.headline}", result.setting, *marks)


def _lane(fates: list[Fate], middle: float) -> Iterator[str]:
    def x(fate: Fate) -> int:
        return _LEFT + (_RIGHT - _LEFT) * (fate.at - START_NS) // (END_NS - START_NS)

    full, floor = _LANE - 2, middle + (_LANE - 2) / 2
    ticks = {
        "c0-soft": {f"M{x(f)} {floor}v-{full}": 0 for f in fates if f.latency_ns is not None},
        "c1": {
            f"M{x(f)} {floor}v-{full * f.stale_ns // WINDOW_NS + 1}": 0 for f in fates if f.behind
        },
        "c8": {f"M{x(f)} {middle + 1}v-2": 0 for f in fates if f.latency_ns is None},
    }
    for colour, paths in ticks.items():
        if paths:
            yield element("path", f"stroke-{colour}", d="".join(paths), stroke_width=2)
    for at in (x(fate) for fate in fates if fate.lost):
        yield circle(at, middle, 5, "fill-paper") + circle(at, middle, 3.5, "fill-ink")


def _row(each: Measured, y: float) -> Iterator[str]:
    store = each.store
    sizes = f"R = {store.r}, W = {store.w}" if store.name.startswith("quorum") else ""
    kind = store.promise if store.promise != "neither" else ""
    yield line(MARGIN, y - 4, WIDTH - MARGIN, y - 4, "grid")
    yield text(MARGIN, y + 21, _TITLES[store.name], 16, style="bold")
    yield text(MARGIN, y + 41, " · ".join(filter(None, (kind, sizes))), 13, "soft")
    for lane, side in enumerate(SIDES):
        middle = y + 13 + lane * (_LANE + 3)
        yield text(_LEFT - 10, middle + 4, side, 12, "soft", "end")
        yield "".join(_lane([fate for fate in each.fates if fate.side == side], middle))
        window = each.window("partition", side)
        colour = "green" if window["answered"] == window["issued"] else "red"
        yield text(_COLUMNS["answered"], middle + 5, report.share(window), 15, colour, "bold mid")
    verdict = each.levels["linearizable"]
    sign, colour = {"holds": ("✓ yes", "green"), "violated": ("✗ no", "red")}.get(
        verdict, ("?", "soft")
    )
    if each.was_lucky:
        sign, colour = "in this run", "soft"
    yield text(_COLUMNS["linearizable"], y + 31, sign, 17, colour, "bold mid")
    latency = f"{each.window('healthy')['p50_ms'] or 0:.1f} ms"
    yield text(_COLUMNS["latency"], y + 31, latency, 15, style="mid")


def _pipeline(pipeline: Pipeline, y: float, third: float) -> Iterator[str]:
    yield line(MARGIN, y - 4, WIDTH - MARGIN, y - 4, "grid")
    yield text(MARGIN, y + 21, "OTLP pipeline", 16, style="bold")
    yield text(MARGIN, y + 41, "AP · spans, in real processes", 13, "soft")
    scale = (third - 32) / pipeline.counts[-1].made
    for nth, count in enumerate(pipeline.counts):
        x = _LEFT + third * nth
        yield box(x, y + 8, scale * count.distinct, 17, "fill-c0-soft", 0)
        yield box(x + scale * count.distinct, y + 8, scale * count.kept, 17, "fill-purple", 0)
        kept = f", {count.kept} buffered" * bool(count.kept)
        yield text(x, y + 43, f"{count.distinct} arrived{kept}", 13, "soft")
    caption, colour = (
        ("✓ each span arrived once", "green") if pipeline.is_whole else ("✗ spans were lost", "red")
    )
    yield text(_COLUMNS["answered"] - 24, y + 23, caption, 15, colour, "bold")
