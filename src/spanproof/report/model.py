"""What every form of the report is made from: plain values, already in their final order."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from spanproof.drawing.span_line import SpanLine
from spanproof.findings import Severity, Verdict

if TYPE_CHECKING:  # they know the order's relations, and with them NumPy
    from spanproof.drawing.waterfall.model import Drawing
    from spanproof.recording.inputs import Input
    from spanproof.topics.threads.pictures.model import Picture

SCHEMA = "spanproof.report/1"


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckResult:
    check: str
    question: str
    verdict: Verdict
    sound: str
    complete: str
    covered: dict[str, Any]
    reason: str  # why violated or unknown; what was found where it holds
    missing: tuple[str, ...] = ()  # the fields for want of which it is unknown


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedFinding:
    """A finding with its spans named."""

    code: str
    severity: Severity
    message: str
    trace_id: str
    spans: tuple[SpanLine, ...]
    evidence: dict[str, Any]

    @property
    def check(self) -> str:
        return self.code.partition(".")[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """A verdict on all inputs together, with everything that was found; what `check` returns."""

    verdict: Verdict
    inputs: tuple[Input, ...]
    normalisation: dict[str, int]  # rule → spans touched
    checks: tuple[CheckResult, ...]
    counts: dict[str, int]  # code → findings, exact
    figures: dict[str, Any]
    findings: tuple[NamedFinding, ...]  # worst first; capped per code unless all were asked for
    drawings: tuple[Drawing, ...] = ()
    threads: tuple[Picture, ...] = ()  # deadlocks, locks and races drawn
    n_traces: int = 0  # in all inputs; more than the drawings where not all are drawn
    fail_on: Severity = Severity.ERROR  # the least severity that makes a check violated
