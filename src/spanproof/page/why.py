"""A diagnosis → the document `Why`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from spanproof.diagnosis.why.model import (
    Attribute,
    Diagnosis,
    Evidence,
    Example,
    Figures,
    Kind,
    Period,
    Suspect,
    Symptom,
)
from spanproof.drawing.names import service_name, span_name
from spanproof.findings.durations import moment, plural, roughly
from spanproof.findings.printable import printable
from spanproof.page.documents.pictures import Tone
from spanproof.page.documents.why import (
    TOO_FEW,
    ComparedRow,
    Difference,
    Durations,
    ExampleRequest,
    PeriodFigures,
    PeriodSummary,
    SuspectCard,
    Why,
)
from spanproof.page.figures import operation_name, percent, place_name
from spanproof.page.why_changes import fails_more, find_tone, list_better, list_worse
from spanproof.page.why_flames import compare_flames
from spanproof.page.why_graph import TONES, draw_calls, rank_calls, write_caption

ROWS_MAX: Final = 200
_SENTENCE_MAX: Final = 1000
_SECOND_NS: Final = 10**9
_KINDS: Final = {
    Kind.OWN_TIME: "own time",
    Kind.GAP: "gap in a call",
    Kind.QUEUE: "queue",
    Kind.ERRORS: "errors",
    Kind.SILENT: "silent callee",
    Kind.CALLS: "changed calls",
    Kind.LOG: "log message",
    Kind.RESOURCE: "resource",
    Kind.MIX: "traffic mix",
    Kind.FINDING: "new finding",
}


def describe_why(diagnosis: Diagnosis) -> Why:
    better, worse = [*list_better(diagnosis)], [*list_worse(diagnosis)]
    tone, outcome = _find_outcome(diagnosis, better)
    calls, operations = rank_calls(diagnosis), diagnosis.operations
    headline, too_few = _clean(diagnosis.headline), _clean(diagnosis.too_few)
    notes = [_clean(note) for note in diagnosis.notes]
    if n := len(better[ROWS_MAX:]) + len(worse[ROWS_MAX:]):
        notes.append(f"not listed: {plural(n, 'change')} for the better or worse")
    notes += _count_unlisted([row.change for row in operations[ROWS_MAX:]], "operation")
    notes += _count_unlisted([call.change for call in calls[ROWS_MAX:]], "link")
    if diagnosis.moment_ns is not None:
        notes.append(f"the recording was divided at {_write_time(diagnosis.moment_ns)}")
    return Why(
        tone=tone,
        outcome=outcome,
        headline=headline,
        too_few="" if too_few in headline else too_few,
        before=_describe_period(diagnosis.before),
        during=_describe_period(diagnosis.during),
        suspects=[_describe_suspect(suspect) for suspect in diagnosis.suspects],
        graph=draw_calls(diagnosis, calls),
        graph_caption=write_caption(calls),
        links=[
            _make_row(caller, f"→ {service_name(callee)}", before, during, change)
            for (caller, callee, before, during), change, _, _ in calls[:ROWS_MAX]
        ],
        durations=_describe_durations(diagnosis.symptom) if diagnosis.symptom else None,
        flames=compare_flames(diagnosis),
        operations=[_make_row(*row) for row in operations[:ROWS_MAX]],
        notes=notes,
        better=[*map(_clean_difference, better[:ROWS_MAX])],
        worse=[*map(_clean_difference, worse[:ROWS_MAX])],
    )


def _find_outcome(diagnosis: Diagnosis, better: list[Difference]) -> tuple[Tone, str]:
    if diagnosis.changed:
        suspects = diagnosis.suspects
        if fails_more(diagnosis):
            return "error", "More requests fail"
        is_slower = not suspects or any(suspect.time_share > 0 for suspect in suspects)
        return "warning", "Requests are slower" if is_slower else "Requests behave differently"
    if diagnosis.too_few:
        return "unknown", "Not all values were compared" if diagnosis.is_partial else TOO_FEW
    has_improved = any(each.tone == "passed" for each in better)
    return "passed", "It got better" if has_improved else "Nothing got worse"


def _clean_difference(difference: Difference) -> Difference:
    return replace(difference, subject=_clean(difference.subject), text=_clean(difference.text))


def _clean(text: str) -> str:
    return printable(text, _SENTENCE_MAX)


def _write_time(ns: int) -> str:
    """ "2026-03-01 14:05:00 UTC"."""
    return moment(ns - ns % _SECOND_NS).replace("T", " ").replace("Z", " UTC")


def _describe_period(period: Period) -> PeriodSummary:
    counts = [plural(period.requests, "request"), f"{period.failed:,} failed"]
    counts.append(plural(period.spans, "span"))
    counts += [plural(period.logs, "log record")] if period.logs else []
    counts += [plural(period.metric_points, "metric point")] if period.metric_points else []
    times = ""
    if period.start_ns is not None and period.end_ns is not None:
        times = f"{roughly(period.end_ns - period.start_ns)} from {_write_time(period.start_ns)}"
    return PeriodSummary(printable(period.name), times, ", ".join(counts))


def _describe_suspect(suspect: Suspect) -> SuspectCard:
    place = ["All traffic" if suspect.service is None else service_name(suspect.service)]
    place += [] if suspect.operation is None else [operation_name(suspect.operation)]
    shares = (
        (suspect.time_share, "of the added time"),
        (suspect.failure_share, "of the added failures"),
    )
    return SuspectCard(
        place=" · ".join(place),
        instance=printable(suspect.instance or ""),
        kind=_KINDS[suspect.kind],
        summary=_clean(suspect.summary),
        shares=[(float(min(share, 1)), of) for share, of in shares if share > 0],
        n_requests=suspect.requests,
        evidence=[(_clean(item.text), _describe_support(item)) for item in suspect.evidence],
        consequences=[_clean(text) for text in suspect.consequences],
        path=[(service_name(s.service), operation_name(s.operation)) for s in suspect.path],
        attribute=_describe_attribute(suspect.attribute) if suspect.attribute else "",
        bad=_describe_example(suspect.bad) if suspect.bad else None,
        good=_describe_example(suspect.good) if suspect.good else None,
        advice=_clean(suspect.advice),
        tone=find_tone(suspect),
    )


def _describe_support(evidence: Evidence) -> str:
    """ "queue, 120 requests, p ≤ 1e-12"."""
    parts = [_KINDS[evidence.kind]]
    parts += [plural(evidence.requests, "request")] if evidence.requests else []
    if evidence.surprise is not None and evidence.surprise >= 1:
        power = int(min(evidence.surprise, 99))
        parts.append(f"p ≤ {10.0**-power:g}" if power < 5 else f"p ≤ 1e-{power}")
    return ", ".join(parts)


def _describe_attribute(attribute: Attribute) -> str:
    return (
        f"{printable(attribute.key)} = {printable(attribute.value)} in "
        f"{percent(attribute.share_of_bad)} of the affected requests and "
        f"{percent(attribute.share_of_good)} of the others"
    )


def _describe_example(example: Example) -> ExampleRequest:
    trace_id, span_id = printable(example.trace_id), printable(example.span_id)
    return ExampleRequest(trace_id, span_id, example.duration_ns, example.failed)


def _describe_durations(symptom: Symptom) -> Durations | None:
    """The bounds are positive, and the last is above the first."""
    histogram = symptom.histogram
    bounds = [max(bound, 1) for bound in histogram.bounds_ns]
    if len(bounds) < 2 or not any((*histogram.before, *histogram.during)):
        return None
    if bounds[-1] <= bounds[0]:
        bounds[-1] = 2 * bounds[0]
    return Durations(
        place_name(symptom.service, symptom.operation),
        bounds,
        (list(histogram.before), list(histogram.during)),
        (PeriodFigures(*symptom.before), PeriodFigures(*symptom.during)),
    )


def _make_row(
    service: str, name: str, before: Figures, during: Figures, change: str
) -> ComparedRow:
    return ComparedRow(
        service_name(service),
        _clean(name) or span_name(""),
        printable(change),
        TONES.get(change, "plain"),
        PeriodFigures(*before),
        PeriodFigures(*during),
    )


def _count_unlisted(changes: list[str], noun: str) -> Iterator[str]:
    if changes:
        n_changed = sum(change in TONES for change in changes)
        changed = f", of which {n_changed:,} changed" if n_changed else ""
        yield f"not listed: {plural(len(changes), noun)}{changed}"
