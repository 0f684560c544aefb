"""Which spans a finding's small pictures show, and in which roles."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.findings import ROWS_MAX
from spanproof.report.model import NamedFinding
from spanproof.report.viewer.documents.findings import Sketch
from spanproof.report.viewer.faults import layout
from spanproof.report.viewer.faults.grouping import Witness
from spanproof.report.viewer.faults.spans import RecordedSpans, Span, list_spans

_SKETCHES_MAX: Final = 2  # two calls show that no one offset fits both


def draw_sketches(witness: Witness, recorded: RecordedSpans | None) -> list[Sketch]:
    """There are none if the finding names no span."""
    finding, spans = witness.named, list_spans(witness, ROWS_MAX)
    evidence = finding.clues
    if not spans:
        return []
    if recorded and witness.positions:
        rows = recorded.find_rows(witness.positions[:ROWS_MAX]).tolist()
        spans = list(map(recorded.add_status, spans, rows))
        if finding.code == "status.origin" and (path := recorded.find_path(rows[0])):
            shown = [path[0], *path[1:][1 - layout.LINES_MAX :]]
            spans = recorded.label_calls(list(map(recorded.describe, shown)), shown)
            return [layout.draw_path(spans, len(path) - len(shown))]
        if finding.about.symptom:
            spans = recorded.label_calls(spans, rows[: len(spans)])
    if finding.about.symptom or finding.code == "convention.span_kind":
        gap_ns = evidence["gap_ns"] if evidence.get("where") == "inside" else 0
        roles = _name_roles(finding)[: len(spans)]
        return [layout.draw_lanes(spans, roles, gap_ns, is_cut=len(spans) >= ROWS_MAX)]
    conflicts = (layout.draw_conflict(*one) for one in _list_constraints(finding, spans))
    if drawn := list(filter(None, conflicts)):
        return drawn[:_SKETCHES_MAX]
    if finding.code == "structure.missing_parent":
        n_children = evidence.get("children") or len(finding.spans)
        return [layout.draw_together(spans, n_children, str(evidence.get("parent_span_id", "")))]
    return [layout.draw_together(spans, len(finding.spans))]


def _list_constraints(finding: NamedFinding, spans: list[Span]) -> Iterator[tuple[str, Span, Span]]:
    """(kind, the span that must come first, the other) of what the finding rests on."""
    evidence = finding.clues
    if "early_ns" in evidence and len(spans) == 2 and "constraints" not in evidence:
        yield f"{evidence.get('edge', 'parent')}_start", spans[1], spans[0]
    for one in evidence.get("constraints") or ():
        firsts, seconds = (
            [span for span in spans if span.line.span_id == one.get(end)]
            for end in ("from_span", "to_span")
        )
        if len(firsts) == len(seconds) == 1:  # else ids do not tell the spans apart
            yield one["kind"], firsts[0], seconds[0]


def _name_roles(finding: NamedFinding) -> list[str]:
    """A word for each span, where the point of the picture is not in the times."""
    evidence, n = finding.clues, len(finding.spans)
    match finding.code:
        case "propagation.lost":
            return ["", *["new trace"] * (n - 1)]
        case "propagation.leaked":
            return ["parent", *["in its trace"] * (n - 1)]
        case "status.mismatch":
            return [f"received {evidence['client_status']}", f"sent {evidence['server_status']}"]
        case "pattern.abandoned_work":
            return [
                "caller",
                "callee",
                *("callee" if s.kind == "server" else "caller" for s in finding.spans[2:]),
            ]
        case "pattern.serial_calls":
            return ["", *(f"read {nth}" for nth in range(1, n))]
        case "convention.span_kind":
            return [span.kind.upper() for span in finding.spans]
    return [""] * n
