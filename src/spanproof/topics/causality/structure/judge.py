"""Structure: is every trace a tree of spans, each with an id of its own?

Sound and complete. Holds with the counts, violated with the spans; what is merely missing
or doubtful is a warning. Source: OpenTelemetry specification, Traces.
"""

from __future__ import annotations

from collections.abc import Iterator

from spanproof.arrays import Integers
from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural, unread
from spanproof.order import Order
from spanproof.order.names import Names, covered
from spanproof.recording import Recording
from spanproof.topics.causality.structure import shapes
from spanproof.topics.causality.structure.codes import CODES
from spanproof.topics.causality.structure.repairs import repair_findings


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `structure`; at most `limit` findings each, all of them counted.

    Where input was left out, no span is called an orphan. O(spans · log spans).
    """
    order = recording.order
    names = Names(order.table)
    repairs = Judgement.of("structure", repair_findings(recording, names), limit)
    findings, counts = list(repairs.findings), repairs.counts
    lacking = "" if len(order.table) else "there are no spans"
    for code, rows, tell in _every(order, names):
        if code == "structure.missing_parent" and rows.size and recording.left_out:
            lacking = (
                f"{unread(len(recording.left_out))}, and {plural(rows.size, 'parent')} may be in "
                "what was left out"
            )
            continue
        if rows.size:
            counts[code] = int(rows.size)
        for row in rows[:limit].tolist():
            message, involved, evidence = tell(row)
            findings.append(Finding.of(CODES, code, message, involved, evidence))
    return Judgement(
        check="structure",
        findings=tuple(findings),
        counts=counts,
        covered=covered(order),
        lacking=lacking,
    )


def _every(order: Order, names: Names) -> Iterator[tuple[str, Integers, shapes.Tell]]:
    for code, shape in shapes.SHAPES.items():
        rows, tell = shape(order, names)
        yield f"structure.{code}", rows, tell
