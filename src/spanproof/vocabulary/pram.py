"""The names under which runs of a PRAM are recorded: a span for what a processor did in one step.

Decides the spelling, once, for those who write it (`pram.spans`) and those who judge it, and what
each attribute says. Times are made up: a step takes a microsecond.
"""

from __future__ import annotations

from typing import Final

EXECUTION: Final = "pram_execution"
PROCESSOR_SPAN: Final = "processor_"  # and its number

PROGRAM: Final = "spanproof.pram.program"
MODEL: Final = "spanproof.pram.model"
SIZE: Final = "spanproof.pram.size"
SEED: Final = "spanproof.pram.seed"
PROCESSORS: Final = "spanproof.pram.processors"
SEQUENTIAL: Final = "spanproof.pram.sequential"
STEPS: Final = "spanproof.pram.steps"
WORK: Final = "spanproof.pram.work"

STEP: Final = "spanproof.pram.step"
PROCESSOR: Final = "spanproof.pram.processor"
CELLS_READ: Final = "spanproof.pram.cells_read"
VALUES_READ: Final = "spanproof.pram.values_read"
CELLS_WRITTEN: Final = "spanproof.pram.cells_written"
VALUES_WRITTEN: Final = "spanproof.pram.values_written"

SPANS: Final = {  # span: (what it is, attribute: its level)
    EXECUTION: (
        "a run of a program, from its first step to its last",
        {
            PROGRAM: "required",
            MODEL: "required",
            PROCESSORS: "required",
            SIZE: "recommended",
            SEED: "if the model is crcw-arbitrary",
            SEQUENTIAL: "required",
            STEPS: "required",
            WORK: "required",
        },
    ),
    f"{PROCESSOR_SPAN}<i>": (
        "what one processor did in one step, below the run",
        {
            STEP: "required",
            PROCESSOR: "required",
            CELLS_READ: "if any",
            VALUES_READ: "if any",
            CELLS_WRITTEN: "if any",
            VALUES_WRITTEN: "if any",
        },
    ),
}

MEANINGS: Final = {  # attribute: (type, what it says, example)
    PROGRAM: ("string", "the program's name", "prefix-sum"),
    MODEL: ("string", "erew, crew, crcw-common, crcw-arbitrary or crcw-priority", "crew"),
    SIZE: ("int", "the size of the problem", "16"),
    SEED: ("int", "the random seed that decides between concurrent writes", "0"),
    PROCESSORS: ("int", "how many processors there were, whether or not they did anything", "16"),
    SEQUENTIAL: (
        "boolean",
        ("the run is the sequential program, which serves as the baseline"),
        "false",
    ),
    STEPS: ("int", "steps of the whole machine", "4"),
    WORK: (
        "int",
        ("the total steps of all processors, which equals the number of child spans"),
        "49",
    ),
    STEP: ("int", "the machine's step, from 1", "2"),
    PROCESSOR: ("int", "the processor's number, from 0", "5"),
    CELLS_READ: ("int[]", "cells that it read, before anything was written in this step", "[5, 3]"),
    VALUES_READ: ("int[]", "the values of those cells, in the same order", "[8, 1]"),
    CELLS_WRITTEN: ("int[]", "cells that it then wrote to", "[5]"),
    VALUES_WRITTEN: ("int[]", "the values written, in the same order", "[9]"),
}
