"""The report as SARIF 2.1.0, for code scanning and editors.

One run; a rule for every code; a result for every finding that the report holds, or for each of
its series, up to the 25,000 of a run and the 10 MB of gzip that GitHub takes. A result names the
spans as logical locations. Its file is the source that they name, if a root is given, or else the
trace file.
"""

from __future__ import annotations

import re
import zlib
from dataclasses import replace
from importlib.metadata import version
from pathlib import Path, PurePath
from typing import Any, Final
from urllib.parse import quote

from spanproof.drawing.json_text import plain, written
from spanproof.findings import Severity, Verdict
from spanproof.findings.faults import NamedFinding, identify
from spanproof.findings.fixes import Fix
from spanproof.findings.printable import printable
from spanproof.findings.spans import SpanLine
from spanproof.report.groups import groups
from spanproof.report.model import Report
from spanproof.report.pages import page
from spanproof.report.source_lines import find_source, relocate_fix
from spanproof.topics.registry import Registry

RESULTS_MAX: Final = 25_000  # per run; GitHub refuses the file beyond
GZIP_BYTES_MAX: Final = 9_500_000  # of the 10 MB, since the upload adds to the file
_SPANS_MAX: Final = 100  # logical locations of one result
_MESSAGE_MAX: Final = 1000
_LEVEL: Final = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "note"}


def render(report: Report, *, source_root: Path | None = None) -> str:
    """The report as SARIF text, causes first. It says how many findings did not fit."""
    n_results = min(len(_list_results(report)), RESULTS_MAX)
    while True:
        text = written(content(report, n_results, source_root))
        data = text.encode(errors="replace")
        if not n_results or len(data) <= GZIP_BYTES_MAX:
            return text
        if (n_bytes := len(zlib.compress(data))) <= GZIP_BYTES_MAX:
            return text
        n_results = int(0.9 * n_results * GZIP_BYTES_MAX / n_bytes)


def content(
    report: Report, n_results: int = RESULTS_MAX, source_root: Path | None = None
) -> dict[str, Any]:
    """The SARIF log as plain data."""
    every = _list_results(report)
    results = every[:n_results]
    found = groups(report)
    n_left_out = sum(group.n for group in found) - len(report.findings) + len(every) - len(results)
    asked = {row.check.partition(".")[0] for row in report.checks} | {
        told.check for told in results
    }
    declared = report.registry.list_codes()
    codes = [code for code in declared if code.partition(".")[0] in asked]
    codes += [group.code for group in found if group.code not in declared]
    run = {
        "tool": {
            "driver": {
                "name": "spanproof",
                "semanticVersion": version("spanproof"),
                "rules": [
                    _rule(code, report.registry) if code in declared else {"id": code}
                    for code in codes
                ],
            }
        },
        "invocations": [
            {
                "executionSuccessful": not report.failure,
                "exitCode": report.verdict.exit_status,
                "toolExecutionNotifications": _notifications(report, n_left_out),
            }
        ],
        "artifacts": [
            {"location": {"uri": name}, "length": n_bytes}
            for name, n_bytes in {uri(read.path): read.bytes for read in report.inputs}.items()
        ],
        "columnKind": "utf16CodeUnits",
        "results": [_result(told, report, codes.index(told.code), source_root) for told in results],
        "properties": {
            "verdict": report.verdict.value,
            "counts": dict(report.counts),
            "resultsLeftOut": n_left_out,
        },
    }
    return {
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [run],
    }


def _list_results(report: Report) -> list[NamedFinding]:
    """Series with one identity are one alert for GitHub, so the first stands for them."""
    results: list[NamedFinding] = []
    for finding in report.findings:
        series: dict[str, NamedFinding] = {}
        for one in finding.series:  # only the first gets the edit, which must be applied once
            fix = finding.fix._replace(insertions=()) if finding.fix and series else finding.fix
            series.setdefault(identify(one), replace(one, fix=fix))
        results += series.values() or [finding]
    return results


def uri(path: str) -> str:
    """A path as SARIF wants it: relative with slashes, or `file://` where it is absolute."""
    if path == "-":
        return "stdin"
    pure = PurePath(path)
    raw = pure.as_posix().encode("utf-8", "surrogateescape")
    return "file://" + quote(raw) if pure.is_absolute() else quote(raw)


def _rule(code: str, registry: Registry) -> dict[str, Any]:
    about = registry.about(code)
    return {
        "id": code,
        "name": "".join(part.capitalize() for part in code.replace(".", "_").split("_")),
        "shortDescription": {"text": _escape(about.title)},
        "fullDescription": {"text": _escape(about.why or about.title)},
        "help": {
            "text": _escape(about.todo or about.title),
            "markdown": _escape_braces(page(code, registry)),
        },
        "defaultConfiguration": {"level": _LEVEL[about.severity]},
        "properties": {"tags": ["opentelemetry", code.partition(".")[0]]},
    }


def _result(told: NamedFinding, report: Report, rule: int, root: Path | None) -> dict[str, Any]:
    source = told.clues.get("input")
    file = source if isinstance(source, str) else _first_path(report)
    path, line = find_source(told, root) or (file, 1)
    return {
        "ruleId": told.code,
        "ruleIndex": rule,
        "level": _LEVEL[told.severity],
        "message": {"text": _text(told)},
        "locations": [
            {
                "physicalLocation": {
                    "artifactLocation": {"uri": uri(path)},
                    "region": {"startLine": line or 1},
                },
                # A set, by the schema; a span may be named twice in a finding.
                "logicalLocations": [
                    _span(told, span) for span in dict.fromkeys(told.spans[:_SPANS_MAX])
                ],
            }
        ],
        **({"fixes": [_fix(told.fix, root)]} if told.fix and told.fix.insertions else {}),
        # GitHub matches alerts only by the second ("SARIF support for code scanning").
        "partialFingerprints": {
            "spanproof/identity/v1": identify(told),
            "primaryLocationLineHash": f"{identify(told)}:1",
        },
        "properties": {
            "harm": told.harm.label,
            "traceId": told.trace_id,
            "evidence": plain(told.evidence),
            **({"explains": told.explains} if told.explains else {}),
            **({"explainedBy": told.explained_by} if told.explained_by else {}),
        },
    }


def _fix(fix: Fix, root: Path | None) -> dict[str, Any]:
    """An empty region is a point of insertion: SARIF 2.1.0, sections 3.55 to 3.57."""
    path = relocate_fix(fix, root).place.path
    replacements = []
    for line, before, text, removed in fix.insertions:
        column = len(before.encode("utf-16-le")) // 2 + 1
        end = column + len(removed.encode("utf-16-le")) // 2
        region = {"startLine": line, "startColumn": column, "endColumn": end}
        if removed.endswith(("\r", "\n")):
            region |= {"endLine": line + 1, "endColumn": 1}
        replacements.append({"deletedRegion": region, "insertedContent": {"text": text}})
    return {
        "description": {"text": _escape(printable(str(fix), _MESSAGE_MAX))},
        "artifactChanges": [{"artifactLocation": {"uri": uri(path)}, "replacements": replacements}],
    }


def _text(told: NamedFinding) -> str:
    cause = [f"Explained by {told.explained_by}."] * bool(told.explained_by)
    fix = [f"{told.fix}: {told.advice}"] * bool(told.fix)
    lines = (printable(one, _MESSAGE_MAX) for one in (told.message, *fix, *told.details, *cause))
    return _escape("\n".join(lines))


def _escape_braces(text: str) -> str:
    """In every message string, {0} is a placeholder: SARIF 2.1.0, section 3.11.5."""
    return text.replace("{", "{{").replace("}", "}}")


def _escape(text: str) -> str:
    """Even in a plain message, [text](target) is a link: SARIF 2.1.0, section 3.11.6."""
    text = _escape_braces(text)
    return re.sub(r"[][\\]", r"\\\g<0>", text) if "](" in text else text


def _first_path(report: Report) -> str:
    return report.inputs[0].path if report.inputs else "-"


def _span(told: NamedFinding, span: SpanLine) -> dict[str, Any]:
    return {
        "name": printable(span.name),
        "fullyQualifiedName": "/".join(
            map(printable, (told.trace_id, span.span_id, span.service, span.name))
        ),
        "kind": "span",
    }


def _notifications(report: Report, n_left_out: int) -> list[dict[str, Any]]:
    notes = [("error", printable(report.failure, _MESSAGE_MAX))] if report.failure else []
    notes += [
        ("warning", f"{result.check}: unknown: {printable(result.reason, _MESSAGE_MAX)}")
        for result in report.checks
        if result.verdict is Verdict.UNKNOWN
    ]
    notes += [
        ("warning", f"{printable(read.path)}: left out: {printable(sentence, _MESSAGE_MAX)}")
        for read in report.inputs
        for sentence in read.left_out
    ]
    notes += [("note", printable(r, _MESSAGE_MAX)) for read in report.inputs for r in read.remarks]
    if n_left_out:
        notes.append(("note", f"{n_left_out} more findings were counted and are not listed here"))
    return [{"level": level, "message": {"text": _escape(text)}} for level, text in notes]
