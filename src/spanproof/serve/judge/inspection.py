"""One run of checks on the open window: fetches its spans, checks them and stores the findings."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Final

import msgspec

from spanproof.calls.unfinished import count_unfinished, describe_unfinished
from spanproof.findings.faults import NamedFinding
from spanproof.findings.harm import RARE_REQUESTS
from spanproof.findings.histogram import find_extent
from spanproof.findings.rates import Receiver
from spanproof.findings.replays import RECORD
from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.edits.following import Follower
from spanproof.serve.edits.replays import follow_replays
from spanproof.serve.faults.cases import parse_ids
from spanproof.serve.faults.collecting import Collected, Scope, collect_occurrences
from spanproof.serve.faults.database import Database
from spanproof.serve.faults.exposure import WindowRequests, count_new_requests
from spanproof.serve.faults.identities import identify_fault
from spanproof.serve.faults.summaries import Arrival
from spanproof.serve.judge.checking import Answer, choose_checks, is_of_histories, run_checks
from spanproof.serve.judge.fetching import date_traces, fetch_tables
from spanproof.serve.judge.messages import Unchecked
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.pending import Entry
from spanproof.serve.judge.state import State
from spanproof.serve.judge.window import WEIGHT_MAX, count_spans
from spanproof.vocabulary.windows import Missing

TRACES: Final = "traces"
HISTORIES: Final = "histories"
_OF_CLOCKS: Final = ("causality", "skew")
_DOUBTED: Final = "their parents are missing, but may have been evicted or may be on their way"
_TOO_FAST: Final = (
    "spans arrive faster than this check can follow; help: run spanproof check on the store"
)
_TOO_MANY_SERIES: Final = (
    "too many series to compare each point with the last; help: run spanproof check on the store"
)
_MISSING: Final[dict[tuple[bool, bool], Missing | None]] = {  # by (has a past, has a future)
    (False, False): None,
    (True, False): "before",
    (False, True): "after",
    (True, True): "both",
}


class EvictedError(Exception):
    """Records of the window were evicted while they were fetched."""


class _History(msgspec.Struct):
    """What the checks of histories found. `requests` is None if they did not run."""

    checks: list[str] = []
    unknown: list[tuple[str, str]] = []
    collected: Collected = Collected({}, {})
    requests: WindowRequests | None = None
    mistakes: Sequence[tuple[str, str]] = ()
    stopped: Mapping[str, str] = {}


class Inspection:
    """Commits nothing. Raises EvictedError, TooLargeError, and TraceError for unreadable spans.

    A check that is stopped withdraws nothing. It is added to `stopped` with the reason.
    """

    def __init__(
        self, reader: StoreReader, database: Database, options: JudgeOptions, state: State
    ) -> None:
        self._reader, self._database = reader, database
        self._options, self._state = options, state
        self._final: tuple[tuple[int, int], _History] | None = None  # by window and size
        self.stopped: dict[str, str] = {}
        self.follower = Follower(database, project) if (project := options.plan.project) else None

    def check_window(self, *, is_full: bool) -> None:
        """Run the checks for which whole traces suffice."""
        state, window, database = self._state, self._state.window, self._database
        entries = [*window.select_context(), *window.entries]
        recording, scope = self._open(entries), self._describe_scope(TRACES, window.entries)
        checks = choose_checks(self._options, recording, of_histories=False)
        answer = self._run_checks(recording, checks)
        if answer.stopped and 0 < window.n_seen < len(window.entries):
            self.check_new_traces()  # the budget may be enough for these alone
        findings = self._withhold_conflicts(answer.findings, is_full=is_full)
        findings, n_doubted = self._drop_doubted(findings, entries, scope)
        collected = collect_occurrences(
            scope, recording, findings, answer.faults, database.identities.assign_fault
        )
        own = parse_ids(scope.arrivals)
        database.occurrences.replace(
            window.number, TRACES, collected.occurrences, own, answer.stopped
        )
        database.overview.received.open = dict(_count_new(recording, window.entries))
        self._note_unknown(TRACES, answer)
        if window.lacks_points and "metric" in checks:
            state.open_unchecked[TRACES].append(Unchecked("metric", _TOO_MANY_SERIES, 0))
        if n_doubted:
            state.open_unchecked[TRACES].append(Unchecked("structure", _DOUBTED, n_doubted))
        if requests := _list_requests(recording, window.entries):
            unknown = {gap.check for gap in state.open_unchecked[TRACES]}
            unknown |= {"skew"} if window.is_withholding else set()
            database.watch(requests, collected, self._test_checked(None, unknown), window.number)
            self._extend_overview(recording, requests.n_requests)
            self._follow_edits(recording, answer, collected)
        window.has_histories = bool(choose_checks(self._options, recording, of_histories=True))
        window.n_checked = window.n_seen = window.n_counted = len(window.entries)

    def check_new_traces(self) -> bool:
        """Add what they show alone. Return whether the window needs a check as a whole.

        So few traces may miss what the whole shows. Hence only a check of the whole compares
        clocks, withdraws a finding, or takes a fault for not seen.
        """
        window, database = self._state.window, self._database
        entries = [entry for entry in window.entries[window.n_seen :] if entry.is_trace]
        window.n_counted, window.n_seen = window.n_seen, len(window.entries)
        late = database.occurrences.find_traces(TRACES, parse_ids(e.key.hex() for e in entries))
        if not (entries := [entry for entry in entries if entry.key.hex() not in late]):
            return bool(late)
        recording, scope = self._open(entries), self._describe_scope(TRACES, entries)
        checks = choose_checks(self._options, recording, of_histories=False)
        checks = [name for name in checks if name not in _OF_CLOCKS]
        answer = self._run_checks(recording, checks)
        findings, _n_doubted = self._drop_doubted(answer.findings, entries, scope)
        drawn = database.occurrences.list_faults(window.number, TRACES)
        collected = collect_occurrences(
            scope, recording, findings, answer.faults, database.identities.assign_fault, drawn
        )
        database.occurrences.extend(window.number, TRACES, collected.occurrences)
        database.overview.received.extend_window(_count_new(recording, entries))
        if not (requests := _list_requests(recording, entries)):
            return bool(late)
        was_checked = self._test_checked(None, {*_OF_CLOCKS, *dict(answer.unknown)})
        may_be_fixed = database.watch_more(requests, collected, was_checked, window.number)
        self._follow_edits(recording, answer, collected)
        return may_be_fixed or bool(late)

    def _run_checks(self, recording: Recording, checks: list[str]) -> Answer:
        assign = self._database.identities.assign_fault
        answer = run_checks(self._options, recording, checks, assign, self._state.window.version)
        self.stopped |= answer.stopped
        return answer

    def _follow_edits(self, recording: Recording, answer: Answer, collected: Collected) -> None:
        """A request that a reload has cut short casts no doubt on the others."""
        window = self._state.window
        new = window.entries[window.n_followed :]
        window.n_followed = len(window.entries)
        positions = {entry.key.hex(): entry.last for entry in new if entry.version}
        if self.follower and recording.mentions(RECORD):
            arrived = {entry.key.hex(): entry.last for entry in new}
            self.follower.replayed += follow_replays(self._database, recording, arrived, answer)
        if self.follower and positions:
            harmless = describe_unfinished(count_unfinished(recording.requests))
            unknown = {check for check, reason in answer.unknown if reason != harmless}
            was_checked = self._test_checked(None, unknown)
            self.follower.follow(
                recording, window.version, positions, answer, collected.affected, was_checked
            )

    def check_histories(self) -> None:
        """Run the checks that need all operations, so that a cut accuses nobody.

        Up to the last moment at which no span was waiting, nothing is cut off the end. What was
        found up to there stands while further traces are under way.
        """
        window = self._state.window
        entries, n_final = window.entries[: window.n_checked], window.count_final()
        if self._state.count_history_credit(window.arrival) < WEIGHT_MAX:
            checks = choose_checks(self._options, self._open(entries), of_histories=True)
            history = _History(unknown=[(check, _TOO_FAST) for check in checks])
            occurrences = {}
        else:
            if self._final is None or self._final[0] != (window.number, n_final):
                final = self._check_history(entries[:n_final], has_future=False)
                self._final = (window.number, n_final), final
            history = self._final[1]
            occurrences = history.collected.occurrences
            if any(entry.is_trace for entry in entries[n_final:]):
                history = self._check_history(entries, has_future=True)
                occurrences = occurrences | history.collected.occurrences
        own = parse_ids({entry.key.hex() for entry in entries if entry.is_trace})
        self._database.occurrences.replace(
            window.number, HISTORIES, occurrences, own, history.stopped
        )
        self.stopped |= history.stopped
        if history.requests:
            was_checked = self._test_checked(history.checks, {*dict(history.unknown)})
            collected = history.collected._replace(occurrences=occurrences)
            self._database.watch(history.requests, collected, was_checked, window.number)
        self._note_unknown(HISTORIES, history)
        window.n_in_histories = len(entries)

    def _test_checked(
        self, histories: list[str] | None, unknown: set[str]
    ) -> Callable[[str], bool]:
        """Whether a code was looked for: by these checks of histories, or else by those of traces.

        A check of traces that the data does not concern has found nothing.
        """
        plan = self._options.plan

        def was_checked(code: str) -> bool:
            name = code.partition(".")[0]
            if (check := plan.registry.checks.get(name)) is None or unknown & {name, code}:
                return False
            if (plan.checks and name not in plan.checks) or (plan.codes and code not in plan.codes):
                return False
            if histories is not None:
                return name in histories
            return check.signal == "traces" and not is_of_histories(name, check)

        return was_checked

    def _extend_overview(self, recording: Recording, n_requests: int) -> None:
        overview = self._database.overview
        overview.n_open_requests = n_requests
        overview.n_many = self._options.plan.thresholds[RARE_REQUESTS]
        if extent := find_extent(recording.spans.numbers("spans", "start_time_unix_nano")):
            times = *extent, *(overview.period or ())
            overview.period = min(times), max(times)

    def _drop_doubted(
        self, findings: list[NamedFinding], entries: list[Entry], scope: Scope
    ) -> tuple[list[NamedFinding], int]:
        """(without those that miss a span which may exist, the number of their own spans)."""
        early = {entry.key.hex(): entry.is_early for entry in entries}
        kept, n_doubted = [], 0
        for finding in findings:
            if finding.about.absence and (
                early.get(finding.trace_id) or self._may_be_evicted(finding, scope)
            ):
                n_doubted += len(finding.spans) * (finding.trace_id in scope.arrivals)
            else:
                kept.append(finding)
        return kept, n_doubted

    def _withhold_conflicts(
        self, findings: list[NamedFinding], *, is_full: bool
    ) -> list[NamedFinding]:
        """Without contradictions of clocks that traces under way may still resolve.

        The first traces of a new run do not show yet that it is one, with clocks of its own.
        """
        window = self._state.window
        others = [finding for finding in findings if finding.about.live != "unsettled"]
        if len(others) == len(findings):
            window.conflict_since, window.is_withholding = None, False
            return findings
        if window.conflict_since is None:
            window.conflict_since, window.is_withholding = window.arrival, True
        has_lasted = window.arrival - window.conflict_since >= self._options.quiet * 1e9
        if has_lasted or is_full or not self._state.pending.active:
            window.is_withholding = False
        return others if window.is_withholding else findings

    def _check_history(self, entries: list[Entry], *, has_future: bool) -> _History:
        if not (traces := [entry for entry in entries if entry.is_trace]):
            return _History()
        recording = self._open(traces, _MISSING[self._state.window.has_past, has_future])
        checks = choose_checks(self._options, recording, of_histories=True)
        answer = run_checks(self._options, recording, checks)
        scope = self._describe_scope(HISTORIES, traces)
        collected = collect_occurrences(
            scope, recording, answer.findings, answer.faults, identify_fault
        )
        requests = _list_requests(recording, traces)
        return _History(
            checks, answer.unknown, collected, requests, answer.mistakes, answer.stopped
        )

    def _open(self, entries: Sequence[Entry], missing: Missing | None = None) -> Recording:
        tables = fetch_tables(self._reader, entries)
        if min(entry.first for entry in entries) < self._reader.files.refresh().evicted.end:
            raise EvictedError
        return Recording(tables, config=self._options.config, missing=missing)

    def _describe_scope(self, part: str, entries: Sequence[Entry]) -> Scope:
        own = date_traces(self._reader, entries)
        last = max(Arrival(entry.last, entry.arrival) for entry in entries)
        return Scope(self._state.window.number, part, own, last, of_histories=part == HISTORIES)

    def _may_be_evicted(self, finding: NamedFinding, scope: Scope) -> bool:
        """Whether the span is so old that its parent may have come in an evicted record."""
        if not self._state.evicted_until:
            return False
        arrival = scope.arrivals.get(finding.trace_id, Arrival(0, 0)).time_ns
        since = min(arrival, finding.spans[0].start_ns or 0)
        return since <= self._state.evicted_until + self._options.quiet * 1e9

    def _note_unknown(self, part: str, answer: Answer | _History) -> None:
        n_spans = count_spans(self._state.window.entries)
        self._state.open_unchecked[part] = [Unchecked(*gap, n_spans) for gap in answer.unknown]
        self._state.open_mistakes[part] = list(answer.mistakes)


def _count_new(recording: Recording, entries: Sequence[Entry]) -> Counter[Receiver]:
    n_arrived = Counter[str]()
    for entry in entries:
        n_arrived[entry.key.hex()] += entry.spans
    return count_new_requests(recording, n_arrived) if len(recording.spans) else Counter()


def _list_requests(recording: Recording, entries: Sequence[Entry]) -> WindowRequests | None:
    """A late log record brings no new request, and a trace that goes on has them all again."""
    if not len(recording.spans):
        return None
    new = (entry for entry in entries if entry.spans and not entry.is_early)
    return WindowRequests(recording, {entry.key.hex(): entry.last for entry in new})
