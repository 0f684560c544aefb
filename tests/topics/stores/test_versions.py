"""Isolation levels by versions: labelled histories, brute force, every anomaly by its name."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Sequence
from itertools import product

import numpy as np
import pytest
from benchmarks.transactions import generate
from tests.oracles import versions as definition
from tests.support.properties import draw_seeds
from tests.support.shared import data_file, rows_in, shared_cases
from tests.support.version_worlds import sketch, world

from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.history import Transaction, transaction, transactions_of
from spanproof.kernels.versions_cycles import shortest_cycle
from spanproof.order.graph import sorted_edges
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.levels import decide
from spanproof.topics.stores.versions import answers
from spanproof.vocabulary.consistency import LEVELS, VERSIONS

pytestmark = pytest.mark.kernels

ALL = tuple(LEVELS[VERSIONS])
HOLDS, VIOLATED, UNKNOWN = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNKNOWN
SEEDS = {"list-append": 200, "rw-register": 60}  # by hand: 6,000 and 1,000
WORD = {"yes": HOLDS, "no": VIOLATED}


def judged(
    told: Sequence[Transaction], kind: str = "list-append", **more: bool
) -> dict[str, Answer]:
    return decide(transactions_of(kind, told, **more))


def labelled(*folders: str) -> list:
    found: dict[tuple[str, str], dict[str, Verdict]] = {}
    for folder in folders:
        for row in rows_in(data_file(f"consistency/{folder}/verdicts.csv")):
            if row["object"] in {"list-append", "rw-register"}:
                wanted = found.setdefault((f"{folder}/{row['file']}", row["object"]), {})
                wanted[row["question"]] = WORD[row["verdict"]]
    return [
        pytest.param(
            file, kind, wanted, marks=pytest.mark.compiled if "huge" in file else (), id=file
        )
        for (file, kind), wanted in found.items()
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("file", "kind", "wanted"),
    [
        *labelled("formats", "workloads"),
        *shared_cases(lambda: labelled("elle", "elle-cli"), n_arguments=3),
    ],
)
def test_labelled_histories(file: str, kind: str, wanted: dict[str, Verdict]) -> None:
    path = data_file(f"consistency/{file}")
    found = decide(read_histories(path, kind=kind)[0].history, list(wanted))
    assert {level: answer.verdict for level, answer in found.items()} == wanted


def _replays(level: str, kind: str, told: Sequence[Transaction], answer: Answer) -> bool:
    assert answer.order is not None
    order, seen = answer.order.tolist(), answer.evidence.get("snapshots")
    missing = set(range(len(told))) - set(order)
    return not any(told[row].outcome == "ok" for row in missing) and definition.explains(
        level, kind, told, order, seen=seen if "snapshot" in level else None
    )


def _stands_alone(level: str, kind: str, told: Sequence[Transaction], answer: Answer) -> bool:
    """Whether the witness violates the level even if there may have been others."""
    found = judged([told[row] for row in sorted(answer.rows)], kind, complete=False)
    return answer.anomaly == "thin air" or found[level].verdict is VIOLATED


@pytest.mark.integration
@pytest.mark.parametrize("kind", SEEDS)
def test_brute_force_and_witnesses(kind: str) -> None:
    for seed in draw_seeds(SEEDS[kind]):
        told = world(kind, seed)
        for level, answer in judged(told, kind).items():
            wanted = definition.holds(level, kind, told)
            if answer.reason.endswith("missed its own write"):
                assert (level, wanted) == ("read-uncommitted", False), (seed, answer)
                continue
            assert answer.verdict is (HOLDS if wanted else VIOLATED), (seed, level, answer)
            shown = _replays if wanted else _stands_alone
            assert shown(level, kind, told, answer), (seed, level, answer)


# Each anomaly, the levels that forbid it first, and the same history with one answer mended.
# A sketch: transactions between bars, two bars where all before had returned; x+1 appends, x=1,2
# reads; "a:" is a session, "!" a transaction that failed, "~" one that began first.
PLANTED = {
    "thin air": ("x+1 | x=1,2", "x+1 | x=1"),
    "duplicate elements": ("x+1 | x=1,1", "x+1 | x=1"),
    "incompatible order": ("x+1 | x+2 | x=1,2 | x=2,1", "x+1 | x+2 | x=1,2 | x=1"),
    "torn append": ("x+1 x+2 | x=2", "x+1 x+2 | x=1,2"),
    "G0": ("x+1 y+1 | x+2 y+2 | x=1,2 | y=2,1", "x+1 y+1 | x+2 y+2 | x=1,2 | y=1,2"),
    "dirty update": ("!x+1 | x+2 | x=1,2", "!x+1 | x+2 | x=2"),
    "G1a": ("!x+1 | x=1", "!x+1 | x="),
    "internal": ("x+1 x= | y=", "x+1 x=1 | y="),
    "G1b": ("x+1 x+2 | x=1", "x+1 x+2 | x=1,2"),
    "G1c": ("x+1 y=1 | y+1 x=1", "x+1 y=1 | y+1 x="),
    "non-repeatable read": ("x+1 | x= x=1", "x+1 | x=1 x=1"),
    "lost update": ("x= x+1 | x= x+2", "x= x+1 | x=1 x+2"),
    "G-single": ("x+1 y+1 | x= y=1", "x+1 y+1 | x=1 y=1"),
    "G-nonadjacent": (
        "x= w=1 | x+1 y+1 | y=1 z= | z+1 w+1",
        "x=1 w=1 | x+1 y+1 | y=1 z= | z+1 w+1",
    ),
    "G2-item": ("x= y+1 | y= x+1", "x= y+1 | y=1 x+1"),
    "G0-process": ("a: x+1 | a: x+2 | x=2,1", "a: x+1 | a: x+2 | x=1,2"),
    "G1c-process": ("a: x=1 | a: x+1", "a: x= | a: x+1"),
    "G-single-process": ("a: x+1 | a: x=", "a: x+1 | a: x=1"),
    "G2-item-process": ("a: y+1 | a: x= | x+1 y=", "a: y+1 | a: x=1 | x+1 y="),
    "G0-realtime": ("x+1 || x+2 || x=2,1", "x+1 || x+2 || x=1,2"),
    "G1c-realtime": ("x=1 || x+1", "x= || x+1"),
    "G-single-realtime": ("x+1 || x=", "x+1 || x=1"),
    "G2-item-realtime": ("y+1 || x= | ~x+1 y=", "y+1 || x=1 | ~x+1 y=1"),
}
FIRST = {
    "read-uncommitted": (
        "thin air",
        "duplicate elements",
        "incompatible order",
        "torn append",
        "G0",
    ),
    "read-committed": ("dirty update", "G1a", "internal", "G1b", "G1c"),
    "snapshot-isolation": ("non-repeatable read", "lost update", "G-single", "G-nonadjacent"),
    "repeatable-read": ("G2-item",),
    "strong-session-snapshot-isolation": ("G0-process", "G1c-process", "G-single-process"),
    "strong-session-serializable": ("G2-item-process",),
    "strong-snapshot-isolation": ("G0-realtime", "G1c-realtime", "G-single-realtime"),
    "strict-serializable": ("G2-item-realtime",),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", PLANTED)
def test_anomaly_by_its_name(name: str) -> None:
    (weakest,) = [level for level, names in FIRST.items() if name in names]
    found = judged(sketch(PLANTED[name][0]))
    assert (found[weakest].verdict, found[weakest].anomaly) == (VIOLATED, name)
    assert found["strict-serializable"].verdict is VIOLATED
    weaker = {"read-uncommitted": (), "read-committed": ("read-uncommitted",)}
    for level in weaker.get(weakest, ("read-uncommitted", "read-committed")):
        assert found[level].verdict is HOLDS
    mended = judged(sketch(PLANTED[name][1]))
    assert mended["strict-serializable"].verdict is HOLDS, mended["strict-serializable"]


def test_reasons_name_what_happened() -> None:
    found = judged(sketch("a: x+1 y+1 | b: x= y=1"))["serializable"]
    assert found.reason == (
        "T1 (session b) read x = [], and T0 appended 1 to x after that; "
        "T0 (session a) appended 1 to y, which T1 read: each must come before the other"
    )
    assert found.rows == (1, 0)


def test_what_is_missing_is_unknown_not_violated() -> None:
    found = judged(sketch("x+1 | x=1,2"), complete=False)
    assert {answer.verdict for answer in found.values()} == {UNKNOWN}
    assert "record every transaction" in found["serializable"].reason
    twice = judged(sketch("x+1 | x+1 | x=1"))
    assert "write each value to a key only once" in twice["serializable"].reason
    plain = [t._replace(session=None, begin=None, commit=None) for t in sketch("x+1 | x=1")]
    found = judged(plain)
    assert found["serializable"].verdict is HOLDS
    assert "record a session" in found["strong-session-serializable"].reason
    assert "record their begin and commit times" in found["strict-serializable"].reason


def test_a_violation_is_seen_beside_what_is_missing() -> None:
    found = judged(sketch("x+1 y+1 | x= y=1 | z=7"), complete=False)
    assert found["snapshot-isolation"].verdict is VIOLATED
    assert found["read-committed"].verdict is UNKNOWN


@pytest.mark.integration
@pytest.mark.parametrize("kind", SEEDS)
@pytest.mark.parametrize("level", ["serializable", "snapshot-isolation"])
def test_a_store_keeps_its_level(kind: str, level: str) -> None:
    history = generate(level, kind=kind, transactions=300, operations=4, keys=10, lifetime=8)
    told = [transaction(history, row) for row in range(len(history))]
    found = decide(history)
    for held in {level, "snapshot-isolation", "read-committed", "read-uncommitted"}:
        assert found[held].verdict is HOLDS, found[held]
    above = found["serializable"]
    assert above.verdict is (HOLDS if level == "serializable" else VIOLATED)
    assert above.verdict is HOLDS or _stands_alone("serializable", kind, told, above)


KEPT = {"sequential-keys": definition.sessions, "linearizable-keys": definition.times}


@pytest.mark.integration
@pytest.mark.parametrize("assumption", KEPT)
def test_what_a_store_is_said_to_keep(assumption: str) -> None:
    """Only orders count in which each key's writers stand as the assumption has them."""
    seen = Counter[Verdict]()
    for seed in range(80):
        told = world("rw-register", seed)
        wrote = [definition.written(t) for t in told]
        before = {(a, b) for a, b in KEPT[assumption](told) if wrote[a] & wrote[b]}
        orders = [o for o in definition.orders(told) if definition.forward(o, before)]
        history = transactions_of("rw-register", told)
        for level in ("serializable", "snapshot-isolation"):
            (found,) = answers(history, frozenset([level]), Budget(), assume=[assumption])
            wanted = any(definition.explains(level, "rw-register", told, o) for o in orders)
            seen[found.verdict] += 1
            assert found.verdict in {UNKNOWN, HOLDS if wanted else VIOLATED}, (seed, found)
    assert seen[UNKNOWN] < seen.total() / 10


# Two blind appends that nobody read: whichever was first, the reader of y breaks it.
CASES = "y= x+1 | y=1,2 x= | y+1 y+2 | y= x+3"


def test_appends_that_nobody_read_have_some_order() -> None:
    found = judged(sketch(CASES))["snapshot-isolation"]
    assert found.verdict is VIOLATED
    assert found.reason.startswith("no read shows which append came first")


@pytest.mark.parametrize("seed", draw_seeds(10))
def test_order_of_rows_changes_no_verdict(seed: int) -> None:
    told = world("list-append", seed, transactions=6)
    backwards = sorted(range(6), key=lambda i: (-told[i].session, i))
    again = judged([told[i]._replace(session=f"s{told[i].session}") for i in backwards])
    assert {k: v.verdict for k, v in again.items()} == {
        k: v.verdict for k, v in judged(told).items()
    }


def test_one_transaction_needs_no_time_and_no_session() -> None:
    for kind, f in (("list-append", "append"), ("rw-register", "w")):
        found = decide(transactions_of(kind, [Transaction([(f, "x", 1)])]))
        assert {answer.verdict for answer in found.values()} == {HOLDS}


def test_a_spent_budget_is_unknown() -> None:
    history = transactions_of("list-append", sketch(CASES))
    found = decide(history, ["snapshot-isolation", "serializable"], Budget(steps=0))
    assert found["snapshot-isolation"].verdict is UNKNOWN
    assert found["serializable"].verdict is VIOLATED


def test_shortest_cycle_against_every_path() -> None:
    for seed in range(200):
        rng = random.Random(seed)
        n = rng.randint(2, 7)
        edges = [
            (a, b, rng.choice([0, 1, 1]))
            for a, b in product(range(n), repeat=2)
            if a != b and rng.random() < 0.3
        ]
        closing = [e for e, (_a, _b, weight) in enumerate(edges) if weight and rng.random() < 0.5]
        source, target, weight = np.array(edges, np.int32).reshape(-1, 3).T.copy()
        indptr, edge = sorted_edges(n, source, np.arange(source.size, dtype=np.int32))
        scratch = [np.full(n * size, -1, np.int32) for size in (1, 1, 1, 2, 2)]
        graph = (indptr, edge, source, target, (weight == 0).astype(np.uint8))
        cycle = np.zeros(n + 1, np.int32)
        length = shortest_cycle(*graph, np.array(closing, np.int32), 10**6, *scratch, cycle)
        found = cycle[:length].tolist()
        least = definition.shortest_cycle(n, edges, closing)
        assert sum(edges[e][2] for e in found) == least or least == 1
        assert all(
            target[a] == source[b] for a, b in zip(found, found[1:] + found[:1], strict=True)
        )
        assert not found or found[0] in closing


def test_real_time_is_one_step_of_a_cycle_whatever_ran_in_between() -> None:
    answer = judged(sketch("x+1 || y+1 || y+2 || y+3 || x="))["strict-serializable"]
    assert (answer.anomaly, sorted(answer.rows)) == ("G-single-realtime", [0, 4])
