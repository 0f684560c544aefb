"""A flame graph of critical paths as SVG: callers above what they call, width is time.

Decides layout and colours. Self-contained: no script, no font, no link; readable on light
and dark pages, titles as tooltips. Frames too narrow to see are left out and counted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len, set_cell_size

from spanproof.drawing.svg import document
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import escaped, printable
from spanproof.topics.speed.critical.report import CriticalPathReport, Frames, Name
from spanproof.topics.speed.critical.text import name, share, too_many_contexts

WIDTH_PX: Final = 1200
ROW_PX: Final = 22
FRAMES_MAX: Final = 4000
ROWS_MAX: Final = 100
_WIDTH_MIN_PX: Final = 0.5
_CHARACTER_PX: Final = 7.3  # the widest of the usual monospaced fonts
_HEAD_PX: Final = 34
_MARGIN_PX: Final = 10
_LEGEND_PX: Final = 20
_SERVICES_MAX: Final = 40  # in the legend
_COLOURS: Final = 9  # for the services with the most time; one grey for the rest
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.dim{opacity:.65}.head{font-weight:600;font-size:14px}
rect{fill:var(--c);fill-opacity:.42;stroke:#fff;stroke-width:.6}
.c0{--c:#0072b2}.c1{--c:#e69f00}.c2{--c:#009e73}.c3{--c:#cc79a7}.c4{--c:#56b4e9}
.c5{--c:#999933}.c6{--c:#7b5cc4}.c7{--c:#8c6d4f}.c8{--c:#d55e00}.c9,.all{--c:#8a929e}
.wait rect{fill-opacity:.12;stroke:var(--c);stroke-dasharray:3 2}
@media(prefers-color-scheme:dark){svg{background:#14181d;color:#e6eaef}
rect{fill-opacity:.5;stroke:#14181d}}"""


class Frame(NamedTuple):
    """A calling context: its row, where it begins and how wide it is, in time."""

    operation: Name
    depth: int
    at_ns: int
    total_ns: int  # including its calls
    own_ns: int


def svg(report: CriticalPathReport) -> str:
    """The flame graph. O(contexts · log contexts)."""
    report = report.labelled or report
    if "by_context" in report.omitted:
        raise too_many_contexts()
    whole = max(report.total_ns, 1)
    boxes, left_out = lay_out(report.frames, whole, _WIDTH_MIN_PX / WIDTH_PX, FRAMES_MAX, ROWS_MAX)
    services = list(dict.fromkeys(name_[0] for name_ in _by_time(report)))
    colour = {service: f"c{min(i, _COLOURS)}" for i, service in enumerate(services)}
    n_rows = max((box.depth for box in boxes), default=-1) + 2
    legend = list(_legend(services, colour, _HEAD_PX + n_rows * ROW_PX + _LEGEND_PX))
    last = _HEAD_PX + n_rows * ROW_PX + len(legend) * _LEGEND_PX + _MARGIN_PX
    height = last + (_LEGEND_PX if left_out else 0)
    width = WIDTH_PX + 2 * _MARGIN_PX
    body = [_frame("all", _all(report), 0, 0, whole, whole)]
    for box in boxes:
        words = name(box.operation), describe(box, whole)
        place = (box.depth + 1, box.at_ns, box.total_ns)
        body.append(_frame(colour[box.operation[0]], words, *place, whole))
    if waits := report.in_flight_ns:
        told = (
            "in flight, from the start of a sender to the start of its receiver\n"
            f"{duration(waits)}, {share(waits, whole)}"
        )
        place = (1, whole - waits, waits)
        body.append(_frame("all wait", ("in flight", told), *place, whole))
    if left_out:
        told = f"{plural(left_out, 'frame')} too narrow or too deep to draw"
        body.append(f'<text class="dim" x="{_MARGIN_PX}" y="{height - _MARGIN_PX}">{told}</text>')
    head = f"critical path of {plural(report.n_paths, 'trace')}: {duration(report.total_ns)}"
    return document(
        width,
        height,
        head,
        _STYLE,
        f'<text class="head" x="{_MARGIN_PX}" y="22">{escaped(head)}</text>',
        *body,
        *legend,
    )


def _by_time(report: CriticalPathReport) -> Iterator[Name]:
    """Operations, the most time first; then those that only call."""
    for row in report.by_operation:
        yield row.operation
    yield from report.frames.operation


def _all(report: CriticalPathReport) -> tuple[str, str]:
    n = report.n_paths
    told = f"{f'all {n:,} traces' if n > 1 else 'the trace'}, {duration(report.total_ns)}"
    return told, told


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


def _frame(style: str, told: tuple[str, str], row: int, at: int, total: int, whole: int) -> str:
    x = _MARGIN_PX + WIDTH_PX * at / whole
    width = WIDTH_PX * total / whole
    y = _HEAD_PX + row * ROW_PX
    label, title = told
    room = int((width - 8) / _CHARACTER_PX)
    shown = ""
    if room >= 3:
        text = _fitted(label, room)
        shown = f'<text x="{x + 4:.2f}" y="{y + 15}">{escaped(text)}</text>'
    return (
        f'<g class="{style}"><title>{escaped(title)}</title>'
        f'<rect x="{x:.2f}" y="{y}" width="{width:.2f}" height="{ROW_PX - 1}"/>{shown}</g>'
    )


def _fitted(label: str, room: int) -> str:
    """The label; else what stands behind the service, whose colour tells it; else its start."""
    if cell_len(label) > room:
        label = label.partition(" · ")[2] or label
    if cell_len(label) <= room:
        return label
    return set_cell_size(label, room - 1).rstrip() + "…"


def _legend(services: list[str], colour: dict[str, str], y: int) -> Iterator[str]:
    """Services with their colours, as many lines as they need."""
    line, x = "", float(_MARGIN_PX)
    for service in services[:_SERVICES_MAX]:
        text = printable(service, 40) or "(no service)"
        width = 28 + cell_len(text) * _CHARACTER_PX
        if line and x + width > WIDTH_PX + _MARGIN_PX:
            yield line
            line, x, y = "", float(_MARGIN_PX), y + _LEGEND_PX
        line += (
            f'<g class="{colour[service]}"><rect x="{x:.1f}" y="{y - 10}" width="12" height="12"/>'
            f'<text x="{x + 17:.1f}" y="{y}">{escaped(text)}</text></g>'
        )
        x += width
    if line:
        yield line
