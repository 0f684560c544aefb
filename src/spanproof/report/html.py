"""The report of `check` as one self-contained page."""

from __future__ import annotations

import gzip
from typing import TYPE_CHECKING, Final

from msgspec import json, structs

from spanproof.findings.printable import shell_line
from spanproof.page.documents.embedded import Details, Embedded
from spanproof.page.endpoints import FINDINGS_INCOMPLETE
from spanproof.page.findings import MARKED_MAX, DescribedFindings
from spanproof.page.requests import RecordedEndpoints
from spanproof.page.services import describe_services
from spanproof.page.standalone import render_page
from spanproof.page.trace.excerpt import choose_excerpt
from spanproof.page.trace.logs import choose_other_logs
from spanproof.report.banner import describe_faults, describe_outcome
from spanproof.report.coverage import describe_coverage
from spanproof.report.model import Report

if TYPE_CHECKING:
    from spanproof.recording import Recording

_NOT_COUNTED: Final = (
    "The calls were not counted: there are too many different operations, "
    "or spanproof.check() was called without draw=True."
)
_NOT_FILES: Final = ("bytes", "document", "spans", "table", "-")
_FILES_MAX: Final = 10  # in a command that the page suggests


def render(report: Report) -> str:
    """The page. It has no traces unless the report was drawn."""
    documents = report.documents or describe_report(report)
    assert documents.findings
    return render_page(documents.findings.title, report.text(), documents)


def describe_report(
    report: Report, recording: Recording | None = None, *, is_whole: bool = False
) -> Embedded:
    """Unless it `is_whole`, the recording has only some traces of the input."""
    described = describe_faults(report, recording)
    marks, locations = described.marks, described.locations
    examples = [
        span.trace_id
        for card in described.cards
        for span in (card.culprit, *(line.span for one in card.sketches for line in one.lines))
        if span
    ]
    has_spans = report.overview or any(read.spans for read in report.inputs)
    notes = [] if report.overview else [_NOT_COUNTED]
    paths = [read.path for read in report.inputs if read.path not in _NOT_FILES]
    documents = Embedded(
        findings=describe_outcome(report, described),
        services=describe_services(report.overview, locations, notes=notes) if has_spans else None,
        coverage=describe_coverage(report),
        excerpt=choose_excerpt(recording, examples, marks) if recording else None,
        n_traces=report.n_traces,
        files=shell_line(*paths) if len(paths) <= _FILES_MAX else "",
    )
    return (
        _add_signals(documents, report, recording, described)
        if recording and is_whole
        else documents
    )


def _add_signals(
    documents: Embedded, report: Report, recording: Recording, described: DescribedFindings
) -> Embedded:
    """With the endpoints, the metrics and further log records, which need the whole input."""
    endpoints, metrics, details = None, None, Details([], [])
    if report.overview:  # else there is no span, or there are too many operations
        recorded = RecordedEndpoints(recording, report.overview.period_ns)
        endpoints, ids = recorded.describe(), [card.id for card in described.cards]
        is_marked = all(card.n_cases <= MARKED_MAX // len(ids) for card in described.cards)
        notes = [] if is_marked and not described.left_out else [FINDINGS_INCOMPLETE]
        details.endpoints.extend(
            recorded.describe_details(endpoints.endpoints, described.marks, ids, notes)
        )
    if recording.has_metrics:
        from spanproof.page.metrics.excerpt import choose_charts  # slow to import
        from spanproof.page.metrics.listing import list_metrics

        metrics = list_metrics(recording.metrics, [])
        details.charts.extend(choose_charts(recording.metrics))
    return structs.replace(
        documents,
        other_logs=choose_other_logs(recording.logs, documents.excerpt),
        endpoints=endpoints if endpoints and endpoints.endpoints else None,
        metrics=metrics if metrics and metrics.metrics else None,
        details=gzip.compress(json.encode(details), 5, mtime=0),
    )
