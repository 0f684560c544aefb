"""A table without the skew of its clocks, and what was done to it in words."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.errors import TraceError
from spanproof.findings.durations import compared, duration, plural
from spanproof.findings.lists import join_first
from spanproof.findings.printable import printable
from spanproof.order.resolution import MILLISECOND_NS
from spanproof.order.skew import Domain, Skew, corrected
from spanproof.order.skew.reconciling import Reconciled
from spanproof.order.skew.system import System, system_of
from spanproof.order.vouched import Vouched
from spanproof.table import Table
from spanproof.table.identity import identify

_CLOCKS_TOLD: Final = 10


def without_skew(table: Table, reference: str | None, vouched: Vouched) -> tuple[Table, list[str]]:
    """(the table with each clock's offset taken off, a sentence for each that was moved).

    Clocks that no offset fits keep their times, which is said too. Raises TraceError where
    that is all of them, and where a time would leave what OTLP can write.
    """
    system = system_of(identify(table), vouched, reference=reference)
    skew = _closely(system, Reconciled(system).correction)
    if skew.domains and all(domain.corrected_ns is None for domain in skew.domains):
        raise TraceError(
            "no clock offsets fit these timestamps: nothing is corrected",
            hint="run spanproof skew to see which spans conflict",
        )
    return corrected(table, skew), list(_told(skew))


def _closely(system: System, skew: Skew) -> Skew:
    """With offsets that fit at face value too, for the clocks that must move, where some do."""
    found = system.constraints
    moves = np.array([bool(domain.corrected_ns) for domain in skew.domains], np.bool_)
    if not (found.resolution[moves[found.domain]] >= MILLISECOND_NS).any():
        return skew
    exact = found.read_to(np.where(moves[found.domain], 0, found.resolution))
    closer = Reconciled(system._replace(constraints=exact)).correction
    pairs = list(zip(skew.domains, closer.domains, strict=True))
    lost = any((a.corrected_ns is None) != (b.corrected_ns is None) for a, b in pairs)
    if lost or closer.feasible_all != skew.feasible_all:
        return skew
    return replace(skew, domains=tuple(replace(a, corrected_ns=b.corrected_ns) for a, b in pairs))


def _told(skew: Skew) -> Iterator[str]:
    moved = sorted(
        (domain for domain in skew.domains if domain.corrected_ns),
        key=lambda domain: -abs(domain.corrected_ns or 0),
    )
    stay = [printable(domain.name) for domain in skew.domains if domain.corrected_ns is None]
    for domain in moved[:_CLOCKS_TOLD]:
        yield f"corrected: {_moved(domain, skew.reference)}"
    if len(moved) > _CLOCKS_TOLD:
        yield f"corrected: {plural(len(moved) - _CLOCKS_TOLD, 'more clock')}, as the spans say"
    if not moved:
        fits = ": an offset of 0 fits them all" if skew.feasible_all and not stay else ""
        yield f"corrected: no clock{fits}"
    if not skew.feasible_all:
        yield (
            "not corrected: some times still contradict each other, whatever the offsets; "
            "spanproof skew lists them"
        )
    if stay:
        yield f"not corrected: no offset fits {join_first(stay, _CLOCKS_TOLD, '{:,} others')}"


def _moved(domain: Domain, reference: str) -> str:
    by = domain.corrected_ns or 0
    way = "earlier" if by > 0 else "later"
    told = f"{printable(domain.name)}, {plural(domain.n_spans, 'span')}: {duration(abs(by))} {way}"
    if domain.offset_ns is None or domain.offset_ns == (None, None):
        return told
    return f"{told}; its clock is {compared(domain.offset_ns)} that of {printable(reference)}"
