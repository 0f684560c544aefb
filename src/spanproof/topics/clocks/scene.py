"""Constraints by row, as sentences and evidence name them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import numpy as np

from spanproof.arrays import Integers
from spanproof.findings import Finding
from spanproof.order.names import Names
from spanproof.order.relations import Relation
from spanproof.order.skew import Constraint, Cycle
from spanproof.order.skew.system import System
from spanproof.topics.clocks import sentences
from spanproof.topics.clocks.codes import CODES
from spanproof.topics.clocks.evidence import constraint_data, missing


class Scene:
    """Looks the constraints of one system up, and makes findings of them."""

    def __init__(self, system: System) -> None:
        self.found, self.clocks, self.vouched = system.constraints, system.clocks, system.vouched
        self.names = Names(self.found.identity.table)

    def edge(self, row: int) -> Constraint:
        found = self.found
        columns = (found.cause, found.effect, found.slack_ns)
        return Constraint(Relation(int(found.kind[row])), *(int(of[row]) for of in columns))

    def worst(self, rows: Integers) -> int:
        """The most violated; a start, where one is violated beyond its resolution."""
        found = self.found
        starts = rows[(found.kind[rows] != Relation.SYNC_END) & (found.slack_ns[rows] < 0)]
        rows = starts if starts.size else rows
        return int(rows[found.slack_ns[rows].argmin()])

    def early_ns(self, row: int) -> int:
        return int(self.found.cause_ns[row]) - int(self.found.effect_ns[row])

    def early(self, row: int) -> str:
        return sentences.early(self.edge(row), self.early_ns(row), self.names)

    def service(self, span: int) -> str:
        return self.names.service(span) or "a service without a name"

    def clock(self, span: int) -> str:
        """The span's service, with the name of its clock if that is another."""
        name, service = self.clocks.names[self.clocks.of[span]], self.names.service(span)
        if name == service or name.startswith(f"{service} ") or not service:
            return name
        return f"{service} ({name})"

    def name_clocks(self, cycle: Cycle) -> Cycle:
        """The same cycle, with its clocks named by their services."""
        names = tuple(self.clock(edge.cause) for edge in cycle.constraints)
        return replace(cycle, domains=names)

    def by_kind(self, rows: Integers) -> dict[str, int]:
        of_row = self.found.kind[rows]
        kinds = map(Relation, np.flatnonzero(np.bincount(of_row)).tolist())
        found = {kind: self.found.count(rows[of_row == kind]) for kind in kinds}
        if Relation.LINK_START in found:  # a link whose end is violated is at its start too
            found.pop(Relation.LINK_END, None)
        return {kind.name.lower(): many for kind, many in found.items()}

    def effects(self, rows: Integers) -> str:
        """ "12 spans that start before their parent and 3 that end after their caller"."""
        return sentences.effects(self.by_kind(rows))

    def single(
        self, code: str, row: int, message: str, evidence: dict[str, Any], **more: Any
    ) -> Finding:
        """A finding that rests on one violated edge."""
        edge, clocks = self.edge(row), self.clocks
        told = {
            "early_ns": self.early_ns(row),
            "clocks": list(
                dict.fromkeys(clocks.names[clocks.of[s]] for s in (edge.cause, edge.effect))
            ),
        }
        return self.several(code, [edge], message, told | evidence, **more)

    def several(
        self,
        code: str,
        edges: Iterable[Constraint],
        message: str,
        evidence: dict[str, Any],
        **more: Any,
    ) -> Finding:
        """A finding that rests on some edges: the spans of the tightest first."""
        edges = list(edges)
        tightest = sorted(edges, key=lambda edge: edge.slack_ns)
        rows = tuple(dict.fromkeys(row for edge in tightest for row in (edge.effect, edge.cause)))
        told = {"constraints": [constraint_data(edge, self.names) for edge in edges], **evidence}
        if absent := missing(self.found.left_out):
            told["missing"] = absent
        services = tuple(evidence.get("services", ()))
        return Finding.of(CODES, code, message, rows, told, services=services, **more)
