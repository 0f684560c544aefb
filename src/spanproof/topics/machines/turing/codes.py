"""Codes of `turing`: what no Turing machine does."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "turing.step": Code(
        Severity.ERROR,
        "a configuration does not follow from the one before",
        "A step of a Turing machine changes the cell under the head and moves the head by one; "
        "something else happened here, or was recorded.",
        "Compare the two configurations in the evidence: the cell that changed, the head's way, "
        "and what the transition's event says.",
    ),
    "turing.table": Code(
        Severity.ERROR,
        "a machine does two things in one state on one symbol",
        "A deterministic machine has one entry for each state and symbol: this is another machine "
        "than its trace says, or a state is missing from it.",
        "Look for states that share a name, and for a configuration that was left out in between.",
    ),
    "turing.result": Code(
        Severity.ERROR,
        "a run says of its end what its configurations do not show",
        "Whoever reads the run's span alone is told a wrong result.",
        "See how the last configuration is recorded: the one after the last step has a span too.",
    ),
}
