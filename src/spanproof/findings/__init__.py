"""Verdicts and findings as data, and safe formatting of times, counts and untrusted text."""

from spanproof.findings.harm import Harm, Severity
from spanproof.findings.verdicts import (
    FINDINGS_MAX,
    ROWS_MAX,
    Code,
    Finding,
    Judgement,
    Verdict,
)

__all__ = [
    "FINDINGS_MAX",
    "ROWS_MAX",
    "Code",
    "Finding",
    "Harm",
    "Judgement",
    "Severity",
    "Verdict",
]
