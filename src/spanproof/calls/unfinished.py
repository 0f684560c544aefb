"""Requests that `dev` has closed because they were cut short. Their rest is unknown."""

from __future__ import annotations

from collections import Counter
from typing import Final

from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.durations import plural
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.calls import UNFINISHED
from spanproof.vocabulary.otlp import SpanKind

_NAMED_MAX: Final = 5


def count_unfinished(requests: Requests) -> Counter[str]:
    """Count the unfinished requests by their name."""
    if not (is_marked := requests.attributes.has(UNFINISHED)).any():
        return Counter()
    is_entry = requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.CONSUMER)
    rows = rows_where(is_marked & is_entry)
    return Counter(map(name_requests(requests, rows).at, range(rows.size)))


def describe_unfinished(counts: Counter[str]) -> str:
    """Return what was not checked, as a sentence."""
    names = sorted(counts, key=lambda name: (-counts[name], name))
    shown = [*names[:_NAMED_MAX], "…"] if len(names) > _NAMED_MAX else names
    n_requests = plural(counts.total(), "unfinished request")
    return f"{n_requests} could be checked only in part: {hide_credentials(', '.join(shown))}"
