"""The differential flame graph: width is time in one period, colour is the change of own time.

A frame that vanished has no width in the second period. So the graph is drawn once with the widths
of each period, and the largest changes and vanished frames are listed as well.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Diagnosis, Frame
from spanproof.drawing.names import service_name
from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import printable
from spanproof.page.documents.pictures import Flame, FlameFrame
from spanproof.page.documents.why import ComparedFlames, FrameChange
from spanproof.page.figures import (
    describe_hidden_frames,
    operation_name,
    place_name,
    signed,
)
from spanproof.topics.speed.critical.flame import lay_out
from spanproof.topics.speed.critical.report import Frames

_NARROWEST: Final = 0.003
_FRAMES_MAX: Final = 600
_ROWS_MAX: Final = 40
_LISTED_MAX: Final = 5  # of the frames that changed, and again of those that vanished
# Shades begin at these shares of a mean request. A scale that ended at the largest change would
# give noise the strongest colour when nothing changed.
_SHADES: Final = (0.02, 0.1, 0.3)


class _Times(NamedTuple):
    """Each frame's time with its calls, and the least change of each shade."""

    before: list[int]
    during: list[int]
    shades: list[int]

    def state(self, i: int) -> str:
        if bool(self.before[i]) == bool(self.during[i]):
            return ""
        return "gone" if self.before[i] else "new"

    def shade(self, change: int) -> int:
        shade = sum(abs(change) >= least for least in self.shades)
        return shade if change > 0 else -shade


def compare_flames(diagnosis: Diagnosis) -> ComparedFlames | None:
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
    legend = [(times.shade(ns), signed(ns) if ns else "about the same") for ns in changes]
    gone = [i for i in range(len(frames)) if times.state(i) == "gone"]
    coloured = [i for i, frame in enumerate(frames) if times.shade(_change(frame))]
    listed = dict.fromkeys(_choose_largest(frames, coloured) + _choose_largest(frames, gone))
    remark = f"; {plural(len(gone), 'frame')} gone since" if gone else ""
    return ComparedFlames(
        _draw(diagnosis, diagnosis.before.name, before, times, remark),
        _draw(diagnosis, diagnosis.during.name, during, times, ""),
        legend,
        [_describe_change(frames, i, times) for i in listed],
    )


def _with_calls(frames: Sequence[Frame], own: list[int]) -> list[int]:
    totals = list(own)
    for i in reversed(range(len(frames))):
        if frames[i].caller >= 0:
            totals[frames[i].caller] += totals[i]
    return totals


def _change(frame: Frame) -> int:
    return frame.own_during_ns - frame.own_before_ns


def _draw(diagnosis: Diagnosis, name: str, own: list[int], times: _Times, remark: str) -> Flame:
    frames, whole = diagnosis.frames, sum(own)
    if not whole:
        return Flame(printable(name), [], "No requests were timed in this period.")
    # `lay_out` returns names, not indexes, so each frame is named by its index.
    names = [(str(i), "") for i in range(len(frames))]
    tree = Frames(caller=[frame.caller for frame in frames], operation=names, own_ns=own)
    blocks = []
    for placed in lay_out(tree, whole, _NARROWEST, _FRAMES_MAX, _ROWS_MAX)[0]:
        i = int(placed.operation[0])
        shade = times.shade(_change(frames[i]))
        blocks.append(
            FlameFrame(
                depth=placed.depth,
                left=round(100 * placed.at_ns / whole, 3),
                width=round(100 * placed.total_ns / whole, 3),
                service=service_name(frames[i].service),
                operation=operation_name(frames[i].operation),
                change=signed(_change(frames[i])) if shade else "",
                shade=shade,
                is_in_one_period=bool(times.state(i)),
                title=_title(diagnosis, i, times),
            )
        )
    n_timed = sum(total > 0 for total in _with_calls(frames, own))
    caption = f"{printable(name)}: {roughly(whole)} on the critical path of a mean request{remark}"
    return Flame(caption, blocks, describe_hidden_frames(n_timed - len(blocks)))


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


def _choose_largest(frames: Sequence[Frame], among: list[int]) -> list[int]:
    return sorted(among, key=lambda i: -abs(_change(frames[i])))[:_LISTED_MAX]


def _describe_change(frames: Sequence[Frame], i: int, times: _Times) -> FrameChange:
    frame = frames[i]
    caller = frames[frame.caller] if frame.caller >= 0 else None
    return FrameChange(
        name=place_name(frame.service, frame.operation),
        caller=place_name(caller.service, caller.operation) if caller else "",
        state=times.state(i),
        before_ns=frame.own_before_ns,
        during_ns=frame.own_during_ns,
    )
