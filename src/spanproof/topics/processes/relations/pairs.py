"""Which kind of comparison two processes need."""

from __future__ import annotations

from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.relations.comparison import Comparison


def compare(left: AnyProcess, right: AnyProcess, bounds: Bounds) -> Comparison:
    """Return the comparison of the two, which answers any number of questions about them."""
    if left.passes_names and right.passes_names:
        from spanproof.topics.processes.relations.mobile import MobileComparison

        return MobileComparison(left, right, bounds)
    return Comparison(left, right, bounds)
