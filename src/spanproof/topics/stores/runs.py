"""Histories of a recording with several runs: did the store keep its state from one to the next?

The spans do not say. So runs stay one history as long as that is not violated, and the store is
taken to have begun anew only where it is. That is also what a store looks like that lost its data,
so the later history passes only if the caller confirms it. Source: docs/verdicts.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Final, NamedTuple

from spanproof.arrays import Int64, distinct
from spanproof.findings import Verdict
from spanproof.guards.budget import check_deadline
from spanproof.history.recorded import Recorded
from spanproof.history.recorded.excerpts import RunExcerpts
from spanproof.order.runs import UNCONFIRMED
from spanproof.recording import Recording
from spanproof.table.identity import Identity
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.real_time import aligned
from spanproof.topics.stores.recorded import Timing

_NEVER: Final = 2**63
_STEPS_MIN, _STEPS_EACH = 20_000, 200  # of a search that only decides where a history is split

Read = Callable[[Identity, Int64], Sequence[Recorded]]
Decide = Callable[[Recorded, Timing, Budget], dict[str, Answer]]


def split_by_run(
    recording: Recording,
    found: Sequence[Recorded],
    read: Read,
    decide: Decide,
    *,
    fresh_start: bool | None,
) -> Iterator[tuple[Recorded, Timing]]:
    """Each history, or its parts, with the clocks that timed it.

    `read` gives the histories of some spans from their identity and the resolution of their times,
    `decide` the answers that matter. With k runs there are O(k) decisions, most of them about one
    run or two.
    """
    whole = Timing(recording)
    if not found or fresh_start is False or (runs := recording.runs).n < 2:
        yield from ((recorded, whole) for recorded in found)
        return
    confirmed = bool(fresh_start or runs.simulated)
    excerpts = RunExcerpts(recording.identity, runs.of, runs.n)

    @cache
    def between(first: int, last: int) -> _Part:
        cut = partial(excerpts.between, first, last)
        excerpt = cut()
        inside = read(excerpt.identity, recording.resolution_ns[excerpt.rows])
        return _Part(list(map(excerpt.locate, inside)), whole.within(cut))

    start = recording.spans.numbers("spans", "start_time_unix_nano")
    for recorded in found:
        present = distinct(runs.of[recorded.history.row]).tolist()
        if not present or recorded.of_one_process:
            yield recorded, whole
            continue
        history = _Stretches(recorded, present, between, decide, start)
        starts = range(len(present)) if confirmed or len(present) == 1 else history.find_starts()
        for begin, end in zip(starts, [*starts[1:], len(present)], strict=True):
            part, timing = history.take(begin, end)
            if len(starts) > 1:
                first, last = present[begin] + 1, present[end - 1] + 1
                label = f"run {first}" if first == last else f"runs {first} to {last}"
                doubt = (UNCONFIRMED,) if begin and not confirmed else ()
                if begin in history.unproven:  # what it began with may come from the run before
                    part = replace(part, history=replace(part.history, complete=False))
                part = replace(part, runs=label, lacking=(*part.lacking, *doubt))
            yield part, timing


class _Part(NamedTuple):
    """What some successive runs hold."""

    histories: Sequence[Recorded]
    timing: Timing


class _Stretches:
    """One history in successive runs; `begin` and `end` count the runs that have any of it."""

    def __init__(
        self,
        whole: Recorded,
        present: list[int],
        between: Callable[[int, int], _Part],
        decide: Decide,
        start: Int64,
    ) -> None:
        self._whole, self._present, self._between = whole, present, between
        self._decide, self._start = decide, start
        self._judge = cache(self._judge_as_complete)
        self.unproven: set[int] = set()  # starts that are not shown to contradict what went before

    def take(self, begin: int, end: int) -> tuple[Recorded, Timing]:
        check_deadline()
        parts, timing = self._between(self._present[begin], self._present[end - 1])
        key = (self._whole.name, self._whole.history.object)
        same = (part for part in parts if (part.name, part.history.object) == key)
        return next(same, self._whole), timing

    def find_starts(self) -> list[int]:
        """The runs at which the store is taken to begin anew, the first included."""
        starts, n = [0], len(self._present)
        while True:
            begin = starts[-1]
            failing = self._find_failing(begin)
            if failing == begin:  # it is wrong by itself, and says nothing of the next
                failing += 1
                self.unproven.add(failing)
            elif failing < n and self._goes_on(begin, failing):
                return starts
            elif failing < n and self._judge(begin, failing + 1) is Verdict.UNKNOWN:
                self.unproven.add(failing)
            if failing == n:
                return starts
            starts.append(failing)

    def _find_failing(self, begin: int) -> int:
        """The run with which the history from `begin` on is first violated; doubling, halving."""
        n, good, step = len(self._present), begin, 1
        while good < n and not self._fails(begin, bad := min(begin + step, n)):
            good, step = bad, step * 2
        while good < n and bad - good > 1:
            middle = (good + bad) // 2
            good, bad = (good, middle) if self._fails(begin, middle) else (middle, bad)
        return good

    def _fails(self, begin: int, end: int) -> bool:
        return self._judge(begin, end) is not Verdict.HOLDS

    def _judge_as_complete(self, begin: int, end: int) -> Verdict:
        """As if nothing were missing, because missing operations would excuse a fresh start."""
        part, timing = self.take(begin, end)
        part = replace(part, history=replace(part.history, complete=True), lacking=())
        return Verdict.of([answer.verdict for answer in self._probe(part, timing)])

    def _goes_on(self, begin: int, run: int) -> bool:
        """Whether a run is violated either way, and the earlier state explains more of it."""
        alone = self._find_violation(run, run + 1)
        return alone != _NEVER and alone < self._find_violation(begin, run + 1) < _NEVER

    def _find_violation(self, begin: int, end: int) -> int:
        """When the last operation of a violation began; `_NEVER` where none is found."""
        part, timing = self.take(begin, end)
        return min(
            (
                int(self._start[part.history.row[list(answer.rows)]].max(initial=0))
                for answer in self._probe(part, timing)
                if answer.verdict is Verdict.VIOLATED
            ),
            default=_NEVER,
        )

    def _probe(self, part: Recorded, timing: Timing) -> list[Answer]:
        """By the likeliest offsets of the clocks: allowing for all others can take minutes."""
        part = replace(part, history=aligned(part.history, timing.clocks(part)), clock="trust")
        budget = Budget(steps=_STEPS_MIN + _STEPS_EACH * len(part.history))
        return list(self._decide(part, timing, budget).values())
