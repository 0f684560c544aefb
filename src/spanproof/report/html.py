"""The report of `check` as one self-contained page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from spanproof.findings.printable import shell_line
from spanproof.page.documents.embedded import Embedded
from spanproof.page.services import describe_services
from spanproof.page.standalone import render_page
from spanproof.page.trace.excerpt import choose_excerpt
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


def describe_report(report: Report, recording: Recording | None = None) -> Embedded:
    """The recording may have only some traces of the input."""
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
    return Embedded(
        findings=describe_outcome(report, described),
        services=describe_services(report.overview, locations, notes=notes) if has_spans else None,
        coverage=describe_coverage(report),
        excerpt=choose_excerpt(recording, examples, marks) if recording else None,
        n_traces=report.n_traces,
        files=shell_line(*paths) if len(paths) <= _FILES_MAX else "",
    )
