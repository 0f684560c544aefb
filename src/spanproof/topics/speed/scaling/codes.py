"""Codes of `parallelism`: what executions claim of their speed, and what they waste."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm, Severity

CODES: Final[dict[str, Code]] = {
    "parallelism.claim": Code(
        Severity.ERROR,
        "the claimed speed-up does not match the measured times",
        "A wrong speed-up leads to a wrong number of workers.",
        "Compute it from measured times of the same tasks, alone and in parallel.",
    ),
    "parallelism.loss": Code(
        Severity.WARNING,
        "tasks took longer in parallel than alone",
        "More workers cost time here instead of saving it.",
        "Look for a shared lock, interpreter or memory, or give each worker larger tasks.",
        harm=Harm.TIME_LOST,
    ),
    "parallelism.stragglers": Code(
        Severity.NOTE,
        "workers were idle while the last tasks ran",
        "The run ends with its last task, however many workers there are.",
        "Start the longest tasks first, or split them.",
        harm=Harm.TIME_LOST,
    ),
}
