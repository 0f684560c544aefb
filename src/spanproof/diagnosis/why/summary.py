"""A division and its changes → a `Diagnosis`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from spanproof.diagnosis.why import figures, headline
from spanproof.diagnosis.why.behaviour import find_intact
from spanproof.diagnosis.why.blame import Cause, rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST, Change, Split
from spanproof.diagnosis.why.counts import CountShifts
from spanproof.diagnosis.why.coverage import (
    describe_period,
    explain_too_few,
    list_omissions,
    state_unknown,
)
from spanproof.diagnosis.why.findings import NewFinding, place_findings
from spanproof.diagnosis.why.headline import Headline
from spanproof.diagnosis.why.mix import find_mix_change, state_mix_change
from spanproof.diagnosis.why.model import Diagnosis, Kind, OperationRow, Suspect, Symptom
from spanproof.diagnosis.why.rates import Rates
from spanproof.diagnosis.why.repairs import list_repairs
from spanproof.diagnosis.why.shifts import find_worsening
from spanproof.diagnosis.why.suspects import describe_cause, find_symptom, name_place
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.findings.durations import plural, time_of_day
from spanproof.order.names import Names

SUSPECTS_MAX: Final = 3
_HARM_SHARE_MIN: Final = 0.02  # of the first suspect's, for another to be listed
_EXPLAINED_MIN: Final = 0.5  # of the added time
_OUTLIER_FACTOR: Final = 10
_SAMPLED: Final = (
    "far fewer traces begin in a second, but as many bad ones, as if a sampler preferred those"
)


def diagnose(
    telemetry: Telemetry,
    division: Division,
    changes: list[Change],
    findings: Sequence[NewFinding] = (),
    notes: Sequence[str] = (),
) -> Diagnosis:
    split, rates = division.split, Rates(division.split)
    causes = rank_causes(split, [*changes, *place_findings(split, findings, changes)])
    doubtful = _list_doubtful(causes, changes)
    causes = _keep_harmful(causes)
    suspects = [describe_cause(split, cause) for cause in causes[:SUSPECTS_MAX]]
    mix = find_mix_change(rates) if len(suspects) < SUSPECTS_MAX else None
    if mix:
        suspects.append(mix.suspect)
    before, during = (describe_period(telemetry, division, side) for side in (BEFORE, DURING))
    operations, n_operations = figures.tabulate_operations(split)
    routes, repairs = CountShifts(split, find_intact(split)).list_routes(), list_repairs(split)
    worsening = None if causes else find_worsening(rates)
    symptom = _find_symptom(division, causes, worsening.request if worsening else -1)
    changed, when = bool(suspects or worsening), _describe_when(division)
    too_few = "" if changed else _explain_unknown(telemetry, division, rates, changes)
    if causes:
        first = write_headline(division, causes[0], suspects[0])
        if _only_add_calls(causes):  # beside skipped calls, fewer queries are no repair
            first = first.plus(headline.state_repair(routes))
    elif symptom and worsening:
        first = Headline(headline.state_symptom(symptom, worsening.text, when))
    elif mix:
        first = Headline(state_mix_change(mix.figures, when), quotes_cause=True)
    elif too_few:
        first = Headline(state_unknown(division, too_few))
    else:
        by_attribute = division.by_attribute
        first = Headline(
            headline.state_no_change(before, during, routes, by_attribute=by_attribute)
        )
    if repairs and not suspects:
        first = first.plus("; lost context was repaired")
    notes = [
        *division.notes,
        *notes,
        *(_note_doubt(split, each) for each in doubtful[:SUSPECTS_MAX]),
        *_note_rates(rates, causes),
    ]
    notes += _list_unexplained(division, causes, operations, changed=changed)
    notes += list_omissions(telemetry, division, before, during, operations)
    if n_operations > len(operations):
        notes.append(f"the table has {len(operations):,} of {n_operations:,} operations")
    return Diagnosis(
        changed=changed,
        too_few=too_few,
        is_partial=bool(division.untried),
        headline=first.text,
        quotes_cause=first.quotes_cause,
        before=before,
        during=during,
        moment_ns=division.moment_ns,
        symptom=symptom,
        suspects=tuple(suspects),
        operations=tuple(operations),
        links=tuple(figures.list_links(split)),
        frames=tuple(figures.list_frames(split)),
        routes=tuple(routes),
        repairs=tuple(repairs),
        notes=tuple(notes),
    )


def _list_doubtful(causes: list[Cause], changes: list[Change]) -> list[Change]:
    """Return the changes that are mentioned but not blamed."""
    harmless = [cause.lead for cause in causes if not cause.harm and cause.lead.is_reason]
    return harmless + [
        change
        for change in changes
        if change.is_note and not change.is_sampled and not (causes and change.waits)
    ]


def _keep_harmful(causes: list[Cause]) -> list[Cause]:
    """Drop those whose harm is negligible beside that of the first."""
    return [cause for cause in causes if cause.harm > _HARM_SHARE_MIN * causes[0].harm]


def _explain_unknown(
    telemetry: Telemetry, division: Division, rates: Rates, changes: list[Change]
) -> str:
    """Say why the data cannot show that nothing changed, or return "" if it can."""
    if rates.is_thinned and any(change.is_sampled for change in changes):
        return _SAMPLED
    return division.untried or explain_too_few(telemetry, division)


def _only_add_calls(causes: list[Cause]) -> bool:
    return all(change.target >= 0 for cause in causes for change in cause.changes[:1])


def write_headline(division: Division, cause: Cause, suspect: Suspect) -> Headline:
    lead = cause.lead
    is_broad = lead.kind is Kind.OWN_TIME and lead.operation < 0
    is_specific = bool(lead.advice) or lead.is_growing or is_broad
    wording = headline.Wording(
        place=name_place(division.split, lead) if lead.service >= 0 else "",
        when=_describe_when(division),
        is_direct=cause.is_direct,
        is_quoted=is_specific and lead.kind is not Kind.RESOURCE,
        spread=cause.spreader.spreads if cause.spreader else "",
        condition=lead.condition,
    )
    return headline.state_cause(_find_symptom(division, [cause], -1), suspect, wording)


def _note_rates(rates: Rates, causes: list[Cause]) -> list[str]:
    """Say how the traffic changed, unless that is one of the causes."""
    if any(cause.lead.kind is Kind.MIX for cause in causes):
        return []
    note = rates.describe()
    return [note] if note else []


def _note_doubt(split: Split, change: Change) -> str:
    if change.service < 0:
        return change.text
    return f"no request shows harm, but at {name_place(split, change)} {change.text}"


def _list_unexplained(
    division: Division, causes: list[Cause], operations: list[OperationRow], *, changed: bool
) -> Iterator[str]:
    """What the data shows and no suspect accounts for."""
    split, scene = division.split, division.split.scene
    marks = Counter(row.change for row in operations)
    if marks["slower"] and 0 < (share := sum(c.time_share for c in causes)) < _EXPLAINED_MIN:
        yield (
            f"the suspects explain only {headline.write_share(share)} of the added time; "
            f"{plural(marks['slower'], 'operation')} got slower"
        )
    if not changed and (n_worse := sum(marks[mark] for mark in figures.WORSE)):
        yield f"{plural(n_worse, 'operation')} got worse, but requests as a whole did not"
    if not changed and marks["faster"] and division.notes and not division.by_attribute:
        yield "operations got faster, so the recording may begin with an incident"
    slowest = np.zeros(len(scene.operations), np.int64)
    before, during = split.requests(BEFORE), split.requests(DURING)
    np.maximum.at(slowest, scene.request[before], scene.request_ns[before])
    limit = _OUTLIER_FACTOR * slowest[scene.request[during]]
    is_outlier = (limit > 0) & (scene.request_ns[during] > limit)
    for cause in causes:
        is_outlier &= cause.by_trace[during] < MOST
    if (outliers := during[is_outlier]).size:
        worst = outliers[scene.request_ns[outliers].argmax()]
        trace_id = Names(scene.table).id_of(int(scene.root[worst]), "trace_id")
        yield (
            f"{plural(outliers.size, 'request')} took over {_OUTLIER_FACTOR} times as long as any "
            f"before, and no suspect explains that; the slowest is trace {trace_id}"
        )


def _describe_when(division: Division) -> str:
    if division.by_attribute:
        return f" with {division.names[DURING]}"
    if division.moment_ns is None or not division.states_moment:
        return ""
    word = "around" if division.is_estimate else "at"
    return f" {word} {time_of_day(division.moment_ns)}"


def _find_symptom(division: Division, causes: list[Cause], worse: int) -> Symptom | None:
    split = division.split
    request = find_symptom(split, causes[0]) if causes else worse
    if request < 0 and (during := split.requests(DURING)).size:
        request = int(np.bincount(split.scene.request[during]).argmax())
    return figures.describe_requests(split, request) if request >= 0 else None
