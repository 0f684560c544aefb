"""The differential flame graph: width is time in one period, colour is the change of own time.

A frame that vanished has no width in the second period. So the graph is drawn once with the widths
of each period, and the largest changes and vanished frames are listed as well.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Diagnosis, Frame
from spanproof.drawing.waterfall.figure import service_name
from spanproof.findings.durations import roughly
from spanproof.findings.printable import printable
from spanproof.report.why.figures import operation_name, place_name, signed
from spanproof.topics.speed.critical.flame import lay_out
from spanproof.topics.speed.critical.report import Frames

_NARROWEST: Final = 0.003
_FRAMES_MAX: Final = 600
_ROWS_MAX: Final = 40
_LISTED_MAX: Final = 5  # of the frames that changed, and again of those that vanished
# Shades begin at these shares of a mean request. A scale that ended at the largest change would
# give noise the strongest colour when nothing changed.
_SHADES: Final = (0.02, 0.1, 0.3)


class Block(NamedTuple):
    """A frame that is drawn. `left` and `width` are percentages."""

    depth: int
    left: float
    width: float
    service: str
    operation: str
    change: str  # "" if it has no colour
    style: str
    title: str


class Picture(NamedTuple):
    """The frames with the widths of one period."""

    total: str
    blocks: list[Block]
    n_levels: int
    n_left_out: int  # frames that have time in this period


class Change(NamedTuple):
    """A frame in the list below the graph."""

    name: str
    caller: str
    before: str
    during: str
    change: str
    style: str
    state: str  # "new", "gone" or ""


class Flames(NamedTuple):
    """Both pictures, the legend as (style, text), the largest changes, and what vanished."""

    before: Picture
    during: Picture
    legend: list[tuple[str, str]]
    changes: list[Change]
    gone: list[Change]
    n_gone: int
    much_gone: bool  # enough to open the first period's picture


class _Times(NamedTuple):
    """Each frame's time with its calls, and the least change of each shade."""

    before: list[int]
    during: list[int]
    shades: list[int]

    def state(self, i: int) -> str:
        if bool(self.before[i]) == bool(self.during[i]):
            return ""
        return "gone" if self.before[i] else "new"

    def style(self, change: int) -> str:
        shade = sum(abs(change) >= least for least in self.shades)
        return f"{'more' if change > 0 else 'less'}{shade}" if shade else "same"


def flames(diagnosis: Diagnosis) -> Flames | None:
    """The graph, or None if no frame has any time."""
    frames = diagnosis.frames
    before = [max(frame.own_before_ns, 0) for frame in frames]
    during = [max(frame.own_during_ns, 0) for frame in frames]
    longer = max(sum(before), sum(during))
    if not longer:
        return None
    shades = [max(round(share * longer), 1) for share in _SHADES]
    times = _Times(_with_calls(frames, before), _with_calls(frames, during), shades)
    changes = [*(-least for least in shades[::-1]), 0, *shades]
    legend = [(times.style(ns), signed(ns) if ns else "about the same") for ns in changes]
    gone = [i for i in range(len(frames)) if times.state(i) == "gone"]
    coloured = [i for i, frame in enumerate(frames) if times.style(_change(frame)) != "same"]
    return Flames(
        _picture(diagnosis, before, times),
        _picture(diagnosis, during, times),
        legend,
        _largest(frames, times, coloured),
        _largest(frames, times, gone),
        len(gone),
        sum(before[i] for i in gone) >= shades[0],
    )


def _with_calls(frames: Sequence[Frame], own: list[int]) -> list[int]:
    totals = list(own)
    for i in reversed(range(len(frames))):
        if frames[i].caller >= 0:
            totals[frames[i].caller] += totals[i]
    return totals


def _change(frame: Frame) -> int:
    return frame.own_during_ns - frame.own_before_ns


def _picture(diagnosis: Diagnosis, own: list[int], times: _Times) -> Picture:
    frames, whole = diagnosis.frames, sum(own)
    if not whole:
        return Picture(roughly(0), [], 0, 0)
    # `lay_out` returns names, not indexes, so each frame is named by its index.
    names = [(str(i), "") for i in range(len(frames))]
    tree = Frames(caller=[frame.caller for frame in frames], operation=names, own_ns=own)
    blocks = []
    for placed in lay_out(tree, whole, _NARROWEST, _FRAMES_MAX, _ROWS_MAX)[0]:
        i = int(placed.operation[0])
        style = times.style(_change(frames[i]))
        blocks.append(
            Block(
                depth=placed.depth,
                left=round(100 * placed.at_ns / whole, 3),
                width=round(100 * placed.total_ns / whole, 3),
                service=service_name(frames[i].service),
                operation=operation_name(frames[i].operation),
                change="" if style == "same" else signed(_change(frames[i])),
                style=f"{style} {times.state(i)}".strip(),
                title=_title(diagnosis, i, times),
            )
        )
    n_levels = max((block.depth + 1 for block in blocks), default=0)
    n_timed = sum(total > 0 for total in _with_calls(frames, own))
    return Picture(roughly(whole), blocks, n_levels, n_timed - len(blocks))


def _title(diagnosis: Diagnosis, i: int, times: _Times) -> str:
    frame, state = diagnosis.frames[i], times.state(i)
    lines = [place_name(frame.service, frame.operation) + (f" ({state})" if state else "")]
    for period, own, total in (
        (diagnosis.before, frame.own_before_ns, times.before[i]),
        (diagnosis.during, frame.own_during_ns, times.during[i]),
    ):
        name = printable(period.name)
        lines.append(f"{name}: {roughly(own)} own time, {roughly(total)} with its calls")
    return "\n".join([*lines, f"change of own time: {signed(_change(frame))}"])


def _largest(frames: Sequence[Frame], times: _Times, among: list[int]) -> list[Change]:
    found = []
    for i in sorted(among, key=lambda i: -abs(_change(frames[i])))[:_LISTED_MAX]:
        frame = frames[i]
        caller = frames[frame.caller] if frame.caller >= 0 else None
        found.append(
            Change(
                name=place_name(frame.service, frame.operation),
                caller=place_name(caller.service, caller.operation) if caller else "",
                before=roughly(frame.own_before_ns),
                during=roughly(frame.own_during_ns),
                change=signed(_change(frame)),
                style=times.style(_change(frame)),
                state=times.state(i),
            )
        )
    return found
