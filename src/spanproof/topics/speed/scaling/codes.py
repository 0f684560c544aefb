"""Codes of `parallelism`: what executions claim of their speed, and what they waste."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "parallelism.claim": Code.of(
        Harm.ERROR,
        "the claimed speed-up does not match the measured times",
        "A wrong speed-up leads to a wrong number of workers.",
        "Compute it from measured times of the same tasks, alone and in parallel.",
    ),
    "parallelism.loss": Code.of(
        Harm.TIME_LOST,
        "tasks took longer in parallel than alone",
        "More workers cost time here instead of saving it.",
        "Look for a shared lock, interpreter or memory, or give each worker larger tasks.",
    ),
    "parallelism.stragglers": Code.of(
        Harm.TIME_LOST,
        "workers were idle while the last tasks ran",
        "The run ends with its last task, however many workers there are.",
        "Start the longest tasks first, or split them.",
    ),
}
