"""The experiment on one slide: every request of every store, and what became of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from spanproof.experiments.cap import report
from spanproof.experiments.cap.measures import Fate, Measured
from spanproof.experiments.cap.pipeline import Pipeline
from spanproof.experiments.cap.schedule import END_NS, SIDES, START_NS, WINDOW_NS, WINDOWS
from spanproof.experiments.slides import (
    BAND,
    GREEN,
    INK,
    MARGIN,
    ORANGE,
    PURPLE,
    RED,
    RULE,
    SOFT,
    WIDTH,
    box,
    dot,
    line,
    slide,
    text,
)  # fmt: skip

_LEFT, _RIGHT, _TOP, _ROW, _LANE = 320, 900, 140, 58, 21
_COLUMNS: Final = {"answered": 955, "linearizable": 1065, "latency": 1185}
_PALE, _GREY = "#8fc3e3", "#7d8794"
_TITLES: Final = {
    "raft": "Raft",
    "quorum": "Quorum, write-back",
    "quorum-no-write-back": "Quorum",
    "lww": "Last writer wins",
    "crdt": "CRDT",
}


def svg(result: report.Result) -> str:
    bottom, third = _TOP + _ROW * len(result.stores), (_RIGHT - _LEFT) / len(WINDOWS)
    marks = [box(_LEFT + third - 4, _TOP - 34, third, bottom - _TOP + 30, BAND, 6)]
    for nth, window in enumerate(WINDOWS):
        marks.append(text(_LEFT + third * nth, _TOP - 13, window, 15, bold=window == "partition"))
    for (name, x), more in zip(
        _COLUMNS.items(), ("in the partition", "", "when healthy"), strict=True
    ):
        marks += [
            text(x, _TOP - (28 if more else 13), name, 14, bold=True, anchor="middle"),
            text(x, _TOP - 12, more, 12, SOFT, anchor="middle"),
        ]
    for nth, each in enumerate(result.stores):
        marks += _row(each, _TOP + _ROW * nth)
    keys: dict[str, Callable[[float], str]] = {
        "answered": lambda x: box(x, bottom + 6, 14, 14, _PALE),
        "no answer": lambda x: box(x, bottom + 11, 14, 3, _GREY),
        "stale read (taller is older)": lambda x: box(x + 4, bottom + 6, 5, 14, ORANGE),
        "lost acknowledged write": lambda x: dot(x + 7, bottom + 13, 4, INK),
    }
    x = _LEFT
    for name, key in keys.items():
        marks += [key(x), text(x + 20, bottom + 18, name, 13, SOFT)]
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
        _PALE: {f"M{x(f)} {floor}v-{full}": 0 for f in fates if f.latency_ns is not None},
        ORANGE: {
            f"M{x(f)} {floor}v-{full * f.stale_ns // WINDOW_NS + 1}": 0 for f in fates if f.behind
        },
        _GREY: {f"M{x(f)} {middle + 1}v-2": 0 for f in fates if f.latency_ns is None},
    }
    for colour, paths in ticks.items():
        yield f'<path d="{"".join(paths)}" stroke="{colour}" stroke-width="2"/>' if paths else ""
    for fate in fates:
        yield dot(x(fate), middle, 5, "#fff") + dot(x(fate), middle, 3.5, INK) if fate.lost else ""


def _row(each: Measured, y: float) -> Iterator[str]:
    store = each.store
    sizes = f"R = {store.r}, W = {store.w}" if store.name.startswith("quorum") else ""
    kind = store.promise if store.promise != "neither" else ""
    yield line(RULE, 1, (MARGIN, y - 4), (WIDTH - MARGIN, y - 4))
    yield text(MARGIN, y + 21, _TITLES[store.name], 16, bold=True)
    yield text(MARGIN, y + 41, " · ".join(filter(None, (kind, sizes))), 13, SOFT)
    for lane, side in enumerate(SIDES):
        middle = y + 13 + lane * (_LANE + 3)
        yield text(_LEFT - 10, middle + 4, side, 12, SOFT, anchor="end")
        yield "".join(_lane([fate for fate in each.fates if fate.side == side], middle))
        window = each.window("partition", side)
        colour = GREEN if window["answered"] == window["issued"] else RED
        yield text(
            _COLUMNS["answered"],
            middle + 5,
            report.share(window),
            15,
            colour,
            bold=True,
            anchor="middle",
        )
    verdict = each.levels["linearizable"]
    sign, colour = {"holds": ("✓ yes", GREEN), "violated": ("✗ no", RED)}.get(verdict, ("?", SOFT))
    if each.was_lucky:
        sign, colour = "in this run", SOFT
    yield text(_COLUMNS["linearizable"], y + 31, sign, 17, colour, bold=True, anchor="middle")
    latency = f"{each.window('healthy')['p50_ms'] or 0:.1f} ms"
    yield text(_COLUMNS["latency"], y + 31, latency, 15, anchor="middle")


def _pipeline(pipeline: Pipeline, y: float, third: float) -> Iterator[str]:
    yield line(RULE, 1, (MARGIN, y - 4), (WIDTH - MARGIN, y - 4))
    yield text(MARGIN, y + 21, "OTLP pipeline", 16, bold=True)
    yield text(MARGIN, y + 41, "AP · spans, in real processes", 13, SOFT)
    scale = (third - 32) / pipeline.counts[-1].made
    for nth, count in enumerate(pipeline.counts):
        x = _LEFT + third * nth
        yield box(x, y + 8, scale * count.distinct, 17, _PALE)
        yield box(x + scale * count.distinct, y + 8, scale * count.kept, 17, PURPLE)
        kept = f", {count.kept} buffered" * bool(count.kept)
        yield text(x, y + 43, f"{count.distinct} arrived{kept}", 13, SOFT)
    said, colour = (
        ("✓ each span arrived once", GREEN) if pipeline.is_whole else ("✗ spans were lost", RED)
    )
    yield text(_COLUMNS["answered"] - 24, y + 23, said, 15, colour, bold=True)
