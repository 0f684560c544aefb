"""What spans tell of threads: which events, and in an order that was possible."""

from __future__ import annotations

import random
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from tests.oracles.execution import earliest_first, must_precede
from tests.support.executions import events, lines, read, recorded_spans, same
from tests.support.properties import draw_seeds
from tests.support.std_worlds import Run

from spanproof.errors import TraceError
from spanproof.formats.std import reader as std
from spanproof.formats.std.spans import spans_of
from spanproof.kernels.event_graph import by_cause
from spanproof.kernels.execution import least_extension
from spanproof.table import Table
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import SERVICE_INSTANCE_ID, SERVICE_NAME, THREAD_ID

pytestmark = pytest.mark.kernels


def lock(proc: str, seq: int, at: int, turn: int, name: str = "l", **more: Any) -> Any:
    """An acquisition that did not wait; `release` is what ends it."""
    fields = {names.PROC: proc, names.SEQ: seq, names.LOCK_NAME: name, names.LOCK_SEQ: turn}
    return names.LOCK_ACQUIRE, at, at, fields | more


def release(*told: Any, **more: Any) -> Any:
    return names.LOCK_RELEASE, *lock(*told, **more)[1:]


# -- the order


def test_time_decides_what_counts_leave_open() -> None:
    """Each thread's clock is off by itself: the order is the one that the definition gives."""
    n_moved = 0
    for seed in (seeds := draw_seeds(60)):
        chance = random.Random(seed)
        original = std.execution_of(Run(seed).text(40))
        off = np.array([chance.randrange(1, 30) for _ in original.threads])
        time_ns = np.arange(len(original)) + off[original.thread]
        run = events(original)
        forked = {
            event.of: time for event, time in zip(run, time_ns, strict=True) if event.op == "FORK"
        }
        # A span that ends before it starts is believed to end when it starts.
        time = [
            max(at, forked.get(event.thread, 0)) if event.op == "END" else at
            for event, at in zip(run, time_ns.tolist(), strict=True)
        ]
        key = [(time[i], run[i].thread, i) for i in range(len(run))]
        order = earliest_first(len(run), must_precede(run), key)
        back = read(spans_of(replace(original, time_ns=time_ns)))
        assert [event[:4] for event in events(back)] == [run[i][:4] for i in order], seed
        n_moved += order != sorted(order)
    assert n_moved > len(seeds) / 2


def test_the_kernel_gives_the_least_order_by_definition() -> None:
    chance = random.Random(5)
    n_cyclic = 0
    for _ in range(300):
        n = chance.randrange(1, 12)
        rank = list(range(n))
        chance.shuffle(rank)
        pairs = [(chance.randrange(n), chance.randrange(n)) for _ in range(chance.randrange(2 * n))]
        ordered = {(a, b) if rank[a] < rank[b] else (b, a) for a, b in pairs if a != b}
        if n > 2 and chance.random() < 0.2:
            ordered |= {(0, 1), (1, 2), (2, 0)}
        cause, effect = (np.array([e[i] for e in sorted(ordered)], np.int32) for i in (0, 1))
        indptr, target = np.zeros(n + 2, np.int32), np.empty(cause.size, np.int32)
        by_cause(cause, effect, indptr, target)
        sequence, degree, heap = (np.zeros(n, np.int32) for _ in range(3))
        done = least_extension(indptr[:-1], target, sequence, degree, heap)
        if {(0, 1), (1, 2), (2, 0)} <= ordered:
            n_cyclic += 1
            assert done < n
            assert (degree[:3] > 0).all()
        else:
            assert done == n
            assert sequence.tolist() == earliest_first(n, ordered, range(n))
    assert n_cyclic > 10


@pytest.mark.integration
def test_the_order_of_rows_decides_nothing() -> None:
    """Spans come in batches, each with its resource again, in whatever order they ended."""
    for seed in draw_seeds(20):
        chance = np.random.default_rng(seed)
        table = spans_of(std.execution_of(Run(seed).text(40)))
        batch = chance.integers(0, 5, len(table))
        shuffled = Table.concat(table.keep(batch == k) for k in chance.permutation(5))
        same(read(shuffled), read(table))


def test_threads_and_locks_of_two_processes_are_not_the_same() -> None:
    spans = lock("main#1", 1, 10, 1), release("main#1", 2, 20, 1)
    one, two = (
        recorded_spans(*spans, **{SERVICE_INSTANCE_ID: name, SERVICE_NAME: "shop"})
        for name in ("one", "two")
    )
    both = read(Table.concat([one, two]))
    assert len(set(both.threads.to_pylist())) == 2
    assert len(set(both.locks.to_pylist())) == 2
    assert both.locks.to_pylist() == ["l of shop one", "l of shop two"]


def test_two_processes_taken_for_one_are_found_out() -> None:
    spans = lock("main#1", 1, 10, 1), release("main#1", 2, 20, 1)
    with pytest.raises(TraceError, match="main#1 has two operations with the number 1"):
        read(Table.concat([recorded_spans(*spans), recorded_spans(*spans)]))


def test_counts_that_go_in_a_circle_are_an_error_that_names_it() -> None:
    table = recorded_spans(
        lock("a", 1, 10, 2, "l"),
        lock("a", 2, 20, 1, "m"),
        lock("b", 1, 10, 2, "m"),
        lock("b", 2, 20, 1, "l"),
    )
    with pytest.raises(TraceError, match="in a cycle: operation 2 of a") as caught:
        read(table)
    assert "service.instance.id" in caught.value.hint


# -- what is missing


@pytest.mark.integration
@pytest.mark.parametrize(
    ("spans", "lossy"),
    [
        ([lock("a", 1, 1, 1), release("a", 2, 2, 1)], False),
        ([lock("a", 1, 1, 1), release("a", 3, 2, 1)], True),
        ([release("a", 2, 2, 1)], False),  # its first operation may lie before the recording
        ([release("a", 2, 2, 1), (names.TASK_RUN, 1, 9, {names.PROC: "a"})], True),
        ([lock("a", 1, 1, 1), (names.SPANS_DROPPED, 2, 3, {names.SPANS_DROPPED_COUNT: 7})], True),
        (
            [
                lock("a", 2, 1, 1),
                (names.TASK_RUN, 1, 9, {names.PROC: "a", names.SEQ: 1, names.TASK_ENDED_SEQ: 4}),
            ],
            True,
        ),
        ([lock("a", 1, 1, 1), (names.LOCK_RELEASE, 2, 2, {names.LOCK_NAME: "l"})], True),
        (
            # The fork is the second operation of its parent; who tells it is the child.
            [
                lock("a", 1, 1, 1),
                release("a", 3, 4, 1),
                (names.TASK_RUN, 2, 9, {names.PROC: "b", names.SEQ: 1, names.TASK_PARENT: "a",
                                        names.TASK_PARENT_SEQ: 2}),
            ],
            False,
        ),
    ],
)  # fmt: skip
def test_a_gap_in_a_tasks_numbers_is_a_loss(spans: list[Any], lossy: bool) -> None:
    assert read(recorded_spans(*spans)).lossy is lossy


# -- what spans mean


def test_spans_without_numbers_go_by_thread_and_time() -> None:
    fields = {names.LOCK_NAME: "l"}
    table = recorded_spans(
        (names.LOCK_ACQUIRE, 1, 5, fields | {THREAD_ID: 7}),
        (names.LOCK_RELEASE, 9, 9, fields | {THREAD_ID: 7}),
        (names.LOCK_ACQUIRE, 2, 9, fields | {THREAD_ID: 8}),
        ("something else", 1, 9, {THREAD_ID: 8}),
    )
    assert lines(read(table)) == [
        "thread 7 REQUEST l",
        "thread 8 REQUEST l",
        "thread 7 ACQUIRE l",
        "thread 7 RELEASE l",
        "thread 8 ACQUIRE l",
    ]


def test_a_wait_that_ended_in_vain_was_given_up_and_a_try_is_no_wait() -> None:
    fields = {names.PROC: "a", names.LOCK_NAME: "l"}
    table = recorded_spans(
        (names.LOCK_ACQUIRE, 1, 5, fields | {names.SEQ: 1, names.LOCK_OUTCOME: names.TIMEOUT}),
        (names.LOCK_ACQUIRE, 6, 7, fields | {names.SEQ: 2, names.LOCK_OUTCOME: names.BUSY}),
        (names.LOCK_ACQUIRE, 8, 0, fields),
    )
    assert lines(read(table)) == ["a REQUEST l", "a GIVE_UP", "a REQUEST l"]


def test_who_waits_for_a_time_only_is_not_stuck() -> None:
    fields = {names.LOCK_NAME: "l", names.TIMEOUT_MS: 5000}
    table = recorded_spans(
        (names.LOCK_ACQUIRE, 1, 1, fields | {names.PROC: "a", names.SEQ: 1, names.LOCK_SEQ: 1}),
        (names.CONDITION_WAIT, 2, 0, fields | {names.PROC: "a", names.SEQ: 2}),
        (names.LOCK_ACQUIRE, 3, 0, fields | {names.PROC: "b"}),
        (names.TASK_JOIN, 4, 0, fields | {names.PROC: "c", names.TASK_JOINED: "b"}),
    )
    assert lines(read(table)) == ["a ACQUIRE l", "a RELEASE l"]


def test_what_a_semaphore_an_event_and_a_barrier_let_go_on() -> None:
    def on(name: str, proc: str, seq: int, begun: int, end: int, kind: str, turn: int) -> Any:
        fields = {names.LOCK_KIND: kind, names.LOCK_PERMITS: 1, names.LOCK_SEQ: turn}
        return name, begun, end, {
            names.PROC: proc, names.SEQ: seq, names.LOCK_NAME: kind, **fields,
        }  # fmt: skip

    acquire, give = names.LOCK_ACQUIRE, names.LOCK_RELEASE
    table = recorded_spans(
        on(acquire, "a", 1, 1, 1, "semaphore", 1),  # there from the start
        on(acquire, "b", 1, 2, 9, "semaphore", 2),
        on(give, "a", 2, 5, 5, "semaphore", 1),
        on(acquire, "a", 3, 10, 12, "event", 1),
        on(give, "b", 2, 11, 11, "event", 1),
        on(acquire, "a", 4, 20, 31, "barrier", 1),
        on(acquire, "b", 3, 30, 32, "barrier", 1),
    )
    assert lines(read(table)) == [
        "a TAKE semaphore 0",
        "b AWAIT semaphore",
        "a POST semaphore 1",
        "b TAKE semaphore 1",
        "a AWAIT event",
        "b POST event 2",
        "a TAKE event 2",
        "a POST barrier 3",
        "a AWAIT barrier",
        "b TAKE barrier 3",
        "b POST barrier 4",
        "b AWAIT barrier",
        "a TAKE barrier 4",
        "b TAKE barrier 4",
    ]


def test_a_mutex_that_another_task_releases_is_a_signal() -> None:
    mutex = {names.LOCK_KIND: "mutex"}
    table = recorded_spans(
        lock("a", 1, 1, 1, "gate", **mutex),
        release("b", 1, 2, 1, "gate", **mutex),
        lock("a", 2, 3, 2, "gate", **mutex),
        lock("b", 2, 4, 1, "own", **mutex),
        release("b", 3, 5, 1, "own", **mutex),
    )
    execution = read(table)
    assert lines(execution) == [
        "a TAKE gate 0", "b POST gate 1", "a TAKE gate 1", "b ACQUIRE own", "b RELEASE own",
    ]  # fmt: skip
    assert execution.non_reentrant == {0}


def test_an_atomic_access_follows_the_one_before_it() -> None:
    def access(proc: str, seq: int, at: int, turn: int, op: str) -> Any:
        fields = {names.MEMORY_LOCATION: "x", names.MEMORY_OP: op, names.MEMORY_SEQ: turn}
        return names.MEMORY_ACCESS, at, at, fields | {names.PROC: proc, names.SEQ: seq}

    table = recorded_spans(
        access("a", 1, 1, 1, "atomic"),
        access("b", 1, 2, 3, "atomic"),  # the clock was read too early: the count is right
        access("a", 2, 3, 2, "write"),
        access("b", 2, 4, 4, "read"),
    )
    assert lines(read(table)) == [
        "a POST x 0", "a WRITE x", "b TAKE x 0", "b POST x 1", "b READ x",
    ]  # fmt: skip


def channel(name: str, proc: str, seq: int, begun: int, end: int, turn: int, size: int) -> Any:
    fields = {names.PROC: proc, names.SEQ: seq, names.CHANNEL_NAME: "c"}
    fields |= {names.CHANNEL_CAPACITY: size} if size >= 0 else {}
    return name, begun, end, fields | {names.MESSAGE_SEQ: turn, names.CHANNEL_OUTCOME: "ok"}


@pytest.mark.parametrize(
    ("size", "expected"),
    [
        (0, ["a POST c 0", "a AWAIT room in c", "b POST room in c 1", "b AWAIT c",
             "a TAKE room in c 1", "b TAKE c 0"]),
        (1, ["a AWAIT room in c", "b AWAIT c", "a POST c 0", "b TAKE c 0", "b POST room in c 1"]),
        (-1, ["b AWAIT c", "a POST c 0", "b TAKE c 0"]),
    ],
)  # fmt: skip
def test_who_waits_for_whom_at_a_channel(size: int, expected: list[str]) -> None:
    table = recorded_spans(
        channel(names.CHANNEL_SEND, "a", 1, 1, 4, 1, size),
        channel(names.CHANNEL_RECV, "b", 1, 2, 5, 1, size),
    )
    assert lines(read(table)) == expected


def test_a_full_channel_has_room_after_a_receive() -> None:
    table = recorded_spans(
        channel(names.CHANNEL_SEND, "a", 1, 1, 1, 1, 1),
        channel(names.CHANNEL_SEND, "a", 2, 2, 5, 2, 1),
        channel(names.CHANNEL_RECV, "b", 1, 4, 4, 1, 1),
    )
    assert lines(read(table)) == [
        "a POST c 0", "a AWAIT room in c", "b TAKE c 0", "b POST room in c 1",
        "a TAKE room in c 1", "a POST c 2",
    ]  # fmt: skip


def test_a_select_that_hangs_waits_for_each_of_its_ends() -> None:
    fields = {names.PROC: "a", names.CHANNEL_OFFERED: ["recv:c", "send:d"]}
    table = recorded_spans(
        (names.CHANNEL_SELECT, 5, 0, fields), channel(names.CHANNEL_SEND, "b", 1, 1, 1, 1, -1)
    )
    assert lines(read(table)) == ["b POST c 0", "a AWAIT c", "a AWAIT room in d"]


def test_numbers_written_as_texts_count_too() -> None:
    """Zipkin has no attributes but texts."""
    spans = lock("a", 1, 5, 2), lock("b", 1, 6, 1), release("b", 2, 7, 1)
    as_texts = [(*span[:3], {k: str(v) for k, v in span[3].items()}) for span in spans]
    assert lines(read(recorded_spans(*as_texts))) == ["b ACQUIRE l", "b RELEASE l", "a ACQUIRE l"]


def test_spans_that_say_nothing_are_no_events_but_a_loss() -> None:
    execution = read(
        recorded_spans((names.LOCK_ACQUIRE, 1, 2, {}), (names.MEMORY_ACCESS, 3, 3, {}))
    )
    assert len(execution) == 0
    assert execution.lossy


@pytest.mark.integration
@pytest.mark.parametrize(
    ("span", "lacking"),
    [
        (names.LOCK_ACQUIRE, {}),
        (names.MEMORY_ACCESS, {names.MEMORY_OP: "write"}),
        (names.CONDITION_WAIT, {names.LOCK_ID: "l"}),
        (names.CONDITION_WAIT, {names.CONDITION_ID: "c"}),
        (names.CONDITION_NOTIFY, {}),
        (names.TASK_JOIN, {}),
    ],
)
def test_what_does_not_say_its_object_is_no_event_but_a_loss(
    span: str, lacking: dict[str, Any]
) -> None:
    whole = lock("A", 1, 1, 1)
    execution = read(
        recorded_spans(whole, (span, 5, 0, {names.PROC: "A", names.SEQ: 2, **lacking}))
    )
    assert lines(execution) == lines(read(recorded_spans(whole)))
    assert execution.lossy


@pytest.mark.parametrize("result", [names.DEAD_LETTER, names.DROPPED])
def test_a_message_that_nobody_handled_was_sent_and_is_no_loss(result: str) -> None:
    sent = {names.ACTOR_ID: "till", names.ACTOR_SENDER: "A", names.ACTOR_SENDER_SEQ: 2}
    letter = (names.ACTOR_HANDLE, 5, 5, {**sent, names.RESULT: result})
    execution = read(recorded_spans(lock("A", 1, 1, 1), letter, release("A", 3, 7, 1)))
    assert [line.split()[:2] for line in lines(execution)] == [
        ["A", "ACQUIRE"], ["A", "POST"], ["A", "RELEASE"],
    ]  # fmt: skip
    assert not execution.lossy


def test_places_are_told_as_far_as_they_are_known() -> None:
    where = [("a.py", 7), ("a.py", None), (None, 7), ("", 0), (None, None)]
    spans = [
        lock("a", i, i, i, **{k: v for k, v in zip(keys, place, strict=True) if v is not None})
        for keys in [(names.CODE_PATH, names.CODE_LINE)]
        for i, place in enumerate(where, 1)
    ]
    assert [event.place for event in events(read(recorded_spans(*spans)))] == [
        "a.py:7",
        "a.py",
        "7",
        None,
        None,
    ]


def test_a_trace_without_such_spans_has_no_events() -> None:
    assert len(read(Table.empty())) == 0
    assert len(read(recorded_spans(("GET /", 1, 2, {names.SEQ: 1})))) == 0
