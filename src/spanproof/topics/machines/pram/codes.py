"""Codes of `pram`: processors in lockstep that touch memory as they may not."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "pram.conflict": Code(
        Severity.ERROR,
        "processors touch one cell in one step, and the model forbids it",
        "On this model the program has no meaning: what the cell holds, or what is read, is not "
        "defined.",
        "Run it on a model that allows this, or let the processors take turns, which costs steps.",
    ),
    "pram.value": Code(
        Severity.ERROR,
        "a processor reads what the cell cannot hold",
        "The steps as recorded are no run of a PRAM: a write is missing, or steps were not one "
        "after another.",
        "Look at whoever recorded them: numbers of steps, and writes that were not told.",
    ),
}
