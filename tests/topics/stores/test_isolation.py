"""Isolation levels of reads and writes: labelled histories, brute force, witnesses both ways."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator, Sequence
from graphlib import CycleError, TopologicalSorter
from itertools import product
from typing import Any

import pytest
from tests.oracles import isolation as definition
from tests.support.isolation_histories import blurred, committed
from tests.support.paths import OURS
from tests.support.properties import draw_seeds
from tests.support.shared import rows_in, shared

from spanproof.findings import Verdict
from spanproof.formats.histories.reading import read_histories
from spanproof.history import Transaction, transactions_of
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.levels import decide

pytestmark = pytest.mark.kernels

DATA = OURS / "consistency"
LEVELS = {
    "RC": "read-committed",
    "RA": "read-atomic",
    "CC": "cc",
    "PC": "prefix",
    "PSI": "psi",
    "SI": "snapshot-isolation",
    "SER": "serializable",
    "strictSER": "strict-serializable",
}
HOLDS, VIOLATED, UNKNOWN = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNKNOWN


def judged(told: Sequence[Transaction], **more: Any) -> dict[str, Answer]:
    return decide(transactions_of("transactions", told, initial=0, **more))


def labelled() -> Iterator[tuple[str, list[Transaction], dict[str, bool]]]:
    for line in (DATA / "transactions" / "rw.jsonl").read_text("utf-8").splitlines():
        one = json.loads(line)
        told = [
            Transaction([tuple(op) for op in t["ops"]], session, t["begin"], t["commit"])
            for session, transactions in enumerate(one["sessions"])
            for t in transactions
        ]
        yield one["id"], told, {LEVELS[name]: held for name, held in one["holds"].items()}


def replays(level: str, told: Sequence[Transaction], answer: Answer) -> bool:
    """Whether the order of commits explains every read, and leaves out nothing that committed."""
    assert answer.order is not None
    rows = answer.order.tolist()
    told = list(told)
    for at, unseen in enumerate(answer.evidence.get("unseen", ())):
        rows.insert(unseen["after"] + at, len(told))
        told.append(Transaction([("w", unseen["key"], unseen["value"])], None, -1, outcome="info"))
    done = sorted(rows)
    missing = set(range(len(told))) - set(rows)
    order = [0, *(done.index(row) + 1 for row in rows)]
    return all(told[row].outcome != "ok" for row in missing) and any(
        world.explains(level, order)
        for world in definition.worlds([told[row] for row in done], 0)
        if world.n == len(order)
    )


def stands_alone(level: str, told: Sequence[Transaction], answer: Answer) -> bool:
    """Whether the witness violates the level even if nothing is known of all that is not in it."""
    if not answer.evidence:  # a read that nothing explains
        return bool(answer.rows)
    rows = [told[row] for row in sorted(answer.rows)]
    wrote = {(key, value) for t in rows for f, key, value in t.ops if f == "w"}
    known = [
        t._replace(ops=[(f, k, v if v == 0 or (k, v) in wrote else ...) for f, k, v in t.ops])
        for t in rows
    ]
    return not definition.holds(level, known)


def check(told: Sequence[Transaction]) -> None:
    for level, answer in judged(told).items():
        if level not in definition.LEVELS:
            continue
        held = definition.holds(level, told)
        assert answer.verdict is (HOLDS if held else VIOLATED), (level, answer)
        assert (replays if held else stands_alone)(level, told, answer), (level, answer)


@pytest.mark.integration
def test_labelled_histories_and_their_witnesses() -> None:
    for name, told, held in labelled():
        answers = judged(told)
        assert {level: answers[level].verdict is HOLDS for level in held} == held, name
        for level in held:
            shown = replays if held[level] else stands_alone
            assert shown(level, told, answers[level]), (name, level)


@pytest.mark.parametrize("form", ["awdit.txt", "plume.txt", "cobra"])
def test_a_long_fork_in_each_notation(form: str) -> None:
    (named,) = read_histories(str(DATA / "formats" / f"long-fork.{form}"), kind="transactions")
    answers = decide(named.history)
    assert answers["cc"].verdict is HOLDS
    assert answers["snapshot-isolation"].verdict is Verdict.VIOLATED


@pytest.mark.integration
def test_other_peoples_histories() -> None:
    """A selection of AWDIT's, up to 1,000 operations, which know no initial values."""
    names = {"causal": "cc", "prefix": "prefix", "snapshot_isolation": "snapshot-isolation"}
    names |= {level.replace("-", "_"): level for level in ("read-committed", "read-atomic")}
    names["serializable"] = "serializable"
    for row in rows_in(shared("consistency/awdit/verdicts.csv")):
        (named,) = read_histories(
            str(shared("consistency/awdit") / row["file"]), kind="transactions"
        )
        answers = decide(named.history)
        for column, level in names.items():
            if row.get(column) in {"yes", "no"}:
                held = answers[level].verdict is HOLDS
                assert held == (row[column] == "yes"), (row["file"], level)


@pytest.mark.integration
def test_small_histories_by_definition() -> None:
    for seed in draw_seeds(600):
        check(committed(random.Random(seed)))


def test_unknown_outcomes_and_repeated_values_by_definition() -> None:
    for seed in draw_seeds(320):
        rng = random.Random(seed)
        check(blurred(rng, committed(rng)))


def unseen_writers(values: list[tuple[str, int]]) -> Iterator[list[Transaction]]:
    """Every way in which transactions nobody recorded may have written these values."""
    for together in product(range(len(values)), repeat=len(values)):
        writers = [[v for v, t in zip(values, together, strict=True) if t == i] for i in together]
        if all(len({key for key, _value in one}) == len(one) for one in writers):
            distinct = {tuple(one) for one in writers}
            yield [
                Transaction([("w", *value) for value in one], None, -1, outcome="info")
                for one in sorted(distinct)
            ]


def test_a_trace_that_misses_writers() -> None:
    """A value that nobody wrote violates nothing by itself, whoever wrote it."""
    for seed in draw_seeds(60):
        rng = random.Random(seed)
        told = committed(rng)
        del told[rng.randrange(len(told))]
        wrote = {(key, value) for t in told for f, key, value in t.ops if f == "w"}
        read = {(key, value) for t in told for f, key, value in t.ops if f == "r" and value}
        answers = judged(told, complete=False)
        for level in definition.LEVELS:
            held = any(
                definition.holds(level, [*told, *more])
                for more in unseen_writers(sorted(read - wrote))
            )
            assert answers[level].verdict is (HOLDS if held else VIOLATED), (seed, level)
            assert not held or replays(level, told, answers[level]), (seed, level)


@pytest.mark.integration
@pytest.mark.compiled
def test_larger_histories_show_what_they_claim() -> None:
    """Beyond the reach of brute force: an order is replayed, a core is small enough for it."""
    seen = set()
    for seed in range(12):
        told = committed(random.Random(seed), size=60, keys=range(12))
        for level, answer in judged(told).items():
            if level in definition.LEVELS:
                shown = replays if answer.verdict is HOLDS else stands_alone
                assert shown(level, told, answer), (seed, level, answer)
                seen.add((level, answer.verdict))
    assert {level for level, verdict in seen if verdict is HOLDS} == set(definition.LEVELS)
    assert {level for level, verdict in seen if verdict is VIOLATED} >= set(LEVELS.values())


def sketch(text: str) -> list[Transaction]:
    """`a wx1 ry0; b rx1`: session, and operations of a key of one letter and a value."""
    told = []
    for at, part in enumerate(text.split(";")):
        session, *ops = part.split()
        done = [(op[0], op[1], int(op[2:])) for op in ops]
        told.append(Transaction(done, session, 10 * at, 10 * at + 5))
    return told


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "level", "anomaly"),
    [
        ("a rx7", "pl-2", "thin-air read"),
        ("a wx1 rx2", "pl-2", "internal"),
        ("a wx1 wx2; b rx1", "pl-2", "intermediate read"),
        ("a rx1 wx1", "pl-2", "future read"),
        ("a wx1 ry1; b wy1 rx1", "pl-2", "circular information flow"),
        ("a wx1 wy1; b rx1 ry0", "read-committed", "fractured read"),
        ("a wx1 wy1; b ry0 rx1", "read-atomic", "fractured read"),
        ("a wx1; b rx0 rx1", "read-atomic", "non-repeatable read"),
        ("a wx1; a rx0", "read-atomic", "own write missed"),
        ("a wx1; b rx1 wy1; c ry1 rx0", "cc", "causality violation"),
        ("a rx0 wx1; b rx0 wx2", "psi", "lost update"),
        ("a wx1; b wy1; c rx1 ry0; d ry1 rx0", "prefix", "long fork"),
        ("a ry0 wx1; b rx0 wy1", "serializable", "write skew"),
        ("a wx1; b rx0", "strong-snapshot-isolation", "stale read"),
        ("a rx1; b wx1", "strong-snapshot-isolation", "G1c-realtime"),
    ],
)
def test_anomalies_by_name(text: str, level: str, anomaly: str) -> None:
    """The level is the weakest that forbids it."""
    told = sketch(text)
    answers = judged(told)
    assert (answers[level].verdict, answers[level].anomaly) == (VIOLATED, anomaly)
    assert sorted(answers[level].rows) == list(range(len(told)))
    weaker = {"psi": "prefix", "prefix": "psi", "strong-snapshot-isolation": "serializable"}
    below = weaker.get(level, definition.LEVELS[definition.LEVELS.index(level) - 1])
    assert level == "pl-2" or answers[below].verdict is HOLDS


def test_a_failed_transaction_is_not_read_from() -> None:
    told = sketch("a wx1; b rx1")
    failed = [told[0]._replace(outcome="fail"), told[1]]
    answer = judged(failed)["read-committed"]
    assert (answer.anomaly, answer.rows) == ("aborted read", (1, 0))
    assert (
        answer.reason == "T1 (session b) read x = 1, which T0 (session a) wrote before it aborted"
    )


def test_reasons_say_who_did_what() -> None:
    answers = judged(sketch("a wx1; b rx1 wy1; c ry1 rx0"))
    assert answers["cc"].reason == (
        "T0 (session a) wrote x = 1; T1 (session b) read x = 1 and wrote y = 1; "
        "T2 (session c) read y = 1, x = 0: "
        "a write was seen without a write that causally precedes it"
    )


@pytest.mark.integration
def test_what_only_a_search_finds() -> None:
    """Either order of x's writers, with either order of y's, closes a ring of its own."""
    told = sketch(
        "a wx1 wa1; b wx2 wb1; c wy1 wc1; d wy2 wd1;"
        "e rx1 rc1 rd1; f rx2 rc1 rd1; g ry1 ra1 rb1; h ry2 ra1 rb1"
    )
    answers = judged(told)
    assert [answers[level].verdict for level in ("psi", "prefix")] == [HOLDS, VIOLATED]
    assert answers["prefix"].algorithm == "search"
    assert answers["prefix"].rows == tuple(range(8))
    check(told)


def rings(rng: random.Random) -> tuple[list[Transaction], bool]:
    """Pairs of writers of which some orders close rings; and whether one choice closes none.

    Writers 2v and 2v + 1 of a key are read by one reader each. If 2v + s comes first, its reader
    comes before the other writer; a link has a reader see a writer.
    """
    n = rng.randint(2, 7)
    links = set()
    for _ in range(rng.randint(n, 4 * n)):
        ring = [(v, rng.randrange(2)) for v in rng.sample(range(n), min(3, n))]
        for (v, s), (u, t) in zip(ring, ring[1:] + ring[:1], strict=True):
            links.add((2 * v + 1 - s, 2 * u + t))
    told = [Transaction([("w", i // 2, i % 2 + 1), ("w", f"a{i}", 1)], i) for i in range(2 * n)]
    for i in range(2 * n):
        seen = [("r", f"a{writer}", 1) for writer, reader in sorted(links) if reader == i]
        told.append(Transaction([("r", i // 2, i % 2 + 1), *seen], 2 * n + i))
    known = [(i, 2 * n + i) for i in range(2 * n)] + [(w, 2 * n + r) for w, r in links]
    for firsts in product((0, 1), repeat=n):
        before: dict[int, set[int]] = {i: set() for i in range(4 * n)}
        pairs = [(2 * v + s, 2 * v + 1 - s) for v, s in enumerate(firsts)]
        for a, b in [*known, *pairs, *((2 * n + a, b) for a, b in pairs)]:
            before[b].add(a)
        try:
            TopologicalSorter(before).prepare()
        except CycleError:
            continue
        return told, True
    return told, False


@pytest.mark.integration
def test_a_search_finds_what_trying_all_answers_finds() -> None:
    found = set()
    for seed in draw_seeds(60):
        told, possible = rings(random.Random(seed))
        answers = judged(told)
        for level in ("prefix", "serializable"):
            assert (answers[level].verdict is HOLDS) == possible, (seed, level)
            assert not possible or replays(level, told, answers[level]), (seed, level)
        found.add(possible)
    assert found == {True, False}


def test_what_is_lacking_is_said() -> None:
    told = [t._replace(begin=None, commit=None) for t in sketch("a ry0 wx1; b rz0 wy1; c wx2")]
    untimed = judged(told)["strict-serializable"]
    assert (untimed.verdict, "begin and commit" in untimed.reason) == (UNKNOWN, True)
    for few in ([], told[:1]):
        assert {answer.verdict for answer in judged(few).values()} == {HOLDS}
    history = transactions_of("transactions", sketch("a wx1; b wx2; c rx1; d rx2"), initial=0)
    for budget, more in ((Budget(steps=1), "--budget steps"), (Budget(bytes=60), "bytes")):
        for level in ("serializable", "strong-session-serializable"):
            answer = decide(history, [level], budget)[level]
            assert (answer.verdict, more in answer.reason) == (UNKNOWN, True), answer


def test_too_many_repeated_values() -> None:
    """Some way of reading them is found where it is likely; else it is not known."""
    told = sketch(";".join(f"{'ab'[i % 2]} wx1 wy{i}" for i in range(9)) + ";c rx1" * 9)
    assert judged(told)["serializable"].verdict is HOLDS
    skewed = judged([*told, *sketch("d rp0 wq1; e rq0 wp1")])
    assert [skewed[x].verdict for x in ("psi", "serializable")] == [HOLDS, VIOLATED]


@pytest.mark.integration
def test_time_tells_who_wrote_a_repeated_value() -> None:
    """One after the other, though they overlap: only the order in time explains so many reads."""
    for seed in range(5):
        rng, state, told = random.Random(seed), dict.fromkeys("xyz", 0), []
        for i in range(60):
            ops: list[tuple[str, str, int]] = []
            for key in rng.sample("xyz", 2):
                if rng.random() < 0.5:
                    state[key] = rng.randrange(3)
                    ops.append(("w", key, state[key]))
                else:
                    ops.append(("r", key, state[key]))
            told.append(Transaction(ops, i % 4, 10 * i, 10 * i + rng.randint(5, 35)))
        assert judged(told)["strict-serializable"].verdict is HOLDS, seed
        last = Transaction([("w", "x", 1)], 5, 900, 901), Transaction([("r", "x", 2)], 5, 902, 903)
        assert judged([*told, *last])["strict-serializable"].verdict is VIOLATED, seed


def test_names_and_the_order_of_sessions_change_nothing() -> None:
    for seed in draw_seeds(25):
        told = committed(random.Random(seed))
        other = [
            t._replace(ops=[(f, f"key {key}", value) for f, key, value in t.ops]) for t in told
        ]
        other.sort(key=lambda t: -t.session)  # stable: each session's order stands
        verdicts = [{x: a.verdict for x, a in judged(one).items()} for one in (told, other)]
        assert verdicts[0] == verdicts[1], seed
