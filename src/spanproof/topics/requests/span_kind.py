"""Wrong kinds: a remote call whose spans are INTERNAL.

    web    INTERNAL GET /stock     should be CLIENT
    stock  └ INTERNAL GET /stock   should be SERVER

A parent and a child of different services are a remote call if they have its attributes.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.calls.operation import Operation
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, tally
from spanproof.table.grouping import rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.otlp import SpanKind

_KINDS: Final = {
    "python": "kind=SpanKind.{}",
    "java": "setSpanKind(SpanKind.{})",
    "nodejs": "{{ kind: SpanKind.{} }}",
    "go": "trace.WithSpanKind(trace.SpanKind{title})",
    "dotnet": "ActivityKind.{title}",
}


def tally_kinds(part: Recording) -> Tally:
    """By calling and called service."""
    requests = part.requests
    attributes, service = requests.attributes, requests.service.codes
    internal = requests.kind == SpanKind.INTERNAL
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
        caller, callee = Operation(requests, parent[case]), Operation(requests, rows[case])
        wrong = {"CLIENT": wrong_caller[case], "SERVER": internal[callee.row]}
        facts = {
            "caller": caller.title,
            "callee": callee.title,
            "missing_kinds": [kind for kind, missing in wrong.items() if missing],
        }
        rows_shown = [caller.row, callee.row]
        roles = [
            SpanKind(requests.kind[row]).name if 0 <= requests.kind[row] <= max(SpanKind) else ""
            for row in rows_shown
        ]
        example = Example((caller.service, callee.service), rows_shown, facts)
        return example._replace(culprit=int(wrong["SERVER"]), roles=roles)

    faulty = np.where(internal[rows], rows, parent)
    marked = faulty, np.where(internal[rows], parent, rows)
    return tally(requests, faulty, (service[parent], service[rows]), describe, marked=marked)


def _describe(total: Total) -> Finding:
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


RULE: Final = Rule({"calls": tally_kinds}, describe_each(_describe))
