"""The cases of a finding that stands for many: how many, when, and at which spans.

A check only keeps columns that it has anyway. Pickling reduces them to a histogram, so what a
worker sends of its part does not grow with the number of cases.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from spanproof.findings.histogram import NO_TIMES, Histogram, add_histograms, count_times

if TYPE_CHECKING:
    from spanproof.arrays import Int64, Integers, Mask

K = TypeVar("K")


class CaseColumns(NamedTuple):
    """By case: its time, and the positions of the span at fault and of a second span, or the same.

    Unless it `is_counted`, the fault shows at these spans, but they are no cases of their own.
    """

    time_ns: Int64
    span: Int64
    other: Int64
    is_counted: bool = True

    def take(self, cases: Integers | Mask | slice) -> CaseColumns:
        span = self.span[cases]
        other = span if self.other is self.span else self.other[cases]
        return CaseColumns(self.time_ns[cases], span, other, self.is_counted)


class Cases:
    """`n` is exact. `unlisted` has the times of cases that are in no columns, as far as known.

    `tests` are those during which they occurred, as far as the rule knows.
    Only `n` is compared, since the rest depends on how the input was split.
    """

    __slots__ = ("columns", "n", "tests", "unlisted")

    def __init__(
        self,
        n: int,
        columns: tuple[CaseColumns, ...] = (),
        unlisted: Histogram = NO_TIMES,
        tests: frozenset[str] = frozenset(),
    ) -> None:
        self.n, self.columns, self.unlisted, self.tests = n, columns, unlisted, tests

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Cases) and self.n == other.n

    def __hash__(self) -> int:
        return self.n

    def __repr__(self) -> str:
        return f"Cases({self.n})"

    @staticmethod
    def of(columns: CaseColumns) -> Cases:
        return Cases(columns.span.size, (columns,))

    def with_tests(self, tests: frozenset[str]) -> Cases:
        return Cases(self.n, self.columns, self.unlisted, tests)

    @property
    def uncounted(self) -> Cases:
        """The same spans, as no cases of their own."""
        columns = tuple(each._replace(is_counted=False) for each in self.columns)
        return Cases(0, columns, tests=self.tests)

    def count_times(self) -> Histogram:
        listed = (count_times(each.time_ns) for each in self.columns if each.is_counted)
        return add_histograms([self.unlisted, *listed])

    def __reduce__(self) -> tuple[type[Cases], tuple[int, tuple[()], Histogram, frozenset[str]]]:
        return Cases, (self.n, (), self.count_times(), self.tests)


def add_cases(cases: Iterable[Cases]) -> Cases:
    parts = list(cases)
    return Cases(
        sum(part.n for part in parts),
        tuple(columns for part in parts for columns in part.columns),
        add_histograms(part.unlisted for part in parts),
        frozenset().union(*(part.tests for part in parts)),
    )


def merge_cases(known: dict[K, Cases], more: dict[K, Cases]) -> dict[K, Cases]:
    """Add these to the known ones, which are changed and returned."""
    for key, cases in more.items():
        known[key] = add_cases((known[key], cases)) if key in known else cases
    return known
