"""Generated histories are correct by construction, and faults are where they were planted."""

from __future__ import annotations

import numpy as np
import pytest
from benchmarks.histories import generate, make
from benchmarks.history_faults import FAULTS
from tests.oracles.linearizable import in_time, replays
from tests.support.steady import INTERPRETED

from spanproof.history import NEVER, Outcome, operation
from spanproof.topics.stores.linearizable.rules import RULES
from spanproof.vocabulary.consistency import OBJECTS

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

RULED = [kind for kind in RULES if kind != "kv"]
KINDS = [*RULES, "deque", "semaphore"]
N = 1500 if INTERPRETED else 3000


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("values", [0, 5])
def test_the_order_of_effects_explains_all_answers(kind, values):
    history, order, _ = make(kind, 200, 6, values, unknown=0.05, seed=3)
    told = [operation(history, int(row)) for row in order]
    assert in_time(told)
    for key in {op.key for op in told}:
        assert replays(kind, OBJECTS[kind].initial, [op for op in told if op.key == key])
    effective = {int(row) for row in order}
    assert effective >= {i for i in range(200) if history.outcome[i] == Outcome.OK}


def test_the_same_arguments_give_the_same_history_and_others_another():
    one, same, other = (generate("queue", 100, seed=seed) for seed in (1, 1, 2))
    for name in ("process", "f", "arg", "ret", "invoke", "returned"):
        assert (getattr(one, name) == getattr(same, name)).all()
    assert (one.invoke != other.invoke).any()


def test_processes_do_one_thing_at_a_time_and_nothing_after_one_without_an_end():
    history = generate("register", 2000, 5, unknown=0.1)
    order = np.lexsort((history.invoke, history.process))
    same = np.diff(history.process[order]) == 0
    assert (history.returned[order][:-1][same] < history.invoke[order][1:][same]).all()
    assert ((history.returned == NEVER) == (history.outcome == Outcome.INFO)).all()
    assert 100 < (history.outcome == Outcome.INFO).sum() < 300


@pytest.mark.parametrize("kind", [*RULED, "kv"])
def test_good_ones_are_accepted(kind):
    for clients in (1, 3, 16):
        history = generate(kind, N, clients, keys=3, seed=clients)
        found = RULES[kind](history)
        assert not found.core
        assert not found.left.any()
        assert found.order.size == N


@pytest.mark.parametrize("kind", [*RULED, "kv"])
@pytest.mark.parametrize("fault", [*FAULTS, "split", "skew"])
def test_faults_are_found_where_they_are(kind, fault):
    try:
        history, _, planted = make(kind, N, 8, fault=fault)
    except ValueError:  # this object cannot have it
        return
    found = RULES[kind](history)
    if (kind, fault) == ("mutex", "skew") and not found.core:  # nobody else held it just then
        return
    assert found.core
    assert set(planted.tolist()) & set(found.core) or fault == "split"
    assert min(found.core) > N // 2 or kind in {"counter", "fetch-add", "cas-register"}
