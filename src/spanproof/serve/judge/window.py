"""A window: complete traces that are checked together.

A second of traffic is too little for checks that compare requests or clocks. So the open window
grows until it is full or old, and is checked again (schedule.py). What it holds in the end depends
only on the log, and not on how often it was checked.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from operator import attrgetter
from typing import Final

import msgspec

from spanproof.serve.judge.pending import Entry

WEIGHT_MAX: Final = 20_000
_BURST_WEIGHT_MAX: Final = 50_000  # under heavy load, the fixed cost of a window matters
_BURST_NS: Final = 2 * 10**9
_AGE_NS_MAX: Final = 15 * 60 * 10**9  # clocks get set, so old constraints must expire
_CONTEXT_SPANS: Final = 2_000
_CONTEXT_WEIGHT: Final = 10_000  # of metrics, and of log records without a trace
_METRICS_NS: Final = 90 * 10**9  # SDKs export each series every 60 s
_METRICS_WEIGHT_MAX: Final = 300_000


class Window(msgspec.Struct):
    """`entries` are in the order of completion; a trace with late spans is there more than once.

    context         the last entries before it
    has_past        whether the store had spans before it
    lacks_points    whether the context is too small for the last point of each series
    n_checked       how many entries it had when its traces were last checked together
    n_seen          the same, with those that were checked alone since
    n_counted       how many count as checked: not the last of those, so that a wait for all spans
                    ends with the findings of the whole
    n_in_histories  how many the checks of whole histories have seen
    has_histories   whether those have anything to check
    conflict_since  its arrival when clocks first contradicted each other, if they still do
    is_withholding  whether that contradiction has not been stored yet
    version         under `dev`, that of the newest code, which shares no window with older code
    n_followed      how many entries were compared with that older code
    """

    number: int = 0
    entries: list[Entry] = []
    context: list[Entry] = []
    weight: int = 0
    has_past: bool = False
    lacks_points: bool = False
    n_checked: int = 0
    n_in_histories: int = 0
    has_histories: bool = False
    conflict_since: int | None = None
    is_withholding: bool = False
    n_seen: int = 0
    n_counted: int = 0
    version: int = 0
    n_followed: int = 0

    def accepts(self, entry: Entry, hidden_end: int) -> bool:
        """What a user has hidden, before that position, shares no window with what came later."""
        if not self.entries:
            return True
        if (entry.last < hidden_end) != (self.entries[0].last < hidden_end):
            return False
        if entry.version > self.version > 0:
            return False
        age_ns = abs(entry.arrival - self.entries[0].arrival)
        weight_max = _BURST_WEIGHT_MAX if age_ns <= _BURST_NS else WEIGHT_MAX
        return age_ns <= _AGE_NS_MAX and self.weight + entry.weight <= weight_max

    def add(self, entry: Entry, hidden_end: int) -> None:
        if not self.entries:
            self.context = [
                e
                for e in self.context
                if entry.arrival - e.arrival <= _AGE_NS_MAX
                and not e.last < hidden_end <= entry.last
                and not (e.is_trace and entry.version > self.version)
            ]
        self.version = max(self.version, entry.version)
        self.entries.append(entry)
        self.weight += entry.weight

    @property
    def arrival(self) -> int:
        """That of its newest record."""
        return max(entry.arrival for entry in self.entries)

    @property
    def is_checked(self) -> bool:
        """Whether it has entries, and closing it would leave none of them unchecked."""
        is_undecided = self.has_unchecked_histories or self.is_withholding
        return 0 < self.n_checked == len(self.entries) and not is_undecided

    @property
    def has_unchecked_histories(self) -> bool:
        return self.has_histories and any(e.is_trace for e in self.entries[self.n_in_histories :])

    def remove(self, keys: Collection[bytes]) -> list[Entry]:
        """Take these traces out, and return their entries. The rest is to be checked again."""
        removed = [entry for entry in self.entries if entry.key in keys]
        self.n_followed -= sum(entry.key in keys for entry in self.entries[: self.n_followed])
        self.entries = [entry for entry in self.entries if entry.key not in keys]
        self.context = [entry for entry in self.context if entry.key not in keys]
        self.weight -= sum(entry.weight for entry in removed)
        self.n_checked = self.n_seen = self.n_counted = self.n_in_histories = 0
        self.has_past = True
        self.is_withholding &= bool(self.entries)
        return removed

    def count_final(self) -> int:
        """How many of its checked entries it had when, for the last time, no span was waiting."""
        checked = enumerate(self.entries[: self.n_checked], 1)
        return max((n for n, entry in checked if entry.is_final), default=0)

    def select_context(self) -> list[Entry]:
        """Earlier points of its series, and earlier traces while it has too few of its own."""
        n_spans = count_spans(self.entries)
        has_records = not all(entry.is_trace for entry in self.entries)
        wants_traces = 0 < n_spans < _CONTEXT_SPANS
        return [e for e in self.context if (wants_traces if e.is_trace else has_records)]

    def open_next(self) -> Window:
        earlier = [*self.context, *self.entries]
        traces = _take_last([e for e in earlier if e.spans], _CONTEXT_SPANS)
        untraced = [e for e in earlier if not e.is_trace]
        since = max((e.arrival for e in untraced), default=0) - _METRICS_NS
        recent = [e for e in untraced if e.is_metrics and e.arrival >= since]
        metrics = _take_last(recent, _METRICS_WEIGHT_MAX)
        kept = {e.key for e in (*metrics, *_take_last(untraced, _CONTEXT_WEIGHT))}
        return Window(
            self.number + 1,
            context=traces + [e for e in untraced if e.key in kept],
            has_past=self.has_past or bool(count_spans(self.entries)),
            lacks_points=len(metrics) < len(recent),
            version=self.version,
        )


def count_spans(entries: Iterable[Entry]) -> int:
    return sum(map(attrgetter("spans"), entries))


def _take_last(entries: list[Entry], weight: int) -> list[Entry]:
    start = len(entries)
    while start and (weight := weight - entries[start - 1].weight) >= 0:
        start -= 1
    return entries[start:]
