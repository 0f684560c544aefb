"""What stands at the spans of a fault in a trace. The server imports it, so it loads no check."""

from __future__ import annotations

from typing import Final, cast

from spanproof.findings import Severity
from spanproof.findings.printable import label, printable
from spanproof.report.viewer.documents.findings import Level

MESSAGE_MAX: Final = 1000
_FLAGS: Final = {  # by code or check; otherwise the second half of a code is its flag
    "structure.missing_parent": "parent missing",
    "causality.reversed_edge": "starts early",
    "skew.explained": "clock offset",
    "skew.rounded": "rounded time",
    "skew.impossible": "impossible time",
    "skew.contradiction": "times conflict",
    "skew.shared_name": "several clocks",
    "status.origin": "error origin",
    "status.mismatch": "status differs",
    "pattern.n_plus_one": "N+1",
    "propagation.lost": "context lost",
    "propagation.leaked": "context leaked",
    "deadlock.actual": "deadlock",
    "deadlock.predicted": "possible deadlock",
    "race": "data race",
    "consistency": "consistency",
}


def name_level(severity: Severity) -> Level:
    return cast("Level", severity.label)


def name_flag(code: str) -> str:
    """A word or two."""
    check, _, name = code.partition(".")
    return _FLAGS.get(code) or _FLAGS.get(check) or printable(label(name or code))


def rank_harm(code: str) -> int:
    """Among findings of one severity: failed calls first, then slow requests, then the rest."""
    return {"status": 0, "pattern": 1}.get(code.partition(".")[0], 2)
