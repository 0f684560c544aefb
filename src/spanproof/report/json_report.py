"""The report as JSON: the public interface, described by schema/report.schema.json.

Decides spelling only. The same report gives the same bytes: keys stand in the order of the
schema, maps in the report's own order.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

from spanproof.drawing.json_text import written
from spanproof.findings.faults import NamedFinding, identify
from spanproof.findings.fixes import Fix
from spanproof.findings.rates import Rate
from spanproof.findings.spans import SpanLine
from spanproof.report.model import SCHEMA, CheckResult, Report

if TYPE_CHECKING:  # a report is rendered without NumPy
    from spanproof.recording.inputs import Input

SCHEMA_INFO: Final = "spanproof.info/1"


def render(report: Report, *, indent: int | None = 2) -> str:
    """The report as JSON text, a newline at its end. O(size of the report)."""
    return written(content(report), indent=indent)


def content(report: Report) -> dict[str, Any]:
    """What the JSON says, as plain data."""
    return {
        "schema": SCHEMA,
        "verdict": report.verdict.value,
        "inputs": [_input(i) for i in report.inputs],
        "normalisation": dict(report.normalisation),
        "checks": [_check(c) for c in report.checks],
        "counts": dict(report.counts),
        **_some(explained=report.explained, ignored=report.ignored, known=report.known),
        "figures": dict(report.figures),
        **({"leadership": list(report.leadership)} if report.leadership else {}),
        "findings": [_finding(f) for f in report.findings],
    }


def inputs(read: Iterable[Input], *, indent: int | None = 2) -> str:
    """What `spanproof info` says, as JSON: the `inputs` of a report alone."""
    return written({"schema": SCHEMA_INFO, "inputs": [_input(i) for i in read]}, indent=indent)


def _input(read: Input) -> dict[str, Any]:
    return {
        "path": read.path,
        "format": read.format,
        "compression": read.compression,
        "spans": read.spans,
        "traces": read.traces,
        "bytes": read.bytes,
        "facts": dict(read.facts),
        "notes": dict(read.notes),
        "signals": dict(read.signals),
        "left_out": list(read.left_out),
        **({"remarks": list(read.remarks)} if read.remarks else {}),
    }


def _check(result: CheckResult) -> dict[str, Any]:
    return {
        "check": result.check,
        "question": result.question,
        "verdict": result.verdict.value,
        "sound": result.sound,
        "complete": result.complete,
        "covered": dict(result.covered),
        "reason": result.reason,
        **({"missing": list(result.missing)} if result.missing else {}),
        **({"assumed": list(result.assumed)} if result.assumed else {}),
    }


def _finding(told: NamedFinding) -> dict[str, Any]:
    return {
        "code": told.code,
        "check": told.check,
        "severity": told.severity.label,
        "harm": told.harm.label,
        "message": told.message,
        "identity": identify(told),
        "trace_id": told.trace_id,
        "span_ids": [span.span_id for span in told.spans],
        "spans": [_span(span) for span in told.spans],
        "evidence": dict(told.evidence),
        **_some(
            rate=told.rate and _rate(told.rate),
            location=told.source and told.source._asdict(),
            fix=told.fix and _fix(told.fix),
            series=[_finding(one) for one in told.series],
            details=list(told.details),
            help=told.advice,
            explains=told.explains,
            explained_by=told.explained_by,
        ),
    }


def _rate(rate: Rate) -> dict[str, Any]:
    counts = {"affected": rate.n_affected, "requests": rate.n_requests}
    return counts | _some(at_least=not rate.is_exact)


def _fix(fix: Fix) -> dict[str, Any]:
    return {**fix.place._asdict(), "expected_queries": fix.n_expected, **_some(diff=fix.diff)}


def _some(**members: Any) -> dict[str, Any]:
    """Those that are not empty."""
    return {key: value for key, value in members.items() if value}


def _span(span: SpanLine) -> dict[str, Any]:
    return {
        "span_id": span.span_id,
        "service": span.service,
        "name": span.name,
        "kind": span.kind,
        "start_ns": span.start_ns,
        "duration_ns": span.duration_ns,
    }
