"""Verdicts, findings and their codes. Refuses to know Arrow and the judges."""

from spanproof.findings.codes import CODES, Code
from spanproof.findings.verdicts import FINDINGS_MAX, Finding, Judgement, Severity, Verdict

__all__ = ["CODES", "FINDINGS_MAX", "Code", "Finding", "Judgement", "Severity", "Verdict"]
