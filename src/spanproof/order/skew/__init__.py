"""Clock skew: find the clock offsets that fit a set of spans, or prove that none fit.

    system_of(identity, vouched) → the constraints that the times put on the clocks
    Judged(setting, constraints).skew() → the offsets of every clock domain, or why there are none
    corrected(table, skew) → the table with each domain's offset taken off its times

An edge says that a point of one span comes before a point of another; with one unknown
offset a clock domain that is a difference constraint. Refuses to know how it is worded.
Source: Cormen et al., Introduction to Algorithms, 3rd ed., 24.4; docs/clocks.md.
"""

from spanproof.order.skew.answer import (
    Constraint,
    Cycle,
    Domain,
    Interval,
    Model,
    Refutation,
    Skew,
    Step,
)
from spanproof.order.skew.correction import corrected

__all__ = [
    "Constraint",
    "Cycle",
    "Domain",
    "Interval",
    "Model",
    "Refutation",
    "Skew",
    "Step",
    "corrected",
]
