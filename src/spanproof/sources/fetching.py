"""A backend and a condition → one input: which times are searched, and what lies beyond them."""

from __future__ import annotations

import re
from contextlib import suppress
from importlib import import_module
from time import sleep, time_ns
from typing import Final

from spanproof.errors import TraceError, UsageError
from spanproof.findings.durations import moment
from spanproof.formats.filter import Condition
from spanproof.formats.moments import DAY_NS
from spanproof.formats.reading import Reading, Unsettled
from spanproof.guards.http import Client
from spanproof.guards.urls import Remote
from spanproof.sources.backend import Backend, OutdatedSearchError, Search, Window
from spanproof.sources.haul import Haul
from spanproof.sources.paging import GaveUpError, Pager
from spanproof.sources.selecting import Survey, advise, describe_doubt

HOUR_NS: Final = 3600 * 10**9
_CLASSES: Final = {
    "jaeger": "Jaeger", "tempo": "Tempo", "zipkin": "Zipkin", "clickhouse": "ClickHouse",
}  # fmt: skip
_SECOND_NS: Final = 10**9
_SOON_NS: Final = 600 * _SECOND_NS
_WAIT_NS_MAX: Final = 65 * _SECOND_NS  # a minute, and the rounding of times
_NO_PAST: Final = (
    "the backend has no earlier traces, so these are taken for the beginning of a run; if older "
    "ones have expired, add --missing before"
)
_FAR_AHEAD: Final = "traces dated more than a day ahead were not fetched; a later --since gets them"
_PROBE: Final = 20  # traces; some that were fetched may reach beyond the window


def fetch_traces(remote: Remote, condition: Condition, max_bytes: int, now_ns: int) -> Reading:
    """The traces that meet the condition, or the one that the URL names; and maybe a few more.

    If fetching fails or reaches `max_bytes` midway, the input says what is left out. Raises
    TraceError if it does so before any trace has come, and UsageError if there is none.
    """
    kind, trace = remote.url.backend, remote.url.trace.lower()
    if condition.query and kind != "tempo":
        raise UsageError(f"{remote} cannot run --query", "TraceQL needs --from tempo=URL")
    with Client(remote, max_bytes) as client:
        module = import_module(f"spanproof.sources.{kind}")
        backend = getattr(module, _CLASSES[kind])(client, condition)
        haul = Haul(backend)
        if re.fullmatch(r"[0-9a-f]{13,32}", trace):  # Jaeger drops leading zeros
            haul.fetch([trace.zfill(32)])
            if haul.tables:
                return haul.to_reading(Unsettled(has_past=True, has_future=True), now_ns)
            if len(trace) in (16, 32) and condition.since_ns is None:
                hint = "it may have expired; for only the first digits of an id, add --since"
                raise UsageError(f"{remote}: there is no trace {trace}", hint)
        try:
            edges = _RangeSearch(backend, haul, now_ns).run()
        except OutdatedSearchError:  # the haul keeps what has come, and takes nothing twice
            edges = _RangeSearch(backend, haul, now_ns).run()
        return haul.to_reading(edges, now_ns)


class _RangeSearch:
    """Puts all traces that meet the backend's condition into the haul."""

    def __init__(self, backend: Backend, haul: Haul, now_ns: int) -> None:
        self._backend, self._haul, self._now_ns = backend, haul, now_ns
        self._pager = Pager(backend, haul.take)
        self._searches: list[Search] = []

    def run(self) -> Unsettled:
        """Returns on which sides there are other traces."""
        backend, condition = self._backend, self._backend.condition
        until, since = condition.until_ns, condition.since_ns
        if since is None:
            since = max((until or self._now_ns) - HOUR_NS, 0)
        condition = condition._replace(since_ns=since)
        ahead_ns = min(max(self._now_ns, since) + DAY_NS, 2**63 - 1)  # clocks may be ahead
        end_ns = min((until or 2**63) + backend.limits.margin_after_ns, ahead_ns)
        window = Window(max(since - backend.limits.margin_before_ns, 0), max(end_ns, since + 1))
        edges, failure = Unsettled(has_past=True, has_future=True), ""
        try:
            backend.ask_for_limits()
            self._searches = backend.list_searches(window)
            is_live = self._cover_future(window)
            self._cover_past(window)
        except GaveUpError as error:
            failure = str(error)
        except TraceError as error:
            if not self._haul.tables:
                raise
            failure = error.found + (f"; {error.hint}" if error.hint else "")
        else:
            if self._haul.tables and not describe_doubt(condition):
                edges = self._look_around(window, is_live=is_live)
        backend.gaps += self._pager.list_gaps()
        backend.gaps += [f"not everything was fetched: {failure}"] if failure else []
        if not self._haul.tables:
            raise self._refuse_nothing(condition)
        backend.remarks.append(
            f"fetched the traces {condition.describe()}{describe_doubt(condition)}"
        )
        if not edges.has_past:
            backend.remarks.append(_NO_PAST)
        return edges

    def _cover_future(self, window: Window) -> bool:
        """Take the traces of clocks that are ahead. Returns whether some begin within minutes.

        Live traffic fills those minutes too, so a part of them is a window's edge, not a gap.
        """
        window = window._replace(
            end_ns=min(window.end_ns, self._now_ns + self._backend.limits.future_ns)
        )
        now_ns, soon_ns = (
            min(max(each, window.start_ns), window.end_ns)
            for each in (self._now_ns, self._now_ns + _SOON_NS)
        )
        pager, is_live = Pager(self._backend, self._haul.take), False
        with suppress(GaveUpError):
            for search in self._searches:
                is_live |= pager.cover_unsplit(search, Window(now_ns, soon_ns))
        if is_cut := bool(pager.list_gaps()):
            self._backend.remarks.append(
                f"only some of the traces dated just after {moment(now_ns)[:19]}Z were fetched"
            )
        for search in self._searches:
            self._pager.cover_unsplit(search, Window(soon_ns, window.end_ns))
        return is_live or is_cut

    def _cover_past(self, window: Window) -> None:
        """The newest traces come last, so that the server can find them by then."""
        backend, delay_ns = self._backend, self._backend.limits.delay_ns
        start_ns, end_ns = window.start_ns, min(window.end_ns, self._now_ns)
        ready_ns = (self._now_ns - delay_ns) // _SECOND_NS * _SECOND_NS if delay_ns else end_ns
        for search in self._searches:
            self._pager.cover(search, Window(start_ns, min(ready_ns, end_ns)))
        newest = Window(max(ready_ns, start_ns), end_ns)
        if newest.start_ns >= newest.end_ns:
            return
        wait_ns = -(-end_ns // _SECOND_NS) * _SECOND_NS + delay_ns - time_ns()
        skip = f"--until {-(-delay_ns // _SECOND_NS) + 2}s"
        if wait_ns > _WAIT_NS_MAX:
            backend.gaps.append(
                f"{backend.title} does not search the last {delay_ns // _SECOND_NS:,} s, since "
                f"{moment(ready_ns)}; leave them out with {skip}"
            )
            return
        if wait_ns > 0:
            backend.client.report(
                f"waiting {-(-wait_ns // _SECOND_NS)} s until {backend.title} can find the newest "
                f"traces; {skip} leaves them out"
            )
            sleep(wait_ns / _SECOND_NS)
        for search in self._searches:
            self._pager.cover(search, newest)

    def _look_around(self, window: Window, *, is_live: bool) -> Unsettled:
        """If there are no traces on either side, these are a whole run rather than a window."""
        backend, horizon_ns = self._backend, self._backend.horizon_ns
        before = Window(max(window.start_ns - horizon_ns, 0), window.start_ns)
        last_ns = self._now_ns + (backend.limits.future_ns or -backend.limits.delay_ns - _SECOND_NS)
        after = Window(window.end_ns, min(window.end_ns + horizon_ns, last_ns, 2**63 - 1))
        later = self._find_others(after)
        if later and window.end_ns >= self._now_ns + DAY_NS and not backend.condition.until_ns:
            backend.remarks.append(_FAR_AHEAD)
        return Unsettled(
            has_past=self._find_others(before) is not False,
            has_future=is_live or later is not False,
        )

    def _find_others(self, window: Window) -> bool | None:
        """Whether the window has traces that were not fetched; None if that is unknown."""
        for search in self._searches if window.start_ns < window.end_ns else ():
            try:
                page = search(window, limit := min(_PROBE, self._backend.limits.page_size))
            except TraceError:
                return None
            if page.starts.keys() - self._haul.seen:
                return True
            if page.lacking or page.is_large or len(page.starts) >= limit:
                return None
        return False

    def _refuse_nothing(self, condition: Condition) -> UsageError | TraceError:
        backend, client = self._backend, self._backend.client
        if gaps := self._haul.list_gaps():
            return client.refuse(gaps[0].found)
        hint = "widen the range with --since and --until; a time without an offset is in UTC"
        if client.url.trace:
            hint = "give the trace's whole id, or its time with --since"
        elif (condition.since_ns or 0) >= self._now_ns and not backend.limits.future_ns:
            hint = f"{backend.title} does not search the future; a time without an offset is in UTC"
        elif condition.has_names:
            hint = f"check the names, or {hint}"
        with suppress(TraceError):
            known = tuple(backend.list_services()) if condition.services else ()
            if known and set(condition.add_lower_case().services).isdisjoint(known):
                hint = advise(condition, Survey(services=known))
        return UsageError(f"{client.name}: no trace has a span {condition.describe()}", hint)
