"""Levels for sessions against their definitions: labelled and random histories, witnesses."""

from __future__ import annotations

import csv
import gzip
import json
import random
from dataclasses import replace
from itertools import pairwise

import numpy as np
import pytest
from tests.oracles.levels import Access, holds, replays
from tests.support.level_worlds import draw, history
from tests.support.paths import OURS
from tests.support.properties import count_examples

from spanproof import consistency
from spanproof.findings import Verdict
from spanproof.history import History, Operation, history_of
from spanproof.topics.stores import sessions
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.lattice import settled
from spanproof.topics.stores.levels import decide
from spanproof.vocabulary.consistency import EDGES, OPERATIONS

pytestmark = pytest.mark.kernels

DATA = OURS / "consistency/levels"
SHORT = {
    "sequential": "sequential",
    "cache": "cache",
    "cm": "CM",
    "ccv": "CCv",
    "cc": "CC",
    "pram": "PRAM",
    "monotonic-reads": "MR",
    "weak-read-your-writes": "RYW",
    "monotonic-writes": "MW",
    "writes-follow-reads": "WFR",
}
WORD = {True: Verdict.HOLDS, False: Verdict.VIOLATED}


def judged(h: History) -> dict[str, sessions.Shown]:
    """Each level by its own judge."""
    case = sessions.Case(sessions.without_unread(sessions.told(h)), h.invoke)
    return {level: case.judge(judge, Budget()) for level, judge in sessions.JUDGES.items()}


def shown_right(h: History, level: str, accesses: list[Access], shown: sessions.Shown) -> bool:
    names = h.keys if level == "cache" else h.processes
    return replays(
        level,
        accesses,
        None if shown.order is None else shown.order.tolist(),
        {int(names[x].as_py().strip("x")): view.tolist() for x, view in shown.views.items()},
    )


@pytest.mark.integration
@pytest.mark.parametrize(("values", "open_"), [(0, 0.0), (0, 0.3), (3, 0.1)])
def test_every_level_is_what_its_definition_says(values: int, open_: float) -> None:
    dice = random.Random(f"{values} {open_}")
    for _ in range(count_examples(250)):
        accesses = draw(dice, values=values, open_=open_)
        h = history(accesses)
        for level, shown in judged(h).items():
            assert shown.verdict is WORD[holds(level, accesses)], (level, accesses)
            if shown.verdict is Verdict.HOLDS and not values:
                assert shown_right(h, level, accesses, shown), (level, accesses)


def _labelled() -> list[tuple[str, History, dict[str, str]]]:
    with (DATA / "verdicts.csv").open() as file:
        verdicts = {row["id"]: row for row in csv.DictReader(file)}
    found = []
    for line in gzip.decompress((DATA / "register.jsonl.gz").read_bytes()).splitlines():
        told = json.loads(line)
        operations = [
            Operation(
                op["f"],
                arg=op["value"] if op["f"] == "write" else None,
                ret=op["value"] if op["f"] == "read" else None,
                invoke=op["invoke"],
                returned=op["return"],
                process=op["session"],
                key=op["key"],
            )
            for op in told["ops"]
        ]
        found.append(
            (told["id"], history_of("register", operations, initial=0), verdicts[told["id"]])
        )
    return found


@pytest.mark.extended
def test_labelled_verdicts() -> None:
    wrong = []
    labelled = _labelled()
    for name, h, verdicts in labelled:
        found = {a.level: a.verdict for a in sessions.answers(h, frozenset(SHORT), Budget())}
        wrong += [
            (name, level)
            for level, short in SHORT.items()
            if found[level] is not WORD[verdicts[short] == "yes"]
        ]
    assert (len(labelled), wrong) == (163, [])


@pytest.mark.integration
def test_what_is_accused_violates_on_its_own_and_no_less_does() -> None:
    dice, seen = random.Random(5), 0
    while seen < 60:
        accesses = draw(dice)
        h = history(accesses)
        for answer in sessions.answers(h, frozenset(sessions.JUDGES), Budget()):
            if answer.verdict is not Verdict.VIOLATED:
                continue
            seen += 1
            core = [accesses[row] for row in sorted(answer.rows)]
            assert not holds(answer.level, core), (answer, accesses)
            read = {(a.key, a.seen) for a in core}
            for i, a in enumerate(core):
                if (a.key, a.put) not in read:  # else a read would be left without its write
                    assert holds(answer.level, core[:i] + core[i + 1 :]), (answer, accesses)
            assert answer.anomaly
            assert all(f"session {a.session}" in answer.reason for a in core)


@pytest.mark.parametrize("values", [0, 2])
def test_the_lattice_is_never_contradicted(values: int) -> None:
    dice = random.Random(9)
    for _ in range(count_examples(150)):
        h = history(draw(dice, values=values, open_=0.1))
        answers = [
            Answer(level=level, verdict=shown.verdict, algorithm=shown.algorithm)
            for level, shown in judged(h).items()
        ]
        settled(answers, EDGES[OPERATIONS])


def test_no_judge_contradicts_another_where_outcomes_and_clocks_are_poor() -> None:
    """Touching and overlapping operations, unknown and failed ones, values written twice."""
    dice = random.Random(17)
    for _ in range(count_examples(150)):
        ended, operations = [0, 0, 0], []
        for i in range(dice.randint(3, 8)):
            session, key = dice.randrange(3), dice.choice("xy")
            invoke = ended[session] + dice.randint(0, 3)
            ended[session] = invoke + dice.randint(0, 6)
            f = dice.choice(["read", "write", "cas"])
            value, seen = dice.randint(1, i + 1), dice.randint(0, i + 1)
            arg = {"read": None, "write": value, "cas": [seen, value]}[f]
            ret = {"read": seen, "write": None, "cas": dice.random() < 0.7}[f]
            outcome = dice.choice(["ok"] * 6 + ["info", "fail"])
            operations.append(
                Operation(f, arg, ret, invoke, ended[session], session, outcome, key=key)
            )
        decide(history_of("cas-register", operations, complete=dice.random() < 0.8))


def test_rows_permuted_and_sessions_renamed_change_nothing() -> None:
    dice = random.Random(13)
    for _ in range(count_examples(60)):
        accesses = draw(dice)
        h = history(accesses)
        rows = list(range(len(h)))
        dice.shuffle(rows)
        renamed = history([a._replace(session=7 - a.session, key=1 - a.key) for a in accesses])
        verdicts = [
            {x: s.verdict for x, s in judged(g).items()}
            for g in (h, h.keep(np.array(rows)), renamed)
        ]
        assert verdicts[0] == verdicts[1] == verdicts[2]


def told(h: History, level: str) -> tuple[str, str]:
    answer = decide(h, [level])[level]
    return answer.verdict.name.lower(), answer.reason


A, B = 0, 1


W1, W2, R1 = Access(A, 0, put=1), Access(A, 0, put=2), Access(A, 0, seen=1)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("accesses", "strong", "weak"),
    [
        ([W1, W2, R1], "violated", "holds"),
        ([W1, W2, R1, W1], "violated", "holds"),  # the same value again, but too late
        ([W1, W2, W1, R1], "holds", "holds"),
        ([W1, R1, W2], "holds", "holds"),
        ([W1, W2._replace(key=1), R1], "holds", "holds"),
        ([W1, W2, W1._replace(session=B), R1], "holds", "holds"),
        ([W1._replace(session=B), W2, R1], "holds", "holds"),
        ([W1._replace(open=True), W2, R1], "holds", "holds"),  # the first may have come late
        ([W1, W2._replace(open=True), R1], "holds", "holds"),  # the second may be lost
        ([W1, R1._replace(seen=0)], "violated", "violated"),
    ],
)
def test_a_session_reads_its_latest_write(accesses: list[Access], strong: str, weak: str) -> None:
    h = history(accesses)
    assert (told(h, "read-your-writes")[0], told(h, "weak-read-your-writes")[0]) == (strong, weak)


def test_an_overwritten_value_may_come_from_a_missing_write() -> None:
    (found,) = consistency(history([W1, W2, R1]), levels=["read-your-writes"], complete=False)
    assert found.verdict is Verdict.UNKNOWN


def test_repeated_values_need_no_search_for_read_your_writes() -> None:
    rounds = [W1, R1, W2, R1._replace(seen=2)] * 30
    level = "read-your-writes"
    for last, verdict in ((2, Verdict.HOLDS), (1, Verdict.VIOLATED)):
        h = history([*rounds, R1._replace(seen=last)])
        assert decide(h, [level], Budget(steps=1))[level].verdict is verdict


def test_a_value_that_nobody_wrote() -> None:
    h = history([Access(A, 0, put=1), Access(B, 0, seen=2)])
    assert told(h, "read-your-writes")[0] == "violated"
    verdict, reason = told(replace(h, complete=False), "read-your-writes")
    assert (verdict, "no recorded write" in reason) == ("unknown", True)


def test_a_failed_write_that_was_read() -> None:
    operations = [
        Operation("write", 1, None, 0, 1, "A", "fail"),
        Operation("read", None, 1, 2, 3, "B"),
    ]
    answer = decide(history_of("register", operations), ["cc"])["cc"]
    assert (answer.verdict, answer.anomaly) == (Verdict.VIOLATED, "aborted read")


def test_sessions_that_are_none() -> None:
    operations = [Operation("write", i, None, i, i + 5, "A") for i in (1, 2)]
    verdict, reason = told(history_of("register", operations), "pram")
    assert (verdict, "session A overlap" in reason) == ("unknown", True)
    operations = [Operation("write", 1, None, 0, 1)]
    verdict, reason = told(history_of("register", operations), "pram")
    assert (verdict, "the session of an operation" in reason) == ("unknown", True)


@pytest.mark.parametrize(
    "others",
    [
        [Operation("read", None, 0, 3, 7, "A")],
        [
            Operation("write", 2, None, 3, None, "A", "info"),
            Operation("read", None, 2, 8, 9, "B"),
        ],
    ],
)
def test_an_order_in_time_is_none_of_sessions_that_overlap(others: list[Operation]) -> None:
    """Linearizable, whoever asked; but nothing follows for sessions that are none."""
    written = Operation("write", 1, None, 0, 5, "A")
    answers = decide(history_of("register", [written, *others]))
    assert answers["linearizable"].verdict is Verdict.HOLDS
    for level in ("sequential", "pram", "monotonic-reads"):
        assert answers[level].verdict is Verdict.UNKNOWN
        assert "session A overlap" in answers[level].reason


def test_touching_operations_of_one_session_follow_each_other() -> None:
    operations = [Operation("write", i, None, i, i + 1, "A") for i in (1, 2)]
    assert told(history_of("register", operations), "pram")[0] == "holds"


def test_what_rests_on_touching_operations_is_not_certain() -> None:
    """Linearizable, since either may come first; but one did, so sessions may notice."""
    operations = [
        Operation("write", 1, None, 0, 10, "A"),
        Operation("read", None, 0, 10, 20, "A"),
    ]
    answers = decide(history_of("register", operations))
    assert answers["linearizable"].verdict is Verdict.HOLDS
    assert answers["read-your-writes"].verdict is Verdict.UNKNOWN
    assert told(history_of("register", operations), "read-your-writes")[0] == "unknown"
    other = [operations[0], operations[1]._replace(process="B")]
    assert decide(history_of("register", other))["read-your-writes"].verdict is Verdict.HOLDS


def test_a_map_whose_keys_are_deleted() -> None:
    def asked(*last: object) -> str:
        operations = [
            Operation("put", ["k", 1], None, 0, 1, "A"),
            Operation("delete", "k", None, 2, 3, "A"),
            *(Operation("get", "k", ret, 4 + i, 4 + i, "B") for i, ret in enumerate(last)),
        ]
        return told(history_of("kv", operations), "monotonic-writes")[0]

    assert [asked(None), asked(1, None), asked(None, 1), asked(None, 1, None, 1)] == [
        "holds", "holds", "holds", "violated",
    ]  # fmt: skip


def test_a_compare_and_set_is_one_moment() -> None:
    both = [Access(A, 0, seen=0, put=1), Access(B, 0, seen=0, put=2)]
    assert told(history(both, "cas-register"), "sequential")[0] == "violated"
    chain = [Access(A, 0, seen=0, put=1), Access(B, 0, seen=1, put=2), Access(A, 0, seen=1)]
    assert told(history(chain, "cas-register"), "sequential")[0] == "holds"
    assert told(history(chain, "cas-register"), "pram")[0] == "unknown"


def test_budgets_end_in_unknown() -> None:
    dice = random.Random(3)
    accesses = [
        Access(i % 4, 0, put=i + 1) if i % 2 else Access(i % 4, 0, seen=0) for i in range(40)
    ]
    dice.shuffle(accesses)
    h = history(accesses)
    found = {a.level: a for a in sessions.answers(h, frozenset({"ccv"}), Budget(bytes=10))}
    assert "--budget" in found["ccv"].reason
    twice = history(
        [Access(i % 3, 0, put=1) for i in range(9)] + [Access(3, 0, seen=i % 2) for i in range(9)]
    )
    found = {a.level: a for a in sessions.answers(twice, frozenset({"cm"}), Budget(steps=10))}
    assert "written twice" in found["cm"].reason


def test_order_is_guessed_where_nothing_tells() -> None:
    """A store with one log, judged by clocks that say nothing."""
    dice = random.Random(21)
    store, log = dict[int, int](), list[Access]()
    for i in range(240):
        session, key = dice.randrange(6), dice.randrange(3)
        if dice.random() < 0.6:
            store[key] = i + 1
            log.append(Access(session, key, put=i + 1))
        else:
            log.append(Access(session, key, seen=store.get(key, 0)))
    by_session = sorted(log, key=lambda a: a.session)
    h = history(by_session)
    shown = judged(h)["sequential"]
    assert shown.order is not None
    store = {}
    for row in shown.order.tolist():
        access = by_session[row]
        assert access.seen in {None, store.get(access.key, 0)}
        if access.put is not None:
            store[access.key] = access.put
    place = {row: i for i, row in enumerate(shown.order.tolist())}
    for one, other in pairwise(range(len(by_session))):
        if by_session[one].session == by_session[other].session:
            assert place[one] < place[other]
