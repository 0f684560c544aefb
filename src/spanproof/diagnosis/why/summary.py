"""A division and its changes → a `Diagnosis`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from spanproof.diagnosis.why import figures, headline
from spanproof.diagnosis.why.blame import Cause, rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST, Change
from spanproof.diagnosis.why.coverage import describe_period, explain_too_few, list_omissions
from spanproof.diagnosis.why.findings import NewFinding, place_findings
from spanproof.diagnosis.why.mix import find_mix_change
from spanproof.diagnosis.why.model import Diagnosis, OperationRow, Symptom
from spanproof.diagnosis.why.shifts import find_worse_request
from spanproof.diagnosis.why.suspects import describe_cause, find_symptom, name_place
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.findings.durations import plural
from spanproof.order.names import Names

SUSPECTS_MAX: Final = 3
_HARM_SHARE_MIN: Final = 0.02  # of the first suspect's, for another to be listed
_EXPLAINED_MIN: Final = 0.5  # of the added time
_OUTLIER_FACTOR: Final = 10


def diagnose(
    telemetry: Telemetry,
    division: Division,
    changes: list[Change],
    findings: Sequence[NewFinding] = (),
    notes: Sequence[str] = (),
) -> Diagnosis:
    split = division.split
    causes = rank_causes(split, [*changes, *place_findings(split, findings, changes)])
    doubtful = [each.lead for each in causes if not each.harm and each.lead.is_reason]
    doubtful += (change for change in changes if change.is_note)
    causes = [each for each in causes if each.harm > _HARM_SHARE_MIN * causes[0].harm]
    suspects = [describe_cause(split, cause) for cause in causes[:SUSPECTS_MAX]]
    if len(suspects) < SUSPECTS_MAX and (mix := find_mix_change(split)):
        suspects.append(mix)
    before, during = (describe_period(telemetry, division, side) for side in (BEFORE, DURING))
    operations, n_operations = figures.tabulate_operations(split)
    worse = -1 if causes else find_worse_request(split)
    symptom, when = _find_symptom(division, causes, worse), _describe_when(division)
    changed = bool(suspects) or worse >= 0
    too_few = "" if changed else explain_too_few(telemetry, division)
    if causes:
        place, is_direct = name_place(split, causes[0].lead), causes[0].is_direct
        first = headline.state_cause(symptom, suspects[0], place, when, is_direct=is_direct)
    elif symptom and worse >= 0:
        first = headline.state_symptom(symptom, when)
    elif suspects:
        first = suspects[0].summary.replace(":", f"{when}:", 1)
    elif too_few:
        first = f"too few requests to say: {too_few}"
    else:
        first = headline.state_no_change(before, during, by_attribute=division.by_attribute)
    notes = [*division.notes, *notes]
    notes += (
        f"no request shows harm, but at {name_place(split, change)} {change.text}"
        for change in doubtful[:SUSPECTS_MAX]
    )
    notes += _list_unexplained(division, causes, operations, changed=changed)
    notes += list_omissions(telemetry, division, before, during, operations)
    if n_operations > len(operations):
        notes.append(f"the table has {len(operations):,} of {n_operations:,} operations")
    return Diagnosis(
        changed=changed,
        too_few=too_few,
        headline=first,
        before=before,
        during=during,
        moment_ns=division.moment_ns,
        symptom=symptom,
        suspects=tuple(suspects),
        operations=tuple(operations),
        links=tuple(figures.list_links(split)),
        frames=tuple(figures.list_frames(split)),
        notes=tuple(notes),
    )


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
    moment_ns = division.moment_ns
    word = "around" if division.is_estimate else "at"
    return "" if moment_ns is None else f" {word} {headline.write_time_of_day(moment_ns)}"


def _find_symptom(division: Division, causes: list[Cause], worse: int) -> Symptom | None:
    split = division.split
    request = find_symptom(split, causes[0]) if causes else worse
    if request < 0 and (during := split.requests(DURING)).size:
        request = int(np.bincount(split.scene.request[during]).argmax())
    return figures.describe_requests(split, request) if request >= 0 else None
