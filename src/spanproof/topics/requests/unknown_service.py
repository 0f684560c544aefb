"""Unknown service: spans have no service name, or the default name of their SDK.

    unknown_service:node   SERVER GET /books
    (no service)           SERVER GET /books

All unnamed programs then look like one service.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.calls.operation import Operation
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import plural
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, tally
from spanproof.table.grouping import mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.dialects import SDK_OBJECTS

# What others write in place of a missing name, in lower case as Zipkin stores it: the Collector's
# translators for Jaeger and Zipkin, and Jaeger's `NewEmptyServiceNameSanitizer`.
_STAND_INS: Final = ("", "otlpresourcenoservicename", "missing-service-name", "empty-service-name")
# Some versions of these exporters print no resource, and an excerpt of a log may lack it.
_PRINTED: Final = frozenset(
    {"python-spans", "python-console", "javascript-console", "dotnet-console", "collector-debug"}
)
_ON_NAMELESS: Final = (
    "set OTEL_SERVICE_NAME for each program, or service.name in its resource; "
    "in Zipkin's format, set localEndpoint.serviceName"
)


def tally_unnamed(part: Recording) -> Tally:
    """By service. A case is a span."""
    if part.formats == {SDK_OBJECTS}:  # a test's spans reach no backend
        return {}
    requests, identity = part.requests, part.identity
    has_default = identity.unnamed_program >= 0
    is_nameless = np.array([*map(_is_no_name, identity.service_names)])[identity.service]
    if not (has_default.any() or is_nameless.any()):
        return {}
    has_resource = _have_resources(part)
    if part.formats & _PRINTED:
        is_nameless &= has_resource
    rows = rows_where((has_default | is_nameless) & ~requests.attributes.own)
    has_other_names = any(service.name for service in requests.services)

    def describe(case: int) -> Example:
        span = Operation(requests, rows[case])
        facts: dict[str, object] = {"service": span.service}
        if is_nameless[span.row]:
            facts["nameless"] = True
        if not (has_other_names or has_resource[span.row]):
            facts["without_resources"] = True
        return Example((span.service.strip() or "(no service)",), [span.row], facts)

    keys, revisions = (requests.service.codes[rows],), np.where(has_default[rows], 1, 2)
    return tally(requests, rows, keys, describe, sizes=(has_resource[rows],), revisions=revisions)


def _is_no_name(name: object) -> bool:
    return name is None or str(name).strip().lower() in _STAND_INS


def _have_resources(part: Recording) -> Mask:
    """By span: whether its resource has any attribute."""
    table = part.identity.table
    owners = table.numbers("resource_attributes", "parent_id")
    return mask_of(owners, table.resources.num_rows)[part.identity.resource]


def _describe(total: Total) -> Finding:
    n, facts = total.n_cases, total.worst.facts
    spans = f"{plural(n, 'span')} {'have' if n > 1 else 'has'}"
    code, service = "convention.unknown_service", facts["service"].strip()
    if "nameless" not in facts:
        message = f"{spans} the SDK's default service name, {service}"
        return total.finding(CODES, code, message, {"spans": n})
    stand_in = f", only the placeholder {service}" if service else ""
    # No SDK sends spans so. They were converted or written by hand, and the program may be fine.
    is_stripped = "without_resources" in facts
    return total.finding(
        CODES,
        code,
        f"{spans} no service name{stand_in}",
        {"spans": n},
        details=("No span has a resource, so an export may have removed them.",)
        if is_stripped
        else (),
        advice=_ON_NAMELESS,
        impact=Impact(Harm.MINOR if is_stripped else None),
    )


RULE: Final = Rule({"spans": tally_unnamed}, describe_each(_describe))
