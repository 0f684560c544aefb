"""Spans that cause each other in a circle: times take no part in it."""

from __future__ import annotations

import numpy as np

from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.order import Relation
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.topics.causality.codes import CODES

CODE = "causality.cycle"
_SHOWN = 6  # members of a circle that the sentence names


def cycle_findings(
    recording: Recording, names: Names, limit: int | None, *, outer: bool
) -> tuple[tuple[Finding, ...], int]:
    """(findings in row order, how many knots there are): one minimal cycle for each knot.

    Only the knots among the recording's `circles` if `outer`, and else only the others.
    """
    order, positions, found = recording.order, recording.positions, []
    is_outer = recording.circles.number(positions[order.knots], in_order=True) >= 0
    chosen = np.flatnonzero(is_outer == outer).tolist()
    for knot in chosen[:limit]:
        cycle = order.cycles[knot]
        rows = tuple(step.cause for step in cycle)
        named = [names(row) for row in rows[:_SHOWN]]
        more = f" → … ({plural(len(rows), 'span')})" if len(rows) > _SHOWN else ""
        kinds = {step.relation for step in cycle}
        by = " and ".join(sorted(f"{kind.name.lower()}s" for kind in kinds))
        found.append(
            Finding.of(
                CODES,
                CODE,
                f"{by} form a cycle: {' → '.join(named)}{more} → {named[0]}",
                rows,
                {
                    "edges": [
                        {
                            "edge": step.relation.name.lower(),
                            "from": names.id_of(step.cause),
                            "to": names.id_of(step.effect),
                        }
                        for step in cycle
                    ],
                    "parents_only": kinds == {Relation.PARENT},
                },
            ).within(positions, 1, int(positions[order.knots[knot]]))
        )
    return tuple(found), len(chosen)
