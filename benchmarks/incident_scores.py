"""Whether the first suspect of `why` is a true cause of a simulated or a recorded case."""

from __future__ import annotations

import csv
import re
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from benchmarks.incident_cases import Case, Cause, make_incident, make_quiet
from benchmarks.incident_rankings import rank_by_errors, rank_by_latency

import spanproof
from spanproof.diagnosis.why.model import Diagnosis, Suspect

SECOND_SYSTEM = Path(__file__).with_name("second_system")


class Score(NamedTuple):
    """Of a double fault, either cause counts. An answer without a suspect is a miss."""

    kind: str
    service: bool
    place: bool  # service, instance and operation
    by_errors: bool
    by_latency: bool


def score_incident(seed: int) -> Score:
    case = make_incident(seed)
    return score(case, spanproof.why(before=case.before, during=case.during, config=False))


def score(case: Case, answer: Diagnosis) -> Score:
    services = {cause.service for cause in case.causes}
    first = answer.suspects[:1]
    return Score(
        kind=case.causes[0].kind if len(case.causes) == 1 else "double",
        service=any(suspect.service in services for suspect in first),
        place=any(_is_place(case, cause, suspect) for suspect in first for cause in case.causes),
        by_errors=rank_by_errors(case)[0] in services,
        by_latency=rank_by_latency(case)[0] in services,
    )


def blames_in_quiet(seed: int) -> bool:
    case = make_quiet(seed)
    answer = spanproof.why(before=case.before, during=case.during, config=False)
    return any(suspect.service is not None for suspect in answer.suspects)


def score_real() -> Counter[str]:
    """The second system's cases, by the answers of its `cases.csv`."""
    counts: Counter[str] = Counter()
    for case in csv.DictReader((SECOND_SYSTEM / "cases.csv").read_text("utf-8").splitlines()):
        before, during = (
            SECOND_SYSTEM / f"recorded/{case['case']}-{period}.pb.zst"
            for period in ("before", "during")
        )
        answer = spanproof.why(before=before, during=during, config=False)
        if case["fault"] == "none":
            counts.update(quiet=1, alarms=any(each.service for each in answer.suspects))
            continue
        counts["faults"] += 1
        for first in answer.suspects[:1]:
            words = [
                answer.headline,
                first.operation or "",
                *(each.text for each in first.evidence),
            ]
            is_right = bool(re.search(case["service"], first.service or ""))
            is_named = bool(re.search(case["pattern"], " ".join(words), re.IGNORECASE))
            counts.update(service=is_right, mechanism=is_right and is_named)
    return counts


def _is_place(case: Case, cause: Cause, suspect: Suspect) -> bool:
    """A fault in all replicas must name none, unless the traces show only one."""
    if suspect.service != cause.service:
        return False
    table = case.before.traces
    resources = zip(
        *(table.attribute("resources", key) for key in ("service.name", "service.instance.id")),
        strict=True,
    )
    replicas = {instance for service, instance in resources if service == cause.service}
    if suspect.instance != cause.instance and (cause.instance or len(replicas) > 1):
        return False
    return cause.operation is None or suspect.operation in _list_labels(case, cause)


def _list_labels(case: Case, cause: Cause) -> set[str]:
    """What `why` calls the spans with the cause's name: a query has its statement, for instance."""
    recording = spanproof.Recording(
        spanproof.Mixed.concat([case.before, case.during]), config=False
    )
    identity, names = recording.identity, recording.call_attributes.name
    service = identity.service_names.index(cause.service)
    rows = (names.matches(cause.operation.__eq__) & (identity.service == service)).nonzero()[0]
    return {recording.labels.of(row) for row in rows.tolist()}
