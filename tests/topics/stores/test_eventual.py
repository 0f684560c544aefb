"""Eventual consistency: convergence, equal answers for equal updates, staleness."""

from __future__ import annotations

import json
import random
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.formats.histories.writers import write
from spanproof.history import History, Operation, history_of
from spanproof.topics.stores.decision import Answer
from spanproof.topics.stores.eventual.staleness import staleness
from spanproof.topics.stores.levels import decide
from spanproof.topics.stores.sessions.reads_writes import Unordered, told


def registers(*operations: tuple[str, str, str, int], settling: int = -1) -> History:
    """(session, function, key, value), one after the other."""
    return replace(
        history_of(
            "register",
            [
                Operation(
                    f,
                    arg=value if f == "write" else None,
                    ret=value if f == "read" else None,
                    invoke=10 * i,
                    returned=10 * i + 5,
                    process=session,
                    key=key,
                )
                for i, (session, f, key, value) in enumerate(operations)
            ],
        ),
        settling=settling,
    )


def eventual(history: History) -> Answer:
    return decide(history, ["eventual"])["eventual"]


APART = (
    ("A", "write", "x", 1),
    ("B", "write", "x", 2),
    ("A", "read", "x", 1),
    ("B", "read", "x", 2),
)


def test_all_read_the_same_in_the_end() -> None:
    answer = eventual(registers(*APART, ("A", "read", "x", 2)))
    assert answer.verdict is Verdict.HOLDS
    assert answer.evidence["settled after"] == 5


def test_sessions_that_differ_are_a_violation_only_once_the_store_has_settled() -> None:
    answer = eventual(registers(*APART))
    assert (answer.verdict, "settling" in answer.reason) == (Verdict.UNKNOWN, True)
    answer = eventual(registers(*APART, settling=4))
    assert (answer.verdict, answer.anomaly, answer.rows) == (Verdict.VIOLATED, "divergence", (2, 3))
    answer = eventual(registers(*APART, settling=60))
    assert (answer.verdict, "no read follows" in answer.reason) == (Verdict.UNKNOWN, True)


def test_a_value_that_was_replaced_may_not_win() -> None:
    known = [("A", "write", "x", 1), ("B", "read", "x", 1), ("B", "write", "x", 2)]
    last = [("A", "read", "x", 1), ("B", "read", "x", 1)]
    answer = eventual(registers(*known, *last, settling=0))
    assert (answer.verdict, answer.anomaly) == (Verdict.VIOLATED, "lost update")
    answer = eventual(registers(known[0], known[2], *last, settling=0))  # it did not know
    assert answer.verdict is Verdict.HOLDS


def test_what_was_there_at_first_is_replaced_whoever_wrote() -> None:
    made = [Operation("write", 1, None, 0, 5), Operation("read", None, 0, 6, 7)]
    history = replace(history_of("register", made), settling=0)
    answer = decide(history, ["eventual"])["eventual"]
    assert (answer.verdict, answer.anomaly) == (Verdict.VIOLATED, "lost update")
    new = replace(history_of("register", [made[0], made[1]._replace(ret=1)]), settling=0)
    assert decide(new, ["eventual"])["eventual"].verdict is Verdict.HOLDS


def test_keys_that_nobody_read_are_named() -> None:
    answer = eventual(
        registers(("A", "write", "x", 1), ("A", "write", "y", 1), ("A", "read", "x", 1))
    )
    assert (answer.verdict, answer.reason[-8:]) == (Verdict.UNKNOWN, "1 key: y")


def test_staleness_by_its_definition() -> None:
    dice = random.Random(3)
    for _ in range(40):
        operations, written = [], {"x": [0], "y": [0]}
        for i in range(30):
            key, invoke = dice.choice("xy"), dice.randrange(300)
            write = dice.random() < 0.5
            if write:
                written[key].append(i + 1)
            operations.append((write, key, i + 1, invoke, invoke + dice.randrange(30)))
        h = history_of(
            "register",
            [
                Operation(
                    "write" if write else "read", value if write else None,
                    None if write else dice.choice(written[key]), invoke, returned, i, key=key,
                )
                for i, (write, key, value, invoke, returned) in enumerate(operations)
            ],
        )  # fmt: skip
        read = told(h)
        assert not isinstance(read, Unordered)
        measured = staleness(h, read)
        ages, behind = _stale(h)
        assert measured["age"]["100%"] == max(ages)
        assert measured["stale"] == sum(age > 0 for age in ages)
        assert measured["versions behind, at least"]["100%"] <= max(behind)


def _stale(h: History) -> tuple[list[int], list[int]]:
    ages, behind = [], []
    for r in np.flatnonzero(h.f == 0).tolist():
        writes = [w for w in range(len(h)) if h.f[w] == 1 and h.key[w] == h.key[r]]
        source = [w for w in writes if h.arg[w] == h.ret[r]]
        newer = [w for w in writes if not source or h.invoke[w] > h.returned[source[0]]]
        done = [int(h.returned[w]) for w in newer if h.returned[w] < h.invoke[r]]
        ages.append(int(h.invoke[r]) - min(done) if done else 0)
        behind.append(len(done))
    return ages, behind


def replicated(kind: str, dice: random.Random, *, broken: bool) -> History:
    """Three replicas that hear of each other's updates in any order, and what each then shows."""
    heard: list[set[int]] = [set(), set(), set()]
    operations: list[Operation] = []
    pairs: list[tuple[int, int]] = []
    wrong = dice.randrange(15, 30) if broken else -1
    for i in range(30):
        at = dice.randrange(3)
        for j in range(i):
            if operations[j].f != "read" and dice.random() < 0.3:
                heard[at].add(j)
        pairs += [(i, j) for j in sorted(heard[at])]
        if dice.random() < 0.5 or i == wrong:
            ret = _shown(kind, operations, heard[at], pairs)
            if i == wrong:
                ret = [*ret, 99] if isinstance(ret, list) else ret + 99
            operations.append(Operation("read", None, ret, 10 * i, 10 * i + 5, at))
        else:
            f = "add" if kind == "counter" or dice.random() < 0.6 else "remove"
            operations.append(
                Operation(
                    f, dice.randint(1, 3), None if kind == "counter" else True, 10 * i, 10 * i, at
                )
            )
            heard[at].add(i)
    return replace(history_of(kind, operations), heard=np.array(pairs, np.int64).reshape(-1, 2))


def _shown(kind: str, operations: list[Operation], heard: set[int], pairs: Any) -> Any:
    if kind == "counter":
        return sum(operations[j].arg for j in heard)
    tags: set[tuple[int, int]] = {(j, operations[j].arg) for j in heard if operations[j].f == "add"}
    for r in heard:
        if operations[r].f == "remove":
            tags -= {(j, operations[r].arg) for i, j in pairs if i == r}
    return sorted({element for _tag, element in tags})


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["counter", "set"])
def test_equal_updates_make_equal_answers(kind: str) -> None:
    dice = random.Random(kind)
    for broken in (False, True) * 20:
        h = replicated(kind, dice, broken=broken)
        answer = decide(h, ["strong-eventual"])["strong-eventual"]
        assert answer.verdict is (Verdict.VIOLATED if broken else Verdict.HOLDS), answer


def test_a_register_shows_a_write_that_no_other_one_knew_of() -> None:
    def asked(*read: int) -> Verdict:
        operations = [("A", "write", "x", 1), ("B", "write", "x", 2), ("C", "write", "x", 3)]
        h = registers(*operations, *(("D", "read", "x", value) for value in read))
        heard = [(1, 0), *((3 + i, w) for i in range(len(read)) for w in range(3))]
        answer = decide(replace(h, heard=np.array(heard)), ["strong-eventual"])["strong-eventual"]
        return answer.verdict

    assert [asked(2), asked(3), asked(1), asked(3, 2)] == [
        Verdict.HOLDS, Verdict.HOLDS, Verdict.VIOLATED, Verdict.VIOLATED,
    ]  # fmt: skip


def test_without_updates_nobody_can_tell() -> None:
    answer = decide(registers(("A", "read", "x", 0)), ["strong-eventual"])["strong-eventual"]
    assert (answer.verdict, "received" in answer.reason) == (Verdict.UNKNOWN, True)


def test_what_was_heard_follows_the_rows_that_are_kept() -> None:
    h = replace(
        registers(*[("A", "write", "x", i) for i in range(3)]), heard=np.array([[2, 0], [2, 1]])
    )
    assert h.keep(np.array([2, 1])).heard.tolist() == [[0, 1]]


@pytest.mark.parametrize(("heard", "verdict"), [([0], "violated"), ([0, 1], "holds")])
def test_json_lines_say_what_a_replica_had_received(heard, verdict, tmp_path):
    """Two additions of 1; a replica that has both counts 2, with one alone it must not."""
    ops = [
        {"f": "add", "arg": 1, "process": "a", "invoke": 0, "return": 1},
        {"f": "add", "arg": 1, "process": "b", "invoke": 0, "return": 1},
        {"f": "read", "ret": 2, "process": "c", "invoke": 2, "return": 3, "heard": heard},
    ]
    path = tmp_path / "counter.jsonl"
    path.write_text("\n".join(map(json.dumps, ops)))
    (named,) = read_histories(str(path), kind="counter")
    assert decide(named.history, ["strong-eventual"])["strong-eventual"].verdict.value == verdict
    (again,) = read_histories(_written(tmp_path, write(named.history, "ndjson")), kind="counter")
    assert again.history.heard.tolist() == named.history.heard.tolist()


def _written(folder, text):
    (folder / "again.jsonl").write_text(text)
    return str(folder / "again.jsonl")
