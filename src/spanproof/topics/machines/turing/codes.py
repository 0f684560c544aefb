"""Codes of `turing`: what no Turing machine does."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "turing.step": Code.of(
        Harm.ERROR,
        "a configuration does not follow from the one before",
        "A step changes only the cell under the head and moves the head by one. The recorded "
        "step does something else.",
        "Compare the two configurations with the transition's event.",
    ),
    "turing.table": Code.of(
        Harm.ERROR,
        "a machine has two transitions for one state and symbol",
        "A deterministic machine has one entry for each state and symbol. This is not the machine "
        "that its trace describes, or a state is missing.",
        "Look for states that share a name, and for a missing configuration.",
    ),
    "turing.result": Code.of(
        Harm.ERROR,
        "a run's result does not match its configurations",
        "The run's span reports a wrong result.",
        "Set the result and the steps from the configuration after the last step.",
    ),
}
