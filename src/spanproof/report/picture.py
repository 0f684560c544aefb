"""A file, a table or an order → the space-time diagram of one of its traces, as a picture."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from spanproof.drawing.spacetime.diagram import SPANS_MAX, SpaceTimes
from spanproof.drawing.spacetime.picture import Picture
from spanproof.drawing.spacetime.svg import WIDTH_PX
from spanproof.findings.durations import unread
from spanproof.order import Order
from spanproof.recording.files import Paths
from spanproof.report.page import along
from spanproof.report.run import judged, one_trace
from spanproof.table import Table
from spanproof.topics.speed.critical import Until, critical_rows


def draw(
    source: Paths | Table | Order,
    trace_id: str = "",
    *,
    axis: str | None = None,
    spans_max: int = SPANS_MAX,
    critical_path: Until | None = "root",
    width: int = WIDTH_PX,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> Picture:
    """Draw a trace as a space-time diagram, its violations marked: `spanproof draw`.

    The source is a file, a table or an order; `trace_id` may be the first digits of an id.
    Without it, the trace with the worst findings is drawn, else the first. `axis` is "time"
    or "logical" (None: time, where there is any), `critical_path` says to what end ("root",
    "last") or None. At most `spans_max` spans are drawn, those that findings name and those
    on the critical path among them; the picture says what it leaves out. A notebook shows it
    as SVG, `print` as text. Raises as `check`, UsageError where no trace fits.
    """
    drawer, findings = judged(
        source, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    chosen, mine = one_trace(drawer, findings, trace_id)
    identity = drawer.order.identity
    path = critical_rows(identity, chosen, until=critical_path) if critical_path else []
    diagram = SpaceTimes(drawer.order, drawer.lines).draw(
        *drawer.rows(chosen), mine, axis=axis, spans_max=spans_max, path=along(path)
    )
    if drawer.n_unread:
        diagram = replace(diagram, left_out=(*diagram.left_out, unread(drawer.n_unread)))
    return Picture(diagram=diagram, n_traces=identity.n_traces, width=width)
