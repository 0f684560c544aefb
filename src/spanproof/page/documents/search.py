"""One step of a search, the live list of requests, and the result of importing a file."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct


class TraceSummary(Struct, frozen=True, omit_defaults=True):
    """All spans of a trace. If `is_partial`, some may be unread, so these are lower bounds."""

    n_spans: int
    n_services: int
    n_errors: int
    duration_ns: int | None  # from the first start to the last end, as recorded
    is_partial: bool
    n_logs: int | None = None  # only if asked for
    root_id: str = ""  # of its longest root, if it has one
    request: str = ""  # that root's label
    http_status: int = 0  # and its answer and path, if it is an HTTP request
    path: str = ""
    url: str = ""  # the path with its query string; only under `dev`
    n_queries: int | None = None  # likewise


class Hit(Struct, frozen=True):
    """A trace, by its longest matching span; without conditions on spans, by its root."""

    trace_id: str
    span_id: str
    service: str
    name: str  # its label
    start_us: int | None
    duration_ns: int | None
    failed: bool
    findings: list[str]  # the ids of those with a case in the trace
    summary: TraceSummary | None = None  # the server leaves it to /api/view/summaries
    outside: Literal["", "call", "job"] = ""  # under `dev`: its root, if that is no request


class Hits(Struct, frozen=True):
    """Ask again with `cursor` until it is None. `progress` is from 0 to 1.

    If this step's `n_matches` are too many, `hits` has the newest, the slowest, some that failed,
    and an even sample of the rest. A trace may occur in two steps.
    """

    hits: list[Hit]
    n_matches: int
    cursor: str | None
    progress: float
    notes: list[str]


class NewRequests(Struct, frozen=True):
    """Ask again with `cursor` as the parameter `after`. Each trace is shown by its root.

    If too many are new, `hits` has the last to arrive, and `n_left_out` counts the others.
    """

    hits: list[Hit]
    n_left_out: int
    cursor: str
    notes: list[str]


class Imported(Struct, frozen=True):
    """What was stored of a file. `notes` name what was not."""

    format: str
    spans: int
    log_records: int
    data_points: int
    notes: list[str]
