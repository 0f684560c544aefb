"""What every engine promises in scale/engine.py. The works are in a module that workers import."""

from __future__ import annotations

from functools import partial

import pytest
from tests.support import engine_works as works
from tests.support.spark import needs_spark

from spanproof.errors import TraceError
from spanproof.scale.engine import Stage
from spanproof.scale.local import Budget, LocalEngine, workers
from spanproof.scale.spark.engine import spark_engine

pytestmark = pytest.mark.integration

SPARK = pytest.param("spark", marks=[needs_spark, pytest.mark.extended])


@pytest.fixture(scope="module", params=["local", "local-forked", "local-spawned", SPARK])
def engine(request, tmp_path_factory):
    """One engine for all tests, which therefore use channels of their own."""
    if request.param == "spark":
        with spark_engine() as spark:
            yield spark
        return
    with pytest.MonkeyPatch.context() as patch:
        if request.param == "local-spawned":
            patch.setattr(workers, "can_fork", lambda: False)
        budget = Budget(10**9, 1 if request.param == "local" else 2, 10**8)
        with LocalEngine(budget, spill=str(tmp_path_factory.mktemp("spill"))) as local:
            yield local


def test_it_says_what_it_has(engine):
    assert engine.n_workers >= 1
    assert engine.task_bytes > 0


@pytest.mark.extended
def test_results_come_in_the_order_of_the_tasks(engine):
    assert list(engine.run(Stage("none", 0, works.tell_number))) == []
    assert list(engine.run(Stage("many", 7, works.tell_number))) == list(range(7))


@pytest.mark.extended
def test_what_the_work_holds_reaches_every_task(engine):
    work = partial(works.look_up, {number: f"value {number}" for number in range(1000)})
    assert list(engine.run(Stage("broadcast", 2, work))) == ["value 0", "value 1"]


def test_messages_come_by_sender_and_then_in_the_order_sent(engine):
    plan = works.plan_messages(["a", "b"], n_senders=3, n_receivers=4, n_messages=40)
    list(engine.run(Stage("send", 3, partial(works.send_planned, plan))))
    for channel in ("a", "b", "a"):  # reading does not use them up
        stage = Stage("receive", 5, partial(works.receive_all, channel), ("a", "b"))
        wanted = [works.expect(plan, channel, to) for to in range(5)]
        assert list(engine.run(stage)) == [(sum(map(len, each)), each) for each in wanted]


def test_a_channel_that_nobody_wrote_is_empty(engine):
    stage = Stage("receive", 2, partial(works.receive_all, "silent"), ("silent",))
    assert list(engine.run(stage)) == [(0, []), (0, [])]
    engine.discard("silent")


def test_a_stage_reads_one_channel_and_writes_another(engine):
    plan = works.plan_messages(["first"], n_senders=2, n_receivers=2, n_messages=6)
    list(engine.run(Stage("send", 2, partial(works.send_planned, plan))))
    list(engine.run(Stage("relay", 2, partial(works.relay, "first", "second"), ("first",))))
    engine.discard("first")
    ((_size, got),) = engine.run(
        Stage("receive", 1, partial(works.receive_all, "second"), ("second",))
    )
    assert got == works.expect(plan, "first", 0) + works.expect(plan, "first", 1)


def test_the_error_of_the_first_failing_task_is_raised_and_the_engine_goes_on(engine):
    with pytest.raises(TraceError) as raised:
        list(engine.run(Stage("fail", 5, partial(works.fail_from, 2))))
    assert raised.value.args == ("task 2 failed", "byte 2", "a hint", "a path")
    assert list(engine.run(Stage("again", 3, works.tell_number))) == [0, 1, 2]
