"""Codes of `pram`: processors in lockstep that touch memory as they may not."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "pram.conflict": Code.of(
        Harm.ERROR,
        "processors access one cell in one step, which the model forbids",
        "In this model, the result of such an access is undefined.",
        "Use a model that allows this access, or spread it over several steps.",
    ),
    "pram.value": Code.of(
        Harm.ERROR,
        "a processor reads a value that the cell cannot hold",
        "The recorded steps are not a run of a PRAM: a write is missing, or steps overlapped.",
        "Check the recorder for wrong step numbers and missing writes.",
    ),
}
