"""Workloads' own arithmetic: labelled histories, brute force, small tables."""

from __future__ import annotations

import random
from itertools import chain, combinations, permutations

import pytest
from tests.support.properties import draw_seeds
from tests.support.shared import data_file, rows_in, shared_cases

from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.history import Operation, history_of
from spanproof.topics.stores.decision import Answer
from spanproof.topics.stores.levels import decide

HOLDS, VIOLATED, UNKNOWN = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNKNOWN
WORD = {"yes": HOLDS, "no": VIOLATED}


def labelled(folder: str) -> list[tuple[str, str, str, Verdict]]:
    return [
        (f"{folder}/{row['file']}", row["object"].split()[0], row["question"], WORD[row["verdict"]])
        for row in rows_in(data_file(f"consistency/{folder}/verdicts.csv"))
        if row["object"] not in {"list-append", "rw-register"} and row["question"] != "linearizable"
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("file", "kind", "question", "verdict"),
    labelled("workloads") + shared_cases(lambda: labelled("elle-cli"), n_arguments=4),
)
def test_labelled_histories(file: str, kind: str, question: str, verdict: Verdict) -> None:
    path = data_file(f"consistency/{file}")
    history = read_histories(path, kind=kind)[0].history
    assert decide(history, [question])[question].verdict is verdict


def judged(kind: str, level: str, told: list[Operation], **more: object) -> Answer:
    return decide(history_of(kind, told, **more), [level])[level]


def read(ret: object, invoke: int = 0, returned: int = 1) -> Operation:
    return Operation("read", None, ret, invoke, returned, 0)


@pytest.mark.parametrize(
    ("balances", "initial", "total", "negative"),
    [
        ([[("a", 5), ("b", 5)], [("a", 9), ("b", 1)]], None, HOLDS, HOLDS),
        ([[("a", 5), ("b", 5)], [("a", 9), ("b", 2)]], None, VIOLATED, HOLDS),
        ([[("a", 5), ("b", 5)], [("a", 11), ("b", -1)]], None, HOLDS, VIOLATED),
        ([[("a", 5), ("b", 5)]], 11, VIOLATED, HOLDS),
        ([[("a", 5), ("b", 5)]], [("a", 10), ("b", 0)], HOLDS, HOLDS),
        ([[("a", 5), ("b", None)]], None, UNKNOWN, UNKNOWN),
        ([], None, HOLDS, HOLDS),
    ],
)
def test_bank(balances: list, initial: object, total: Verdict, negative: Verdict) -> None:
    told = [read(shown, i, i) for i, shown in enumerate(balances)]
    assert judged("bank", "total-constant", told, initial=initial).verdict is total
    assert judged("bank", "no-negative-balance", told, initial=initial).verdict is negative


def counter(seed: int) -> list[Operation]:
    rng = random.Random(seed)
    told = []
    for process in range(rng.randint(2, 6)):
        invoke = rng.randrange(8)
        returned = invoke + rng.randrange(4)
        if rng.random() < 0.4:
            told.append(Operation("read", None, rng.randint(-2, 6), invoke, returned, process))
            continue
        outcome = rng.choice(["ok", "ok", "ok", "info", "fail"])
        amount = rng.choice([1, 1, 2, 3, -2])
        end = None if outcome == "info" else returned
        told.append(Operation("add", amount, None, invoke, end, process, outcome))
    return told


def in_bounds(told: list[Operation]) -> bool:
    """Each read is between two sums of additions that may have been there."""
    adds = [op for op in told if op.f == "add" and op.outcome != "fail"]
    for seen in (op for op in told if op.f == "read"):
        sure = [a for a in adds if a.outcome == "ok" and a.returned < seen.invoke]
        maybe = [a for a in adds if a not in sure and a.invoke <= seen.returned]
        some = chain.from_iterable(combinations(maybe, n) for n in range(len(maybe) + 1))
        sums = [sum(a.arg for a in [*sure, *more]) for more in some]
        if not min(sums) <= seen.ret <= max(sums):
            return False
    return True


def test_counter_by_brute_force() -> None:
    for seed in draw_seeds(400):
        told = counter(seed)
        found = judged("counter", "bounds", told)
        assert found.verdict is (HOLDS if in_bounds(told) else VIOLATED), told
        assert not found.rows or not in_bounds([told[row] for row in found.rows]), told


def test_set() -> None:
    level = "no-lost-no-unexpected"
    adds = [Operation("add", x, None, x, x + 1, x, outcome) for x, outcome in enumerate(OUTCOMES)]
    for elements, verdict in {
        (0,): HOLDS,
        (0, 1): HOLDS,  # nobody knows whether 1 was added
        (1,): VIOLATED,  # 0 is lost
        (0, 2): VIOLATED,  # 2 failed
        (0, 9): VIOLATED,
    }.items():
        assert judged("set", level, [*adds, read(elements, 8, 9)]).verdict is verdict, elements
    assert judged("set", level, adds).verdict is UNKNOWN
    assert judged("set", level, [*adds, read((0, 9), 8, 9)], complete=False).verdict is UNKNOWN
    early = judged("set", level, [*adds, read((), 1, 9)])  # it began as 0 was being added
    assert early.verdict is HOLDS


OUTCOMES = ("ok", "info", "fail")


def comments(seed: int) -> list[Operation]:
    rng = random.Random(seed)
    plans = []
    for process in range(rng.randint(2, 6)):
        invoke = rng.randrange(8)
        point, returned = invoke + rng.randrange(3), invoke + rng.randrange(2, 5)
        plans.append((point, invoke, returned, process, rng.random() < 0.5))
    told, shown = [], []
    for _point, invoke, returned, process, writes in sorted(plans):
        if writes:
            outcome = rng.choice(["ok"] * 4 + ["info"])
            end = returned if outcome == "ok" else None
            told.append(Operation("write", process, None, invoke, end, process, outcome))
            shown.append(process)
        else:
            seen = [x for x in shown if rng.random() < 0.8]
            told.append(Operation("read", None, seen, invoke, returned, process))
    return told


def in_one_order(told: list[Operation]) -> bool:
    sure = [op for op in told if op.outcome == "ok"]
    maybe = [op for op in told if op.outcome == "info"]
    some = chain.from_iterable(combinations(maybe, n) for n in range(len(maybe) + 1))
    return any(explains(order) for more in some for order in permutations([*sure, *more]))


def explains(order: tuple[Operation, ...]) -> bool:
    latest, shown = -1, set()
    for op in order:
        latest = max(latest, op.invoke)
        if op.returned is not None and op.returned < latest:
            return False
        if op.f == "write":
            shown.add(op.arg)
        elif set(op.ret) != shown:
            return False
    return True


def test_comments_by_brute_force() -> None:
    for seed in draw_seeds(250):
        told = comments(seed)
        found = judged("comments", "strict-serializable", told)
        assert found.verdict is (HOLDS if in_one_order(told) else VIOLATED), (told, found)
        if found.rows:
            alone = [told[row] for row in found.rows]
            again = judged("comments", "strict-serializable", alone, complete=False)
            assert again.verdict is VIOLATED or found.anomaly == "thin air", (told, found)
        if found.order is not None:
            assert explains(tuple(told[row] for row in found.order.tolist()))
            assert {op for i, op in enumerate(told) if i not in found.order} <= {
                op for op in told if op.outcome == "info"
            }


def test_comments_out_of_order_are_named() -> None:
    told = [
        Operation("write", 1, None, 0, 1, 0),
        Operation("write", 2, None, 2, 3, 0),
        Operation("read", None, [2], 0, 9, 1),
    ]
    found = judged("comments", "strict-serializable", told)
    assert found.reason == "process 1 read 2 but not 1, which was written before 2"
    assert found.rows == (2, 0, 1)
