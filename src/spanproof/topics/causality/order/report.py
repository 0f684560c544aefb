"""The causal order of traces, as plain values, as text, as JSON and for Graphviz.

Decides words, columns and spelling. Refuses to know how the order came about.
"""

from __future__ import annotations

import json as json_text
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any, Final

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import more, table
from spanproof.findings.durations import plural, unread
from spanproof.findings.printable import CHARACTERS_MAX, label, printable

SCHEMA: Final = "spanproof.order/1"
_SHOWN: Final = 10  # spans that a line of the text names


@dataclass(frozen=True, slots=True, kw_only=True)
class TraceOrder:
    """The shape of one trace's order. None: it was not counted, for its budget was spent."""

    id: str
    points: int
    processes: int
    ordered_pairs: int | None
    concurrent_pairs: int | None
    reduction_edges: int | None
    width: int | None
    height: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Named:
    name: str  # service · operation
    span_id: str
    what: str = ""  # of a point: "start", "end", the event's name; "" for the span or an instant


@dataclass(frozen=True, slots=True, kw_only=True)
class Cone:
    """What a span's start knows of, and what may know of it; the lists are cut, counts are not."""

    span: Named
    n_before: int
    n_after: int
    n_concurrent: int
    before: tuple[Named, ...]
    after: tuple[Named, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Because:
    """An edge of the way from one point to another."""

    kind: str
    grade: str
    cause: Named
    effect: Named
    says: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Why:
    """What orders two spans; no edges where nothing does.

    `first` and `then` are the points that are ordered: the first span's end and the other's
    start if they are, else both starts. They may be the other way round than was asked.
    """

    first: Named
    then: Named
    edges: tuple[Because, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Point:
    process: int
    span: str
    what: str  # "start", "end", the event's name; "" for an instant


@dataclass(frozen=True, slots=True, kw_only=True)
class Diagram:
    processes: tuple[str, ...]
    points: tuple[Point, ...]
    edges: tuple[tuple[int, int], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderReport:
    """Traces stand by first appearance."""

    spans: int
    points: int
    edges: dict[str, int]
    left_out: dict[str, int]
    circular: int  # points on circles of causes
    traces: tuple[TraceOrder, ...]
    at_once: tuple[Named, ...] = ()  # of a single trace: points that may all have been at once
    cone: Cone | None = None
    why: Why | None = None
    diagram: Diagram | None = None


def json(report: OrderReport) -> str:
    """The report as JSON text."""
    said: dict[str, Any] = {
        "schema": SCHEMA,
        "spans": report.spans,
        "edges": report.edges,
        "left_out": report.left_out,
        "circular": report.circular,
        "traces": [asdict(trace) for trace in report.traces],
    }
    if (cone := report.cone) is not None:
        said["span"] = {
            "span_id": cone.span.span_id,
            "n_before": cone.n_before,
            "n_after": cone.n_after,
            "n_concurrent": cone.n_concurrent,
            "before": [span.span_id for span in cone.before],
            "after": [span.span_id for span in cone.after],
        }
    if (why := report.why) is not None:
        said["why"] = {
            "first": _said(why.first),
            "then": _said(why.then),
            "edges": [
                {
                    "kind": edge.kind,
                    "grade": edge.grade,
                    "from": _said(edge.cause),
                    "to": _said(edge.effect),
                }
                for edge in why.edges
            ],
        }
    return written(said)


def _said(point: Named) -> dict[str, str]:
    return {"span_id": point.span_id, "point": point.what}


def text(report: OrderReport, *, top: int = 20) -> str:
    """The report as lines: what the order is made of, then a row a trace."""
    return "\n".join(_lines(report, top)) + "\n"


def _lines(report: OrderReport, top: int) -> Iterator[str]:
    spans, traces = plural(report.spans, "span"), plural(len(report.traces), "trace")
    yield f"causal order of {traces}: {plural(report.points, 'point')} of {spans}"
    made = [f"{label(kind)} {n:,}" for kind, n in report.edges.items() if n]
    yield f"  ordered by: {', '.join(made) or 'none'}"
    if report.left_out["doubtful"]:
        doubtful = plural(report.left_out["doubtful"], "ordering")
        yield f"  left out: {doubtful} whose parent or link is ambiguous"
    if report.left_out["refuted"]:
        refuted = plural(report.left_out["refuted"], "assumed ordering")
        yield f"  left out: {refuted} that timestamps of one clock contradict"
    if report.circular:
        circular = f"{plural(report.circular, 'point')} on cycles of parents or links"
        yield f"  {circular}, which cannot be ordered; help: run spanproof check to list them"
    if report.left_out["unread"]:
        yield f"  {unread(report.left_out['unread'])}"
    if not report.traces:
        return
    yield ""
    head = ("points", "ordered pairs", "concurrent", "width", "height", "processes", "trace")
    rows = [
        (
            f"{t.points:,}",
            _counted(t.ordered_pairs),
            _share(t.concurrent_pairs, t.points),
            _counted(t.width),
            f"{t.height:,}",
            f"{t.processes:,}",
            printable(t.id) or "(no id)",
        )
        for t in report.traces[:top]
    ]
    yield from table([head, *rows])
    yield from more(len(report.traces) - top, "trace")
    if len(report.at_once) > 1:
        yield ""
        yield "unordered: these may have run at the same time"
        yield from _spans(report.at_once, len(report.at_once))
    if report.cone is not None:
        yield from _cone(report.cone)
    if report.why is not None:
        yield from _why(report.why)


def _cone(cone: Cone) -> Iterator[str]:
    yield ""
    yield f"{printable(cone.span.name)}  {printable(cone.span.span_id)}"
    for what, spans, n in (
        ("began before it, and may have caused it", cone.before, cone.n_before),
        ("began after it, and may have been caused by it", cone.after, cone.n_after),
    ):
        yield f"  {plural(n, 'span')} {what}"
        yield from ("  " + line for line in _spans(spans, n))
    yield f"  {plural(cone.n_concurrent, 'span')} began independently of it"


def _why(why: Why) -> Iterator[str]:
    yield ""
    if not why.edges:
        yield f"nothing orders {_point(why.first)} and {_point(why.then)}"
        return
    yield f"{_point(why.first)} came before {_point(why.then)}"
    for edge in why.edges:
        doubt = "" if edge.grade == "definite" else " (assumed)"
        yield f"  {printable(edge.says, 3 * CHARACTERS_MAX)}{doubt}"


def _point(point: Named) -> str:
    what = f"the {printable(point.what)} of " if point.what else ""
    return f"{what}{printable(point.name)}  {printable(point.span_id)}"


def _spans(spans: tuple[Named, ...], n: int) -> Iterator[str]:
    for span in spans[:_SHOWN]:
        what = f"{printable(span.what)} of " if span.what else ""
        yield f"  {what}{printable(span.name)}  {printable(span.span_id)}"
    if n > _SHOWN:
        yield f"  … {n - _SHOWN:,} more"


def _counted(n: int | None) -> str:
    return "not counted" if n is None else f"{n:,}"


def _share(concurrent: int | None, points: int) -> str:
    if concurrent is None:
        return "not counted"
    pairs = points * (points - 1) // 2
    return f"{100 * concurrent / pairs:.1f} %" if pairs else "0 %"


def dot(report: OrderReport) -> str:
    """The transitive reduction for Graphviz: a cluster a process, time downwards."""
    diagram = report.diagram
    assert diagram is not None
    lines = ["digraph order {", "  node [shape=box, fontname=sans, fontsize=10];"]
    for number, process in enumerate(diagram.processes):
        lines += [f"  subgraph cluster_{number} {{", f"    label={_quoted(process)};"]
        lines += [
            f"    p{i} [label={_quoted(f'{point.span} {point.what}'.strip())}];"
            for i, point in enumerate(diagram.points)
            if point.process == number
        ]
        lines.append("  }")
    lines += [f"  p{a} -> p{b};" for a, b in diagram.edges]
    return "\n".join([*lines, "}"]) + "\n"


def _quoted(text: str) -> str:
    """A DOT string; backslashes are doubled, since DOT gives some of them a meaning."""
    return json_text.dumps(printable(text).replace("\\", "\\\\"), ensure_ascii=False)
