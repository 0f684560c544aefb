"""Missing operations accuse nobody; what none of them can explain is still a violation."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest
from tests.support import linear_worlds
from tests.support.jepsen_events import calls, edn, history
from tests.support.version_worlds import world

import spanproof
from spanproof import Verdict
from spanproof.history import History, history_of, transactions_of
from spanproof.history.operations import Assumed

pytestmark = pytest.mark.integration

ROUNDS = 25


def violated(found, **options) -> set[str]:
    (judged,) = spanproof.consistency(found, **options)
    return {level for level, a in judged.answers.items() if a.verdict is Verdict.VIOLATED}


def as_of_a_trace(found):
    return replace(found, complete=False, assumed=found.assumed | {Assumed.NO_REPEATS})


@pytest.mark.parametrize("kind", linear_worlds.KINDS)
def test_what_is_left_of_correct_operations_violates_nothing(kind):
    accused = 0
    for seed in range(ROUNDS):
        chance, unique = random.Random(seed), seed % 2 == 0
        whole = linear_worlds.correct(chance, kind, unique=unique)
        left = history_of(kind, [op for op in whole if chance.random() < 0.65])
        assert not violated(history_of(kind, whole)), seed
        assert not violated(left, complete=False, settling=0), seed
        assert not unique or not violated(as_of_a_trace(left), settling=0), seed
        accused += bool(violated(left))
    assert accused


@pytest.mark.parametrize("kind", ["transactions", "rw-register", "list-append"])
def test_removing_transactions_violates_no_level_that_held(kind):
    accused = 0
    for seed in range(ROUNDS):
        chance, whole = random.Random(seed), world(kind, seed, transactions=6)
        if kind == "transactions" and seed % 2:  # values repeat
            few = [[(f, k, v % 3 if type(v) is int else v) for f, k, v in t.ops] for t in whole]
            whole = [t._replace(ops=ops) for t, ops in zip(whole, few, strict=True)]
        (judged,) = spanproof.consistency(transactions_of(kind, whole, initial=None))
        held = {level for level, a in judged.answers.items() if a.verdict is Verdict.HOLDS}
        left = transactions_of(kind, [t for t in whole if chance.random() < 0.65], initial=None)
        assert not held & violated(left, complete=False), seed
        assert seed % 2 or not held & violated(as_of_a_trace(left)), seed
        accused += bool(held & violated(left))
    assert accused


POLL = '1 poll [[:poll]] -> [[:poll {{"k" [{}]}}]]'.format
SENT = [f'0 send [[:send "k" {i}]] -> [[:send "k" [{i} {i}]]]' for i in range(3)]
# Each is a violation. Whether it stays one in a trace, and with --incomplete.
CASES = {
    "stale read": (["0 write 1", "0 write 2", "1 read nil -> 1"], True, False),
    "swapped": (["0 cas [4 5] info", "1 read nil -> 5"], False, False),
    "deleted": (["0 put 1", '1 get nil -> ""'], False, False),
    "second first": (["0 enqueue 1", "0 enqueue 2", "0 dequeue nil -> 2"], False, False),
    "overtaken": (
        ["0 enqueue 1", "0 enqueue 2", "0 dequeue nil -> 2", "0 dequeue nil -> 1"], True, False,
    ),
    "taken twice": (["0 push 1", "0 pop nil -> 1", "0 pop nil -> 1"], True, False),
    "emptied": (["0 push 1", "0 pop nil -> nil"], False, False),
    "removed": (["0 add 1", "0 read nil -> #{}"], False, False),
    "counted": (["0 add 1", "0 read nil -> 5"], False, False),
    "released": (["0 acquire nil", "1 acquire nil"], False, False),
    "own write": (["0 txn [[:write 1 1] [:read 1 2]]"], True, True),
    "id twice": (["0 generate nil -> 1", "1 generate nil -> 1"], True, True),
    "total": (["0 read nil -> [1 2]", "0 read nil -> [1 3]"], True, True),
    "stale list": (["0 txn [[:append 1 1]]", "1 txn [[:r 1 nil]] -> [[:r 1 []]]"], True, True),
    "gap in a poll": ([*SENT, POLL("[0 0] [2 2]")], True, True),
    "gap between polls": ([*SENT, POLL("[0 0]"), POLL("[2 2]")], False, False),
    "lost": (["0 broadcast 1", "1 final-read nil -> []"], True, True),
    "not the last read": (["0 broadcast 1", "1 read nil -> []"], False, False),
}  # fmt: skip


@pytest.mark.parametrize("name", CASES)
def test_what_a_missing_operation_explains_and_what_it_does_not(name):
    lines, in_a_trace, incomplete = CASES[name]
    found: History = history(edn(calls(*lines)))
    assert violated(found)
    assert bool(violated(as_of_a_trace(found))) is in_a_trace
    assert bool(violated(as_of_a_trace(found), complete=False)) is incomplete
    (judged,) = spanproof.consistency(found, complete=False)
    assert judged.verdict is not Verdict.HOLDS


def test_a_transaction_that_contradicts_itself_has_no_excuse():
    def reading(answer: str) -> set[str]:
        lines = calls("0 txn [[:w 1 1]]", "0 txn [[:w 1 2]]", f"1 txn {answer}")
        return violated(history(edn(lines), kind="transactions"), complete=False)

    assert not reading("[[:r 1 1]]")
    assert "pl-2" in reading("[[:w 1 3] [:r 1 2]]")
    assert {"read-atomic", "pl-2"} & reading("[[:r 1 1] [:r 1 2]]") == {"read-atomic"}


def test_a_violation_in_a_trace_names_what_it_assumes():
    (judged,) = spanproof.consistency(as_of_a_trace(history(edn(calls(*CASES["stale read"][0])))))
    assert ("no-repeats", "--incomplete") in [(a.about, a.option) for a in judged.assumptions]
