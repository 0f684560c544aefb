"""A message for any number of cases, so that a server can state those of a fault's whole life."""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.findings.durations import roughly


class Sums(NamedTuple):
    """The figures of a message that add up over windows."""

    n_cases: float = 0
    n_spans: float = 0
    cost_ns: float = 0

    def plus(self, other: Sums) -> Sums:
        return Sums._make(a + b for a, b in zip(self, other, strict=True))

    def times(self, share: float) -> Sums:
        return Sums._make(figure * share for figure in self)

    def spell(self) -> tuple[str, str, str]:
        n_cases, n_spans, cost_ns = map(round, self)
        return f"{n_cases:,}", f"{n_spans:,}", roughly(cost_ns)


CASES: Final = 987_654_301
SPANS: Final = 987_654_302
COST_NS: Final = 987_654_303 * 10**9
"""A template is the message that a rule writes for these figures, which no real one has."""


class Template(NamedTuple):
    """`sums` are those of the finding. Of several templates, that of the greatest `rank` holds."""

    text: str
    sums: Sums
    rank: tuple[int, ...] = ()

    def fill(self, sums: Sums) -> str:
        """For more than one case."""
        text = self.text
        for placeholder, figure in zip(
            Sums(CASES, SPANS, COST_NS).spell(), sums.spell(), strict=True
        ):
            text = text.replace(placeholder, figure)
        return text
