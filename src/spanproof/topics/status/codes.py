"""Codes of `status`."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "status.origin": Code(
        Severity.NOTE,
        "errors begin at these spans",
        "Callers pass an error up the trace; the deepest span that reports it is nearest to the "
        "cause.",
        "Start with the logs of that service at that time.",
    ),
}
