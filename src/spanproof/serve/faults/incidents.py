"""An incident as a stored fault: its summary, its cases and its card."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec.structs import replace

from spanproof.arrays import Int32
from spanproof.drawing.names import service_name
from spanproof.findings import Harm
from spanproof.findings.faults import name_flag
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import (
    MESSAGE_MAX,
    Card,
    Location,
    SpanReference,
    name_harm,
    name_level,
)
from spanproof.recording import Recording
from spanproof.serve.faults.cases import CASE, spell_ids
from spanproof.serve.faults.occurrences import Occurrence, Place, summarize
from spanproof.serve.faults.summaries import EXAMPLES_MAX, Arrival, Description, Summary
from spanproof.table.hashes import id_words
from spanproof.topics.registry import BUILT_IN
from spanproof.topics.requests.codes import INCIDENT

if TYPE_CHECKING:
    from spanproof.diagnosis.why.incidents import Trouble

_PART: Final = "incidents"
_ANY_CASE: Final = "an incident hurt this request"


def describe_occurrence(
    name: str,
    window: int,
    trouble: Trouble,
    recording: Recording,
    rows: Int32,
    date: Callable[[bytes], Arrival],
    earlier: Summary | None,
) -> Occurrence:
    """`rows` are its new cases, the oldest first. With `earlier`, it keeps its words and card."""
    cases = np.zeros(rows.size, CASE)
    cases["time_ns"], cases["is_counted"] = recording.requests.start[rows], True
    for column in ("trace", "span"):
        ids = id_words(recording.spans, "spans", f"{column}_id").view(CASE[column]).reshape(-1)
        cases[column] = cases[f"other_{column}"] = ids[rows]
    traces, spans = spell_ids(cases["trace"]), spell_ids(cases["span"])
    first, last = (date(bytes.fromhex(traces[at])) for at in (0, -1))
    message = earlier.message if earlier else printable(trouble.headline.text, MESSAGE_MAX)
    if earlier:  # a request that began later may have ended sooner
        last = max(last, earlier.last)
    places = [
        Place(trace, min(first, last), last, "", message, [span], n_findings=1)
        for trace, span in zip(traces[-EXAMPLES_MAX:], spans[-EXAMPLES_MAX:], strict=True)
    ]
    summary = replace(earlier, examples=[]) if earlier else _describe_incident(name, trouble)
    return Occurrence(
        fault=name,
        window=window,
        part=_PART,
        is_of_trace=False,
        summary=summarize(summary, places, cases),
        places=places,
        cases=cases,
        card=None if earlier else _draw_card(name, trouble, summary),
    )


def _describe_incident(name: str, trouble: Trouble) -> Summary:
    suspect, severity = trouble.suspect, BUILT_IN.about(INCIDENT).severity
    services = [service_name(suspect.service)] if suspect.service is not None else []
    return Summary(
        description=Description(
            code=INCIDENT,
            advice=printable(suspect.advice, MESSAGE_MAX),
            identity=name,
            location="",
            any_case=_ANY_CASE,
            ignored_in=services,
            on_graph=Location(name, name_level(severity), services, []),
            is_cause=True,
            order=(0, 0),
        ),
        severity=int(severity),
        is_group=True,
        services=services,
        harm=int(Harm.ERROR),
    )


def _draw_card(name: str, trouble: Trouble, summary: Summary) -> Card:
    suspect, about, culprit = trouble.suspect, BUILT_IN.about(INCIDENT), None
    cause = [] if trouble.headline.quotes_cause else [f"Cause: {suspect.summary}"]
    details = [
        *cause,
        *(f"Also: {evidence.text}" for evidence in suspect.evidence[1:]),
        *(f"It explains: {consequence}" for consequence in suspect.consequences),
    ]
    if (bad := suspect.bad) and suspect.path:
        last, operation = suspect.path[-1]
        culprit = SpanReference(
            bad.trace_id, bad.span_id, service_name(last), printable(operation), None
        )
    service = next(iter(summary.services), "")
    kind = "Failures" if suspect.failure_share else "Slowdown"
    return Card(
        id=name,
        code=INCIDENT,
        severity=name_level(about.severity),
        message=printable(trouble.headline.text, MESSAGE_MAX),
        details=[printable(detail, MESSAGE_MAX) for detail in details],
        advice=summary.description.advice,
        why=about.why,
        services=summary.services,
        n_cases=trouble.rows.size,
        first_seen_us=None,
        last_seen_us=None,
        timeline=None,
        sketches=[],
        diagram=None,
        culprit=culprit,
        instances=[],
        explains=[],
        ignore=f'[check]\nignore = ["{INCIDENT}"]\n',
        harm=name_harm(Harm.ERROR),
        title=f"{kind} in {service}" if service else kind,
        gist=printable(suspect.summary, MESSAGE_MAX),
        flag=name_flag(INCIDENT, about),
        service=service,
        is_slowdown=not suspect.failure_share,
    )
