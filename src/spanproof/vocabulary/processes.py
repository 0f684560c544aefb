"""The names under which a run of a process is recorded: a counterexample or a simulation."""

from __future__ import annotations

from typing import Final

SCOPE: Final = "spanproof.process"
STEPS: Final = "spanproof.process.steps"
STEP: Final = "spanproof.process.step"
EVENT: Final = "spanproof.process.event"
HIDDEN: Final = "spanproof.process.hidden"

SPANS: Final = {  # span: (what it is, attribute: its level)
    "<question>": (
        "the whole run. For a counterexample, its status is an error that describes the violation",
        {STEPS: "required"},
    ),
    "<event>": (
        "one component's part in one step, below the run, in the service named after it",
        {
            STEP: "required",
            EVENT: "on one span of each visible step",
            HIDDEN: "if the step is a hidden event",
        },
    ),
}

MEANINGS: Final = {  # attribute: (type, what it says, example)
    STEPS: ("int", "steps of the run, internal ones included", "12"),
    STEP: ("int", "the step, from 1; the same on all spans of one communication", "3"),
    EVENT: ("string", "the event as the whole process shows it", "out.1"),
    HIDDEN: ("string", "the event before it was hidden", "ack.0"),
}
