"""An integer that is written and added to: how it is recognised, and what it allows."""

from __future__ import annotations

import json
import random

import pytest
from tests.support.jepsen_events import calls, edn, history

import spanproof
from spanproof import Verdict
from spanproof.formats.histories.functions import kind_of
from spanproof.history import Operation, history_of


def judge(text: str) -> Verdict:
    return spanproof.consistency(history(text), levels=["linearizable"])[0].verdict


@pytest.mark.parametrize(
    ("functions", "kind"),
    [
        ("write incr read", "integer"),
        ("set increment get", "integer"),
        ("write add read", "integer"),
        ("incr read", "integer"),
        ("add read", "counter"),
        ("incr decr", "semaphore"),
        ("write read", "register"),
        ("set get", "kv"),  # nothing is added, so it need not be a number
        ("write try_acquire read", "register"),  # the one with most, not with the rarest
    ],
)
def test_the_object_has_most_of_the_functions(functions, kind):
    assert kind_of(functions.split()) == kind


@pytest.mark.integration
@pytest.mark.parametrize(
    ("change", "seen", "verdict"),
    [
        ("incr nil", 6, Verdict.HOLDS),
        ("incr nil", 5, Verdict.VIOLATED),
        ("incr 3", 8, Verdict.HOLDS),
        ("decr nil", 4, Verdict.HOLDS),
        ("add -2", 3, Verdict.HOLDS),
        ("incr nil info", 5, Verdict.HOLDS),
        ("incr nil info", 6, Verdict.HOLDS),
        ("incr nil fail", 6, Verdict.VIOLATED),
        ("add nil", 6, Verdict.UNKNOWN),
        ("incr nil -> 9", 6, Verdict.UNKNOWN),  # a result that is not checked
        ("incr nil", '"6"', Verdict.UNKNOWN),
    ],
)
def test_a_read_sees_the_write_and_the_change(change, seen, verdict):
    assert judge(edn(calls("0 write 5", f"1 {change}", f"2 read nil -> {seen}"))) is verdict


@pytest.mark.parametrize(
    ("fields", "verdict"),
    [
        ({}, Verdict.VIOLATED),
        ({"value": 2}, Verdict.HOLDS),
        ({"arg": 2, "ret": 7}, Verdict.UNKNOWN),
    ],
)
def test_json_lines_give_the_amount(fields, verdict):
    operations = [{"f": "set", "value": 5}, {"f": "incr", **fields}, {"f": "get", "value": 7}]
    timed = (op | {"invoke": 2 * i, "return": 2 * i + 1} for i, op in enumerate(operations))
    assert judge("\n".join(map(json.dumps, timed))) is verdict


@pytest.mark.integration
@pytest.mark.parametrize(("twin", "change"), [("register", "write"), ("counter", "add")])
def test_with_one_kind_of_change_it_is_a_simpler_object(twin, change):
    dice, seen = random.Random(3), set()
    for _ in range(60):
        operations = []
        for i in range(6):
            value, times = dice.randint(0, 2), (i, i + dice.randint(0, 4))
            values = (change, value, None) if dice.random() < 0.6 else ("read", None, value)
            operations.append(Operation(*values, *times, i))
        ours, theirs = (
            spanproof.consistency(history_of(kind, operations), levels=["linearizable"])[0].verdict
            for kind in ("integer", twin)
        )
        assert ours is theirs, operations
        seen.add(ours)
    assert seen >= {Verdict.HOLDS, Verdict.VIOLATED}
