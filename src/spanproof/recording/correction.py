"""A table without the skew of its clocks, and what was done to it in words."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.errors import TraceError
from spanproof.findings.durations import compared, duration, plural
from spanproof.findings.printable import printable
from spanproof.order.skew import Domain, Skew, corrected, solve
from spanproof.order.vouched import Vouched
from spanproof.table import Table

_CLOCKS_TOLD: Final = 10


def without_skew(table: Table, reference: str | None, vouched: Vouched) -> tuple[Table, list[str]]:
    """(the table with each clock's offset taken off, a sentence for each that was moved).

    Clocks that no offset fits keep their times, which is said too. Raises TraceError where
    that is all of them, and where a time would leave what OTLP can write.
    """
    skew = solve(table, reference=reference, trust=vouched.trust, same_clock=vouched.same_clock)
    if skew.domains and all(domain.corrected_ns is None for domain in skew.domains):
        raise TraceError(
            "no offsets of the clocks agree with what must have come first: nothing is corrected",
            hint="spanproof skew says what contradicts what",
        )
    return corrected(table, skew), list(_told(skew))


def _told(skew: Skew) -> Iterator[str]:
    moved = sorted(
        (domain for domain in skew.domains if domain.corrected_ns),
        key=lambda domain: -abs(domain.corrected_ns or 0),
    )
    for domain in moved[:_CLOCKS_TOLD]:
        yield f"corrected: {_moved(domain, skew.reference)}"
    if len(moved) > _CLOCKS_TOLD:
        yield f"corrected: {plural(len(moved) - _CLOCKS_TOLD, 'more clock')}, as the spans say"
    if not moved:
        fits = ": an offset of 0 fits them all" if skew.feasible_all else ""
        yield f"corrected: no clock{fits}"
    if not skew.feasible_all:
        yield (
            "not corrected: some times still contradict each other, whatever the offsets; "
            "spanproof skew says which"
        )
    stay = [printable(domain.name) for domain in skew.domains if domain.corrected_ns is None]
    if stay:
        more = f" and {len(stay) - _CLOCKS_TOLD:,} others" if len(stay) > _CLOCKS_TOLD else ""
        yield f"not corrected: no offset fits {', '.join(stay[:_CLOCKS_TOLD])}{more}"


def _moved(domain: Domain, reference: str) -> str:
    by = domain.corrected_ns or 0
    way = "earlier" if by > 0 else "later"
    told = f"{printable(domain.name)}, {plural(domain.n_spans, 'span')}: {duration(abs(by))} {way}"
    if domain.offset_ns is None or domain.offset_ns == (None, None):
        return told
    return f"{told}; its clock is {compared(domain.offset_ns)} that of {printable(reference)}"
