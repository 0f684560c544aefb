"""Faults → the cards of the first screen, the marks in traces, and those on the service graph."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.arrays import Mask
from spanproof.findings import ROWS_MAX
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, name_flag
from spanproof.findings.histogram import find_extent
from spanproof.findings.printable import printable
from spanproof.order.names import Names
from spanproof.page.documents.findings import MESSAGE_MAX, Card, Location, Mark
from spanproof.page.documents.pictures import Diagram
from spanproof.page.faults.cards import choose_faults, describe_any_case, draw_card
from spanproof.page.faults.cases import CaseRows, count_cases, find_cases, locate_fault
from spanproof.page.faults.diagrams import assign_pictures, draw_diagram
from spanproof.page.faults.spans import RecordedSpans
from spanproof.page.faults.timelines import add_timeline

if TYPE_CHECKING:
    from spanproof.recording import Recording
    from spanproof.topics.threads.pictures.model import Picture

CARDS_MAX: Final = 200
MARKED_MAX: Final = 50_000  # cases whose traces are marked, in equal shares for the cards
_INSTANCES_MAX: Final = 500  # likewise, findings with their evidence


class DescribedFindings(NamedTuple):
    """`diagrams` are on no card. `marks` is by trace id, worst first."""

    cards: list[Card]
    left_out: str
    diagrams: list[Diagram]
    marks: dict[str, list[Mark]]
    locations: list[Location]


def describe_findings(
    every: Sequence[Fault],
    unlisted: Mapping[str, int],
    threads: Sequence[Picture],
    recording: Recording | None,
) -> DescribedFindings:
    """`unlisted` counts findings by code. The recording may have only some traces of the input."""
    faults = choose_faults(every, CARDS_MAX)
    recorded = RecordedSpans(recording) if recording and faults else None
    cases = {fault.id: find_cases(fault, recorded) for fault in faults} if recorded else {}
    marker = _Marker(recorded, faults, cases) if recorded else None
    period = find_extent(recorded.start_ns) if recorded else None
    pictures, other_pictures = assign_pictures(threads, faults)
    cards, marks = [], dict[str, list[Mark]]()
    for fault in faults:
        diagram = draw_diagram(pictures[fault.id]) if fault.id in pictures else None
        card = draw_card(fault, recorded, diagram, _INSTANCES_MAX // len(faults))
        spans, n_marked = marker.list_spans(cases[fault.id]) if marker else ([], 0)
        for trace_id, mark in _make_marks(fault, card, spans):
            marks.setdefault(trace_id, []).append(mark)
        notes = _describe_gaps(
            fault, max(n_marked, len(fault.counted)), unlisted.get(fault.example.code, 0)
        )
        cards.append(add_timeline(card, count_cases(fault), period, notes))
    left_out = _describe_left_out(len(every) - len(faults), unlisted)
    locations = [locate_fault(fault, recorded, cases.get(fault.id)) for fault in faults]
    return DescribedFindings(
        cards, left_out, [*map(draw_diagram, other_pictures)], marks, locations
    )


class _Marker:
    """Marks all cases in the traces that have some fault's example or first cases."""

    def __init__(
        self, recorded: RecordedSpans, faults: list[Fault], cases: dict[str, CaseRows]
    ) -> None:
        self._names, self._trace = Names(recorded.identity.table), recorded.identity.trace
        self._is_chosen: Mask = np.zeros(self._trace.max(initial=0) + 2, np.bool_)
        share = MARKED_MAX // len(faults)
        for fault in faults:
            own = cases[fault.id]
            named = recorded.find_rows(tuple(p for one in fault.counted for p in one.positions))
            for rows in (named[named >= 0], own.span[:share], own.other[:share]):
                self._is_chosen[self._trace[rows]] = True

    def list_spans(self, cases: CaseRows) -> tuple[list[tuple[str, str]], int]:
        """(the ids of trace and span, those at fault first; how many cases they are)."""
        own, others = (
            np.flatnonzero(self._is_chosen[self._trace[rows]])[: 2 * MARKED_MAX]
            for rows in (cases.span, cases.other)
        )
        rows = dict.fromkeys([*cases.span[own].tolist(), *cases.other[others].tolist()])
        spans = [(self._names.id_of(row, "trace_id"), self._names.id_of(row)) for row in rows]
        return spans, int(cases.is_counted[own].sum())


def _make_marks(
    fault: Fault, card: Card, spans: list[tuple[str, str]]
) -> Iterator[tuple[str, Mark]]:
    """By trace, of these spans and of those that its findings name."""
    culprits, others, messages = [], [], dict[str, str]()
    for one in (one for one in fault.counted if one.spans):
        own = [*zip(one.trace_ids, (span.span_id for span in one.spans), strict=True)]
        culprits.append(own[one.culprit])
        others += own[:ROWS_MAX]
    for one in fault.own:
        for trace_id in one.trace_ids:
            messages.setdefault(trace_id, one.message)
    by_trace: dict[str, list[str]] = {}
    for trace_id, span_id in dict.fromkeys([*culprits, *spans, *others]):
        by_trace.setdefault(trace_id, []).append(printable(span_id))
    flag, general = name_flag(card.code, fault.example.about), describe_any_case(fault.example)
    for trace_id, span_ids in by_trace.items():
        message = printable(messages[trace_id], MESSAGE_MAX) if trace_id in messages else general
        yield printable(trace_id), Mark(card.id, card.code, card.severity, flag, message, span_ids)


def _describe_gaps(fault: Fault, n_marked: int, n_unlisted: int) -> Iterator[str]:
    if n_unlisted and not fault.example.subject:
        yield (
            f"There may be more cases among {plural(n_unlisted, 'unlisted finding')} of this "
            "code: --all lists them."
        )
    if n_marked < fault.n_cases:
        yield f"This report knows the traces of {n_marked:,} of the {fault.n_cases:,} cases."


def _describe_left_out(n_faults: int, unlisted: Mapping[str, int]) -> str:
    sentences = []
    if n_faults:
        sentences.append(f"Not shown: {plural(n_faults, 'more fault')}; --format json lists them.")
    if unlisted:
        counts = ", ".join(f"{n:,} {printable(code)}" for code, n in unlisted.items())
        sentences.append(f"Counted but not listed: {counts}; --all lists them.")
    return " ".join(sentences)
