"""A fault in one window: its findings and its cases, each of which belongs to one trace.

A trace can be checked in several windows, because of late spans or as context. Its findings and
cases are taken out of all windows but one by a single rule, `Occurrence.remove`.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import compress
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.findings.histogram import count_times
from spanproof.page.documents.findings import Card
from spanproof.serve.faults.cases import CASE, are_among, list_keys, parse_ids, spell_ids
from spanproof.serve.faults.findings import Example
from spanproof.serve.faults.summaries import EXAMPLES_MAX, Arrival, Summary

FOLDED: Final = -1  # the window of the occurrence that sums up a fault's oldest ones
NO_CASES: Final = np.zeros(0, CASE)
NO_EVIDENCE: Final = "To see its picture and evidence, run spanproof check on the store."


class Place(msgspec.Struct, array_like=True, gc=False):
    """A fault's findings in one trace, in one series of a metric, or with one evidence.

    `id` is 32 hex digits: the trace's, or a digest. If `digest` is set, no trace tells when they
    occurred, so they are as old as their evidence, with which it changes.
    """

    id: str
    first: Arrival
    last: Arrival
    digest: str
    message: str
    span_ids: list[str]
    n_findings: int = 0
    n_explained: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Occurrence:
    """`part` is the checks that found it. If it `is_of_trace`, checking a trace again replaces it.

    `is_refuted`: late spans have refuted the example on its card, but not all of its cases.
    """

    fault: str
    window: int
    part: str
    is_of_trace: bool
    summary: Summary
    places: list[Place]
    cases: Numbers
    card: Card | None = None
    is_refuted: bool = False

    def list_ids(self) -> Numbers:
        """Those of its places, and of the traces of its cases."""
        return np.append(parse_ids(place.id for place in self.places), self.cases["trace"])

    def list_keys(self) -> bytes:
        return list_keys(self.list_ids(), self.cases["other_trace"])

    def remove(self, ids: Numbers, *, are_refuted: bool) -> Occurrence | None:
        """Without what it has in these traces and places; itself if that is nothing.

        A group's finding stays for as long as any of its cases does. Its sums, its cost and its
        requests are shared out evenly among them.
        """
        is_case_gone = are_among(self.cases["trace"], ids)
        is_place_gone = are_among(parse_ids(place.id for place in self.places), ids)
        if not (is_case_gone.any() or is_place_gone.any()):
            return self
        cases, places = self.cases[~is_case_gone], [*compress(self.places, ~is_place_gone)]
        n_before, n_left = (int(own["is_counted"].sum()) for own in (self.cases, cases))
        if self.summary.is_group and n_before:
            places = (places or [_move(self.places[0], cases)]) if n_left else []
        if not places:
            return None
        share, summary = (
            n_left / n_before if n_before else 1,
            summarize(self.summary, places, cases),
        )
        summary = msgspec.structs.replace(
            summary,
            sums=summary.sums.times(share),
            cost_ns=summary.cost_ns * share,
            suffered=summary.suffered.times(share),
        )
        shown = [self.card.culprit.trace_id] if self.card and self.card.culprit else []
        is_refuted = self.is_refuted or (are_refuted and are_among(parse_ids(shown), ids).any())
        return replace(
            self, summary=summary, places=places, cases=cases, is_refuted=bool(is_refuted)
        )


def summarize(summary: Summary, places: list[Place], cases: Numbers) -> Summary:
    """The summary with all that follows from these places, of which there is one at least."""
    newest = sorted(places, key=lambda place: place.last)[: -EXAMPLES_MAX - 1 : -1]
    n_findings = sum(place.n_findings for place in places)
    return msgspec.structs.replace(
        summary,
        message=newest[0].message,
        first=min(place.first for place in places),
        last=newest[0].last,
        n_findings=n_findings,
        n_explained=sum(place.n_explained for place in places),
        n_most=max(place.n_findings for place in places),
        examples=[Example(place.id, place.span_ids) for place in newest if place.span_ids],
        times=count_times(cases["time_ns"][cases["is_counted"]]),
    )


def _move(place: Place, cases: Numbers) -> Place:
    """To the newest of the cases."""
    case = cases[[cases["time_ns"].argmax()]]
    return msgspec.structs.replace(
        place, id=spell_ids(case["trace"])[0], span_ids=spell_ids(case["span"])
    )
