"""A running `serve` or `dev` as a source. It gets only GET, and no redirect is followed."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final, TypeVar
from urllib.parse import quote, urlencode

import msgspec
from msgspec.structs import replace

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.filter import Filter
from spanproof.formats.moments import DAY_NS
from spanproof.guards.http import Client
from spanproof.guards.urls import Remote
from spanproof.mcp.sources import MATCHES_MAX, Matches
from spanproof.page.documents.findings import Findings
from spanproof.page.documents.logs import LogEntry, LogPage
from spanproof.page.documents.search import Hit, Hits, NewRequests, TraceSummary
from spanproof.page.documents.trace import Traces
from spanproof.page.documents.why import Why
from spanproof.serve.api.parameters import SUMMARIES_MAX
from spanproof.serve.status import Status

_BYTES_MAX: Final = 256 << 20
_SEARCH_SECONDS: Final = 10
_QUICK_SECONDS: Final = 4  # of silence, in each of two attempts
_SLOW_SECONDS: Final = 70  # a server stops a comparison after 60 s
_OTHER_SERVER: Final = "is it `spanproof serve` or `dev`, of the same version as `spanproof mcp`?"
_OTHER_ID: Final = "is it the id of a finding or a span? For a trace of files, give their paths"
T = TypeVar("T")


class UnreachableError(TraceError):
    """No server answers, perhaps because it is still starting."""


class _Cause(msgspec.Struct):
    message: str


class _Refusal(msgspec.Struct):
    error: _Cause


class RunningServer:
    """Thread-safe. `start_hint` says how to start the server.

    With `projects`, it must be a `dev` in or below one of these folders. That is checked before
    each question, since another project's server may get the same port at any time.
    """

    hint: Final = "check lists the server's findings; for one of files, give the same paths"

    def __init__(self, remote: Remote, start_hint: str, projects: Sequence[str] = ()) -> None:
        self._remote, self._start_hint = remote, start_hint
        self._projects = tuple(Path(one).as_uri().removesuffix("/") + "/" for one in projects)

    def read_status(self) -> Status:
        status = self._fetch(Status, "/api/status")
        if self._projects and not f"{status.project}/".startswith(self._projects):
            found = "the server at this port is not the `dev` of this project"
            hint = "stop it, or give `mcp --server` the address that this project's `dev` prints"
            raise UnreachableError(found, "", hint, self._remote.url.origin)
        return status

    def read_findings(self) -> Findings:
        return self._get(Findings, "/api/view/findings")

    def read_trace(self, trace_id: str) -> Traces:
        return self._get(Traces, f"/api/view/traces/{quote(trace_id, '', errors='replace')}")

    def list_requests(self, cursor: str, since_ns: int) -> NewRequests:
        """Those after the cursor; without one, the newest that started since then."""
        where = {"after": cursor} if cursor else {"start": since_ns // 1000 or ""}
        return self._get(NewRequests, "/api/view/requests", **where)

    def compare(self, at_ns: int, window_ns: int) -> Why:
        question = {"at": at_ns // 1000, "window": f"{window_ns}ns", "too_few": "count"}
        return self._get(Why, "/api/view/why", **question)

    def search_requests(self, query: str, times: Filter, *, is_by_duration: bool) -> Matches[Hit]:
        period, deadline = _resolve(times), time.monotonic() + _SEARCH_SECONDS
        hits, n, notes, cursor = dict[str, Hit](), 0, list[str](), None
        while True:
            step = self._get(Hits, "/api/view/search", q=query, cursor=cursor, **period)
            n += step.n_matches - sum(hit.trace_id in hits for hit in step.hits)
            for hit in step.hits:
                old = hits.get(hit.trace_id, hit)
                hits[hit.trace_id] = max(old, hit, key=lambda one: one.duration_ns or 0)
            notes += step.notes
            has_enough = len(hits) >= MATCHES_MAX and not is_by_duration
            if (cursor := step.cursor) is None or has_enough:
                break
            if time.monotonic() > deadline:
                notes.append(_describe_progress(step.progress))
                break
        key = "duration_ns" if is_by_duration else "start_us"
        first = sorted(hits.values(), key=lambda hit: -(getattr(hit, key) or 0))[:MATCHES_MAX]
        return Matches(self.summarize(first), n, cursor is None, [*dict.fromkeys(notes)])

    def summarize(self, hits: Sequence[Hit]) -> list[Hit]:
        summaries = self.read_summaries([hit.trace_id for hit in hits])
        return [replace(hit, summary=one) for hit, one in zip(hits, summaries, strict=True)]

    def read_summaries(self, trace_ids: Sequence[str]) -> list[TraceSummary | None]:
        summaries: list[TraceSummary | None] = []
        for at in range(0, len(trace_ids), SUMMARIES_MAX):
            ids = [one or "0" for one in trace_ids[at : at + SUMMARIES_MAX]]
            summaries += self._get(list[TraceSummary | None], "/api/view/summaries", trace=ids)
        return summaries

    def search_logs(self, query: str, times: Filter) -> Matches[LogEntry]:
        period, deadline = _resolve(times), time.monotonic() + _SEARCH_SECONDS
        entries, notes, cursor = dict[str, LogEntry](), list[str](), None
        while True:
            limit = MATCHES_MAX - len(entries)
            step = self._get(
                LogPage, "/api/view/logs", q=query, cursor=cursor, limit=limit, **period
            )
            entries |= {entry.id: entry for entry in step.entries}
            notes += step.notes
            if (cursor := step.cursor) is None or len(entries) >= MATCHES_MAX:
                break
            if time.monotonic() > deadline:
                notes.append(_describe_progress(step.progress))
                break
        first = sorted(entries.values(), key=lambda entry: -entry.time_us)
        return Matches(first, len(first), cursor is None, notes)

    def _get(self, kind: type[T], path: str, **parameters: object) -> T:
        if self._projects:
            self.read_status()
        return self._fetch(kind, path, **parameters)

    def _fetch(self, kind: type[T], path: str, **parameters: object) -> T:
        given = {name: value for name, value in parameters.items() if value not in (None, "")}
        query = urlencode(given, doseq=True, quote_via=quote, errors="replace")
        seconds = _QUICK_SECONDS if kind in (Status, NewRequests) else _SLOW_SECONDS
        remote = Remote(dataclasses.replace(self._remote.url, timeout_s=seconds))
        with Client(remote, _BYTES_MAX, follows_redirects=False) as client:
            try:
                answer = client.request(f"{path}?{query}" if query else path, accept=lambda _: True)
            except LimitError as error:
                raise client.refuse(error.found) from None
            except TraceError as error:
                hint = (
                    self._start_hint if "connect" in error.found else "is it overloaded or stopped?"
                )
                raise UnreachableError(error.found, "", hint, error.path) from None
            if answer.status in (401, 403):
                hint = "the user must put the server's token into SPANPROOF_TOKEN"
                raise client.refuse(client.describe(answer), hint)
            try:
                if answer.status == 200:
                    return msgspec.json.decode(answer.body, type=kind)
                message = msgspec.json.decode(answer.body, type=_Refusal).error.message
            except (msgspec.DecodeError, UnicodeError):
                found = "its answer is not understood"
                found = found if answer.status == 200 else client.describe(answer)
                raise client.refuse(found, _OTHER_SERVER) from None
            if answer.status == 400:
                raise UsageError(client.hide_secrets(message))
            is_of_trace = path.startswith("/api/view/traces/")
            hint = _OTHER_ID if is_of_trace else _OTHER_SERVER
            raise client.refuse(message, hint if answer.status == 404 else "")


def _resolve(times: Filter) -> dict[str, int | None]:
    """As parameters. "10m" counts back from now."""
    period = times.resolve((now := time.time_ns()) - DAY_NS, now)
    ends = {"start": period.since_ns, "end": period.until_ns}
    return {name: ns if ns is None else ns // 1000 for name, ns in ends.items()}


def _describe_progress(progress: float) -> str:
    return f"only the newest {progress:.0%} of the store was searched; give `until` for the rest"
