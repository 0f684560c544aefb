"""Reads what the first two releases of the probes would have made of a span.

The attributes are those of `probe/former.py`, and of `http_server.cjs` and `queues.cjs` in
`probe/node/hooks`.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.calls.errors import read_callees
from spanproof.calls.operation import Operation
from spanproof.calls.reasons import (
    alike,
    is_address,
    without_files,
    without_numbers,
    without_particulars,
)
from spanproof.calls.requests import Requests
from spanproof.findings.spans import FormerSpan, SecondSpan
from spanproof.table.texts import MASK, Style
from spanproof.vocabulary.calls import CONNECTION, PROBE_SCOPE

_NAMES: Final = ("spanproof.former.names",)
_ERROR: Final = ("spanproof.former.error",)
_UNSEEN: Final = ("spanproof.former.unseen",)
_SECOND_NAMES: Final = ("spanproof.former.second.names",)
_SECOND_ERROR: Final = ("spanproof.former.second.error",)
_SECOND_UNSEEN: Final = ("spanproof.former.second.unseen",)
_NEW_JOB: Final = ("spanproof.former.new_job",)


def read_former_span(requests: Requests, row: int, *, with_first: bool) -> FormerSpan | None:
    """Return None for a span of another source than the probes, or if there is nothing to say."""
    first = _read_first_span(requests, row) if with_first else None
    second = _read_second_span(requests, row)
    return (first or FormerSpan())._replace(second=second) if second else first


def _read_second_span(requests: Requests, row: int) -> SecondSpan | None:
    attributes, span = requests.attributes, Operation(requests, row)
    names = attributes.texts(_SECOND_NAMES).at(span.entry).splitlines()
    error, is_unseen = attributes.texts(_SECOND_ERROR).at(row), attributes.has(_SECOND_UNSEEN)[row]
    is_in_new_job = bool(attributes.has(_NEW_JOB)[span.entry])
    if not (names or error or is_unseen or is_in_new_job):
        return None
    operation = _mask(attributes.name.at(span.entry))
    labels = _name_request(requests, span.entry, names)
    if attributes.test.present[span.entry]:  # a test's name may have an id, as `test_issue_1234`
        own = attributes.texts(_SECOND_NAMES).take(np.array([span.entry]))
        labels += own.template_at(0, Style.NAME).replace(MASK, "{id}").splitlines()
    return SecondSpan(
        requests=tuple((span.request, name) for name in labels),
        operations=tuple((operation, _mask(name)) for name in names or [operation]),
        error=error,
        is_unseen=bool(is_unseen),
        is_in_new_job=is_in_new_job,
    )


def _read_first_span(requests: Requests, row: int) -> FormerSpan | None:
    attributes, span = requests.attributes, Operation(requests, row)
    entry, rows = span.entry, np.array([row])
    names = attributes.texts(_NAMES).at(entry).splitlines()
    is_request_unseen = bool(attributes.has(_UNSEEN)[entry])
    if not (attributes.library.at(entry) == PROBE_SCOPE or names or is_request_unseen):
        return None
    is_of_node, is_query = span.language == "nodejs", bool(attributes.is_database[row])
    method = attributes.method.at(entry)
    has_host = is_of_node and is_query and attributes.has(CONNECTION)[row]
    host = attributes.peer.at(row) if has_host else ""
    callee = alike(read_callees(attributes, rows).at(0))
    error = attributes.texts(_ERROR).at(row)
    return FormerSpan(
        requests=tuple((span.request, name) for name in _name_request(requests, entry, names)),
        calls=((span.key, f"{span.key} {_mask_address(host)}"),) if host else (),
        operations=tuple(filter(None, (_mask(attributes.name.at(row)), callee))),
        former_operations=tuple(map(_mask, names)) if row == entry else (),
        error=error and without_particulars(error),
        is_of_node=is_of_node,
        is_call=bool(requests.is_call[row]) and row != entry,
        is_query=is_query,
        is_unseen=bool(attributes.has(_UNSEEN)[row]),
        had_jobs=any(name.partition(" ")[0] != method for name in names),
    )


def _name_request(requests: Requests, entry: int, names: list[str]) -> list[str]:
    """Its former names, as in keys. A request without a route was named by its path."""
    attributes = requests.attributes
    method = attributes.method.at(entry)
    path = attributes.read_paths(np.array([entry])).template_at(0, Style.URL).replace(MASK, "{id}")
    labels = [f"{method} {path}" if name == method else name for name in names]
    operation = attributes.graphql_operation.at(entry)
    return labels + [f"{label} ({operation})" for label in labels if operation]


def _mask_address(host: str) -> str:
    """As in the key of a call."""
    return "#" if (is_address(host) and host != "localhost") or ":" in host else host


def _mask(operation: str) -> str:
    """As in the key of an error."""
    return without_files(without_numbers(operation))
