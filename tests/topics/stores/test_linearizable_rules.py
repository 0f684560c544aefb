"""Polynomial rules say what the definition and their naive forms say, with a witness for both."""

from __future__ import annotations

import random

import numpy as np
import pytest
from benchmarks.histories import generate
from tests.oracles import rules as naive
from tests.oracles.linearizable import in_time, linearizable, replays
from tests.support.paths import OURS
from tests.support.properties import draw_seeds
from tests.support.rule_worlds import history as world
from tests.support.shared import data_file, rows_in, shared

from spanproof.formats.histories import read_histories
from spanproof.history import Operation, history_of, operation
from spanproof.topics.stores.linearizable.rules import RULES
from spanproof.vocabulary.consistency import OBJECTS

pytestmark = pytest.mark.kernels

DATA = OURS / "consistency"
KINDS = list(naive.RULES)


def ruled(history):
    """Whether it is linearizable, as the witness confirms; None if a key is left."""
    found = RULES[history.object](history)
    told = [operation(history, row) for row in range(len(history))]
    if found.core:
        assert found.reason
        core = [told[row] for row in found.core]
        if len(core) <= 6:
            assert not linearizable(history.object, first(history), core), core
        return False
    if found.left.any():
        return None
    rows = found.order.tolist()
    assert len(set(rows)) == len(rows)
    assert {row for row, op in enumerate(told) if op.outcome == "ok"} <= set(rows)
    for key in dict.fromkeys(op.key for op in told):
        order = [told[row] for row in rows if told[row].key == key]
        assert in_time(order)
        assert replays(history.object, first(history), order)
    return True


def first(history):
    return history.values[history.initial].item() if history.initial >= 0 else None


# -- published verdicts


def verdicts(corpus):
    rows = rows_in(data_file(f"consistency/{corpus}/verdicts.csv"))
    return [row for row in rows if row["question"] == "linearizable"]


@pytest.mark.integration
@pytest.mark.parametrize("kind", [*KINDS, "kv"])
def test_objects(kind):
    want = {row["id"]: row["verdict"] == "yes" for row in verdicts("objects")}
    found = {
        name: ruled(history)
        for name, history in read_histories(str(DATA / "objects" / f"{kind}.jsonl"))
    }
    decided = {name: holds for name, holds in found.items() if holds is not None}
    assert decided == {name: want[name] for name in decided}
    assert len(decided) > 5


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("folder", ["small", "simple", "stack", "stack-faulty"])
def test_queues_and_stacks_of_real_libraries(folder):
    for row in verdicts("violin"):
        if row["file"].startswith(folder + "/"):
            path = shared(f"consistency/violin/{row['file']}")
            [(_, history)] = read_histories(str(path))
            holds = ruled(history)
            assert holds is (row["verdict"] == "yes") or (holds is None and row["pending"] != "0")


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("name", ["generated", "ScalObject-msq.0.log", "ScalObject-msq.2.log"])
def test_ten_thousand_operations_of_a_queue(name):
    if name == "generated":
        history = generate("queue", 10_000, 8, seed=1)
    else:
        [(_, history)] = read_histories(str(shared(f"consistency/violin/big/{name}")))
    found = RULES["queue"](history)
    assert not found.left.any()
    order = [operation(history, row) for row in found.order]
    assert len(order) == len(history)
    assert replays("queue", None, order)
    begun = np.maximum.accumulate(history.invoke[found.order])
    assert (begun <= history.returned[found.order]).all()


# -- the definition, and the rules' naive forms


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_small_histories(kind):
    decided = 0
    for seed in (seeds := draw_seeds(250)):
        made = world(random.Random(f"{kind} {seed}"), kind, 1 + seed % 3, unknown=0.07)[:5]
        holds = ruled(history_of(kind, made))
        if holds is not None:
            decided += 1
            assert holds == linearizable(kind, OBJECTS[kind].initial, made), made
    assert decided > len(seeds) / 4


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_intervals_moved_among_many(kind):
    """Near a correct history, so that some are violated by few operations, and some are not."""
    verdicts = set()
    for seed in range(30):
        r = random.Random(f"{kind} {seed}")
        history = generate(kind, 12 if kind == "counter" else 40, r.choice([2, 4, 8]), seed=seed)
        made = [operation(history, row) for row in range(len(history))]
        made = [op for op in made if op.ret is not False or kind == "set"]  # failures say little
        for _ in range(r.randrange(1, 3)):
            at, by = r.randrange(len(made)), r.choice([-1, 1]) * r.randrange(1, 8000)
            made[at] = made[at]._replace(
                invoke=made[at].invoke + by, returned=made[at].returned + by
            )
        holds = ruled(history_of(kind, made))
        if holds is not None:
            assert holds == naive.linearizable(kind, made), made
            verdicts.add(holds)
    assert verdicts == {True, False}


# -- laws


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_keys_are_judged_apart(kind):
    """Side by side, two histories hold if both do; a key that is left leaves the other decided."""
    for seed in draw_seeds(60):
        parts = [world(random.Random(f"{kind} {seed} {k}"), kind, 2) for k in "ab"]
        alone = [ruled(history_of(kind, part)) for part in parts]
        both = [
            op._replace(key=key, process=f"{key}{op.process}")
            for key, part in zip("ab", parts, strict=True)
            for op in part
        ]
        random.Random(seed).shuffle(both)
        together = ruled(history_of(kind, both))
        assert together is (False if False in alone else None if None in alone else True)


def test_a_map_is_a_register_a_key_where_nothing_is_appended():
    one = [Operation("put", ["x", 1], None, 0, 1), Operation("get", "x", 1, 2, 3)]
    two = [Operation("put", ["y", 1], None, 4, 5), Operation("get", "y", None, 6, 7)]
    assert ruled(history_of("kv", one))
    assert ruled(history_of("kv", [*one, *two])) is False
    assert ruled(history_of("kv", [*one, Operation("append", ["y", "a"], None, 0, 1)])) is None


# -- what rules forget (each was a wrong answer once)


def test_intervals_that_touch_overlap():
    pair = [Operation("write", 1, None, 0, 5), Operation("read", None, 0, 5, 6)]
    assert ruled(history_of("register", pair))


def test_a_first_value_that_is_written_again_is_not_unique():
    again = [Operation("write", 0, None, 0, 1), Operation("read", None, 0, 2, 3)]
    assert ruled(history_of("register", again)) is None


def test_the_first_value_is_gone_for_good():
    stale = [Operation("write", 1, None, 0, 1), Operation("read", None, 0, 2, 3)]
    assert ruled(history_of("register", stale)) is False


def test_a_look_keeps_its_value_inside():
    looked = [
        Operation("enq", 1, None, 0, 1),
        Operation("deq", None, 1, 2, 9),
        Operation("peek", None, 1, 5, 6),
        Operation("deq", None, "empty", 3, 4),
    ]
    assert ruled(history_of("queue", looked)) is False
    assert ruled(history_of("queue", [*looked[:3], looked[3]._replace(returned=7)]))


def test_values_that_stay_count():
    stays = [
        Operation("push", 1, None, 0, 1),
        Operation("push", 2, None, 2, 3),
        Operation("pop", None, 1, 4, 5),
    ]
    assert ruled(history_of("stack", stays)) is False


def test_nothing_goes_before_it_can_come():
    early = [
        Operation("insert", 1, None, 0, 1),
        Operation("insert", 2, None, 3, 9),
        Operation("poll", None, 2, 0, 7),
        Operation("poll", None, 1, 8, 10),
    ]
    assert ruled(history_of("priority-queue", early)) is False
    assert ruled(history_of("priority-queue", [early[0]._replace(returned=4), *early[1:]]))


def test_two_accuse_who_reads_the_beginning_again():
    early = Operation("read", None, 0, 0, 1, "A")
    write, stale = Operation("write", 1, None, 2, 3, "A"), Operation("read", None, 0, 4, 5, "B")
    seen = Operation("read", None, 1, 6, 7, "A")
    assert RULES["register"](history_of("register", [early, write, stale, seen])).core == (2, 1)


def test_who_failed_saw_another_value():
    write, swap = Operation("write", 1, None, 0, 1), Operation("cas", [1, 2], False, 4, 5)
    assert ruled(history_of("cas-register", [write, swap])) is None
    seen = Operation("read", None, 1, 8, 9)
    assert ruled(history_of("cas-register", [write, swap, seen])) is False
    later = Operation("write", 3, None, 2, 9)
    assert ruled(history_of("cas-register", [write, swap, later]))


def test_a_removal_without_an_answer_may_have_taken_what_is_missing():
    lost = [
        Operation("enq", 1, None, 0, 1),
        Operation("enq", 2, None, 2, 3),
        Operation("deq", None, 2, 4, 5),
    ]
    assert ruled(history_of("queue", lost)) is False
    unknown = Operation("deq", None, None, 3, None, outcome="info")
    assert ruled(history_of("queue", [*lost, unknown]))
    late = Operation("deq", None, 1, 6, 7)
    assert ruled(history_of("queue", [*lost, unknown, late])) is False


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["queue", "stack", "priority-queue"])
def test_removals_without_an_answer_are_told_what_they_took(kind):
    for seed in range(4):
        assert ruled(generate(kind, 600, 8, 0, 0.02, "", seed)), seed


def test_an_unknown_operation_may_take_effect_after_it_has_ended():
    late = Operation("write", 1, None, 0, 1, outcome="info")
    reads = [Operation("read", None, value, 2 * i, 2 * i + 1) for i, value in enumerate([0, 0, 1])]
    assert ruled(history_of("register", [late, *reads]))


def test_a_long_chain_is_accused_by_few():
    swaps = [Operation("cas", [i, i + 1], True, 2 * i, 2 * i + 1) for i in range(500)]
    stale = Operation("read", None, 450, 2000, 2001)
    found = RULES["cas-register"](history_of("cas-register", [*swaps, stale]))
    assert found.core[:2] == (500, 450)
    assert len(found.core) < 30


@pytest.mark.parametrize("kind", KINDS)
def test_what_an_unseen_write_explains_is_left(kind):
    found = {
        "set": ("contains", 7, True), "queue": ("deq", None, 7), "stack": ("pop", None, 7),
        "priority-queue": ("poll", None, 7), "mutex": ("release", None, None),
    }  # fmt: skip
    seen = Operation(*found.get(kind, ("read", None, 7)), 0, 1, 1)
    assert ruled(history_of(kind, [seen], complete=False)) is None
    assert ruled(history_of(kind, [seen])) is (None if kind == "mutex" else False)
