"""Grafana Tempo: a TraceQL search gives ids, and each trace is then fetched.

From 2.10 on, Tempo moves the end of every search back to now, less `query_end_cutoff` (30 s in
Tempo 3). If the search then begins after its end, Tempo searches the last 15 minutes instead.
Before 3, a trace could not be found until it had been idle and was flushed, for up to 20 s.

Source: grafana/tempo (August 2026): its page "Tempo HTTP API"; pkg/traceql/lexer.go, whose strings
are Go's. v3.0.3: ClampDateRangeReq in pkg/api/http.go; config.go and search_sharder.go in
modules/frontend. v2.9.0: modules/ingester/instance_search.go. v2.6.0: the configuration manifest.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import replace
from time import time_ns
from typing import Final

import msgspec

from spanproof.formats.moments import DAY_NS
from spanproof.formats.reading import Reading
from spanproof.guards.transport import Answer
from spanproof.sources.backend import Backend, Page, Search, Window, fetch_each, is_missing
from spanproof.sources.limits import Limits

UNPRUNED: Final = {"span_pruning": "false"}
_MAX_LIMIT: Final = rb"exceeds max limit ([1-9]\d{0,8})"
_TOO_LONG: Final = (
    rb"exceeds (?:(\d{1,6})h)?(?:(\d\d?)m)?(\d\d?)s\. received start=\d+ end=(\d{1,10})"
)
_SECOND_NS: Final = 10**9
_ROUNDING_NS: Final = 2 * _SECOND_NS  # a window is rounded outwards to seconds
_SECONDS_MAX: Final = 2**32 - 1


class _Trace(msgspec.Struct, rename="camel"):
    id: str = msgspec.field(name="traceID")
    start_time_unix_nano: str | int = 0
    duration_ms: int = 0


class _Metrics(msgspec.Struct, rename="camel"):
    completed_jobs: int = 0
    total_jobs: int = 0


class _Found(msgspec.Struct):
    traces: list[_Trace] | None = None
    metrics: _Metrics | None = None


class Tempo(Backend):
    title, port = "Tempo", 3200
    loses = (
        "Tempo keeps no metrics or log records, and its search can miss traces that arrived "
        "minutes late or come from a clock that is ahead"
    )
    limits = Limits(
        default_page_size=20,
        window_ns_min=_SECOND_NS,
        window_ns_max=7 * DAY_NS - _ROUNDING_NS,
        delay_ns=30 * _SECOND_NS,
        future_ns=0,
    )

    def ask_for_limits(self) -> None:
        """Its refusal of a range that is too long names the longest one, and the moved end."""
        parameters = {"q": "{}", "start": 1, "end": _SECONDS_MAX, "limit": 1}
        answer = self.client.request("/api/search", parameters, accept=lambda _answer: True)
        if answer.status != 400 or not (told := re.search(_TOO_LONG, answer.body)):
            return
        hours, minutes, seconds, end = (int(each or 0) for each in told.groups())
        longest_ns = (3600 * hours + 60 * minutes + seconds) * _SECOND_NS
        behind_ns = time_ns() - end * _SECOND_NS  # also if its clock differs from ours
        self.limits = replace(
            self.limits,
            window_ns_max=max(longest_ns - _ROUNDING_NS, _SECOND_NS),
            delay_ns=max(self.limits.delay_ns, behind_ns),
            future_ns=max(-behind_ns - _ROUNDING_NS, 0),
        )

    def list_searches(self, window: Window) -> list[Search]:  # noqa: ARG002 - one fits all
        return [self._search]

    def _search(self, window: Window, limit: int) -> Page:
        start = min(max(window.start_ns // _SECOND_NS, 1), _SECONDS_MAX - 1)  # 0 means none
        end = min(max(-(-window.end_ns // _SECOND_NS), start + 1), _SECONDS_MAX)
        parameters = {"q": self._write_query(), "start": start, "end": end, "limit": limit}
        answer = self.client.request("/api/search", parameters, accept=_is_too_much)
        most = answer.status == 400 and re.search(_MAX_LIMIT, answer.body)
        if most and int(most[1]) < limit <= self.limits.page_size_max:
            self.limits = self.limits.lower_page_size(int(most[1]))
            return self._search(window, self.limits.page_size_max)
        if _is_too_much(answer):
            return Page({}, lacking=self.client.describe(answer))
        found = self.decode(answer, _Found)
        if found.traces is None and found.metrics is None and answer.body.strip() != b"{}":
            raise self.refuse_stranger(self.client.describe(answer))
        starts = {
            trace.id: int(time) if (time := str(trace.start_time_unix_nano)[:20]).isdecimal() else 0
            for trace in found.traces or ()
        }
        ends = {
            trace.id: starts[trace.id] + 10**6 * trace.duration_ms for trace in found.traces or ()
        }
        jobs, lacking = found.metrics or _Metrics(), ""
        if jobs.completed_jobs < jobs.total_jobs:
            lacking = f"Tempo completed {jobs.completed_jobs:,} of {jobs.total_jobs:,} jobs"
        return Page(self.check_ids(starts), lacking=lacking, ends=self.check_ids(ends))

    def _write_query(self) -> str:
        """A user's own query is sent unchanged; the names are then applied to its results."""
        fields = {
            "resource.service.name": self.condition.services,
            "name": self.condition.operations,
        }
        choices = [
            [f"{field} = {json.dumps(name, ensure_ascii=False)}" for name in names]
            for field, names in fields.items()
            if names
        ]
        terms = (f"({' || '.join(each)})" if each[1:] else each[0] for each in choices)
        return self.condition.query or (f"{{ {' && '.join(terms)} }}" if choices else "{}")

    def fetch(self, trace_ids: Sequence[str]) -> Reading | None:
        return self.read(fetch_each(self._fetch_one, trace_ids))

    def _fetch_one(self, trace_id: str) -> bytes:
        """Version 2 says whether a trace is partial. Older servers have only version 1."""
        answer = self.client.request(f"/api/v2/traces/{trace_id}", UNPRUNED, accept=is_missing)
        if is_missing(answer):
            answer = self.client.request(f"/api/traces/{trace_id}", accept=is_missing)
        if is_missing(answer):
            return b""
        self.decode(answer, dict[str, msgspec.Raw])
        return answer.body if b'"spans"' in answer.body else b""


def _is_too_much(answer: Answer) -> bool:
    """The server allows only a shorter range, or a lower limit."""
    reasons = (b"range specified by start and end exceeds", b"exceeds max limit")
    return answer.status == 400 and any(reason in answer.body for reason in reasons)
