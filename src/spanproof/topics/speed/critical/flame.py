"""A flame graph of critical paths as SVG: callers above what they call, width is time.

Frames too narrow to see are left out and counted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.palette import N_SERIES
from spanproof.drawing.charts.shapes import box, legend, text, titled
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.drawing.spacetime.labels import fitted
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.topics.speed.critical.report import CriticalPathReport, Frames, Name
from spanproof.topics.speed.critical.text import name, name_briefly, share, too_many_contexts

WIDTH_PX: Final = 1200
ROW_PX: Final = 22
FRAMES_MAX: Final = 4000
ROWS_MAX: Final = 100
_WIDTH_MIN_PX: Final = 0.5
_HEAD_PX: Final = 34
_MARGIN_PX: Final = 10
_LEGEND_PX: Final = 20
_SERVICES_MAX: Final = 40  # in the legend
_STYLE: Final = "rect{stroke-width:.6}.wait{fill:var(--band);stroke-dasharray:3 2}"


class Frame(NamedTuple):
    """A calling context: its row, where it begins and how wide it is, in time."""

    operation: Name
    depth: int
    at_ns: int
    total_ns: int  # including its calls
    own_ns: int


def svg(report: CriticalPathReport) -> str:
    """The flame graph. O(contexts · log contexts)."""
    if "by_context" in report.omitted:
        raise too_many_contexts()
    whole = max(report.total_ns, 1)
    frames, left_out = lay_out(report.frames, whole, _WIDTH_MIN_PX / WIDTH_PX, FRAMES_MAX, ROWS_MAX)
    services = list(dict.fromkeys(name_[0] for name_ in _by_time(report)))
    styles = {service: _style(rank) for rank, service in enumerate(services)}
    n_rows = max((frame.depth for frame in frames), default=-1) + 2
    entries = [(printable(s, 40) or "(no service)", styles[s]) for s in services[:_SERVICES_MAX]]
    keys, last = legend(entries, _MARGIN_PX, WIDTH_PX, _HEAD_PX + n_rows * ROW_PX + _LEGEND_PX)
    height = last + _MARGIN_PX + (_LEGEND_PX if left_out else 0)
    body = [_frame(_style(N_SERIES), _all(report), 0, 0, whole, whole)]
    for frame in frames:
        words = _Words(name(frame.operation), describe(frame, whole), name_briefly(frame.operation))
        place = (frame.depth + 1, frame.at_ns, frame.total_ns)
        body.append(_frame(styles[frame.operation[0]], words, *place, whole))
    if waits := report.in_flight_ns:
        caption = (
            "in flight, from the start of a sender to the start of its receiver\n"
            f"{duration(waits)}, {share(waits, whole)}"
        )
        place = (1, whole - waits, waits)
        body.append(_frame("wait stroke-c8", _Words("in flight", caption), *place, whole))
    if left_out:
        caption = f"{plural(left_out, 'frame')} too narrow or too deep to draw"
        body.append(text(_MARGIN_PX, height - _MARGIN_PX, caption, "dim"))
    head = f"critical path of {plural(report.n_paths, 'trace')}: {duration(report.total_ns)}"
    heading = text(_MARGIN_PX, 22, head, "head")
    return chart(WIDTH_PX + 2 * _MARGIN_PX, height, head, heading, *body, *keys, style=_STYLE)


def _style(rank: int) -> str:
    """The services with the most time have a colour each; the rest share the last, a grey."""
    colour = f"c{min(rank, N_SERIES - 1)}"
    return f"fill-{colour}-soft stroke-{colour}"


def _by_time(report: CriticalPathReport) -> Iterator[Name]:
    """Operations, the most time first; then those that only call."""
    for row in report.by_operation:
        yield row.operation
    yield from report.frames.operation


class _Words(NamedTuple):
    """What a frame shows: its label, its tooltip, and a label for where that one has no room."""

    label: str
    title: str
    brief: str = ""


def _all(report: CriticalPathReport) -> _Words:
    n = report.n_paths
    told = f"{f'all {n:,} traces' if n > 1 else 'the trace'}, {duration(report.total_ns)}"
    return _Words(told, told)


def _totals(frames: Frames) -> list[int]:
    """Each context's time, that of what it calls included."""
    totals = list(frames.own_ns)
    for i in range(len(totals) - 1, -1, -1):
        if frames.caller[i] >= 0:
            totals[frames.caller[i]] += totals[i]
    return totals


def lay_out(
    frames: Frames, whole_ns: int, narrowest: float, n_max: int, depth_max: int
) -> tuple[list[Frame], int]:
    """(frames from left to right, callers first; how many are left out).

    The `n_max` widest are kept, of those that have the part `narrowest` of the whole.
    """
    totals = _totals(frames)
    wide = sorted(
        (i for i, total in enumerate(totals) if total >= whole_ns * narrowest),
        key=lambda i: (-totals[i], i),
    )[:n_max]
    calls: dict[int, list[int]] = {}
    for i in sorted(wide, key=lambda i: (-totals[i], frames.operation[i], i)):
        calls.setdefault(frames.caller[i], []).append(i)

    def place_calls(caller: int, depth: int, at: int) -> list[tuple[int, Frame]]:
        placed = []
        for i in calls.get(caller, []) if depth < depth_max else ():
            placed.append((i, Frame(frames.operation[i], depth, at, totals[i], frames.own_ns[i])))
            at += totals[i]
        return placed[::-1]

    found: list[Frame] = []
    waiting = place_calls(-1, 0, 0)
    while waiting:
        number, frame = waiting.pop()
        found.append(frame)
        waiting += place_calls(number, frame.depth + 1, frame.at_ns)
    return found, len(totals) - len(found)


def describe(frame: Frame, whole_ns: int) -> str:
    """A frame's tooltip."""
    total, own = frame.total_ns, frame.own_ns
    return (
        f"{name(frame.operation)}\n{duration(total)}, {share(total, whole_ns)} including its calls"
        f"\n{duration(own)}, {share(own, whole_ns)} its own"
    )


def _frame(style: str, words: _Words, row: int, at: int, total: int, whole: int) -> str:
    x = _MARGIN_PX + WIDTH_PX * at / whole
    width = WIDTH_PX * total / whole
    y = _HEAD_PX + row * ROW_PX
    label, title = words.label, words.title
    room = int((width - 8) / CHARACTER_PX)
    if cell_len(label) > room:  # the colour shows the service
        label = words.brief or label
    shown = text(x + 4, y + 14, fitted(label, room)) if room >= 3 else ""
    return titled(title, box(x, y, width, ROW_PX - 2, style, 0), shown)
