"""Codes of `monitor`."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "monitor.violated": Code.of(
        Harm.ERROR,
        "a log line breaks a monitor's rule",
        "The service did something that its specification forbids.",
        "Read the log lines of that key up to the reported line.",
    ),
}
