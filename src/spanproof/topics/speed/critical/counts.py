"""The round in which each part finds its critical paths, and the counts that it always gives."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import NamedTuple, TypeVar

from spanproof.recording.steps import Merge, Scattered, Sent, Steps, scatter
from spanproof.topics.speed.critical.totals import Totals

T = TypeVar("T")


class Counts(NamedTuple):
    """Of some traces."""

    n_spans: int
    n_traces: int
    n_paths: int
    n_waiting: int  # traces that are nothing but waits
    total_ns: int
    excluded: Counter[str]
    longest_ns: int  # no span and no path is longer

    @staticmethod
    def of(totals: Totals, n_waiting: int) -> Counts:
        paths, calls = totals.paths, totals.paths.calls
        longest = (calls.end - calls.start)[calls.usable].max(initial=0)
        return Counts(
            calls.parent.size, calls.identity.n_traces, paths.traces.size, n_waiting,
            totals.total_ns, Counter(calls.excluded), int(paths.length_ns.max(initial=longest)),
        )  # fmt: skip

    def merged(self, other: Counts) -> Counts:
        return Counts(
            self.n_spans + other.n_spans,
            self.n_traces + other.n_traces,
            self.n_paths + other.n_paths,
            self.n_waiting + other.n_waiting,
            self.total_ns + other.total_ns,
            self.excluded + other.excluded,
            max(self.longest_ns, other.longest_ns),
        )


def digest_paths(
    digest: Callable[..., Sent], merge: Merge[T], *, keep_waits: bool = False
) -> Steps[tuple[Scattered, Counts, T]]:
    """Scatter `digest(part, keep_waits=…)`, whose value is (its counts, something more).

    If nothing but waits took time in any part, it is repeated with the waits.
    """
    work = partial(digest, keep_waits=keep_waits)
    rows, (counts, more) = yield from scatter(work, partial(_merge_both, merge))
    if counts.n_waiting and not counts.total_ns:
        return (yield from digest_paths(digest, merge, keep_waits=True))
    return rows, counts, more


def _merge_both(
    merge: Merge[T], one: tuple[Counts, T], other: tuple[Counts, T]
) -> tuple[Counts, T]:
    return one[0].merged(other[0]), merge(one[1], other[1])
