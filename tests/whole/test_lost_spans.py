"""Lost spans accuse nobody: what is left of a correct program is never an error, and a fault
whose evidence is whole is found beside losses."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

import numpy as np
import pytest
from tests.support import lossy_worlds as worlds
from tests.support.executions import recorded_spans
from tests.support.lossy_worlds import (
    BY_NAME,
    CORRECT,
    Way,
    World,
    inversion_after_a_flag,
    losses,
    sampled,
    without,
)

import spanproof
from spanproof import Harm, Table, Threads, Verdict
from spanproof.recording.conversion import convert, write_traces
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import LOGFIRE_SPAN_TYPE, SERVICE_INSTANCE_ID, THREAD_ID

JUDGES = "race,deadlock,lock,channel,actor"
TRACED = Way(), Way(sdk=True, rooted=True)
UNTRACED = Way(traced=False), Way(sdk=True, traced=False, rooted=True)
RUNS = [(p, way) for p in CORRECT for way in (TRACED + UNTRACED if p in BY_NAME else TRACED)]
FAULTS = {worlds.race: "race.schedulable", worlds.inversion: "deadlock.predicted"}

recorded = cache(worlds.recorded)


def checked(table: Table, *, complete: bool = False, only: str = "", **more: Any) -> Any:
    return spanproof.check(table, only=only, threads=Threads(complete=complete), **more)


def errors(table: Table, **options: Any) -> set[str]:
    findings = checked(table, **options).findings
    return {f.code for f in findings if f.harm is Harm.ERROR and f.about.harm is Harm.ERROR}


def reason(table: Table, check: str, **options: Any) -> str:
    """Why the check is unknown, which it must be, and without a finding."""
    report = checked(table, only=check, **options)
    assert (report.verdict, report.counts) == (Verdict.UNKNOWN, {}), report
    return report.checks[0].reason


def rows(table: Table, name: str, key: str = "", value: object = None) -> list[int]:
    """The spans of that name, whose attribute has that value."""
    called = table.spans.column("name").to_pylist()
    values = table.attribute("spans", key) if key else [None] * len(table)
    return [i for i in range(len(table)) if called[i] == name and values[i] == value]


def less(table: Table, lost: Iterable[int]) -> Table:
    return table.keep(~np.isin(np.arange(len(table)), list(lost)))


# -- correct programs


def shows_a_gap(table: Table, kept: np.ndarray) -> bool:
    """Whether a task's span is lost, and a later one of it is not. Tasks that others began may
    have done something before the recording."""
    task, seq = (table.attribute("spans", key) for key in (names.PROC, names.SEQ))
    numbered = [i for i in range(len(table)) if seq[i] and not task[i].startswith("main")]
    there = {(task[i], seq[i]) for i in numbered if kept[i]}
    last = dict(sorted(there))
    return any((task[i], seq[i]) not in there and seq[i] < last.get(task[i], 0) for i in numbered)


def false_errors(program: Callable[[World], None], way: Way, seed: int, n: int = 10) -> list[str]:
    """Of n kinds of loss. What shows a gap is said to be complete, which it cannot be."""
    table, chance = recorded(program, way), random.Random(f"{program.__name__} {way} {seed}")
    found = []
    for kind, kept in chance.sample(list(losses(table, chance)), n):
        complete = shows_a_gap(table, kept) and chance.random() < 0.5
        if kept.any() and (codes := errors(table.keep(kept), complete=complete)):
            found.append(f"{program.__name__}, {way}, {kind}, seed {seed}: {sorted(codes)}")
    return found


@pytest.mark.extended
@pytest.mark.parametrize("program", CORRECT)
def test_a_correct_program_passes_whole_and_is_not_accused_in_part(program):
    way = TRACED[CORRECT.index(program) % 2]
    assert checked(recorded(program, way), fail_on="error").verdict is Verdict.HOLDS
    assert false_errors(program, way, seed=0, n=3) == []


@pytest.mark.extended
def test_no_false_error_in_thousands_of_runs():
    assert all(checked(recorded(*run), fail_on="error").verdict is Verdict.HOLDS for run in RUNS)
    found = [error for run in RUNS for seed in range(3) for error in false_errors(*run, seed)]
    print(f"\n{len(found)} false errors in {30 * len(RUNS)} runs of {len(CORRECT)} programs")
    assert found == []


@pytest.mark.extended
def test_no_single_lost_span_accuses_anybody():
    found, n = [], 0
    for program, way in RUNS:
        table = recorded(program, way)
        n += len(table)
        lost = (i for i in range(len(table)) if errors(less(table, [i]), only=JUDGES))
        found += [(program.__name__, way, i) for i in lost]
    print(f"\n{len(found)} false errors with each of {n} spans lost")
    assert found == []


def test_the_answer_says_what_is_missing():
    table = recorded(worlds.one_lock, Way())
    thinned = less(table, rows(table, names.LOCK_RELEASE)[:1])
    for check in ("race", "deadlock", "lock"):
        assert reason(thinned, check).startswith("1 operation of Thread-")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("program", "name"),
    [
        (worlds.event, names.LOCK_RELEASE),
        (worlds.lock_as_a_signal, names.LOCK_RELEASE),
        (worlds.barrier, names.LOCK_ACQUIRE),
        (worlds.atomic_flag, names.MEMORY_ACCESS),
        (worlds.inversion_after_a_flag, names.MEMORY_ACCESS),
    ],
)
def test_an_object_shows_what_its_task_does_not(program, name):
    """Threads without a span of their own: that their last operations are lost leaves no gap."""
    table = recorded(program, Way(traced=False))
    task = table.attribute("spans", names.PROC)
    for first in rows(table, name)[:3]:
        rest = [i for i in range(first, len(table)) if task[i] == task[first]]
        assert errors(less(table, rest), only=JUDGES) == set()


# -- faults


@pytest.mark.integration
@pytest.mark.parametrize(
    ("program", "code"),
    [
        *FAULTS.items(),
        (worlds.lost_message, "channel.lost"),
        (worlds.given_up, "actor.never_recovers"),
    ],
)
def test_a_whole_process_is_judged_in_full_beside_one_that_lost_spans(program, code):
    other = recorded(worlds.tasks, Way())
    other = other.keep(sampled(other, random.Random(1), 0.6))
    both = Table.concat([other, recorded(program, Way(), "bank")])
    assert errors(both) == {code}
    unknown = [c.reason for c in checked(both).checks if c.verdict is Verdict.UNKNOWN]
    assert unknown
    assert all(text.startswith("in shop shop-1, ") for text in unknown)


def not_of_the_fault(table: Table) -> np.ndarray:
    """Spans of the threads that do nothing wrong."""
    task = np.array(table.attribute("spans", names.PROC), object)
    shared = zip(
        table.attribute("spans", names.LOCK_NAME),
        table.attribute("spans", names.MEMORY_LOCATION),
        strict=True,
    )
    guilty = task[[lock == "north" or str(cell).startswith("till") for lock, cell in shared]]
    return np.array([who not in guilty and not who.startswith("main") for who in task])


@pytest.mark.integration
@pytest.mark.parametrize("program", FAULTS)
def test_a_whole_fault_is_found_beside_losses_of_its_own_process(program):
    table = recorded(program, Way())
    others = not_of_the_fault(table) & ~np.isin(np.arange(len(table)), rows(table, names.TASK_RUN))
    kept = sampled(table, random.Random(2), 0.5) | ~others
    assert errors(table.keep(kept)) == {FAULTS[program]}
    assert errors(table.keep(without(table, 0, 9))) == {FAULTS[program]}


@pytest.mark.extended
def test_how_many_faults_are_still_found():
    """Always where only other threads' operations are lost; by chance where any span is."""
    for program, code in FAULTS.items():
        table, found = recorded(program, Way()), Counter()
        others = not_of_the_fault(table)
        others[rows(table, names.TASK_RUN)] = False
        rates = 0.3, 0.6, 0.9, 0.97
        for rate in rates:
            for seed in range(50):
                kept = sampled(table, random.Random(f"{rate} {seed}"), rate)
                found[rate, "whole"] += code in errors(table.keep(kept | ~others))
                found[rate, "any"] += code in errors(table.keep(kept))
        print(f"\n{code}, of 50: {dict(found)}")
        assert [found[rate, "whole"] for rate in rates] == [50] * len(rates)


def access(task: str, seq: int, at: int) -> Any:
    fields = {names.MEMORY_LOCATION: "x", names.MEMORY_OP: "write"}
    return names.MEMORY_ACCESS, at, at, fields | {names.PROC: task, names.SEQ: seq}


def test_a_gap_counts_though_the_release_after_it_is_left_out():
    own = did(names.LOCK_ACQUIRE, "a", 1, 1, "l", 1), did(names.LOCK_RELEASE, "a", 3, 6, "l", 1)
    assert "may order" in reason(recorded_spans(*own, access("b", 1, 4), access("a", 4, 9)), "race")


def test_a_coarse_clock_does_not_say_what_came_before_a_gap():
    def program(then: int) -> Table:
        """`a` does something unseen, takes a lock and writes; `b` writes too."""
        own = [did(names.LOCK_ACQUIRE, "a", n, 5, f"l{n}", 1) for n in (1, 3)]
        return recorded_spans(*own, access("b", 1, then), access("a", 4, 9))

    assert "may order accesses" in reason(program(then=5), "race")
    assert errors(program(then=6)) == {"race.schedulable"}


# -- waits without an end


def did(name: str, task: str, seq: int, at: int, lock: str, turn: int) -> Any:
    fields = {names.LOCK_NAME: lock, names.LOCK_KIND: "mutex", names.LOCK_SEQ: turn}
    return name, at, at, fields | {names.PROC: task, names.SEQ: seq}


def waits(task: str, at: int, lock: str, before: int | None, kind: str = "mutex") -> Any:
    fields = {names.PROC: task, names.LOCK_NAME: lock, names.LOCK_KIND: kind}
    return (
        names.LOCK_ACQUIRE,
        at,
        0,
        fields | ({} if before is None else {names.SEQ_BEFORE: before}),
    )


GAP = [did(names.LOCK_ACQUIRE, "c", 1, 1, "z", 1), did(names.LOCK_RELEASE, "c", 3, 2, "z", 1)]
HELD = [did(names.LOCK_ACQUIRE, "a", 1, 3, "l", 1), did(names.LOCK_ACQUIRE, "b", 1, 4, "m", 1)]


def test_a_wait_says_how_many_operations_came_before_it():
    table = recorded(worlds.rendezvous, Way())
    pairs = zip(*(table.attribute("spans", k) for k in (names.SEQ_BEFORE, names.SEQ)), strict=True)
    channels = {*rows(table, names.CHANNEL_SEND), *rows(table, names.CHANNEL_RECV)}
    assert {n - before for i, (before, n) in enumerate(pairs) if before and i in channels} == {1}


def test_a_deadlock_needs_every_operation_of_its_threads_up_to_their_waits():
    stuck = [waits("a", 5, "m", 1), waits("b", 6, "l", 1)]
    assert errors(recorded_spans(*HELD, *stuck, *GAP)) == {"deadlock.actual"}
    released = recorded_spans(
        *HELD, stuck[0], waits("b", 6, "l", 2)
    )  # its second may have released `m`
    assert reason(released, "deadlock") == "1 operation of b is missing"


def test_waits_without_a_count_are_believed_unless_spans_are_lost():
    stuck = [waits("a", 5, "m", None), waits("b", 6, "l", None)]
    assert errors(recorded_spans(*HELD, *stuck)) == {"deadlock.actual"}
    assert "missing" in reason(recorded_spans(*HELD, *stuck, *GAP), "deadlock")


def test_an_announced_wait_is_over_once_its_task_goes_on():
    later = did(names.LOCK_RELEASE, "b", 3, 7, "m", 1)
    table = recorded_spans(HELD[0], waits("b", 6, "l", 1), later)
    assert reason(table, "deadlock", complete=True) == "the end of a wait is missing"


def test_complete_holds_only_of_processes_without_gaps():
    stuck = waits("a", 5, "ready", 0, "event")
    assert "missing" in reason(recorded_spans(stuck, *GAP), "deadlock", complete=True)
    both = Table.concat(
        [recorded_spans(stuck), recorded_spans(*GAP, **{SERVICE_INSTANCE_ID: "two"})]
    )
    assert errors(both, complete=True) == {"deadlock.actual"}


# -- channels and actors


@pytest.mark.parametrize("n_lost", [1, 2])
def test_a_receiver_that_is_lost_as_a_whole_loses_no_message(n_lost):
    table = recorded(worlds.workers, Way(traced=False))
    task = table.attribute("spans", names.PROC)
    receivers = sorted({task[i] for i in rows(table, names.CHANNEL_RECV)})[:n_lost]
    thinned = less(table, (i for i, who in enumerate(task) if who in receivers))
    assert reason(thinned, "channel", complete=True) == "receives are missing"


def test_a_closed_channel_may_have_been_drained_unseen():
    def on(name: str, task: str, seq: int, at: int, number: int) -> Any:
        fields = {names.CHANNEL_NAME: "jobs", names.MESSAGE_SEQ: number}
        return name, at, at, fields | {names.PROC: task, names.SEQ: seq}

    table = recorded_spans(
        on(names.CHANNEL_SEND, "a", 1, 1, 1),
        on(names.CHANNEL_SEND, "a", 2, 2, 2),
        on(names.CHANNEL_CLOSE, "a", 3, 3, 2),
        on(names.CHANNEL_RECV, "b", 1, 4, 1),
    )
    assert "--recording complete" in reason(table, "channel")
    assert errors(table, complete=True) == {"channel.lost"}


@pytest.mark.integration
@pytest.mark.parametrize("program", [worlds.ping_pong, worlds.rendezvous, worlds.topic])
def test_a_wait_at_a_channel_that_is_ready_is_no_deadlock(program):
    table = recorded(program, Way(sdk=True, traced=False))
    for end in range(2, 14):
        assert errors(table.keep(without(table, end, len(table))), only="channel") == set()


@pytest.mark.integration
def test_questions_that_were_answered_are_no_cycle_when_their_ends_are_lost():
    table = recorded(worlds.actors, Way(sdk=True))
    ends = rows(table, names.ACTOR_ASK, LOGFIRE_SPAN_TYPE, None)
    assert len(ends) == 4
    assert errors(less(table, ends)) == set()
    assert errors(less(table, ends + rows(table, names.ACTOR_HANDLE))) == set()


def test_a_supervisor_whose_next_life_is_lost_has_not_given_up_for_good():
    table = recorded(worlds.supervisors, Way())
    lives = rows(table, names.TASK_RUN, names.ACTOR_ID, "town/shop")
    assert "missing" in reason(less(table, lives[1:]), "actor")


# -- spans as the framework document's sketches write them


@pytest.mark.parametrize("thread", [True, False])
def test_releases_without_a_name_close_no_cycle(thread):
    spans = []
    for at, (who, lock) in enumerate([(1, "a"), (1, "b"), (2, "b"), (2, "a")], 1):
        fields = {THREAD_ID: who} if thread else {}
        spans.append((names.LOCK_ACQUIRE, 10 * at, 10 * at + 1, fields | {names.LOCK_NAME: lock}))
        spans.append((names.LOCK_RELEASE, 10 * at + 5, 10 * at + 6, fields))
    for check in ("deadlock", "lock"):
        assert "4 lock_release spans" in reason(recorded_spans(*spans), check)


def test_without_numbers_a_lost_release_shows_when_another_gets_the_lock():
    order = [(1, "a"), (1, "b"), (2, "b"), (2, "a")]
    spans = [
        (names.LOCK_ACQUIRE, at, at, {THREAD_ID: who, names.LOCK_NAME: lock})
        for at, (who, lock) in enumerate(order, 1)
    ]
    assert (
        reason(recorded_spans(*spans), "deadlock")
        == "acquisitions or releases of a lock are missing"
    )


@pytest.mark.parametrize("fields", [{}, {THREAD_ID: 1}])
def test_messages_without_ids_are_not_matched(fields):
    ways = [names.CHANNEL_SEND, names.CHANNEL_RECV] * 2 + [names.CHANNEL_SEND]
    fields = fields | {names.CHANNEL_NAME: "jobs", names.CHANNEL_SIZE: 10}
    table = recorded_spans(*((name, at, at + 1, fields) for at, name in enumerate(ways, 1)))
    assert "no number or id" in reason(table, "channel")
    assert errors(table, only=JUDGES) == set()


def test_messages_without_a_channel_say_what_is_missing():
    table = recorded_spans((names.CHANNEL_SEND, 1, 2, {}), (names.CHANNEL_RECV, 3, 4, {}))
    assert "(channel_name) is not named in 2 spans" in reason(table, "channel")


@pytest.mark.parametrize("named", [True, False])
def test_std_text_of_a_lossy_trace_comes_with_a_warning(tmp_path, named):
    lock = {THREAD_ID: 1, names.LOCK_NAME: "a"}
    release = lock if named else {THREAD_ID: 1}
    table = recorded_spans((names.LOCK_ACQUIRE, 1, 2, lock), (names.LOCK_RELEASE, 3, 4, release))
    write_traces(table, source := str(tmp_path / "spans.json"))
    _written, notes = convert([source], str(tmp_path / "events.std"))
    assert ("STD cannot record that the thread or the object" in "".join(notes)) is not named


@pytest.mark.parametrize("fields", [{}, {names.STRATEGY: "Restart", names.ACTOR_TYPE: "Till"}])
def test_supervision_that_names_no_decision_is_not_judged(fields):
    table = recorded_spans(*((names.ACTOR_SUPERVISION, at, at + 1, fields) for at in range(1, 13)))
    assert "not named in 12 actor_supervision spans" in reason(table, "actor")


def test_releases_alone_are_no_pass():
    table = recorded_spans(*((names.LOCK_RELEASE, at, at + 1, {}) for at in (1, 3)))
    assert spanproof.check(table, ignore="convention").verdict is spanproof.Verdict.UNKNOWN


def test_opposite_orders_in_a_whole_recording_are_a_warning():
    """In a window they are a note (test_windows.py), since a guard may be missing."""
    table = recorded(inversion_after_a_flag, TRACED[0])
    (finding,) = checked(table, only="deadlock").findings
    assert (finding.code, finding.severity.label) == ("deadlock.lock_order", "warning")
