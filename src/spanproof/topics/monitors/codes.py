"""Codes of `monitor`."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "monitor.violated": Code(
        Severity.ERROR,
        "a log line breaks a monitor's rule",
        "The service did something that its specification forbids.",
        "Read the log lines of that key up to the reported line.",
    ),
}
