"""The tool `wait`: what a server has received and found since an earlier answer.

An assistant sends its requests first and asks afterwards, so "next" counts from the last answer,
and not from the call. Each answer names its snapshot by a time, which a later call may give.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from statistics import median_low
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.errors import UsageError
from spanproof.findings.durations import moment, plural, roughly
from spanproof.formats.filter import Filter
from spanproof.formats.moments import DAY_NS, parse_moment
from spanproof.mcp.answers import Answer
from spanproof.mcp.changes import Known, find_fix, follow_forgotten, list_changes
from spanproof.mcp.findings import quote_caveats
from spanproof.mcp.running_server import RunningServer, UnreachableError
from spanproof.mcp.searches import describe_response
from spanproof.page.documents.findings import Findings
from spanproof.page.documents.search import Hit, NewRequests
from spanproof.serve.status import Status
from spanproof.serve.views.search.live import REQUESTS_MAX

_PAUSE_SECONDS: Final = 0.1
_ARRIVAL_SECONDS: Final = 0.4  # within which `dev` has a request that ended before the call
_SNAPSHOTS_MAX: Final = 20
_REQUEST_TOKENS: Final = 1000
_UNCHECKED: Final = (
    "Call wait again for the findings of the spans that are not checked yet. A trace without its "
    "root span is checked only after a minute."
)
_FORGOT: Final = "`spanproof dev` was restarted without --data DIR, and forgot the earlier requests"


class Change(NamedTuple):
    """When the code probably changed, and the sign of that.

    It `is_guess` if only a call of `wait` suggests it, so any other sign replaces it.
    """

    at_ns: int
    sign: str
    is_guess: bool = False


_LOST: Final = Change(0, "a restart that forgot all before")


class _Snapshot(NamedTuple):
    """What an answer covered. No request of it started at `until_ns` or later."""

    until_ns: int
    known: Mapping[str, Known]
    cursor: str = ""
    started: str = ""  # when the server did


class _News(NamedTuple):
    """If `has_forgotten`, the server was restarted with an empty store."""

    status: Status
    requests: NewRequests
    has_forgotten: bool
    has_caught_up: bool = False  # with what waited when the requests were listed

    @property
    def n_requests(self) -> int:
        return len(self.requests.hits) + self.requests.n_left_out

    @property
    def n_waiting(self) -> int:
        return self.status.checking.spans_waiting if self.status.checking else 0


class Watcher:
    """Thread-safe."""

    def __init__(self, server: RunningServer) -> None:
        self._server = server
        self._lock = threading.Lock()
        self._snapshots: dict[int, _Snapshot] = {}  # the latest is last
        self._change: Change | None = None

    def find_change(self) -> Change | None:
        """Raises UsageError if the server no longer has the requests before it."""
        if self._change is _LOST:
            hint = "wait still confirms fixes; to compare the later requests, give `at`"
            raise UsageError(_FORGOT, hint)
        return self._change

    def read_findings(self) -> tuple[Findings, Status]:
        """Return the server's findings and its status.

        A later `wait` reports what has changed since, unless spans were still waiting.
        """
        old = self._find_snapshot("")
        news = self._poll(old)
        findings = self._server.read_findings()
        if not news.n_waiting:
            self._remember(old, news, findings, self._follow(old, news, findings)[1])
        return findings, news.status

    def wait(self, n_requests: int, seconds: float, since: str, stop: threading.Event) -> Answer:
        """Raises UnreachableError if no server answers in all that time."""
        old = self._find_snapshot(since)
        news = self._await_checks(old, n_requests, time.monotonic() + seconds, stop)
        findings, answer = self._server.read_findings(), Answer()
        hits, forgotten = self._follow(old, news, findings)
        answer.quote(_write_headline(news, n_requests, seconds))
        answer.quote_first(
            [*_list_endpoints(hits, news.requests)], _REQUEST_TOKENS, "route", "search finds them"
        )
        quote_caveats(answer, findings)
        changes = [*list_changes(old.known, findings, forgotten)]
        if n := len(changes) - answer.quote_each(update.lines for update in changes):
            answer.note(f"Left out: {plural(n, 'more finding')}. check lists all.")
        if not changes:
            is_sure = findings.tone == "passed" and not news.n_waiting
            answer.quote("No open findings" + ("." if is_sure else " in what was checked so far."))
        if any(update.persists for update in changes):
            answer.note("If a finding that you had fixed occurred again, was the new code loaded?")
        if news.has_forgotten:
            answer.note(f"{_FORGOT}.")
        if news.n_waiting:
            answer.note(_UNCHECKED)
        if (news.has_caught_up or not news.n_waiting) and not stop.is_set():
            if not news.n_requests:
                answer.note("Send requests to the application first, and then call wait.")
            if until_ns := self._remember(old, news, findings, forgotten):
                answer.note(f'The next wait counts from since="{moment(until_ns)}".')
        return answer

    def _find_snapshot(self, since: str) -> _Snapshot:
        with self._lock:
            if not since:
                return next(reversed(self._snapshots.values()), _Snapshot(0, {}))
            now = time.time_ns()
            since_ns = Filter(since=since).resolve(now - DAY_NS, now).since_ns or 0
            return self._snapshots.get(since_ns, _Snapshot(since_ns, {}))

    def _follow(
        self, old: _Snapshot, news: _News, findings: Findings
    ) -> tuple[list[Hit], list[Known]]:
        """(the new requests with their summaries, the findings that a restart has forgotten)."""
        hits = self._server.summarize(news.requests.hits)
        return hits, follow_forgotten(old.known, findings, hits, has_forgotten=news.has_forgotten)

    def _remember(
        self, old: _Snapshot, news: _News, findings: Findings, forgotten: Sequence[Known]
    ) -> int:
        ends_us = (hit.start_us + 1 for hit in news.requests.hits if hit.start_us is not None)
        until_ns = max(old.until_ns, min(max(ends_us, default=0), time.time_ns() // 1000) * 1000)
        routes = {name: one.route for name, one in old.known.items()}
        new = [card for card in findings.cards if card.id not in routes and card.culprit]
        if news.status.mode == "dev":
            examples = self._server.read_summaries([c.culprit.trace_id for c in new if c.culprit])
            routes |= {card.id: one.request for card, one in zip(new, examples, strict=True) if one}
        known = {card.id: Known(card, routes.get(card.id, "")) for card in findings.cards}
        known |= {one.card.id: one for one in forgotten}
        with self._lock:
            self._change = _guess_change(old, news, findings, self._change)
            self._snapshots.pop(until_ns, None)
            snapshot = _Snapshot(until_ns, known, news.requests.cursor, news.status.started)
            self._snapshots[until_ns] = snapshot
            if len(self._snapshots) > _SNAPSHOTS_MAX:
                del self._snapshots[next(iter(self._snapshots))]
        return until_ns

    def _poll(self, old: _Snapshot) -> _News:
        """The status is read last, so it covers the requests. A new store voids the cursor."""
        status = self._server.read_status()
        is_restarted = old.started not in ("", status.started)
        has_forgotten = is_restarted and _is_new_store(status, self._server.read_status())
        requests = self._server.list_requests("" if has_forgotten else old.cursor, old.until_ns)
        if status.project:  # the queries of a start-up are no requests
            served = [hit for hit in requests.hits if not hit.outside]
            jobs = [hit for hit in requests.hits if hit.outside == "job"]
            requests = replace(requests, hits=served or jobs)
        return _News(self._server.read_status(), requests, has_forgotten)

    def _await_checks(
        self, old: _Snapshot, n_requests: int, deadline: float, stop: threading.Event
    ) -> _News:
        """Under steady traffic, it returns when as many spans are checked as were waiting."""
        first: _News | None = None  # with enough requests
        stop.wait(min(_ARRIVAL_SECONDS, max(deadline - time.monotonic(), 0)))
        while True:
            try:
                news = self._poll(old)
            except UnreachableError:
                if time.monotonic() >= deadline or stop.wait(_PAUSE_SECONDS):
                    raise
                first = None
                continue
            if news.n_requests >= n_requests:
                first = first or news
                if not news.n_waiting:
                    return news
                if _has_caught_up(first.status, news.status):
                    return first._replace(status=news.status, has_caught_up=True)
            if time.monotonic() >= deadline or stop.wait(_PAUSE_SECONDS):
                return news


def _guess_change(
    old: _Snapshot, news: _News, findings: Findings, earlier: Change | None
) -> Change | None:
    """A restart or a fix is evidence of a change, and stands until the next one."""
    if news.has_forgotten:
        return _LOST
    if old.started not in ("", news.status.started):
        return Change(parse_moment(news.status.started, 0, 0), "the server's restart")
    at_ns = find_fix(old.known, findings)
    if at_ns and (earlier is None or earlier.is_guess or at_ns > earlier.at_ns):
        return Change(at_ns, "the last case of a finding that has been clean since")
    if news.n_requests and old.until_ns and (earlier is None or earlier.is_guess):
        return Change(old.until_ns, "before the requests of the last wait", is_guess=True)
    return earlier


def _is_new_store(status: Status, later: Status) -> bool:
    """Whether it had no more spans than it has received since it started."""
    checking, n_received = status.checking, later.received.accepted.get("traces", 0)
    return checking is None or checking.spans_checked + checking.spans_waiting <= n_received


def _has_caught_up(earlier: Status, later: Status) -> bool:
    if earlier.checking is None or later.checking is None:
        return True
    due = earlier.checking.spans_checked + earlier.checking.spans_waiting
    return later.checking.spans_checked >= due


def _write_headline(news: _News, n_wanted: int, seconds: float) -> str:
    n, checking = news.n_requests, news.status.checking
    amount = f"{'At least ' * (n == REQUESTS_MAX)}{plural(n, 'new request')}"
    if not n:
        amount = f"No new request within {seconds:g} s"
    elif n < n_wanted:
        amount = f"Only {amount} of {n_wanted:,} within {seconds:g} s"
    if news.n_waiting:
        return f"{amount}; not checked yet: {plural(news.n_waiting, 'span')}."
    return f"{amount}{', checked' * bool(n and checking)}{':' if n else '.'}"


def _list_endpoints(hits: Sequence[Hit], requests: NewRequests) -> Iterator[str]:
    """Those with failures first, then the slowest."""
    groups: dict[tuple[object, ...], list[Hit]] = {}
    for hit in hits:
        status = hit.summary and hit.summary.http_status
        groups.setdefault((hit.service, hit.name, hit.failed, status), []).append(hit)
    for own in sorted(groups.values(), key=lambda own: (not own[0].failed, -_find_median(own))):
        hit, summary = own[0], own[0].summary
        outcome = "FAILED, " * hit.failed + "median " * (len(own) > 1) + roughly(_find_median(own))
        latest = [describe_response(summary), plural(summary.n_spans, "span")] if summary else []
        latest += [plural(summary.n_queries, "query")] if summary and summary.n_queries else []
        facts = ", ".join(filter(None, (*latest, f"trace {hit.trace_id}")))
        yield f"  {len(own):,} × {hit.service} · {hit.name}: {outcome}; latest: {facts}"
    if requests.n_left_out:
        yield f"  … and {plural(requests.n_left_out, 'earlier request')}, which search finds"
    yield from (f"  note: {note}" for note in requests.notes)


def _find_median(hits: list[Hit]) -> int:
    return median_low(hit.duration_ns or 0 for hit in hits)
