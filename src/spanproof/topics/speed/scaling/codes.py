"""Codes of `parallelism`: what executions claim of their speed, and what they waste."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "parallelism.claim": Code(
        Severity.ERROR,
        "an execution claims a speed-up that its times do not show",
        "Whoever reads the figure alone adds workers, or leaves them out, for a wrong reason.",
        "Compute it from the times that were measured: the same tasks alone, and in parallel.",
    ),
    "parallelism.loss": Code(
        Severity.WARNING,
        "tasks took longer in parallel than alone",
        "More workers cost time here instead of saving it.",
        "Look at what tasks share: a lock, the interpreter, memory. Or give each worker more at "
        "once, if handing tasks out takes longer than doing them.",
    ),
    "parallelism.stragglers": Code(
        Severity.NOTE,
        "workers had nothing left to do while the last tasks ran",
        "The whole is as late as its last task, however many workers there are.",
        "Begin the longest tasks first, or divide them.",
    ),
}
