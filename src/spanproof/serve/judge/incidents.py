"""Incidents: every few seconds, the last half minute is compared with the time before it.

An incident keeps the baseline with which it was found, and ends when enough requests are as they
were then. While one is young or has just ended, that baseline also serves to find others, since the
time since then is no good period. Whatever else goes wrong at its start belongs to it.
"""

from __future__ import annotations

import hashlib
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.faults.database import Database
from spanproof.serve.faults.incidents import describe_occurrence
from spanproof.serve.faults.states import Exposure, Watch
from spanproof.serve.faults.summaries import Arrival
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.periods import PeriodReader
from spanproof.serve.judge.state import Incident, State
from spanproof.serve.query.traces import fetch_traces
from spanproof.serve.why.task import Periods, Task
from spanproof.topics.requests.codes import INCIDENT
from spanproof.vocabulary.calls import LOST_MS, UNCLEAR_MS

if TYPE_CHECKING:
    from spanproof.diagnosis.why.incidents import Outlook, Trouble

_S: Final = 10**9
_RECENT_NS: Final = 30 * _S
_BASELINE_NS: Final = 300 * _S  # at most; less if that would have over `_BASELINE_SPANS`
_BASELINE_NS_MIN: Final = 25 * _S  # that is kept of a short one
_BASELINE_SPANS: Final = 12_000
_RENEWAL_NS: Final = 90 * _S  # for which a rolling baseline stays, at most
_ITEMS_MAX: Final = 40_000  # of a period; more are sampled
_PAUSES_NS: Final = (8 * _S, 20 * _S)  # the least and the most
_PAUSE_NS_PER_RATE: Final = _S // 12  # for each span a second, since more spans take longer
_ONSET_NS: Final = 15 * _S  # after it was found
_YOUNG_NS: Final = 600 * _S  # also how long an incident that has ended can come back
_RECOVERY_NS: Final = 120 * _S
_FOLLOWED_NS: Final = 24 * 3600 * _S
_FOLLOWED_MAX: Final = 4
_PLACES_MAX: Final = 200
_SPANS_MIN: Final = 20  # in the store, before anything is compared


class _Comparison(NamedTuple):
    baseline: tuple[int, int]
    recording: Recording
    outlook: Outlook


class IncidentWatch:
    """Commits nothing. Raises what reading the store raises."""

    def __init__(
        self, directory: Path, database: Database, options: JudgeOptions, state: State
    ) -> None:
        self._reader = StoreReader(directory)
        self._database, self._state = database, state
        self._task = Task(
            directory=directory,
            config=options.config,
            quiet=options.quiet,
            rootless=options.rootless,
            items_max=_ITEMS_MAX,
        )
        self._periods, self._rolling, self._renewal = (
            PeriodReader(self._reader, self._task),
            (0, 0),
            range(0),
        )
        self._is_wanted = not options.plan.checks and INCIDENT not in options.plan.known.codes
        self._pause, self._busy_until = range(0), 0
        self._spans_read, self._spans_a_second = state.spans_read, 0.0

    def is_due(self, now: int) -> bool:
        """Whether the pause is over, and the last half minute may have requests."""
        if not self._is_wanted or now in self._pause:
            return False
        if n_new := self._state.spans_read - self._spans_read:
            self._busy_until = now + int(self._task.quiet * _S) + _RECENT_NS // 2
        if self._pause and now > self._pause.start:
            self._spans_a_second = n_new * _S / (now - self._pause.start)
        is_first, (least, most) = not self._pause, _PAUSES_NS
        length = int(self._spans_a_second * _PAUSE_NS_PER_RATE)
        self._pause = range(now, now + min(max(length, least), most))
        self._spans_read = self._state.spans_read
        return not is_first and now < self._busy_until and self._spans_read >= _SPANS_MIN

    def look(self, now: int) -> None:
        until = now - int(self._task.quiet * _S)
        recent, followed = (until - _RECENT_NS, until), self._state.incidents
        self._drop_old(until)
        compared = {
            baseline: self._compare(Periods(baseline, recent), now)
            for baseline in {one.baseline for one in followed}
        }
        for incident in followed:
            if comparison := compared[incident.baseline]:
                self._follow(incident, comparison, until)
        if young := [one for one in followed if _is_young(one, until)]:
            comparison = compared[young[-1].baseline]
        else:
            if now not in self._renewal:
                self._rolling = self._choose_baseline(recent[0])
            comparison = self._compare(Periods(self._rolling, recent), now, is_rolling=True)
            if comparison and now not in self._renewal:  # a short baseline is renewed sooner
                since, end = comparison.baseline
                self._renewal = range(now, now + min(end - since - _BASELINE_NS_MIN, _RENEWAL_NS))
        self._periods.keep_only([self._rolling, *compared])
        if comparison:
            self._look_for_new(comparison, until)

    def _drop_old(self, now: int) -> None:
        """One that has not ended stays open, since no request can be compared any more."""
        state = self._state
        evicted = state.evicted_until + int(self._task.rootless * _S) * bool(state.evicted_until)
        kept = [
            one for one in state.incidents if _is_followed(one, now) and one.baseline[1] > evicted
        ]
        for one in state.incidents:
            if one not in kept[-_FOLLOWED_MAX:] and not one.ended:
                self._database.watch_incident(one.name, [], state.window.number)
        state.incidents[:] = kept[-_FOLLOWED_MAX:]

    def _choose_baseline(self, until: int) -> tuple[int, int]:
        length = min(int(_BASELINE_SPANS * _S / max(self._spans_a_second, 1)), _BASELINE_NS)
        ends = (one.ended for one in self._state.incidents)
        return max(until - max(length, 2 * _RECENT_NS), 0, *ends), until

    def _compare(
        self, periods: Periods, now: int, *, is_rolling: bool = False
    ) -> _Comparison | None:
        """A rolling baseline loses its end, where the incident may have begun, if enough stays."""
        from spanproof.diagnosis.why.incidents import find_troubles
        from spanproof.diagnosis.why.telemetry import Telemetry

        if (recording := self._periods.read(periods, now)) is None:
            return None
        telemetry = Telemetry(recording)
        (since, until), starts = periods.before, telemetry.start_ns[telemetry.scene.root >= 0]
        if is_rolling:
            since = int(starts[starts >= since].min(initial=until))
            until = max(until - _RECENT_NS, min(until, since + _BASELINE_NS_MIN))
        division = telemetry.divide_by_time((since, until), periods.during)
        outlook = find_troubles(telemetry, replace(division, moment_ns=None))
        if not outlook:
            return None
        troubles = [one for one in outlook.troubles if not _is_due_to_machine(one, recording)]
        return _Comparison((since, until), recording, outlook._replace(troubles=troubles))

    def _follow(self, incident: Incident, comparison: _Comparison, until: int) -> None:
        troubles, starts = comparison.outlook
        onset = 0 if incident.ended else incident.began + _ONSET_NS
        own = [
            trouble
            for trouble in troubles
            if trouble.is_incident or not incident.ended
            if not trouble.places.isdisjoint(incident.places)
            or (self._is_new(trouble) and trouble.starts[0] < onset)
        ]
        if own:
            places = dict.fromkeys(
                [*incident.places, *(p for one in own for p in sorted(one.places))]
            )
            incident.places, incident.ended = [*places][:_PLACES_MAX], 0
            self._record(incident, own[0], comparison)
        elif not incident.ended:
            later = [at for at in starts.get(incident.request, ()) if at > incident.counted_until]
            incident.counted_until = max(later, default=incident.counted_until)
            incident.n_clean += len(later)
            incident.ended = until * self._watch(incident).is_clean

    def _is_new(self, trouble: Trouble) -> bool:
        known = (place for one in self._state.incidents for place in one.places)
        return trouble.is_incident and trouble.places.isdisjoint(known)

    def _look_for_new(self, comparison: _Comparison, until: int) -> None:
        for trouble in comparison.outlook.troubles:
            if self._is_new(trouble):
                name = hashlib.sha256(repr((INCIDENT, until)).encode()).hexdigest()[:16]
                incident = Incident(
                    name, comparison.baseline, until, sorted(trouble.places), trouble.request
                )
                self._state.incidents.append(incident)
                self._follow(incident, comparison, until)
                return

    def _record(self, incident: Incident, trouble: Trouble, comparison: _Comparison) -> None:
        """Add the hurt requests that are new. The words are those of the worst half minute."""
        recording, starts = comparison.recording, comparison.outlook.starts
        is_worst = trouble.is_incident and trouble.rows.size > incident.n_hurt_most
        if is_worst:
            incident.request, incident.n_hurt_most = trouble.request, trouble.rows.size
            incident.n_requests = len(starts[trouble.request])
        rows = trouble.rows[trouble.starts > incident.hurt_until]
        incident.hurt_until = max(incident.hurt_until, int(trouble.starts[-1]))
        incident.counted_until, incident.n_clean = incident.hurt_until, 0
        if rows.size:
            earlier = None if is_worst else self._database.find_summary(incident.name)
            one = describe_occurrence(
                incident.name,
                self._state.window.number,
                trouble,
                recording,
                rows,
                self._date,
                earlier,
            )
            self._database.occurrences.add(one)
        self._watch(incident)

    def _date(self, trace_id: bytes) -> Arrival:
        """Of the trace's last record."""
        records = [piece.record for piece in fetch_traces(self._reader, [trace_id])]
        last = max(((record.position, record.arrival) for record in records), default=None)
        return (
            Arrival(*last) if last else Arrival(self._state.position - 1, self._state.pending.clock)
        )

    def _watch(self, incident: Incident) -> Watch:
        n_hurt = min(incident.n_hurt_most, incident.n_requests)
        exposure = Exposure(
            [(incident.request,)], True, n_hurt, incident.n_requests, incident.n_clean
        )
        return self._database.watch_incident(incident.name, [exposure], self._state.window.number)


def _is_due_to_machine(trouble: Trouble, recording: Recording) -> bool:
    """Return whether the probes of `dev` have seen a busy machine slow most of its requests."""
    if trouble.suspect.failure_share or not recording.mentions(*LOST_MS, *UNCLEAR_MS):
        return False
    requests = recording.requests
    times = requests.delays.time_spans(requests.entry[trouble.rows])
    is_doubled = 2 * times.least <= times.elapsed  # by the machine alone, which hurts a request
    return bool(2 * is_doubled.sum() >= is_doubled.size)


def _is_young(incident: Incident, now: int) -> bool:
    return (
        now - incident.ended < _RECOVERY_NS if incident.ended else now - incident.began < _YOUNG_NS
    )


def _is_followed(incident: Incident, now: int) -> bool:
    return (
        now - incident.ended < _YOUNG_NS if incident.ended else now - incident.began < _FOLLOWED_NS
    )
