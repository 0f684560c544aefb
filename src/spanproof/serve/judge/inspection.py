"""One run of checks on the open window: fetches its spans, checks them and stores the findings."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from spanproof.findings.faults import NamedFinding
from spanproof.findings.harm import RARE_REQUESTS
from spanproof.findings.histogram import find_extent
from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.judge.cases import CASE, are_among, parse_ids
from spanproof.serve.judge.checking import (
    Answer,
    choose_checks,
    run_checks,
)
from spanproof.serve.judge.contributions import identify_fault, list_contributions
from spanproof.serve.judge.database import Database
from spanproof.serve.judge.fetching import fetch_tables
from spanproof.serve.judge.messages import Unchecked
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.pending import Entry
from spanproof.serve.judge.sightings import Sighting, list_sightings
from spanproof.serve.judge.state import State
from spanproof.serve.judge.window import WEIGHT_MAX, count_spans
from spanproof.table.hashes import id_words
from spanproof.vocabulary.windows import Missing

TRACES: Final = "traces"
HISTORIES: Final = "histories"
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


_History = tuple[Answer, dict[str, Sighting]]


class EvictedError(Exception):
    """Records of the window were evicted while they were fetched."""


def _count_requests(recording: Recording, trace_ids: Iterable[str]) -> int:
    """Those of these traces, and not of their context."""
    if not len(recording.spans):
        return 0
    traces = id_words(recording.spans, "spans", "trace_id").view(CASE["trace"]).reshape(-1)
    return int(are_among(traces[recording.requests.list_entries()], parse_ids(trace_ids)).sum())


class Inspection:
    """Commits nothing. Raises EvictedError, TooLargeError, and TraceError for unreadable spans."""

    def __init__(
        self,
        reader: StoreReader,
        database: Database,
        options: JudgeOptions,
        state: State,
    ) -> None:
        self._reader, self._database = reader, database
        self._options, self._state = options, state
        self._final: tuple[tuple[int, int], _History] | None = None  # by window and size

    def check_traces(self, *, is_full: bool) -> None:
        """Run the checks for which whole traces suffice."""
        state, window = self._state, self._state.window
        entries = [*window.select_context(), *window.entries]
        recording = self._open(entries)
        checks = choose_checks(self._options, recording, of_histories=False)
        assign = self._database.identities.assign_fault
        answer = run_checks(self._options, recording, checks, assign)
        has_histories = bool(choose_checks(self._options, recording, of_histories=True))
        arrivals = self._list_arrivals()
        early = {entry.key.hex(): entry.is_early for entry in entries}
        findings, n_doubted = [], 0
        for finding in self._withhold_conflicts(answer.findings, is_full=is_full):
            if finding.about.absence and (
                early.get(finding.trace_id) or self._may_be_evicted(finding, arrivals)
            ):
                n_doubted += len(finding.spans) * (finding.trace_id in arrivals)
            else:
                findings.append(finding)
        sightings = list_sightings(answer.faults, findings, recording, arrivals[""])
        self._database.cards.replace(window.number, TRACES, sightings, arrivals)
        n_many = self._options.plan.thresholds[RARE_REQUESTS]
        n_requests = _count_requests(recording, arrivals)
        self._database.cards.standings.count_requests(window.number, n_requests, n_many)
        self._database.withdraw(filter(None, arrivals), window.number)
        contributions = list_contributions(findings, arrivals, assign)
        self._database.replace(window.number, TRACES, contributions, arrivals[""])
        starts = recording.spans.numbers("spans", "start_time_unix_nano")
        self._database.cards.extend_period(find_extent(starts))
        self._note_unknown(TRACES, answer.unknown)
        if window.lacks_points and "metric" in checks:
            state.open_unchecked[TRACES].append(Unchecked("metric", _TOO_MANY_SERIES, 0))
        if n_doubted:
            state.open_unchecked[TRACES].append(Unchecked("structure", _DOUBTED, n_doubted))
        window.n_checked, window.has_histories = len(window.entries), has_histories

    def check_histories(self) -> None:
        """Run the checks that need all operations, so that a cut accuses nobody.

        Up to the last moment at which no span was waiting, nothing is cut off the end. What was
        found up to there stands while further traces are under way.
        """
        window = self._state.window
        entries, n_final = window.entries[: window.n_checked], window.count_final()
        if self._state.count_history_credit(window.arrival) < WEIGHT_MAX:
            checks = choose_checks(self._options, self._open(entries), of_histories=True)
            answer = Answer([], [(check, _TOO_FAST) for check in checks])
            sightings: dict[str, Sighting] = {}
        else:
            if self._final is None or self._final[0] != (window.number, n_final):
                final = self._check_history(entries[:n_final], has_future=False)
                self._final = (window.number, n_final), final
            answer, sightings = self._final[1]
            if any(entry.is_trace for entry in entries[n_final:]):
                cut, newer = self._check_history(entries, has_future=True)
                known = set(map(identify_fault, cut.findings))
                earlier = [one for one in answer.findings if identify_fault(one) not in known]
                answer = Answer(cut.findings + earlier, cut.unknown)
                sightings = {key: one for key, one in sightings.items() if key not in known} | newer
        arrivals = self._list_arrivals()
        contributions = list_contributions(
            answer.findings, arrivals, identify_fault, of_histories=True
        )
        self._database.replace(window.number, HISTORIES, contributions, arrivals[""])
        self._database.cards.replace(
            window.number, HISTORIES, sightings, arrivals, of_histories=True
        )
        self._note_unknown(HISTORIES, answer.unknown)
        window.n_in_histories = len(entries)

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
            return Answer([], []), {}
        recording = self._open(traces, _MISSING[self._state.window.has_past, has_future])
        checks = choose_checks(self._options, recording, of_histories=True)
        answer, arrival = run_checks(self._options, recording, checks), self._state.window.arrival
        return answer, list_sightings(answer.faults, answer.findings, recording, arrival)

    def _open(self, entries: Sequence[Entry], missing: Missing | None = None) -> Recording:
        tables = fetch_tables(self._reader, entries)
        usage = self._reader.usage()
        if usage.evicted_until is not None and min(e.first for e in entries) < usage.first:
            raise EvictedError
        return Recording(tables, names=self._options.names, missing=missing)

    def _list_arrivals(self) -> dict[str, int]:
        window = self._state.window
        own = {entry.key.hex(): entry.arrival for entry in window.entries if entry.is_trace}
        return own | {"": window.arrival}

    def _may_be_evicted(self, finding: NamedFinding, arrivals: dict[str, int]) -> bool:
        """Whether the span is so old that its parent may have come in an evicted record."""
        if not self._state.evicted_until:
            return False
        since = min(arrivals.get(finding.trace_id, 0), finding.spans[0].start_ns or 0)
        return since <= self._state.evicted_until + self._options.quiet * 1e9

    def _note_unknown(self, part: str, unknown: list[tuple[str, str]]) -> None:
        n_spans = count_spans(self._state.window.entries)
        self._state.open_unchecked[part] = [Unchecked(*one, n_spans) for one in unknown]
