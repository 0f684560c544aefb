"""Unknown service: spans have the default service name of their SDK.

    unknown_service:node   SERVER GET /books

All unnamed programs then look like one service.
"""

from __future__ import annotations

from typing import Final

from spanproof.calls.operation import Operation
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, tally
from spanproof.table.grouping import rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.dialects import SDK_OBJECTS


def tally_unnamed(part: Recording) -> Tally:
    """By service. A case is a span."""
    if part.formats == {SDK_OBJECTS}:  # a test's spans reach no backend
        return {}
    requests = part.requests
    rows = rows_where((requests.identity.unnamed_program >= 0) & ~requests.attributes.own)

    def describe(case: int) -> Example:
        span = Operation(requests, rows[case])
        return Example((span.service,), [span.row], {"service": span.service}, span.released[:1])

    return tally(requests, rows, (requests.service.codes[rows],), describe)


def _describe(total: Total) -> Finding:
    n, service = total.n_cases, total.worst.facts["service"]
    have = "have" if n > 1 else "has"
    message = f"{plural(n, 'span')} {have} the SDK's default service name, {service}"
    return total.finding(CODES, "convention.unknown_service", message, {"spans": n})


RULE: Final = Rule({"spans": tally_unnamed}, describe_each(_describe))
