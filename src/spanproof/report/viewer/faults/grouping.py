"""Findings → faults: those with one identity together, and with what they explain."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.findings import FINDINGS_MAX, Finding, Severity
from spanproof.findings.cases import Cases
from spanproof.report.known import identify as identify_finding
from spanproof.report.known import services
from spanproof.report.model import NamedFinding
from spanproof.report.viewer.faults.marks import rank_harm

_REVERSED: Final = "causality.reversed_edge"
_SECOND_AT_FAULT: Final = {  # by code, or by code and the evidence's "how"
    "pattern.n_plus_one",
    "pattern.abandoned_work",
    "pattern.serial_calls",
    ("pattern.retry_storm", "tight"),
    ("pattern.queue", "before"),
    "propagation.lost",
    "propagation.leaked",
    "status.mismatch",
}


class Witness(NamedTuple):
    """A finding with its spans named, and as its check gave it, if the caller still has that."""

    named: NamedFinding
    original: Finding | None = None

    @property
    def positions(self) -> tuple[int, ...]:
        return self.original.rows if self.original else ()

    @property
    def cases(self) -> Cases | None:
        """None if the finding is its only case."""
        if self.original:
            return self.original.cases
        return Cases(self.named.n_cases) if self.named.n_cases > 1 else None

    @property
    def trace_ids(self) -> tuple[str, ...]:
        """That of each span."""
        named = self.named
        is_known = len(named.trace_ids) == len(named.spans)
        return named.trace_ids if is_known else (named.trace_id,) * len(named.spans)

    @property
    def culprit(self) -> int:
        """The index of the span at fault, if it has spans."""
        code, spans, evidence = self.named.code, self.named.spans, self.named.clues
        if {code, (code, str(evidence.get("how")))} & _SECOND_AT_FAULT or "SERVER" in evidence.get(
            "missing_kinds", ()
        ):
            return int(len(spans) > 1)
        blamed = evidence.get("services", ())
        return next((k for k, span in enumerate(spans) if span.service in blamed), 0)


@dataclass(slots=True)
class Fault:
    """The first of its `own` findings is its example."""

    id: str
    own: list[Witness] = field(default_factory=list)
    explained: list[Witness] = field(default_factory=list)

    @property
    def example(self) -> NamedFinding:
        return self.own[0].named

    @property
    def severity(self) -> Severity:
        return max(one.named.severity for one in self.own)

    @property
    def counted(self) -> list[Witness]:
        """The findings whose cases are its cases.

        Each wrong time is a case of a wrong clock, whose finding lists the reversed edges itself.
        What other causes explain is another view of the same case.
        """
        effects = self.explained if self.example.check == "skew" else []
        return [*self.own, *(one for one in effects if one.named.code != _REVERSED)]

    @property
    def n_cases(self) -> int:
        return sum(one.named.n_cases for one in self.counted)


def group_faults(
    named: Sequence[NamedFinding],
    originals: Sequence[Finding] = (),
    identify: Callable[[NamedFinding], str] = identify_finding,
) -> list[Fault]:
    """Of a report's findings, in their order. One whose cause is not listed is in no fault."""
    witnesses = list(map(Witness, named, originals) if originals else map(Witness, named))
    faults: dict[str, Fault] = {}
    fault_at: dict[int, Fault] = {}
    for at, one in enumerate(witnesses):
        if not one.named.explained_by:
            key = identify(one.named)
            fault_at[at] = faults.setdefault(key, Fault(key))
            fault_at[at].own.append(one)
    causes = _find_causes(witnesses) if len(fault_at) < len(witnesses) else {}
    for at, first in causes.items():
        cause, seen = first, {at}
        while cause in causes and cause not in seen:  # a cause may be explained in its turn
            seen.add(cause)
            cause = causes[cause]
        if cause in fault_at:
            fault_at[cause].explained.append(witnesses[at])
    return list(faults.values())


def choose_faults(faults: Sequence[Fault], n_max: int) -> list[Fault]:
    """Worst first. If they are too many, each code still has its first."""
    ranked = sorted(faults, key=lambda fault: (-fault.severity, rank_harm(fault.example.code)))
    firsts = {fault.example.code: fault.id for fault in reversed(ranked)}
    chosen = sorted(ranked, key=lambda fault: firsts[fault.example.code] != fault.id)[:n_max]
    ids = {fault.id for fault in chosen}
    return [fault for fault in ranked if fault.id in ids]


def _find_causes(witnesses: list[Witness]) -> dict[int, int]:
    """For each explained finding, the index of its cause, where that is known."""
    codes = {one.named.explained_by for one in witnesses}
    by_code: dict[str, list[int]] = {}
    for at, one in enumerate(witnesses):
        if one.named.code in codes:
            by_code.setdefault(one.named.code, []).append(at)
    edges = [p for one in witnesses if one.named.code == _REVERSED for p in one.positions]
    by_edge = _index_edges(witnesses, (at for own in by_code.values() for at in own), edges)
    causes = {}
    for at, one in enumerate(witnesses):
        if candidates := by_code.get(one.named.explained_by):
            cause = one.named.cause
            if cause is None and one.original:
                cause = by_edge.get((one.named.explained_by, *sorted(one.positions)))
            if cause is None and len(candidates) <= FINDINGS_MAX:  # as after work in parts
                cause = _find_by_service(one.named, witnesses, candidates)
            if cause is not None:
                causes[at] = cause
    return causes


def _index_edges(
    witnesses: list[Witness], causes: Iterable[int], positions: list[int]
) -> dict[tuple[object, ...], int]:
    """(a cause's code, the ascending positions of an edge that it explains) → the cause."""
    if not positions:
        return {}
    import numpy as np

    by_edge: dict[tuple[object, ...], int] = {}
    wanted = np.array([*sorted(positions), -1], np.int64)
    for at in causes:
        one = witnesses[at]
        by_edge.setdefault((one.named.code, *sorted(one.positions)), at)
        for columns in one.cases.columns if one.cases and one.named.explains else ():
            listed = columns.take(wanted[wanted[:-1].searchsorted(columns.span)] == columns.span)
            for low, high in np.sort([listed.span, listed.other], axis=0).T.tolist():
                by_edge[one.named.code, low, high] = at
    return by_edge


def _find_by_service(
    effect: NamedFinding, witnesses: list[Witness], candidates: list[int]
) -> int | None:
    """The only candidate that blames a service of the effect, or blames none."""
    own = set(services(effect))
    blamed = {at: witnesses[at].named.clues.get("services") for at in candidates}
    fitting = [at for at, names in blamed.items() if not names or own.intersection(names)]
    return fitting[0] if len(fitting) == 1 else None
