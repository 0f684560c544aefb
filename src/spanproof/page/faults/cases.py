"""A fault's cases in a recording: their rows, their times, and their place on the service graph."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.drawing.names import service_name
from spanproof.findings import ROWS_MAX
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.histogram import Histogram, add_histograms, count_times
from spanproof.page.documents.findings import Location, name_level
from spanproof.page.faults.spans import RecordedSpans

_PLACES_MAX: Final = 40
_OF_CALLS: Final = ("lanes", "path", "conflict")  # pictures


class CaseRows(NamedTuple):
    """As `CaseColumns`, with rows. A case of over two spans has further, uncounted entries."""

    time_ns: Int64
    span: Int64
    other: Int64
    is_counted: Mask


def find_cases(fault: Fault, recorded: RecordedSpans) -> CaseRows:
    """Those that the checks listed and the recording has."""
    entries: list[tuple[int, int, int, bool]] = []
    blocks: list[Int64] = []
    for one in fault.counted:
        cases, positions = fault.cases.find(one), one.positions
        listed = cases.columns if cases else ()
        blocks += (np.stack([*c[:3], np.full(c.span.size, c.is_counted)]) for c in listed)
        if positions:
            culprit = positions[one.culprit]
            times = (c.time_ns[(c.span == culprit) | (c.other == culprit)] for c in listed)
            time_ns = next((int(own[0]) for own in times if own.size), _find_time(one))
            others = [other for other in positions[:ROWS_MAX] if other != culprit] or [culprit]
            entries += (
                (time_ns, culprit, other, not (cases or k)) for k, other in enumerate(others)
            )
    table = np.concatenate([*blocks, np.array(entries, np.int64).reshape(-1, 4).T], axis=1)
    table[1:3] = recorded.find_rows(table[1:3])
    time, span, other, is_counted = table[:, table[1] >= 0]
    return CaseRows(time, span, np.where(other >= 0, other, span), is_counted > 0)


def count_cases(fault: Fault) -> Histogram:
    """The times of all cases, in the recording or not."""
    every = [(one, fault.cases.find(one)) for one in fault.counted]
    single = np.array([_find_time(one) for one, cases in every if not cases], np.int64)
    grouped = (cases.count_times() for _one, cases in every if cases)
    return add_histograms([count_times(single), *grouped])


def locate_fault(fault: Fault, recorded: RecordedSpans | None, cases: CaseRows | None) -> Location:
    finding, calls = fault.example, []
    at_fault = [span.service for span in finding.spans[finding.culprit :][:1]]
    names = list(map(service_name, finding.blamed or at_fault or finding.services))
    if recorded and cases:
        span, other = cases.span[cases.is_counted], cases.other[cases.is_counted]
        if not finding.blamed:
            names += recorded.list_services(span)
        if finding.about.picture in _OF_CALLS and not finding.is_own:
            calls = recorded.list_calls(span, other)
    names += (service_name(callee) for _caller, callee in finding.calls)
    calls += [(service_name(caller), service_name(callee)) for caller, callee in finding.calls]
    return Location(
        fault.id,
        name_level(fault.severity),
        list(dict.fromkeys(names))[:_PLACES_MAX],
        list(dict.fromkeys(calls))[:_PLACES_MAX],
    )


def _find_time(finding: NamedFinding) -> int:
    """That of a single case, or 0."""
    return finding.spans[finding.culprit].start_ns or 0 if finding.spans else 0
