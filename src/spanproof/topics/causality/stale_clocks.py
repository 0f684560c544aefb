"""Recorded vector clocks that have not counted what came before them."""

from __future__ import annotations

from collections.abc import Sequence

from spanproof.errors import LimitError
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.order import Order
from spanproof.order.names import Names
from spanproof.order.stale_clocks import How, Stale, stale_clocks
from spanproof.topics.causality.codes import CODES

CODE = "causality.stale_clock"


def clock_findings(
    order: Order, names: Names, limit: int | None
) -> tuple[Sequence[Finding], int, dict[str, int]]:
    """(findings in row order, how many there are, figures: none where nothing has a clock)."""
    try:
        found = stale_clocks(order.identity)
    except LimitError:
        return [], 0, {"causality.unchecked_clocks": 1}
    if found is None:
        return [], 0, {}
    figures = {
        "causality.vector_clocks": found.clocks,
        "causality.unreadable_clocks": found.unreadable,
    }
    return [_finding(names, stale) for stale in found.stale[:limit]], len(found.stale), figures


def _message(stale: Stale, event: str, missed: str) -> str:
    counts = f"the vector clock of {event} counts {plural(stale.counted, 'event')} of {stale.node}"
    match stale.how:
        case How.MISSED:
            return f"{counts}, but event {stale.number:,} came before it: {missed}"
        case How.FORGOTTEN:
            return f"{counts}, but an earlier clock of its node counted {stale.number:,}: {missed}"
        case How.REPEATED:
            number = f"event {stale.number:,} of {stale.node}"
            return f"{event} is {number} by its vector clock, but so is another event: {missed}"


def _finding(names: Names, stale: Stale) -> Finding:
    return Finding.of(
        CODES,
        CODE,
        _message(stale, names(stale.event), names(stale.missed)),
        (stale.event, stale.missed),
        {
            "node": stale.node,
            "number": stale.number,
            "counted": stale.counted,
            "event": names.id_of(stale.event),
            "missed": names.id_of(stale.missed),
        },
    )
