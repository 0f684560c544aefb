"""No window of a correct history fails, and one that no missing operation can mend still does."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest
from tests.oracles.linearizable import Cell, linearizable
from tests.support import linear_worlds
from tests.support.runs import process, register
from tests.support.span_worlds import REGISTER, Span, reads, traced, write
from tests.support.version_worlds import world
from tests.support.windows import failures

import spanproof
from spanproof import Recording, Verdict
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.history import Operation, Transaction, history_of, transactions_of
from spanproof.history.operations import Assumed
from spanproof.history.recorded.mapping import Condition, Grouping, Part, source
from spanproof.topics.stores.judge import judge
from spanproof.topics.stores.levels import levels_of
from spanproof.vocabulary.consistency import OBJECTS
from spanproof.vocabulary.operations import UNIQUE
from spanproof.vocabulary.otlp import SpanKind

pytestmark = pytest.mark.integration

PAIRS = {"register": ("write", "read"), "queue": ("enq", "deq"), "stack": ("push", "pop")}


def violated(table, **options) -> set[str]:
    judged = spanproof.consistency(table, **options)
    return {x for one in judged for x, a in one.answers.items() if a.verdict is Verdict.VIOLATED}


def no_level_fails(history, seed: int) -> None:
    """Each level is promised in turn."""
    levels = list(levels_of(history.object))
    table = spans_of(history, level=levels[seed // 2 % len(levels)] if seed % 2 else levels[0])
    assert failures(table, seed, n=2, only="consistency") == []


def seeds(n: int, many: int):
    return pytest.mark.parametrize("n", [n, pytest.param(many, marks=pytest.mark.extended)])


@pytest.mark.extended
@seeds(1, 80)
@pytest.mark.parametrize("kind", linear_worlds.KINDS)
@pytest.mark.parametrize("unique", [True, False])
def test_no_window_of_correct_operations_fails(kind, unique, n):
    for seed in range(n):
        operations = linear_worlds.correct(random.Random(seed), kind, unique=unique)
        no_level_fails(replace(history_of(kind, operations), unique=unique), seed)


@pytest.mark.parametrize(
    ("kind", "calls"),
    [
        ("register", [("write", 1, None), ("write", 2, None), ("read", None, 1)]),
        ("queue", [("enq", 1, None), ("deq", None, 1), ("deq", None, 1)]),
        ("stack", [("push", 1, None), ("pop", None, 1), ("pop", None, 1)]),
    ],
)
def test_a_slow_call_that_ends_after_the_window_may_repeat_a_value(kind, calls):
    seen = [Operation(*call, 2 * i + 1, 2 * i + 2, 0) for i, call in enumerate(calls)]
    assert not violated(spans_of(history_of(kind, [*seen, Operation(*calls[0], 0, 9, 1)])))
    window = history_of(kind, seen)
    assert not violated(spans_of(window), missing="after")
    assert violated(spans_of(replace(window, unique=True)), missing="after")


def test_a_transaction_outside_the_window_may_repeat_a_value():
    steps = ("w", "x", 1), ("w", "x", 2), ("r", "x", 1)
    done = [Transaction([step], "a", 2 * i + 1, 2 * i + 2) for i, step in enumerate(steps)]
    window = transactions_of("transactions", done)
    assert not violated(spans_of(window), missing="after")
    assert violated(spans_of(replace(window, unique=True)), missing="after")


@seeds(2, 150)
@pytest.mark.parametrize("kind", ["transactions", "rw-register", "list-append"])
def test_no_window_of_transactions_fails_a_level_that_held(kind, n):
    for seed in range(n):
        history = transactions_of(kind, world(kind, seed, transactions=7), initial=None)
        no_level_fails(replace(history, unique=True), seed)


def drawn(chance: random.Random, kind: str) -> list[Operation]:
    """Unique values, and answers that are right, or name any value that was put before."""
    (put, take), cell, made = PAIRS[kind], Cell(kind, OBJECTS[kind].initial), []
    for i in range(1, 6):
        times = 10 * i - chance.choice([0, 0, 12]), 10 * i + 1
        if i == 1 or chance.random() < 0.4:
            made.append(Operation(put, i, cell.do(put, i), *times, i))
            continue
        others = [op.arg for op in made if op.f == put]
        made.append(Operation(take, None, chance.choice([cell.do(take, None), *others]), *times, i))
    return made


def can_be_completed(kind: str, operations: list[Operation]) -> bool:
    """The twin: each element that stayed may have been removed, at any time, by a missing span."""
    put, take = PAIRS[kind]
    stayed = {op.arg for op in operations if op.f == put} - {op.ret for op in operations}
    more = [Operation(take, None, value, -99, 99, -value) for value in stayed if kind != "register"]
    return linearizable(kind, OBJECTS[kind].initial, [*operations, *more])


@seeds(12, 600)
@pytest.mark.parametrize("kind", PAIRS)
def test_a_window_fails_exactly_if_no_missing_operations_mend_it(kind, n):
    outcomes = set()
    for seed in range(n):
        operations = drawn(random.Random(seed), kind)
        table = spans_of(replace(history_of(kind, operations), unique=True))
        fails = bool(violated(table, levels=["linearizable"], missing="both"))
        assert fails is not can_be_completed(kind, operations), operations
        outcomes.add(fails)
    assert outcomes == {True, False}


@pytest.mark.parametrize(
    ("steps", "verdict"),
    [
        ("w1 w2 r1", Verdict.VIOLATED),
        ("w1 w2 w2 r1", Verdict.VIOLATED),
        ("w1 r0", Verdict.VIOLATED),
        ("w1 r7", Verdict.UNKNOWN),
        ("r1 w1", Verdict.UNKNOWN),  # it may have held 1 before
        ("w1 w2 w1 r2", Verdict.UNKNOWN),  # values come back
        ("w1 w0 r1", Verdict.UNKNOWN),
    ],
)
def test_values_that_are_declared_unique_must_also_look_so(steps, verdict):
    spans = process(0, [(name, told | {UNIQUE: True}) for name, told in register(*steps.split())])
    assert spanproof.check(spans, only="consistency").verdict is Verdict.VIOLATED
    (result,) = spanproof.check(spans, only="consistency", missing="both").checks
    assert result.verdict is verdict
    assert "missing operation" in result.reason + "".join(result.assumed)


def test_an_element_may_have_left_the_queue_outside_the_window():
    calls = [("enq", 1, None), ("enq", 2, None), ("deq", None, 2)]
    history = history_of("queue", [Operation(*c, 2 * i, 2 * i + 1, 0) for i, c in enumerate(calls)])
    for found in (history, spans_of(history)):
        assert violated(found)
        assert not violated(found, complete=False)
        assert not violated(found, missing="after")
    (recorded,) = Recording(spans_of(history), missing="after").histories
    assert (recorded.history.complete, Assumed.NO_GAPS in recorded.history.assumed) == (False,) * 2


MARKS = {
    key: (Condition(Part("span", "name"), (name,)),)
    for key, name in (("begin", "BEGIN"), ("commit", "COMMIT"), ("abort", "ROLLBACK"))
}


def sql(last: int) -> list[Span]:
    """Requests that write twice and commit, write and roll back, and read `last`."""
    spans: list[Span] = []
    for trace, (steps, end) in enumerate(
        [((1, 2), "COMMIT"), ((3, 4), "ROLLBACK"), ((5, 6), "COMMIT"), ((-last,), "COMMIT")], 1
    ):
        at, more = 100 * trace, {"parent": len(spans) + 1, "trace": trace}
        spans += [Span(at, at + 90, {}, kind=SpanKind.SERVER, trace=trace)]
        spans += [Span(at + 1, at + 2, {"tx": trace}, name="BEGIN", **more)]
        for i, value in enumerate(steps, 1):
            step = write if value > 0 else reads
            spans += [step(at + 10 * i, at + 10 * i + 5, abs(value), also={"tx": trace}, **more)]
        spans += [Span(at + 50, at + 55, {"tx": trace}, name=end, **more)]
    spans += [reads(at, at + 1, 2, trace=at) for at in (195, 270)]
    return spans


@pytest.mark.parametrize("rule", [Grouping(**MARKS), Grouping(id=source("attr:tx"), **MARKS)])
def test_a_transaction_that_an_edge_cuts_is_left_out(rule):
    mapping = replace(REGISTER, object="transactions", transaction=rule, unique=True)

    def verdict(table, low, high, missing):
        end = table.numbers("spans", "end_time_unix_nano") % 1000
        recording = Recording(table.keep((end >= low) & (end < high)), missing=missing)
        recording.mappings = [replace(mapping, level="strict-serializable")]
        return judge(recording)

    good, stale = traced(sql(6)), traced(sql(2))
    for low, high, missing in (205, 999, "before"), (0, 280, "after"), (105, 280, "both"):
        assert verdict(good, low, high, missing).counts == {}
    assert verdict(good, 0, 280, None).counts or rule.id
    assert "partly outside the window" in verdict(good, 205, 999, "before").lacking
    assert verdict(stale, 0, 495, "both").counts == {"consistency.isolation": 1}
