"""Which spans a finding's small pictures show, and in which roles."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.findings import ROWS_MAX
from spanproof.findings.faults import NamedFinding
from spanproof.page.documents.findings import Sketch
from spanproof.page.faults import layout
from spanproof.page.faults.spans import RecordedSpans, Span, list_spans

_SKETCHES_MAX: Final = 2  # two calls show that no one offset fits both


def draw_sketches(finding: NamedFinding, recorded: RecordedSpans | None) -> list[Sketch]:
    """Of the kind that its code states. There are none if the finding names no span."""
    spans, evidence, picture = list_spans(finding, ROWS_MAX), finding.clues, finding.about.picture
    if not spans:
        return []
    if recorded and finding.positions:
        rows = recorded.find_rows(finding.positions[:ROWS_MAX]).tolist()
        spans = list(map(recorded.add_status, spans, rows))
        if picture == "path" and (path := recorded.find_path(rows[0])):
            shown = [path[0], *path[1:][1 - layout.LINES_MAX :]]
            spans = recorded.label_calls(list(map(recorded.describe, shown)), shown)
            return [layout.draw_path(spans, len(path) - len(shown))]
        if finding.about.symptom:
            spans = recorded.label_calls(spans, rows[: len(spans)])
    if picture == "lanes":
        gap_ns = evidence["gap_ns"] if evidence.get("where") == "inside" else 0
        roles = [*finding.roles, *[""] * len(spans)][: len(spans)]
        return [layout.draw_lanes(spans, roles, gap_ns, is_cut=len(spans) >= ROWS_MAX)]
    if picture == "orphans":
        n_children = evidence.get("children") or len(finding.spans)
        return [layout.draw_together(spans, n_children, str(evidence.get("parent_span_id", "")))]
    constraints = _list_constraints(finding, spans) if picture == "conflict" else ()
    drawn = list(filter(None, (layout.draw_conflict(*one) for one in constraints)))
    return drawn[:_SKETCHES_MAX] or [layout.draw_together(spans, len(finding.spans))]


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
