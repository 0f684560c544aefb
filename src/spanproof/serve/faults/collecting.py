"""The findings of one window → an occurrence of each fault, made while the judge has the spans."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.findings import Finding, Harm
from spanproof.findings.faults import CasesByFinding, Fault, NamedFinding, identify
from spanproof.findings.printable import printable
from spanproof.findings.templates import Sums
from spanproof.page.documents.findings import Card
from spanproof.page.documents.pictures import Diagram
from spanproof.page.faults.cards import choose_faults, describe_any_case, draw_card, outline_card
from spanproof.page.faults.cases import CaseRows, find_cases, locate_fault
from spanproof.page.faults.diagrams import assign_pictures, draw_diagram
from spanproof.page.faults.ignoring import choose_services
from spanproof.page.faults.spans import RecordedSpans
from spanproof.recording import Recording
from spanproof.report.keys_in_tests import identify_as_released
from spanproof.report.known import list_entries
from spanproof.serve.faults.cases import CASE, spell_ids
from spanproof.serve.faults.exposure import Affected
from spanproof.serve.faults.occurrences import NO_CASES, NO_EVIDENCE, Occurrence, Place, summarize
from spanproof.serve.faults.rates import Suffered
from spanproof.serve.faults.summaries import (
    ENTRIES_MAX,
    SERVICES_MAX,
    Arrival,
    Description,
    Summary,
)
from spanproof.table import Table
from spanproof.table.hashes import id_words
from spanproof.table.schema import TIME_MAX
from spanproof.topics.registry import BUILT_IN
from spanproof.topics.threads.pictures.selection import drawings_of

DRAWN_MAX: Final = 100  # faults of a window
_INSTANCES_MAX: Final = 3
_CARD_BYTES_MAX: Final = 200_000
_TEXT_MAX: Final = 2000
_NAME_MAX: Final = 200
_SPANS_MAX: Final = 40
_OF_THREADS: Final = ("race", "deadlock", "lock")


class Scope(NamedTuple):
    """What was checked. `arrivals` has the last of each trace that is not only context, by id."""

    window: int
    part: str
    arrivals: Mapping[str, Arrival]
    last: Arrival
    of_histories: bool = False


class Collected(NamedTuple):
    """Both by fault."""

    occurrences: dict[str, Occurrence]
    affected: dict[str, Affected]


def collect_occurrences(
    scope: Scope,
    recording: Recording,
    findings: Sequence[NamedFinding],
    faults: Sequence[Fault],
    assign: Callable[[NamedFinding], str],
    drawn: Container[str] = (),
) -> Collected:
    """`faults` are those of the report, in its order. Only their parts among `findings` count.

    Those that are `drawn` already get no card.
    """
    by_fault: dict[str, list[NamedFinding]] = {}
    for finding in findings:
        by_fault.setdefault(assign(finding), []).append(finding)
    if not by_fault:
        return Collected({}, {})
    kept = set(map(id, findings))
    causes = [f._replace(own=own) for f in faults if (own := [o for o in f.own if id(o) in kept])]
    places = {fault.id: place for place, fault in enumerate(causes)}
    recorded = RecordedSpans(recording)
    cards = _draw_cards([one for one in causes if one.id not in drawn], recording, recorded)
    collected = Collected({}, {})
    for name, own in by_fault.items():
        is_cause = name in places
        listed = faults[0].cases if faults else CasesByFinding()
        fault = causes[places[name]] if is_cause else Fault(own, [], listed, name)
        rows = find_cases(fault, recorded)
        cases = _identify_cases(rows, recording.spans, scope.last.time_ns)
        affected = _describe_cases(fault, rows, of_histories=scope.of_histories)
        summary = _describe_fault(fault, own, places.get(name, len(places)))
        if is_cause:
            on_graph = locate_fault(fault, recorded, rows)
            description = msgspec.structs.replace(summary.description, on_graph=on_graph)
            summary = msgspec.structs.replace(summary, description=description)
        own_places = _list_places(scope, own, cases if affected.is_complete else NO_CASES)
        cases = cases if is_cause else NO_CASES
        collected.occurrences[name] = Occurrence(
            fault=name,
            window=scope.window,
            part=scope.part,
            is_of_trace=not scope.of_histories and _is_of_trace(fault.example),
            summary=summarize(summary, own_places, cases),
            places=own_places,
            cases=cases,
            card=cards.get(name),
        )
        # A request without a replay says nothing about a race.
        if rows.span.size and fault.example.about.measure != "replay":
            collected.affected[name] = _choose_exposed(fault.example, affected)
    return collected


def _is_group(finding: NamedFinding) -> bool:
    if finding.is_own:
        return not finding.spans
    return bool(finding.subject) or finding.check == "skew"


def _is_of_trace(finding: NamedFinding) -> bool:
    """For the checks of traces: whether checking its trace again replaces it."""
    return not _is_group(finding) or finding.about.live in ("refutable", "outage")


def _describe_cases(fault: Fault, rows: CaseRows, *, of_histories: bool) -> Affected:
    example = fault.example
    is_listed = not _is_group(example) or all(map(fault.cases.find, fault.own))
    return Affected(
        rows.span,
        rows.other,
        is_by_route=bool(example.common_identity),
        is_complete=is_listed and int(rows.is_counted.sum()) >= fault.n_cases,
        is_witness=of_histories or example.check == "skew",
        is_failure=example.harm is Harm.FAILURE,
    )


def _choose_exposed(example: NamedFinding, affected: Affected) -> Affected:
    """The callers of a silent service look clean in any window that has none of its spans."""
    if example.about.live != "outage":
        return affected
    last = np.array(example.positions[-1:], np.int64)
    return affected._replace(span=last, other=last, is_witness=True)


def _describe_fault(fault: Fault, findings: list[NamedFinding], place: int) -> Summary:
    """Without what `summarize` adds."""
    example, checks = fault.example, list(BUILT_IN.checks.values())
    check, template = BUILT_IN.check_of(example.code), example.template
    stated = template.sums if template else Sums(example.n_cases)
    named = {
        (one.code, one.key): one
        for one in (*fault.own, *fault.explained)
        if one.needs_baseline_entry
    }
    services = dict.fromkeys(name[:_NAME_MAX] for one in findings for name in one.services)
    sums = [one.template.sums if one.template else Sums(one.n_cases) for one in fault.own]
    in_tests = [one for own in fault.own for one in own.series or (own,) if one.tests]
    return Summary(
        description=Description(
            code=example.code,
            advice=printable(example.advice or example.about.todo, _TEXT_MAX),
            identity=Fault(fault.own, [], fault.cases).id,
            location=printable(str(example.source or ""), _TEXT_MAX),
            any_case=describe_any_case(example),
            ignored_in=choose_services(fault.own),
            on_graph=None,
            is_cause=bool(example.explains or example.about.cause),
            order=(checks.index(check) if check else len(checks), place),
            fix=printable(str(example.fix or ""), _TEXT_MAX),
            diff=example.fix.diff if example.fix else "",
        ),
        severity=int(fault.severity),
        is_group=_is_group(example),
        services=list(services)[:SERVICES_MAX],
        stated=stated,
        sums=Sums._make(map(sum, zip(*sums, strict=True))),
        template=template and template._replace(text=printable(template.text, _TEXT_MAX)),
        worst_message=printable(example.message, _TEXT_MAX) if template else "",
        harm=int(replace(example, impact=example.impact._replace(is_rare=False)).harm),
        rare_below=example.impact.rare_below,
        cost_ns=example.impact.cost_ns,
        suffered=Suffered.of(example.impact.entered),
        n_repeats=example.impact.n_repeats,
        is_cached=example.impact.is_cached,
        entries=[
            entry._replace(names=_encodable(entry.names))
            for one in list(named.values())[:ENTRIES_MAX]
            for entry in list_entries(one)
        ][:ENTRIES_MAX],
        in_tests={identify(one): identify_as_released(one) for one in in_tests[:ENTRIES_MAX]},
    )


def _encodable(text: str) -> str:
    return text[:_TEXT_MAX].encode(errors="replace").decode()


def _list_places(scope: Scope, findings: list[NamedFinding], cases: Numbers) -> list[Place]:
    """A group's finding lasts from its first case to its last, if `cases` has them."""
    places: dict[str, Place] = {}
    for finding in findings:
        traces = [finding.trace_id]
        if _is_group(finding):
            traces = spell_ids(np.unique(np.append(cases["trace"], cases["other_trace"])))
        arrivals = [scope.arrivals[one] for one in traces if one in scope.arrivals]
        digest = "" if arrivals else _digest(finding.message, finding.evidence)
        name = finding.trace_id or _identify_series(finding) or digest
        if name not in places:
            places[name] = Place(
                name.zfill(32),
                min(arrivals, default=scope.last),
                max(arrivals, default=scope.last),
                digest,
                printable(finding.message, _TEXT_MAX),
                [span.span_id for span in finding.spans[:_SPANS_MAX] if finding.trace_id],
            )
        places[name].n_findings += 1
        places[name].n_explained += bool(finding.explained_by)
    return list(places.values())


def _identify_series(finding: NamedFinding) -> str:
    """`check` counts a fault of a metric once for each series."""
    evidence = finding.evidence
    return _digest(evidence["metric"], evidence["series"]) if finding.check == "metric" else ""


def _digest(*values: object) -> str:
    return hashlib.sha256(repr(values).encode(errors="replace")).hexdigest()[:16]


def _draw_cards(
    faults: Sequence[Fault], recording: Recording, recorded: RecordedSpans
) -> dict[str, Card]:
    drawn = choose_faults(faults, DRAWN_MAX)
    diagrams = _draw_threads(drawn, recording)
    cards = {f.id: draw_card(f, recorded, diagrams.get(f.id), _INSTANCES_MAX) for f in drawn}
    for fault in faults:
        if fault.id not in cards or len(msgspec.json.encode(cards[fault.id])) > _CARD_BYTES_MAX:
            cards[fault.id] = outline_card(fault)
            cards[fault.id].details.append(NO_EVIDENCE)
    return cards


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
    """A case without a time gets that of `arrival`."""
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
