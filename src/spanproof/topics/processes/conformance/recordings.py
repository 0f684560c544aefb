"""Recordings, judged: whole, or window by window."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from typing import Final

from spanproof.errors import UsageError
from spanproof.formats.reading import Reading
from spanproof.recording import Recording
from spanproof.recording.names import read_names, rename_reading
from spanproof.table import Table
from spanproof.topics.processes import loading
from spanproof.topics.processes.conformance.judges import Judges
from spanproof.topics.processes.conformance.maps import BY_TRACE, EventMap
from spanproof.topics.processes.conformance.recorded import Mapped, default_rules
from spanproof.topics.processes.conformance.results import Judged
from spanproof.topics.processes.conformance.summary import Summary
from spanproof.topics.processes.conformance.windows import settled
from spanproof.topics.processes.cspm import script
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.lts.walks import first_actions
from spanproof.vocabulary.processes import STEP

_STATES: Final = 1000  # of an infinite specification, that are searched for its channels
_NAMES: Final = 8  # of spans, that are kept for hints


class Recordings:
    """Judges by one specification and one map; `summary` hears what the map made of the spans."""

    def __init__(self, judges: Judges, how: EventMap | None, summary: Summary) -> None:
        if judges.system is None:
            raise UsageError(
                "a specification is required to check traces", "add --spec FILE.csp --map MAP.toml"
            )
        self._judges, self._how, self._summary = judges, how or EventMap(), summary
        self._system, self._address = judges.system, loading.address(judges.system, judges.language)

    def whole(self, recording: Recording) -> Iterator[Judged]:
        recording, how, summary = recording.in_spans, self._how, self._summary
        summary.n_unread += len(recording.left_out)
        if self._address.language == "pi" and not how.rules and not recording.mentions(STEP):
            yield self._mobile(recording)
            return
        judge = self._judges.named(self._system)
        rules = how.rules or default_rules(recording, self._is_event)
        mapped = Mapped(recording, how._replace(rules=rules), self._judges.bounds)
        summary.rules.update(mapped.counts if how.rules else {})
        for place, n_events in mapped.defaults():
            summary.defaulted[place] += n_events
        if how.rules or not recording.mentions(STEP):  # --emit-trace marks all of its events
            summary.count_unmapped(mapped.unmapped)
        for place, n_having, n_lacking in mapped.places():
            summary.having[place] += n_having
            summary.lacking[place] += n_lacking
        summary.n_skipped += mapped.n_skipped
        summary.span_names = recording.spans.codes("spans", "name")[1][:_NAMES].to_pylist()
        yield from map(judge.judged, mapped.cases())

    def streamed(self, windows: Iterable[Reading], names: str | None) -> Iterator[Judged]:
        if self._how.by != BY_TRACE:
            raise UsageError(
                "--stream cannot group events across traces", "remove `by` from the map"
            )
        ours = read_names(names)
        for table in settled(self._spans(rename_reading(window, ours)) for window in windows):
            yield from self.whole(Recording(table, config=False))

    def _spans(self, window: Reading) -> Table:
        self._summary.n_unread += len(window.left_out)
        return window.in_spans().table

    def _mobile(self, recording: Recording) -> Judged:
        from spanproof.topics.processes.conformance.mobile import case as mobile_case
        from spanproof.topics.processes.pi.process import PiProcess

        model = self._judges.process(self._system)
        assert isinstance(model, PiProcess)
        case, process = mobile_case(recording, model, self._judges.bounds)
        return self._judges.of(process, on_the_fly=True).judged(case)

    def _is_event(self, name: str) -> bool:
        """Whether the name begins with a channel that the specification uses or declares."""
        channel = name.partition(".")[0]
        if channel in self._channels:
            return True
        with suppress(ModelError):
            if self._script and channel.isidentifier():
                return bool(self._script.events(f"{{| {channel} |}}"))
        return False

    @cached_property
    def _script(self) -> script.Script | None:
        language, path, _ = self._address
        return script.load(path) if language == "cspm" and path else None

    @cached_property
    def _channels(self) -> set[str]:
        judges = self._judges
        events = judges.named(self._system).spec.alphabet
        if not events and not self._script:
            events = first_actions(judges.process(self._system), _STATES)
        return {event.partition(".")[0] for event in events}
