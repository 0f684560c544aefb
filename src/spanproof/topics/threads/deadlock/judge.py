"""Deadlock: do threads wait for each other for ever, or would they under another schedule?

`actual` and `transient` happened; `predicted` comes with a schedule that was replayed;
`lock_order` is a risk that no schedule was found for. Sound in the first three; complete for
what the recording ends in, and for schedules that keep the order of each lock's sections.
O(events) and, for each circle of the lock graph, O(events before it) at worst.
Source: Knapp 1987; Havelund 2000; Tunç et al. 2023 (SPDOffline).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

import numpy as np

from spanproof.arrays import distinct
from spanproof.execution import Execution
from spanproof.findings import Finding, Judgement
from spanproof.findings.lists import few
from spanproof.guards.budget import check_deadline
from spanproof.recording import Recording
from spanproof.recording.extracts import judge_processes
from spanproof.recording.steps import Steps
from spanproof.topics.threads.certainty import Certainty, missing
from spanproof.topics.threads.deadlock import sentences_actual, sentences_predicted
from spanproof.topics.threads.deadlock.classes import class_pairs
from spanproof.topics.threads.deadlock.deaths import Raised, add_deaths
from spanproof.topics.threads.deadlock.dissolved import dissolved
from spanproof.topics.threads.deadlock.knots import Deadlock, at_the_end
from spanproof.topics.threads.deadlock.lock_graph import (
    LENGTH_MOST,
    Circle,
    Requests,
    circles_of,
    requests_of,
)
from spanproof.topics.threads.deadlock.names import Names
from spanproof.topics.threads.deadlock.prediction import (
    Meeting,
    Pasts,
    Replay,
    Rules,
    first_meeting,
)
from spanproof.topics.threads.deadlock.waits import LOCK
from spanproof.topics.threads.executions import of_each
from spanproof.topics.threads.holds import Holds, holds_of
from spanproof.vocabulary.children import TEARDOWN
from spanproof.vocabulary.concurrency import PROGRAM, STANDSTILL, TASK_UNCAUGHT

NOTHING: Final = "no lock, signal or thread operation was recorded"
UNENDED: Final = "the program had not ended: it still runs, or was killed"
_IN_TEARDOWN: Final = (
    "the program had not ended, but Python was already shutting down: other threads no longer run "
    "then, so look for a __del__ method that waits for a thread or a lock"
)
_UNRECORDED_MAX: Final = 5  # children named


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the spans of threads."""
    return judge_processes(partial(judge, limit=limit), limit, [NOTHING])


def judge(recording: Recording, *, limit: int | None = None, predicted: bool = True) -> Judgement:
    """Run the `deadlock` check on every execution in the recording.

    It also analyses the hangs in which the recorded programs ended. The result lists at most
    `limit` findings of each code. Without `predicted`, other schedules cannot make it unknown.
    """
    judgement, named = _judge_waits(recording, limit, predicted=predicted)
    if recording.mentions(TASK_UNCAUGHT):
        return add_deaths(judgement, recording.operations.table, limit, named)
    return judgement


def is_blank(recording: Recording) -> bool:
    """Return whether no operation and no watched program was recorded, and none was lost."""
    if recording.mentions(STANDSTILL, PROGRAM):
        return False
    return not any(len(execution) or execution.lossy for _path, execution in recording.executions)


def _judge_waits(
    recording: Recording, limit: int | None, *, predicted: bool
) -> tuple[Judgement, set[Raised]]:
    """Return the judgement, and the exceptions that its findings name."""
    named: set[Raised] = set()
    judge_one = partial(judge_execution, predicted=predicted)
    if not recording.mentions(STANDSTILL, PROGRAM):
        return of_each(recording, judge_one, limit), named
    from spanproof.topics.threads.deadlock.standstill import answer, programs, reading

    records, execution = recording.operations, recording.executions[0][1]
    standstills = reading.standstills_of(recording.identity, records)
    spans, ends = (
        programs.find_programs(records),
        records.table.numbers("spans", "end_time_unix_nano"),
    )
    watched, unended = set(spans), {life for life, row in spans.items() if not ends[row]}
    seen = bool(standstills) or (bool(watched) and not execution.complete)
    watched |= {process.life for process in standstills}
    slots = {records.lives[life].slot for life in watched}  # which forked children share
    other = np.array([life.slot not in slots for life in records.lives])
    unseen = set(execution.thread[other[records.process_of(execution.row)]].tolist())
    judgement = of_each(recording, partial(judge_one, seen=seen, unseen=unseen), limit)
    if standstills:
        groups = programs.group_by_program(
            standstills, recording.identity, records, recording.runs.of
        )
        judgement, named = answer.add_standstills(judgement, records, execution, groups)
    if not unended and all(process.forked for process in standstills):
        unended = programs.find_survivors(records, spans)
    unended -= {process.life for process in standstills if not process.forked}
    teardowns = set(reading.find_rows(records.table, TEARDOWN).tolist())
    reason = _IN_TEARDOWN if teardowns.issuperset(map(spans.get, unended)) else UNENDED
    lacking = [reason] if unended and not execution.complete else []
    lacking += judgement.lacking, *programs.list_unrecorded(records)[:_UNRECORDED_MAX]
    return replace(judgement, lacking="; ".join(filter(None, lacking))), named


def judge_execution(
    execution: Execution,
    *,
    limit: int | None = None,
    seen: bool = False,
    unseen: Collection[int] = (),
    predicted: bool = True,
) -> Judgement:
    """What the events show; at most `limit` findings of a code, all of them counted.

    `seen`: the program was watched, which says better than they do whether a wait was for ever.
    `unseen`: threads of other programs, which were not.
    """
    check_deadline()
    if seen and execution.row.size:
        execution = replace(execution, complete=False)
    if not len(execution):
        why = missing(execution) or ("" if seen else NOTHING)
        return Judgement(check="deadlock", covered=_covered(execution), lacking=why)
    holds = holds_of(execution)
    names = Names(execution, holds)
    found, unclear = at_the_end(execution, holds)
    past, all_past = dissolved(execution, holds)
    ahead = _Ahead(execution, holds, found)
    told: dict[str, tuple[int, Iterator[Finding]]] = {
        "deadlock.actual": (len(found), (sentences_actual.actual(names, each) for each in found)),
        "deadlock.transient": (
            len(past),
            (sentences_actual.transient(names, each) for each in past),
        ),
        "deadlock.predicted": (
            len(ahead.meetings),
            (
                sentences_predicted.predicted(names, ahead.requests, meeting)
                for meeting in ahead.meetings.values()
            ),
        ),
        "deadlock.lock_order": (
            len(ahead.circles) + len(ahead.class_pairs),
            _describe_orders(names, ahead),
        ),
    }
    lacking = [missing(execution)] if execution.lossy else []
    lacking += ahead.lacking() if predicted else ()
    if not all_past:
        lacking.append("there are too many transient deadlocks to find them all")
    if seen and execution.row.size:
        unclear = unclear.intersection(unseen)
    if unclear and not found:
        waiting = few([names.thread(t) for t in sorted(unclear)])
        lacking.append(
            f"at the end {waiting} waited for a signal that no recorded thread could send; "
            "that is a deadlock if the recording is complete (--recording complete)"
        )
    return Judgement(
        check="deadlock",
        findings=tuple(f for _n, findings in told.values() for f in islice(findings, limit)),
        counts={code: n for code, (n, _findings) in told.items() if n},
        covered=_covered(execution),
        lacking="; ".join(lacking),
    )


def _describe_orders(names: Names, ahead: _Ahead) -> Iterator[Finding]:
    """The minor ones come last: cycles whose threads are kept apart, and classes of locks."""
    kept_apart = []
    for circle in ahead.circles:
        ordered, also = ahead.ordered(circle), ahead.also(circle)
        describe = partial(
            sentences_predicted.order, names, ahead.requests, circle, ordered=ordered, also=also
        )
        if circle.guarded or ordered:
            kept_apart.append(describe)
        else:
            yield describe()
    yield from (describe() for describe in kept_apart)
    yield from (sentences_predicted.by_class(names, ahead.requests, p) for p in ahead.class_pairs)


class _Ahead:
    """What the locks of this run say of others: circles of requests, and meetings of them."""

    def __init__(self, execution: Execution, holds: Holds, found: list[Deadlock]) -> None:
        self._execution, self._holds = execution, holds
        self.requests: Requests = requests_of(holds, len(execution.threads), execution.limited)
        self.circles, self._searched = circles_of(self.requests, len(execution.locks))
        self.class_pairs = class_pairs(execution, self.requests, self.circles)
        self._waiting = self._waits_of(found)
        self.meetings: dict[tuple[tuple[int, int], ...], Meeting] = {}  # by what its circle asks
        self._spent = self._withheld = False
        open_ = [c for c in self.circles if not c.guarded and not self._happened(c)]
        if open_:
            pasts = Pasts(execution, holds, self.requests, open_, Rules.ALL)
            replay = Replay(execution, self.requests)
            certainty = Certainty(execution)
            for circle in open_:
                check_deadline()
                meeting = first_meeting(pasts, circle)
                if meeting and not certainty.together(meeting.events):
                    self._withheld = True
                elif meeting:
                    pasts.spend(int(meeting.until.max()))
                    if replay.deadlocks(meeting):
                        self.meetings[circle.asks] = meeting
            self._spent = pasts.spent
        self._threads: Pasts | None = None

    def ordered(self, circle: Circle) -> bool:
        """Do forks and joins alone keep its members apart?"""
        if self._threads is None:
            self._threads = Pasts(
                self._execution, self._holds, self.requests, self.circles, Rules.THREADS
            )
        return first_meeting(self._threads, circle) is None and not self._threads.spent

    def also(self, circle: Circle) -> str:
        """The code that says more of the same threads and locks."""
        if self._happened(circle):
            return "deadlock.actual"
        return "deadlock.predicted" if circle.asks in self.meetings else ""

    def _waits_of(self, found: list[Deadlock]) -> set[int]:
        """Requests that members of a deadlock wait for at the end."""
        since = [w.since for deadlock in found for w in deadlock.waits if w.kind == LOCK]
        at = np.flatnonzero(np.isin(self.requests.event, since))
        return set((np.searchsorted(self.requests.times, at, side="right") - 1).tolist())

    def _happened(self, circle: Circle) -> bool:
        """Is it, or is it part of, a deadlock that the recording ends in?"""
        return any(self._waiting.issuperset(members) for members in circle.requests)

    def lacking(self) -> Iterator[str]:
        """Budgets that ended the search, and losses that left it open."""
        if self._searched < LENGTH_MOST:
            yield f"there are too many cycles of {self._searched + 1} locks to find them all"
        if self._withheld:
            yield "missing operations may prevent a potential deadlock"
        if self._spent:
            yield "schedules were not tried for every cycle of locks: too many events"
        if not self.requests.whole:
            yield "a thread held more locks than the search can follow"


def _covered(execution: Execution) -> dict[str, object]:
    row = execution.row
    return {
        "spans": int(distinct(row[row >= 0]).size),
        "events": len(execution),
        "threads": len(execution.threads),
        "locks": len(execution.locks),
    }
