"""What the endpoints of a server and of a report share: their rows, their order and their steps."""

from __future__ import annotations

from collections import Counter
from typing import Final, get_args

import numpy as np

from spanproof.arrays import Int64
from spanproof.calls.waits import STREAM_NS_MIN
from spanproof.findings.durations import plural
from spanproof.page.documents.endpoints import EndpointRow, Endpoints, Kind, OutgoingCall, TimeShare
from spanproof.page.documents.services import Traffic

ROWS_MAX: Final = 1000
STEPS_MAX: Final = 120
SAMPLED_MAX: Final = 100  # requests of an endpoint
PARTS_MAX: Final = 100  # its operations, and again its calls
FINDINGS_INCOMPLETE: Final = (
    "A finding may be missing, since not all of its cases are kept or were read."
)
_FAILING_MAX: Final = 100  # rows that are kept for their errors, whatever their place
_WORKING_QUERIES: Final = 5  # a poll needs fewer for its session, its user and its news
_KINDS: Final[tuple[Kind, ...]] = get_args(Kind)  # in the order of `SpanKind`, from 1
_SECOND_US: Final = 10**6
_STEPS_US: Final = (
    *(n * 10**power for power in (3, 4, 5) for n in (1, 2, 5)),
    *(n * unit * _SECOND_US for unit in (1, 60) for n in (1, 2, 5, 10, 15, 30)),
    *(n * 3600 * _SECOND_US for n in (1, 2, 3, 6, 12)),
    *(86_400 * _SECOND_US << power for power in range(11)),  # up to 120 of these cover all times
)
Name = tuple[str, str]
"""A service and a label, as they are shown."""


def describe_row(
    name: Name,
    kinds: Counter[int],
    traffic: Traffic,
    roots: int,
    n_queries: int,
    *,
    is_waiting: bool,
) -> EndpointRow:
    """`kinds` counts its requests by `SpanKind`. It `is_waiting` if most of them are waits."""
    kind = min((-n, _KINDS[number - 1]) for number, n in kinds.items())[1]
    queries_per_request = round(n_queries / max(traffic.calls, 1), 3)
    # A request that is always held open is a poll, unless it ends by failing, or is only slow.
    is_held = kind == "server" and (traffic.p50_ns or 0) >= STREAM_NS_MIN
    is_held &= 2 * traffic.errors < traffic.calls and queries_per_request < _WORKING_QUERIES
    return EndpointRow(*name, kind, traffic, roots, is_held or is_waiting, queries_per_request)


def list_endpoints(
    rows: list[EndpointRow], period_ns: tuple[int, ...], notes: list[str]
) -> Endpoints:
    rows = sorted(rows, key=_rank)
    listed = choose_rows(rows, ROWS_MAX, _FAILING_MAX)
    if n := len(rows) - len(listed):
        notes = [*notes, f"Not listed: {plural(n, 'endpoint')}, the last in this order."]
    if not period_ns:
        return Endpoints(None, None, listed, notes)
    return Endpoints(period_ns[0] // 1000, -(-period_ns[1] // 1000), listed, notes)


def choose_rows(rows: list[EndpointRow], n_max: int, n_failing: int) -> list[EndpointRow]:
    """In the same order: those with most errors, and as many of the first as there is room."""
    failing = sorted(range(len(rows)), key=lambda at: -rows[at].traffic.errors)[:n_failing]
    wanted = [*(at for at in failing if rows[at].traffic.errors), *range(len(rows))]
    return [rows[at] for at in sorted([*dict.fromkeys(wanted)][:n_max])]


def choose_bounds(start_ns: int, end_ns: int) -> Int64:
    """Of the steps, in microseconds: round times within the period."""
    start = start_ns // 1000
    end = max(-(-end_ns // 1000), start + 1)
    step = next(us for us in _STEPS_US if (end - 1) // us - start // us < STEPS_MAX)
    return np.array([start, *range(start - start % step + step, end, step), end], np.int64)


def describe_sampling(
    row: EndpointRow, n_sampled: int, time: list[TimeShare], calls: list[OutgoingCall]
) -> list[str]:
    """Notes on what the details of an endpoint leave out."""
    notes = []
    if n_sampled < row.traffic.calls:
        notes.append(
            f"Where the time goes and the calls per request come from {n_sampled:,} of the "
            f"{plural(row.traffic.calls, 'request')}. The figures over time cover them all."
        )
    for parts, noun in ((time, "operation"), (calls, "call")):
        if len(parts) > PARTS_MAX:
            notes.append(f"Not listed: {plural(len(parts) - PARTS_MAX, noun)} with less time.")
    return notes


def _rank(row: EndpointRow) -> tuple[object, ...]:
    sends = row.kind in ("client", "producer")
    is_inner = 2 * row.roots < row.traffic.calls  # a few lost parents make no entry point
    return row.is_waiting, sends, is_inner, -row.traffic.calls, row.service, row.operation
