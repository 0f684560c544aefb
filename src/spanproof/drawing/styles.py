"""The colours of verdicts and severities on a terminal, in rich's words."""

from typing import Final

from spanproof.findings import Severity, Verdict

VERDICT_STYLE: Final = {
    Verdict.HOLDS: "bold green",
    Verdict.VIOLATED: "bold red",
    Verdict.UNKNOWN: "bold yellow",
}
SEVERITY_STYLE: Final = {Severity.ERROR: "red", Severity.WARNING: "yellow", Severity.NOTE: "cyan"}
