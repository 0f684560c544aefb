"""A finding, or a change of its state, as one line of text and as JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec

from spanproof.findings import Harm
from spanproof.findings.durations import moment
from spanproof.findings.printable import label, printable
from spanproof.topics.registry import BUILT_IN

if TYPE_CHECKING:
    from spanproof.serve.faults.findings import StoredFinding


def needs_line(finding: StoredFinding) -> bool:
    """Whether a terminal shows it when it is first found."""
    return finding.harm != Harm.MINOR.label or BUILT_IN.about(finding.code).keeps_line


def format_line(finding: StoredFinding) -> str:
    line = f"{finding.severity} {finding.code}: {printable(finding.message, 400)}"
    line += f" at {printable(finding.location, 400)}" if finding.location else ""
    trace = next((example.trace_id for example in finding.examples if example.trace_id), None)
    return f"{line} (trace {trace})" if trace else line


def format_change(finding: StoredFinding) -> str:
    line = f"{label(finding.state)}: {finding.code}: {printable(finding.message, 400)}"
    return line if finding.state in ("resolved", "muted") else f"{line}. {finding.state_reason}"


def to_json(finding: StoredFinding) -> dict[str, Any]:
    """Times become text, since JavaScript would round their nanoseconds."""
    times = {"first_seen": moment(finding.first_seen), "last_seen": moment(finding.last_seen)}
    return msgspec.to_builtins(finding) | times
