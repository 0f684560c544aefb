"""Conventions: are services named, span names free of ids, and remote calls marked as such?

Notes, never a verdict. Sound and complete for the names and kinds as recorded.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.order.requests import Requests, shorten
from spanproof.order.tallies import Example, Tally, Total, tally
from spanproof.recording import Recording
from spanproof.recording.cases import Across, Found, apply_rules
from spanproof.recording.steps import Steps
from spanproof.table.grouping import rows_where
from spanproof.topics.instrumentation.convention.codes import CODES
from spanproof.topics.instrumentation.convention.ids import search_names
from spanproof.vocabulary.dialects import SDK_OBJECTS
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Thresholds

_KINDS: Final = {
    "python": "kind=SpanKind.{}",
    "java": "setSpanKind(SpanKind.{})",
    "nodejs": "{{ kind: SpanKind.{} }}",
    "go": "trace.WithSpanKind(trace.SpanKind{title})",
    "dotnet": "ActivityKind.{title}",
}


def analyse(limit: int | None) -> Steps[Judgement]:
    """A finding for each default name, each name with ids, and each pair of services."""
    (tallies, covered, lacking), _limits = yield from search()
    covered.pop("selected_traces", None)  # one trace shows names and kinds as well as many do
    rules = {"unnamed": _unnamed, "ids": _ids, "kinds": _kinds}
    findings = (word(total) for rule, word in rules.items() for total in tallies[rule].values())
    return Judgement.of("convention", findings, limit, covered=covered, lacking=lacking)


def search() -> Steps[tuple[Found, Thresholds]]:
    """The tally of each rule."""
    return apply_rules(_tally_spans, [Across("ids", "ids in names", search_names)])


def _tally_spans(part: Recording) -> dict[str, Tally]:
    exported = part.formats != {SDK_OBJECTS}  # a test's spans reach no backend
    unnamed = _tally_unnamed(part.requests) if exported else {}
    return {"unnamed": unnamed, "kinds": _tally_kinds(part.requests)}


def _tally_unnamed(requests: Requests) -> Tally:
    identity = requests.identity
    rows = rows_where((identity.unnamed_program >= 0) & ~requests.attributes.own)

    def describe(case: int) -> Example:
        service = requests.service(int(rows[case]))
        return Example((service,), [int(rows[case])], {"service": service})

    return tally(requests, rows, (identity.service[rows],), describe)


def _tally_kinds(requests: Requests) -> Tally:
    attributes, service = requests.attributes, requests.identity.service
    internal = requests.identity.table.numbers("spans", "kind") == SpanKind.INTERNAL
    callee = internal | (requests.of_kind(SpanKind.SERVER) & requests.under(internal))
    rows = rows_where(callee & (requests.parent >= 0) & requests.ordinary)
    rows = rows[service[rows] != service[requests.parent[rows]]]
    if not rows.size:
        return {}
    parent, rpc = requests.parent[rows], attributes.rpc_method.present
    wrong_callee = internal[rows] & (attributes.method.present | rpc)[rows]
    wrong_caller = internal[parent] & (attributes.url.present | rpc)[parent]
    chosen = np.where(internal[rows], wrong_callee, wrong_caller)
    rows, parent, wrong_caller = rows[chosen], parent[chosen], wrong_caller[chosen]

    def describe(case: int) -> Example:
        caller, row = int(parent[case]), int(rows[case])
        wrong = {"CLIENT": wrong_caller[case], "SERVER": internal[row]}
        facts = {
            "caller": requests.title(caller),
            "callee": requests.title(row),
            "missing_kinds": [kind for kind, missing in wrong.items() if missing],
        }
        return Example((requests.service(caller), requests.service(row)), [caller, row], facts)

    faulty = np.where(internal[rows], rows, parent)
    marked = faulty, np.where(internal[rows], parent, rows)
    return tally(requests, faulty, (service[parent], service[rows]), describe, marked=marked)


def _unnamed(total: Total) -> Finding:
    n, service = total.n_cases, total.worst.facts["service"]
    have = "have" if n > 1 else "has"
    message = f"{plural(n, 'span')} {have} the SDK's default service name, {service}"
    return total.finding(CODES, "convention.unknown_service", message, {"spans": n})


def _ids(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    service = f" of {facts['service']}" if facts["service"] else ""
    message = f"{n:,} span names{service} differ only in an id: {shorten(facts['template'])}"
    evidence = {"names": n, "spans": total.n_spans}
    details = (f"One is {shorten(facts['example'])}.",)
    return total.finding(CODES, "convention.id_in_name", message, evidence, details=details)


def _kinds(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    kinds = facts["missing_kinds"]
    message = (
        f"{plural(n, 'call')} {'have' if n > 1 else 'has'} the kind INTERNAL in place of "
        f"{' and '.join(kinds)}{', such as' if n > 1 else ':'} "
        f"{facts['caller']} → {facts['callee']}"
    )
    code = _KINDS.get(total.language, "").format(kinds[-1], title=kinds[-1].title())
    advice = f"set the kind when the span starts: {code}" if code else ""
    return total.finding(CODES, "convention.span_kind", message, {"calls": n}, advice=advice)
