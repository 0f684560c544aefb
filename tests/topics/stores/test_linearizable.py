"""Linearizability: the definition, published verdicts, laws, witnesses that replay."""

from __future__ import annotations

import random

import pytest
from benchmarks.histories import generate
from tests.oracles.linearizable import in_time, linearizable, replays
from tests.support.linear_worlds import INITIAL, KINDS, operations
from tests.support.paths import OURS
from tests.support.properties import draw_seeds
from tests.support.shared import data_file, rows_in

import spanproof
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.history import Operation, history_of, operation
from spanproof.kernels.linear_search import HASTE
from spanproof.topics.stores.cores import minimal
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.levels import decide
from spanproof.topics.stores.linearizable import decision
from spanproof.topics.stores.linearizable.objects import built_in
from spanproof.topics.stores.linearizable.question import question
from spanproof.topics.stores.linearizable.search import Search

pytestmark = pytest.mark.kernels

DATA = OURS / "consistency"
WORD = {"yes": Verdict.HOLDS, "no": Verdict.VIOLATED}


def judged(history, budget=None):
    return decide(history, ["linearizable"], budget)["linearizable"]


def shown(history, answer):
    """The witness says so itself: an order that replays, or operations that violate alone."""
    told = [operation(history, row) for row in range(len(history))]
    if answer.verdict is Verdict.HOLDS:
        rows = answer.order.tolist()
        order = [told[row] for row in rows]
        assert len(set(rows)) == len(rows)
        assert in_time(order)
        assert replays(history.object, first(history), order)
    else:
        assert len(set(answer.rows)) == len(answer.rows) > 0
        assert judged(history.keep(list(answer.rows))).verdict is Verdict.VIOLATED


def first(history):
    return history.values[history.initial].item() if history.initial >= 0 else None


# -- published verdicts


def cases(corpus):
    rows = rows_in(data_file(f"consistency/{corpus}/verdicts.csv"))
    return [row for row in rows if row["question"] == "linearizable"]


@pytest.mark.integration
@pytest.mark.parametrize("kind", [kind for kind in KINDS if kind != "multi-register"])
def test_objects(kind):
    want = {row["id"]: WORD[row["verdict"]] for row in cases("objects") if row["object"] == kind}
    found = dict(read_histories(str(DATA / "objects" / f"{kind}.jsonl")))
    assert found.keys() == want.keys()
    for name, history in found.items():
        answer = judged(history)
        assert answer.verdict is want[name], name
        shown(history, answer)


@pytest.mark.extended
@pytest.mark.parametrize("corpus", ["formats", "workloads", "porcupine", "knossos", "violin"])
@pytest.mark.compiled
def test_corpora(corpus):
    for row in cases(corpus):
        if "doubtful" in row["basis"] or row["file"].startswith(("big/", "stale.otlp")):
            continue
        kind, _, told = row["object"].partition(" (initial ")
        kind = kind.partition(" ")[0]
        initial = {"nil)": None, "null)": None, "0)": 0}.get(told, ...)
        path = data_file(f"consistency/{corpus}/{row['file']}")
        [(_, history)] = read_histories(str(path), kind=kind, initial=initial)
        assert judged(history).verdict is WORD[row["verdict"]], row["file"]


# -- the definition


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_small_histories_are_judged_as_the_definition_does(kind):
    for seed in draw_seeds(150):
        made = operations(random.Random(f"{kind} {seed}"), kind, 1 + seed % 5)
        history = history_of(kind, made, initial=INITIAL[kind])
        holds = linearizable(kind, INITIAL[kind], made)
        answer = judged(history)
        assert (answer.verdict is Verdict.HOLDS) == holds, made
        if holds:
            order = [made[row] for row in answer.order]
            assert in_time(order), made
            assert replays(kind, INITIAL[kind], order), made
        else:
            assert not linearizable(kind, INITIAL[kind], [made[row] for row in answer.rows]), made


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_an_object_does_the_same_in_numbers_and_in_steps_split_and_whole(kind):
    for seed in draw_seeds(40):
        made = operations(random.Random(f"{seed} {kind}"), kind, 12, unknown=0.1, fault=0.05)
        history = history_of(kind, made, initial=INITIAL[kind])
        stepwise = question(history, spec=built_in(kind, INITIAL[kind]))[0]
        found = {
            Search(asked, Budget()).run().violated
            for asked in (question(history)[0], question(history, split=False)[0], stepwise)
        }
        assert len(found) == 1, made


# -- laws


@pytest.mark.integration
@pytest.mark.parametrize("kind", KINDS)
def test_rows_names_and_times_do_not_matter_nor_does_another_key(kind):
    r = random.Random(kind)
    for seed in draw_seeds(20):
        made = operations(random.Random(f"{kind}{seed}"), kind, 9)
        want = judged(history_of(kind, made, initial=INITIAL[kind])).verdict
        other = [
            op._replace(
                invoke=7 * op.invoke - 100,
                returned=None if op.returned is None else 7 * op.returned - 100,
                process=f"p{op.process}",
                key=None if kind == "kv" else "here",  # a map's key is in the argument
            )
            for op in r.sample(made, len(made))
        ]
        apart = operations(random.Random(seed), kind, 5, fault=0) if kind != "kv" else []
        elsewhere = [op._replace(key="there", process=f"q{op.process}") for op in apart]
        assert judged(history_of(kind, other + elsewhere, initial=INITIAL[kind])).verdict is want


def test_touching_intervals_overlap_and_the_next_moment_does_not():
    write, read = Operation("write", 1, None, 0, 5), Operation("read", None, 0, 5, 6)
    assert judged(history_of("register", [write, read])).verdict is Verdict.HOLDS
    late = read._replace(invoke=6)
    answer = judged(history_of("register", [write, late]))
    assert answer.rows == (1, 0)
    assert "write(1)" in answer.reason


@pytest.mark.compiled
def test_more_operations_are_open_than_a_word_has_bits():
    writes = [Operation("write", 1 + i % 2, None, i, 1000 + i, i) for i in range(100)]
    lost = [Operation("write", 3 + i % 2, None, i, None, i, "info") for i in range(100)]
    seen = [1, *[3, 4] * 10]
    reads = [Operation("read", None, v, 2000 + 2 * i, 2001 + 2 * i) for i, v in enumerate(seen)]
    back = Operation("read", None, 1, 3000, 3001)
    assert judged(history_of("register", writes + lost + reads)).verdict is Verdict.HOLDS
    answer = judged(history_of("register", writes + lost + reads + [back]))
    assert answer.verdict is Verdict.VIOLATED


@pytest.mark.extended
@pytest.mark.compiled
def test_hard_keys_wait_for_easy_ones_and_are_judged_in_the_end():
    hard = {}
    for key, seed in (("a", 108), ("b", 177), ("c", 252)):
        made = operations(random.Random(seed), "queue", 40, unknown=0.1, fault=0)
        hard[key] = [
            op._replace(
                key=key,
                invoke=op.invoke - 60,
                returned=None if op.returned is None else op.returned + 60,
            )
            for op in made
        ]
        alone = Search(question(history_of("queue", hard[key]))[0], Budget()).run()
        assert alone.steps > HASTE, "no longer a hard one"
    everything = [op for made in hard.values() for op in made]
    asked, rows = question(history_of("queue", everything))
    found = Search(asked, Budget()).run()
    assert not found.violated
    order = [everything[row] for row in rows[found.order]]
    for key in hard:
        assert replays("queue", None, [op for op in order if op.key == key])
    bad = Operation("deq", None, 99, 5000, 5001, key="b")
    assert judged(history_of("queue", [*everything, bad])).rows == (len(everything),)


def test_an_unknown_write_is_not_used_up_before_it_is_needed():
    lost = [Operation("write", v, None, v, None, v, "info") for v in (2, 3)]
    reads = [Operation("read", None, v, 50 - 10 * v, 55 - 10 * v) for v in (2, 3)]
    assert judged(history_of("register", lost + reads)).verdict is Verdict.HOLDS
    again = Operation("read", None, 3, 60, 61)
    assert judged(history_of("register", [*lost, *reads, again])).verdict is Verdict.VIOLATED


def test_what_only_a_missing_operation_explains_is_no_violation():
    read = Operation("read", None, 5, 0, 1)
    stale = [Operation("write", 1, None, 2, 3), Operation("read", None, 0, 4, 5)]
    assert judged(history_of("register", [read])).verdict is Verdict.VIOLATED
    assert judged(history_of("register", [read], complete=False)).verdict is Verdict.UNKNOWN
    answer = judged(history_of("register", [read, *stale], complete=False))
    assert answer.verdict is Verdict.VIOLATED
    assert answer.rows == (2, 1)
    swap = Operation("cas", [7, 8], True, 6, 7)
    seen = Operation("read", None, 8, 8, 9)
    answer = judged(history_of("cas-register", [swap, seen], complete=False))
    assert answer.verdict is Verdict.UNKNOWN
    counted = [Operation("read", None, 3, 0, 1)]
    assert judged(history_of("counter", counted, complete=False)).verdict is Verdict.UNKNOWN


def test_an_answer_that_nobody_knows_fits_whatever_happened():
    swap = Operation("cas", [0, 1], ..., 0, 1)
    for value, holds in ((0, True), (1, True), (2, False)):
        read = Operation("read", None, value, 2, 3)
        assert (judged(history_of("cas-register", [swap, read])).verdict is Verdict.HOLDS) == holds
    both = [swap, Operation("read", None, 0, 2, 3), Operation("read", None, 1, 4, 5)]
    assert judged(history_of("cas-register", both)).verdict is Verdict.VIOLATED


def test_who_says_one_or_zero_says_true_or_false():
    for f, arg, answers in (("cas", [0, 1], (0, False)), ("cas", [1, 2], (1, True))):
        for ret in answers:
            history = history_of("cas-register", [Operation(f, arg, ret, 0, 1, 0)])
            assert judged(history).verdict is Verdict.VIOLATED, (arg, ret)
    with pytest.raises(UsageError, match="answered 'maybe'"):
        history_of("semaphore", [Operation("try_acquire", None, "maybe", 0, 1, 0)])


def test_an_argument_that_nobody_knows_accuses_nobody():
    write, five = Operation("write", ..., None, 0, 1), Operation("read", None, 5, 2, 3)
    six = Operation("read", None, 6, 4, 5)
    assert judged(history_of("register", [write, five])).verdict is Verdict.HOLDS
    answer = judged(history_of("register", [write, five, six]))
    assert answer.verdict is Verdict.VIOLATED
    lost = write._replace(outcome="info", returned=None)
    assert judged(history_of("register", [lost, five])).verdict is Verdict.HOLDS
    for kind, put, take in (("queue", "enq", "deq"), ("deque", "push_back", "pop_front")):
        made = [Operation(put, ..., None, 0, 1), Operation(take, None, 5, 2, 3)]
        assert judged(history_of(kind, made)).verdict is Verdict.UNKNOWN
        elsewhere = Operation(take, None, 7, 2, 3, key="other")
        assert judged(history_of(kind, [*made, elsewhere])).rows == (2,)


def test_what_has_no_number_is_judged_in_steps():
    half = [Operation("add", 0.5, None, 0, 1), Operation("add", 2**70, None, 2, 3)]
    for total, holds in ((0.5 + 2**70, True), (1, False)):
        read = Operation("read", None, total, 4, 5)
        assert (judged(history_of("counter", [*half, read])).verdict is Verdict.HOLDS) == holds
    lists = [
        Operation("append", ["k", [1]], None, 0, 1),
        Operation("append", ["k", [2]], None, 2, 3),
    ]
    for told, holds in (([1, 2], True), ([2, 1], False)):
        read = Operation("get", "k", told, 4, 5)
        assert (judged(history_of("kv", [*lists, read])).verdict is Verdict.HOLDS) == holds


def test_texts_that_grow_alike_are_told_apart():
    """Answers share beginnings, appended texts overlap, and a put begins anew."""
    texts = ["aa", "aaa", "ab", "a", "b"]
    for seed in draw_seeds(150):
        r = random.Random(seed)
        held, made = None, []
        for i in range(12):
            f = r.choice(["append", "append", "get", "put", "delete"])
            more = r.choice(texts)
            times = 10 * i - r.choice([0, 12]), 10 * i + r.choice([0, 12])
            if f == "get":
                seen = held if r.random() < 0.9 else (held or "") + more
                made.append(Operation(f, "k", seen, *times))
                continue
            held = {"append": (held or "") + more, "put": more, "delete": None}[f]
            made.append(Operation(f, "k" if f == "delete" else ["k", more], None, *times))
        history = history_of("kv", made)
        stepwise = Search(question(history, spec=built_in("kv", None))[0], Budget()).run()
        answer = judged(history)
        assert (answer.verdict is Verdict.VIOLATED) == stepwise.violated, made
        shown(history, answer)


def test_nothing_is_linearizable():
    assert judged(history_of("register", [])).order.tolist() == []
    assert judged(history_of("queue", [])).order.tolist() == []


def test_registers_are_judged_together_only_where_an_operation_ties_them():
    apart = [Operation("txn", [["write", f"r{i}", i]], None, 0, 9) for i in range(40)]
    assert judged(history_of("multi-register", apart)).verdict is Verdict.HOLDS
    both = Operation("txn", [["read", "r1", 1], ["read", "r2", 0]], None, 10, 11)
    answer = judged(history_of("multi-register", [*apart, both]))
    assert answer.verdict is Verdict.VIOLATED
    assert answer.rows == (40, 2)


# -- budgets


def test_a_spent_budget_says_how_far_it_came():
    made = operations(random.Random(3), "deque", 60, unknown=0.3, fault=0)
    history = history_of("deque", made)
    answer = judged(history, Budget(steps=20))
    assert answer.verdict is Verdict.UNKNOWN
    assert "out of steps" in answer.reason
    assert 0 < len(answer.rows) < 60
    again = judged(history, Budget(steps=20))
    assert (again.rows, again.reason) == (answer.rows, answer.reason)


def test_memory_is_bounded():
    made = operations(random.Random(5), "queue", 300, unknown=0.2, fault=0.02)
    answer = judged(history_of("queue", made), Budget(bytes=100_000))
    assert answer.verdict is Verdict.UNKNOWN or answer.verdict is Verdict.VIOLATED


# -- specifications


def _bounded(state, f, arg):
    """A queue for two, whose `take` may come back with nothing whenever it likes."""
    if f == "give":
        return [(None, (*state, arg))] if len(state) < 2 else []
    return [(None, state)] + ([(state[0], state[1:])] if state else [])


BOUNDED = spanproof.Spec(init=(), step=_bounded)
BY_NAME = spanproof.Spec(
    init=0,
    step=lambda state, f, arg: [(None, arg[1])] if f == "put" else [(state, state)],
    key=lambda f, arg: arg[0] if f == "put" else arg,
)
FAULTY = spanproof.Spec(init=0, step=lambda state, _f, _arg: state)
LISTING = spanproof.Spec(init=(), step=lambda state, _f, arg: [(None, [*state, arg])])


def mine(name, *made):
    return judged(history_of(f"{__name__}:{name}", made))


def test_a_specification_may_do_one_thing_or_another():
    give = [Operation("give", i, None, 10 * i, 10 * i + 1) for i in (1, 2, 3)]
    take = [Operation("take", None, 1, 25, 26), Operation("take", None, None, 27, 28)]
    assert mine("BOUNDED", *give, *take).verdict is Verdict.HOLDS
    answer = mine("BOUNDED", *give)
    assert answer.verdict is Verdict.VIOLATED
    assert sorted(answer.rows) == [0, 1, 2]
    unknown = Operation("take", None, ..., 12, 40)
    assert mine("BOUNDED", *give, unknown).verdict is Verdict.HOLDS


def test_a_specification_with_keys_is_judged_key_by_key():
    puts = [Operation("put", [f"k{i}", i], None, 0, 5) for i in range(1, 50)]
    gets = [Operation("get", f"k{i}", i, 6, 7) for i in range(1, 50)]
    assert mine("BY_NAME", *puts, *gets).verdict is Verdict.HOLDS
    assert mine("BY_NAME", *puts, gets[7]._replace(ret=0)).rows == (49, 7)


def test_a_first_state_that_does_not_hash_is_told_at_once():
    with pytest.raises(UsageError, match="initial state: unhashable"):
        spanproof.Spec(init=[], step=_bounded)


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("nonsense", "not a known object"),
        ("no_such_module:x", "No module"),
        (f"{__name__}:nothing", "has no 'nothing'"),
        (f"{__name__}:mine", "is a function"),
        (f"{__name__}:FAULTY", "TypeError"),
        (f"{__name__}:LISTING", "unhashable type: 'list'"),
    ],
)
def test_what_is_no_specification_is_told(name, said):
    with pytest.raises(UsageError, match=said):
        judged(history_of(name, [Operation("read", None, 0, 0, 1)]))


# -- cores


def test_the_least_part_is_found():
    asked = []

    def violates(kept):
        asked.append(kept)
        return {17, 90, 91} <= set(kept)

    assert minimal(range(1000), violates) == ([17, 90, 91], True)
    assert len(asked) < 60
    assert minimal(range(1000), violates, 5).least is False


def test_who_added_what_was_found_too_early_is_shown_with_it():
    """Without its addition, a value would be found that was never there."""
    made = [Operation("enq", i, None, 10 * i, 10 * i + 1, "A") for i in range(4)]
    answer = judged(history_of("queue", [*made, Operation("deq", None, 1, 50, 51, "B")]))
    assert answer.rows == (4, 0, 1)
    assert answer.reason.endswith("enq(0) by process A and enq(1) by process A had returned")


def test_a_core_accuses_whatever_the_others_did():
    """A stale read among 400 operations: who overwrote the value, and where it came from."""
    made = [Operation("write", i % 5, None, 10 * i, 10 * i + 12, i % 3) for i in range(400)]
    made.append(Operation("read", None, 4, 3980, 3981, "late"))
    answer = judged(history_of("register", made))
    assert answer.verdict is Verdict.VIOLATED
    assert answer.rows[0] == 400
    assert len(answer.rows) <= 4
    assert "read() = 4 by process late" in answer.reason


# -- what long histories need


@pytest.mark.parametrize("kind", ["queue", "stack", "register"])
def test_the_orders_that_a_rule_finds_for_each_key_make_one(kind, monkeypatch):
    monkeypatch.setattr(decision, "_SHORT", 0)
    history = generate(kind, 90, clients=4, keys=3)
    answer = judged(history)
    assert answer.verdict is Verdict.HOLDS
    assert sorted(answer.order.tolist()) == list(range(90))
    order = [operation(history, row) for row in answer.order.tolist()]
    assert in_time(order)
    for key in {op.key for op in order}:
        assert replays(kind, first(history), [op for op in order if op.key == key])


def test_the_blame_goes_back_as_far_as_it_must():
    """The last thirty operations would be right, had the register held 1 before them."""
    told = [
        ("write", 1, None),
        ("write", 2, None),
        *[("cas", [7, 8], False)] * 30,
        ("read", None, 1),
    ]
    history = history_of(
        "cas-register", [Operation(*op, 2 * i, 2 * i + 1) for i, op in enumerate(told)]
    )
    answer = judged(history)
    assert (answer.verdict, sorted(answer.rows)) == (Verdict.VIOLATED, [0, 1, 32])
    shown(history, answer)


def test_of_many_to_blame_the_last_are_named():
    adds = [Operation("add", 1, None, 2 * i, 2 * i + 1) for i in range(7)]
    answer = judged(history_of("counter", [*adds, Operation("read", None, 6, 20, 21)], initial=0))
    assert (answer.verdict, len(answer.rows)) == (Verdict.VIOLATED, 8)
    assert "4 others, " in answer.reason
