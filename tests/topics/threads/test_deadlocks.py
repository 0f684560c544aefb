"""Deadlocks: every hand-made and random trace with its published verdict, and the laws of both."""

from __future__ import annotations

import gzip
import json
import random
import re
from dataclasses import replace
from functools import cache
from itertools import product
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from tests.oracles import deadlocks as oracle
from tests.support import programs
from tests.support.deadlock_verdicts import agree, execution, groups, sets
from tests.support.paths import OURS
from tests.support.properties import count_examples

from spanproof.execution import Execution, Op
from spanproof.execution.recorded import execution_of as from_spans
from spanproof.findings import Judgement, Severity
from spanproof.formats.std.spans import spans_of
from spanproof.report.pages import page
from spanproof.table.identity import identify
from spanproof.topics.threads.deadlock import lock_graph
from spanproof.topics.threads.deadlock.judge import judge_execution
from spanproof.topics.threads.deadlock.lock_graph import circles_of, requests_of
from spanproof.topics.threads.deadlock.prediction import Pasts, Rules
from spanproof.topics.threads.holds import holds_of

pytestmark = pytest.mark.kernels

DATA = OURS / "concurrency" / "deadlocks"
CASES = {row["file"][6:-4]: row for row in json.loads((DATA / "verdicts.json").read_text("utf-8"))}


@cache
def small() -> list[dict[str, Any]]:
    with gzip.open(DATA / "small.ndjson.gz", "rt", encoding="utf-8") as lines:
        return [json.loads(line) for line in lines]


def case(name: str) -> Execution:
    row = CASES[name]
    return execution(
        (DATA / row["file"]).read_text("utf-8"),
        complete=row["recording"] == "complete",
        non_reentrant=tuple(row["non_reentrant"]),
    )


@pytest.mark.integration
@pytest.mark.parametrize("name", CASES)
def test_every_hand_made_trace_has_its_published_verdict(name: str) -> None:
    row = CASES[name]
    judgement = judge_execution(case(name))
    agree(judgement, row)
    happened = [f.evidence for f in judgement.findings if f.code == "deadlock.actual"]
    if row["actual"] == "none":
        assert not happened
        assert not judgement.lacking
    else:
        (found,) = happened
        assert found["kind"] == row["actual"]
        assert set(found["members"]) == set(row["actual_members"])
        assert found["victims"] == row["actual_victims"]


@pytest.mark.integration
@pytest.mark.parametrize("part", range(4))
def test_every_random_trace_has_its_published_verdict(part: int) -> None:
    for row in small()[part::4]:
        judgement = judge_execution(execution("\n".join(row["trace"]), complete=False))
        agree(judgement, row)
        assert groups(judgement, "actual") == sets(row["actual_cycles"]), row["id"]


def test_what_happened_is_not_predicted_once_more() -> None:
    """The same threads may still do so with other locks."""
    through = "T1|acq(a) T1|acq(b) T1|rel(b) T1|rel(a) T2|acq(b) T2|acq(a) T2|rel(a) T2|rel(b)"
    judgement = judge_execution(execution(f"{through} T1|acq(c) T2|acq(d) T1|req(d) T2|req(c)"))
    locks = {
        f.code: {ask["asks_for"] for ask in f.evidence["asks"]}
        for f in judgement.findings
        if f.code == "deadlock.predicted"
    }
    assert locks == {"deadlock.predicted": {"a", "b"}}
    readers = "T1|racq(f) T2|racq(f) T3|racq(f) T1|req(f) T2|req(f) T3|req(f)"
    judgement = judge_execution(execution(readers))
    assert judgement.counts == {"deadlock.actual": 1, "deadlock.lock_order": 3}
    assert {f.evidence.get("also") for f in judgement.findings[1:]} == {"deadlock.actual"}


def test_a_notifier_that_has_ended_helps_nobody() -> None:
    text = "T1|notify(c) T1|end() T0|acq(r) T2|notify(c) T2|req(r) T0|acq(a) T0|wait(c,a)"
    (found,) = judge_execution(execution(text)).findings
    assert found.evidence["kind"] == "nested_monitor"
    assert found.evidence["members"] == ["T0", "T2"]


def test_a_join_comes_after_the_fork_of_a_thread_that_did_nothing() -> None:
    """T0 had both locks and forked T2 before T1, which waits for T2's end, asks for them."""
    text = (
        "T0|fork(T1) T0|acq(b) T0|acq(a) T0|rel(a) T0|rel(b) T0|fork(T2) "
        "T1|join(T2) T1|acq(a) T1|acq(b) T1|rel(b) T1|rel(a)"
    )
    (found,) = judge_execution(execution(text)).findings
    assert (found.code, found.evidence["ordered"]) == ("deadlock.lock_order", True)


def test_a_finding_says_who_waits_for_what_since_when_and_where() -> None:
    (finding,) = (
        f for f in judge_execution(case("abba_deadlocked")).findings if f.code == "deadlock.actual"
    )
    assert finding.severity is Severity.ERROR
    assert finding.message == (
        "T1 waits for b at 7, which T2 took at 6; T2 waits for a at 8, which T1 took at 4; "
        "T0 waits behind"
    )
    assert finding.evidence == {
        "kind": "lock_cycle",
        "members": ["T1", "T2"],
        "victims": ["T0"],
        "waits": [
            {
                "thread": "T1",
                "waits_for": "b",
                "how": "lock",
                "held_by": ["T2"],
                "held_since": [{"event": 5, "place": "6"}],
                "since_event": 6,
                "since_place": "7",
            },
            {
                "thread": "T2",
                "waits_for": "a",
                "how": "lock",
                "held_by": ["T1"],
                "held_since": [{"event": 3, "place": "4"}],
                "since_event": 7,
                "since_place": "8",
            },
        ],
        "since_event": 7,
        "since_place": "8",
    }


def test_a_prediction_carries_the_schedule_that_was_replayed() -> None:
    (finding,) = (
        f for f in judge_execution(case("order_of_m_kept")).findings if "predicted" in f.code
    )
    # T2 through m, T1 through m to its a, T2 to its b: now each asks for what the other has.
    assert finding.evidence["witness"] == {
        "until_event": {"T0": 1, "T1": 5, "T2": 10},
        "n_events": 7,
        "events": [0, 1, 2, 3, 4, 5, 10],
    }
    assert finding.evidence["locks"] == ["b", "a"]


KINDS = {
    "join_cycle": ("T0|fork(T1) T1|jreq(T0) T0|jreq(T1)", {"T0", "T1"}),
    "nested_monitor": (
        "T0|fork(T1) T0|fork(T2) T1|acq(m) T1|acq(l) T1|wait(c,l) T2|req(m)",
        {"T1", "T2"},
    ),
    "lost_wakeup": ("T1|notify(c) T2|acq(l) T2|wait(c,l) T3|acq(l) T3|wait(c,l)", {"T2", "T3"}),
    "no_signal": ("T2|acq(l) T2|wait(c,l)", {"T2"}),
    "orphaned_lock": ("T1|acq(a) T1|end() T2|req(a) T3|req(a)", {"T2", "T3"}),
    # Notified, but whoever did so keeps the lock and waits for the thread to end.
    "lock_join_cycle": (
        "T0|fork(T1) T1|acq(l) T1|wait(c,l) T0|acq(l) T0|notify(c) T0|jreq(T1)",
        {"T0", "T1"},
    ),
}


@pytest.mark.parametrize("kind", KINDS)
def test_kinds_are_told_apart(kind: str) -> None:
    text, members = KINDS[kind]
    (found,) = judge_execution(execution(text)).findings
    assert (found.evidence["kind"], set(found.evidence["members"])) == (kind, members)


def test_who_could_be_helped_from_outside_is_a_victim() -> None:
    """T1 and T2 wait for each other, but T3 would notify T1, were it not in a deadlock itself."""
    notified = "T2|notify(c) T3|notify(c) T1|acq(m) T1|acq(l) T1|wait(c,l)"
    (found, _order) = judge_execution(
        execution(f"{notified} T3|acq(a) T4|acq(b) T3|req(b) T4|req(a) T2|req(m)")
    ).findings
    assert found.evidence["members"] == ["T3", "T4"]
    assert set(found.evidence["victims"]) == {"T1", "T2"}


def signals(*steps: tuple[int, Op, int, int], complete: bool = True) -> Execution:
    """An execution of (thread, op, signal, token) alone, which STD cannot spell."""
    thread, op, signal, token = np.array(steps, np.int32).T
    nothing = np.full(thread.size, -1, np.int32)
    return Execution(
        thread=thread.copy(),
        op=op.astype(np.uint8),
        object=signal.copy(),
        lock=nothing,
        token=token.copy(),
        place=nothing,
        threads=pa.array([f"T{t}" for t in range(thread.max() + 1)]),
        signals=pa.array(["full", "empty", "other"]),
        n_tokens=int(token.max()) + 1,
        complete=complete,
    )


def test_a_choice_of_signals_is_stuck_only_if_nobody_can_give_any() -> None:
    served = (0, Op.POST, 0, 0), (1, Op.TAKE, 0, 0), (1, Op.POST, 1, 1), (0, Op.TAKE, 1, 1)
    each_other = (0, Op.AWAIT, 1, -1), (1, Op.AWAIT, 0, -1)
    (found,) = judge_execution(signals(*served, *each_other)).findings
    assert (found.evidence["kind"], found.evidence["members"]) == ("signal_cycle", ["T0", "T1"])
    # A third thread that still runs may give the other signal.
    third = ((2, Op.POST, 2, 2), (0, Op.AWAIT, 1, -1), (0, Op.AWAIT, 2, -1), (1, Op.AWAIT, 0, -1))
    assert not judge_execution(signals(*served, *third, complete=False)).lacking
    cut = judge_execution(signals(*served, *each_other, complete=False))
    assert not cut.findings
    assert cut.lacking.startswith("at the end T0 and T1 waited for a signal")


def test_a_cut_recording_leaves_open_only_what_nobody_seen_could_end() -> None:
    running = execution("T1|acq(a) T2|req(a)", complete=False)
    assert not judge_execution(running).findings
    assert not judge_execution(running).lacking


def test_who_reads_a_lock_and_asks_to_write_it_waits_for_other_readers_alone() -> None:
    text = "T2|racq(a) T1|racq(a) T1|req(a)"
    assert not judge_execution(execution(text, complete=False)).findings
    (found,) = judge_execution(execution(f"{text} T2|end()", complete=False)).findings
    assert found.evidence["kind"] == "orphaned_lock"
    assert found.evidence["waits"][0]["held_by"] == ["T2"]


@pytest.mark.integration
def test_causes_alone_keep_requests_apart_as_the_definition_has_it() -> None:
    """The cheap look at vector clocks: forks and joins, for every circle of locks."""
    # T2 has joined T1, and then one that knows less of T1.
    joined = "T1|fork(T3) T3|w(x) T1|acq(a) T1|acq(b) T1|rel(b) T1|rel(a) T2|join(T1) T2|join(T3)"
    texts = [f"{joined} T2|acq(b) T2|acq(a)", *(run.text for run in programs.runs(5, 300))]
    n_apart = 0
    for text in texts:
        found, events = execution(text), oracle.parse(text.split())
        holds = holds_of(found)
        requests = requests_of(holds, len(found.threads), found.limited)
        circles = circles_of(requests, len(found.locks)).found
        clocks = Pasts(found, holds, requests, circles, Rules.THREADS)._apart
        before = oracle.before(events)
        for members in (members for circle in circles for members in circle.requests):
            times = [
                requests.event[requests.times[r] : requests.times[r + 1]].tolist() for r in members
            ]
            fit = [
                each
                for each in product(*times)
                if not any(a in before.get(b, ()) for a in each for b in each)
            ]
            first = clocks.first(members)
            n_apart += not fit
            assert bool(fit) == (first is not None)
            if first:
                assert tuple(requests.event[first].tolist()) == min(fit)
    assert n_apart


def given_up(text: str) -> Execution:
    """STD with `jreq(T9)`, which stands for giving up the last request."""
    found = execution(text, complete=False)
    op = found.op.copy()
    op[op == Op.REQUEST_JOIN] = Op.GIVE_UP
    return replace(found, op=op)


def test_a_deadlock_that_a_time_out_dissolved_is_transient() -> None:
    both = "T1|acq(a) T2|acq(b) T1|req(b) T2|req(a)"
    judgement = judge_execution(given_up(f"{both} T2|jreq(T9) T2|rel(b) T1|acq(b)"))
    (finding,) = (f for f in judgement.findings if f.code == "deadlock.transient")
    assert finding.evidence["gave_up"] == "T2"
    assert finding.evidence["members"] == ["T2", "T1"]
    assert not groups(judgement, "actual")
    # A request that may be given up is how one avoids a deadlock: it makes no lock order.
    tried = "T1|acq(a) T1|req(b) T1|jreq(T9) T1|rel(a) T2|acq(b) T2|acq(a) T2|rel(a) T2|rel(b)"
    assert not judge_execution(given_up(tried)).findings
    # Who gives up without being waited for, or waits for one that runs, was in no deadlock.
    for harmless in (
        "T1|acq(a) T2|req(a) T2|jreq(T9)",
        "T2|acq(b) T1|acq(a) T2|req(a) T2|jreq(T9)",
    ):
        assert not judge_execution(given_up(harmless)).findings


def test_a_lock_that_others_release_is_nobodys_to_wait_for() -> None:
    """As where a lock is used to give a signal; STD text forbids it, spans may tell it."""
    found = execution("T1|acq(a) T1|rel(a) T1|acq(a) T2|acq(b) T1|req(b) T2|req(a)")
    thread = found.thread.copy()
    thread[1] = 1  # T2 releases what T1 has
    assert not judge_execution(replace(found, thread=thread)).findings


def test_requests_beyond_the_longest_circle_are_not_reported() -> None:
    """Eight philosophers may starve; of nine the limit is stated on the finding's page."""

    def dinner(n: int) -> Execution:
        meals = [
            f"T{i}|{op}(f{fork % n})"
            for i in range(n)
            for op, fork in (("acq", i), ("acq", i + 1), ("rel", i + 1), ("rel", i))
        ]
        return execution(" ".join(meals))

    assert [len(g) for g in groups(judge_execution(dinner(8)), "predicted")] == [8]
    assert not judge_execution(dinner(9)).findings


def test_a_pair_is_found_in_a_great_ring_of_locks(monkeypatch: pytest.MonkeyPatch) -> None:
    """What lies further from a lock than a circle is long costs nothing."""
    monkeypatch.setattr(lock_graph, "_STEPS_MOST", 10_000)
    n = 300
    pairs = [(1, (k + 1) % n, k) for k in range(n)] + [(2, n - 2, n - 1)]
    taken = "T{0}|acq(l{1}) T{0}|acq(l{2}) T{0}|rel(l{2}) T{0}|rel(l{1})"
    judgement = judge_execution(execution(" ".join(taken.format(*pair) for pair in pairs)))
    assert groups(judgement, "predicted") == {frozenset({"T1", "T2"})}
    assert not judgement.lacking


def test_a_waiter_asks_for_its_lock_only_once_it_was_notified() -> None:
    """T1 keeps a while it waits, and wants l back; T2 takes l and then a."""
    both = "T2|acq(l) T2|acq(a) T2|rel(a) T2|rel(l)"
    waiting = "T1|acq(l) T1|acq(a) T1|wait(c,l)"
    woken = "T2|acq(l) T2|notify(c) T2|rel(l) T1|wake(c,l) T1|rel(a) T1|rel(l)"
    # Before T2 is through with both, nobody notifies T1.
    assert not groups(judge_execution(execution(f"{both} {waiting} {woken}")), "predicted")
    assert groups(judge_execution(execution(f"{waiting} {woken} {both}")), "predicted")


@pytest.mark.parametrize(
    ("text", "members"),
    [
        # T2 and T3 both read what T1 asks for; the ring through T2 holds that of T1 and T3.
        ("T1|acq(x) T1|req(a) T2|racq(a) T2|req(b) T3|racq(a) T3|racq(b) T3|req(x)", "T1 T3"),
        # T1 and T2 both read what T3 asks for.
        ("T1|racq(x) T1|req(a) T2|acq(a) T2|racq(x) T2|req(b) T3|acq(b) T3|req(x)", "T2 T3"),
    ],
)
def test_a_ring_around_a_smaller_one_is_left_out(text: str, members: str) -> None:
    found = groups(judge_execution(execution(text)), "lock_order", "threads")
    assert found == oracle.goodlock(oracle.parse(text.split()), ordered=False)
    assert found == {frozenset(members.split())}


def test_classes_of_locks_have_an_order_too() -> None:
    """Locks that name the place where they were made: a.py:1#2 is the second made there."""
    one = "T1|acq(a.py:1#1) T1|acq(b.py:9#1) T1|rel(b.py:9#1) T1|rel(a.py:1#1)"
    other = "T2|acq(b.py:9#2) T2|acq(a.py:1#2) T2|rel(a.py:1#2) T2|rel(b.py:9#2)"
    (finding,) = judge_execution(execution(f"{one} {other}")).findings
    assert (finding.code, finding.severity) == ("deadlock.lock_order", Severity.NOTE)
    assert finding.evidence["classes"] == ["a.py:1", "b.py:9"]
    # The same two locks are a circle, and told as one; two of one class have no order.
    assert judge_execution(execution(f"{one} {other}".replace("#2", "#1"))).counts == {
        "deadlock.predicted": 1,
        "deadlock.lock_order": 1,
    }
    assert not judge_execution(execution(f"{one} {other}".replace("b.py:9#", "a.py:1#3"))).findings


@pytest.mark.parametrize("n_guarded", [7, 300])
@pytest.mark.parametrize("is_last_guarded", [False, True])
def test_classes_are_compared_in_all_their_requests(n_guarded: int, is_last_guarded: bool) -> None:
    def take(thread: str, *locks: str) -> str:
        steps = [*(f"acq({one})" for one in locks), *(f"rel({one})" for one in locks[::-1])]
        return " ".join(f"{thread}|{step}" for step in steps)

    first = [take("T1", "gate", f"a.py:1#{n}", f"b.py:9#{n}") for n in range(1, n_guarded + 1)]
    last = take("T1", *["gate"][:is_last_guarded], "a.py:1#998", "b.py:9#998")
    other = take("T2", "gate", "b.py:9#999", "a.py:1#999")
    counts = judge_execution(execution(" ".join([*first, last, other]))).counts
    assert counts == ({} if is_last_guarded else {"deadlock.lock_order": 1})


def test_the_limit_is_of_findings_not_of_counts() -> None:
    text = " ".join(
        f"T{t}|acq({a}) T{t}|acq({b}) T{t}|rel({b}) T{t}|rel({a})"
        for t in range(6)
        for a, b in (("ab", "ba")[t % 2],)
    )
    judgement = judge_execution(execution(text), limit=2)
    assert judgement.counts == {"deadlock.predicted": 9, "deadlock.lock_order": 9}
    assert len(judgement.findings) == 4


def test_who_would_not_have_waited_is_in_no_circle() -> None:
    """A try of the second lock, or a limit on the wait, is how to keep out of deadlocks."""
    text = "T1|acq(a) T1|acq(b) T1|rel(b) T1|rel(a) T2|acq(b) T2|acq(a) T2|rel(a) T2|rel(b)"
    found = execution(text)
    assert set(judge_execution(found).counts) == {"deadlock.predicted", "deadlock.lock_order"}
    tries = np.arange(len(found)) == 5
    assert judge_execution(replace(found, limited=tries)).counts == {}
    others = np.arange(len(found)) == 4  # the outer lock: it is in hand all the same
    assert judge_execution(replace(found, limited=others)).counts == judge_execution(found).counts


def test_nothing_is_asked_of_an_empty_execution() -> None:
    judgement = judge_execution(execution(""))
    assert (judgement.findings, judgement.counts) == ((), {})
    assert judgement.lacking  # nothing is no pass
    assert judgement.covered["spans"] == judgement.covered["events"] == 0


def told(judgement: Judgement) -> list[tuple[object, ...]]:
    """What findings say, but for times and places."""
    keys = ("kind", "members", "victims", "threads", "locks", "guarded", "ordered")
    return sorted(
        (finding.code, *(str(finding.evidence.get(key)) for key in keys))
        for finding in judgement.findings
    )


@pytest.mark.extended
@pytest.mark.parametrize("part", range(4))
def test_the_same_is_found_in_the_same_run_told_by_spans(part: int) -> None:
    runs = [case(name) for name in CASES]
    runs += [execution("\n".join(row["trace"]), complete=False) for row in small()]
    for recorded in runs[part::4]:
        spans = from_spans(identify(spans_of(recorded)))
        row = {name: i for i, name in enumerate(spans.locks.to_pylist())}
        again = frozenset(row[recorded.locks[i].as_py()] for i in recorded.non_reentrant)
        spans = replace(spans, complete=recorded.complete, non_reentrant=again)
        assert told(judge_execution(spans)) == told(judge_execution(recorded))


@pytest.mark.parametrize("code", ["deadlock.actual", "deadlock.predicted", "deadlock.lock_order"])
def test_the_example_on_a_page_offends_and_is_mended(code: str) -> None:
    offending, mended = re.findall(r"```text\n(.+?)\n```", page(code), re.DOTALL)
    cut = "req(" in offending
    assert code in judge_execution(execution(offending, complete=not cut)).counts
    assert not judge_execution(execution(mended, complete=not cut)).counts


def test_names_and_unrelated_threads_change_nothing() -> None:
    rng = random.Random(7)
    for run in programs.runs(7, count_examples(40)):
        text = run.text.replace("T1", "T101").replace("T2", "T7")
        plain, renamed = judge_execution(execution(run.text)), judge_execution(execution(text))
        apart = judge_execution(execution(f"T50|acq(z) {run.text} T50|{rng.choice('rw')}(z)"))
        assert plain.counts == renamed.counts == apart.counts
