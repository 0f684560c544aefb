"""The faults of one window → their cards and cases, made while the judge has the spans."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.findings import Finding
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.page.documents.findings import Card, Location
from spanproof.page.documents.pictures import Diagram
from spanproof.page.faults.cards import choose_faults, describe_any_case, draw_card, outline_card
from spanproof.page.faults.cases import CaseRows, find_cases, locate_fault
from spanproof.page.faults.diagrams import assign_pictures, draw_diagram
from spanproof.page.faults.ignoring import choose_services
from spanproof.page.faults.spans import RecordedSpans
from spanproof.recording import Recording
from spanproof.serve.judge.cases import CASE
from spanproof.serve.judge.contributions import is_of_trace
from spanproof.table import Table
from spanproof.table.hashes import id_words
from spanproof.table.schema import TIME_MAX
from spanproof.topics.threads.pictures.selection import drawings_of

DRAWN_MAX: Final = 100  # faults of a window
_INSTANCES_MAX: Final = 3
_CARD_BYTES_MAX: Final = 200_000
_OF_THREADS: Final = ("race", "deadlock", "lock")
NO_EVIDENCE: Final = "To see its picture and evidence, run spanproof check on the store."


class Portrait(msgspec.Struct):
    """A fault as one window shows it. `ignored_in` has the services of the card's `ignore`."""

    card: Card
    any_case: str
    location: Location
    ignored_in: list[str]


class Sighting(NamedTuple):
    portrait: Portrait
    cases: Numbers
    is_of_trace: bool
    fault: Fault


def list_sightings(
    faults: Sequence[Fault], kept: Sequence[NamedFinding], recording: Recording, arrival: int
) -> dict[str, Sighting]:
    """By fault, of the `kept` findings. A case without a time gets that of `arrival`."""
    ids = set(map(id, kept))
    faults = [
        f._replace(own=own) for f in faults if (own := [one for one in f.own if id(one) in ids])
    ]
    if not faults:
        return {}
    recorded, drawn = RecordedSpans(recording), choose_faults(faults, DRAWN_MAX)
    diagrams = _draw_threads(drawn, recording)
    cards = {f.id: draw_card(f, recorded, diagrams.get(f.id), _INSTANCES_MAX) for f in drawn}
    sightings = {}
    for fault in faults:
        card, rows = cards.get(fault.id), find_cases(fault, recorded)
        if card is None or len(msgspec.json.encode(card)) > _CARD_BYTES_MAX:
            card = outline_card(fault)
            card.details.append(NO_EVIDENCE)
        location = locate_fault(fault, recorded, rows)
        sightings[fault.id] = Sighting(
            Portrait(card, describe_any_case(fault.example), location, choose_services(fault.own)),
            _identify_cases(rows, recording.spans, arrival),
            is_of_trace(fault.example),
            fault,
        )
    return sightings


def _draw_threads(faults: Sequence[Fault], recording: Recording) -> dict[str, Diagram]:
    findings = [
        Finding(
            code=one.code,
            severity=one.severity,
            message=one.message,
            rows=one.positions,
            evidence=one.evidence,
        )
        for fault in faults
        if (one := fault.example).check in _OF_THREADS
    ]
    if not findings:
        return {}
    pictures, _others = assign_pictures(drawings_of(recording.executions, findings), faults)
    return {fault: draw_diagram(picture) for fault, picture in pictures.items()}


def _identify_cases(rows: CaseRows, spans: Table, arrival: int) -> Numbers:
    cases = np.zeros(rows.span.size, CASE)
    is_timed = (rows.time_ns > 0) & (rows.time_ns < TIME_MAX)
    cases["time_ns"], cases["is_counted"] = (
        np.where(is_timed, rows.time_ns, arrival),
        rows.is_counted,
    )
    for name in ("trace", "span"):
        ids = id_words(spans, "spans", f"{name}_id").view(CASE[name]).reshape(-1)
        cases[name], cases[f"other_{name}"] = ids[rows.span], ids[rows.other]
    return cases
