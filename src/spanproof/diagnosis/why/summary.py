"""A division and its changes → a `Diagnosis`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.diagnosis.why import figures, headline
from spanproof.diagnosis.why.blame import Cause, rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change
from spanproof.diagnosis.why.coverage import describe_period, explain_too_few, list_omissions
from spanproof.diagnosis.why.findings import NewFinding, place_findings
from spanproof.diagnosis.why.mix import find_mix_change
from spanproof.diagnosis.why.model import Diagnosis, OperationRow, Symptom
from spanproof.diagnosis.why.suspects import describe_cause, find_symptom, name_place
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.findings.durations import plural

SUSPECTS_MAX: Final = 3
_HARM_SHARE_MIN: Final = 0.02  # of the first suspect's, for another to be listed
_SLOWER_MIN: Final = 1.5  # for a request that is slower although no place is


def diagnose(
    telemetry: Telemetry,
    division: Division,
    changes: list[Change],
    findings: Sequence[NewFinding] = (),
    notes: Sequence[str] = (),
) -> Diagnosis:
    split = division.split
    causes = rank_causes(split, [*changes, *place_findings(split, findings, changes)])
    harmless = [
        f"no request shows harm at {name_place(split, each.lead)}, but {each.lead.text}"
        for each in causes
        if not each.harm and each.lead.is_reason
    ]
    causes = [each for each in causes if each.harm > _HARM_SHARE_MIN * causes[0].harm]
    suspects = [describe_cause(split, cause) for cause in causes[:SUSPECTS_MAX]]
    if len(suspects) < SUSPECTS_MAX and (mix := find_mix_change(split)):
        suspects.append(mix)
    before, during = (describe_period(telemetry, division, side) for side in (BEFORE, DURING))
    operations, n_operations = figures.tabulate_operations(split)
    worse = -1 if causes else _find_worse_request(division, operations)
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
    notes = [*division.notes, *harmless[:SUSPECTS_MAX], *notes]
    notes += [*list_omissions(telemetry, before, during, operations)]
    if not changed and (n_worse := sum(row.change in figures.WORSE for row in operations)):
        notes.append(f"{plural(n_worse, 'operation')} got worse, but too little to harm requests")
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


def _describe_when(division: Division) -> str:
    if division.by_attribute:
        return f" with {division.names[DURING]}"
    moment_ns = division.moment_ns
    return "" if moment_ns is None else f" at {headline.write_time_of_day(moment_ns)}"


def _find_worse_request(division: Division, operations: list[OperationRow]) -> int:
    """A kind of request that clearly became slower or fails more often, or −1."""
    scene = division.split.scene
    kinds = np.unique(scene.request[division.split.requests(DURING)]).tolist()
    numbers = {(scene.service_name(kind), scene.operations[kind]): kind for kind in kinds}
    for row in operations:
        is_slow = (row.during.p50_ns or 0) >= _SLOWER_MIN * (row.before.p50_ns or 0)
        if row[:2] in numbers and (
            row.change == "more errors" or (row.change == "slower" and is_slow)
        ):
            return int(numbers[row[:2]])
    return -1


def _find_symptom(division: Division, causes: list[Cause], worse: int) -> Symptom | None:
    split = division.split
    request = find_symptom(split, causes[0]) if causes else worse
    if request < 0 and (during := split.requests(DURING)).size:
        request = int(np.bincount(split.scene.request[during]).argmax())
    return figures.describe_requests(split, request) if request >= 0 else None
