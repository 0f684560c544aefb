"""A diagnosis as one self-contained page: the answer, the suspects, then pictures and tables.

The page has no script and loads nothing, and its content policy forbids both. Every text goes
through `printable` and Jinja's escaping. The markup and its style are in markup/.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.diagnosis.why.model import Diagnosis, Kind, Period, Suspect
from spanproof.drawing.waterfall.figure import service_name
from spanproof.findings.durations import moment, plural, roughly
from spanproof.findings.printable import printable
from spanproof.report.templates import fill_page, read_markup
from spanproof.report.why.distributions import distributions
from spanproof.report.why.figures import operation_name, percent, place_name
from spanproof.report.why.flame import flames
from spanproof.report.why.graph import NARROW, WIDE, service_graph
from spanproof.report.why.neighbourhood import RULE, ranked_calls
from spanproof.report.why.tables import link_table, operation_table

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


def render(diagnosis: Diagnosis) -> str:
    """The page. The same diagnosis gives the same bytes. Imports Jinja."""
    return fill_page(__package__, _values(diagnosis))


def _values(diagnosis: Diagnosis) -> dict[str, Any]:
    """What the template is filled with: text that is safe to show, and geometry."""
    tone, mark, outcome = _outcome(diagnosis)
    calls, symptom = ranked_calls(diagnosis), diagnosis.symptom
    headline, too_few = _sentence(diagnosis.headline), _sentence(diagnosis.too_few)
    return {
        "tone": tone,
        "mark": mark,
        "outcome": outcome,
        "headline": headline,
        "too_few": "" if too_few in headline else too_few,
        "moment": "" if diagnosis.moment_ns is None else _time(diagnosis.moment_ns),
        "before": _period(diagnosis.before),
        "during": _period(diagnosis.during),
        "suspects": [_card(suspect) for suspect in diagnosis.suspects],
        "wide": service_graph(diagnosis, calls, WIDE),
        "narrow": service_graph(diagnosis, calls, NARROW),
        "link_changes": {call.change for call in calls if call.change},
        "has_path": any(call.on_path for call in calls),
        "link_rule": RULE,
        "links": link_table(calls),
        "symptom": place_name(symptom.service, symptom.operation) if symptom else "",
        "distributions": distributions(symptom) if symptom else None,
        "flames": flames(diagnosis),
        "operations": operation_table(diagnosis.operations),
        "notes": [_sentence(note) for note in diagnosis.notes],
        "style": read_markup("spanproof.report", "page.css") + read_markup(__package__, "why.css"),
        "plural": plural,
    }


def _outcome(diagnosis: Diagnosis) -> tuple[str, str, str]:
    """(tone, mark, words)."""
    if diagnosis.changed:
        return "violated", "✗", "Changed"
    if diagnosis.too_few:
        return "unknown", "?", "Too few requests"
    return "holds", "✓", "Nothing changed"


def _sentence(text: str) -> str:
    return printable(text, _SENTENCE_MAX)


def _time(ns: int) -> str:
    """ "2026-03-01 14:05:00 UTC"."""
    return moment(ns - ns % _SECOND_NS).replace("T", " ").replace("Z", " UTC")


def _period(period: Period) -> dict[str, str]:
    counts = [plural(period.requests, "request"), f"{period.failed:,} failed"]
    counts.append(plural(period.spans, "span"))
    counts += [plural(period.logs, "log record")] if period.logs else []
    counts += [plural(period.metric_points, "metric point")] if period.metric_points else []
    times = ""
    if period.start_ns is not None and period.end_ns is not None:
        times = f"{roughly(period.end_ns - period.start_ns)} from {_time(period.start_ns)}"
    return {"name": printable(period.name), "times": times, "counts": ", ".join(counts)}


def _card(suspect: Suspect) -> dict[str, Any]:
    place = ["All traffic" if suspect.service is None else service_name(suspect.service)]
    place += [] if suspect.operation is None else [operation_name(suspect.operation)]
    shares = (
        (suspect.time_share, "of the added time"),
        (suspect.failure_share, "of the added failures"),
    )
    attribute = suspect.attribute
    return {
        "place": " · ".join(place),
        "instance": printable(suspect.instance or ""),
        "kind": _KINDS[suspect.kind],
        "summary": _sentence(suspect.summary),
        "shares": [
            (percent(share), of, round(100 * min(share, 1), 1)) for share, of in shares if share > 0
        ],
        "requests": plural(suspect.requests, "request") if suspect.requests else "",
        "evidence": [
            (_KINDS[item.kind], _sentence(item.text), _support(item.requests, item.surprise))
            for item in suspect.evidence
        ],
        "consequences": [_sentence(text) for text in suspect.consequences],
        "path": [(service_name(s.service), operation_name(s.operation)) for s in suspect.path],
        "attribute": attribute
        and {
            "pair": f"{printable(attribute.key)} = {printable(attribute.value)}",
            "bad": percent(attribute.share_of_bad),
            "good": percent(attribute.share_of_good),
        },
        "examples": [
            {
                "word": word,
                "trace": printable(example.trace_id),
                "span": printable(example.span_id),
                "duration": roughly(example.duration_ns),
                "failed": example.failed,
            }
            for word, example in (("Bad", suspect.bad), ("Good", suspect.good))
            if example
        ],
        "advice": _sentence(suspect.advice),
    }


def _support(n_requests: int, surprise: float | None) -> str:
    """ "120 requests, p ≤ 1e-12"."""
    parts = [plural(n_requests, "request")] if n_requests else []
    if surprise is not None and surprise >= 1:
        power = int(min(surprise, 99))
        parts.append(f"p ≤ {10.0**-power:g}" if power < 5 else f"p ≤ 1e-{power}")
    return ", ".join(parts)
