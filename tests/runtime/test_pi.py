"""The π-calculus as it runs: names that travel, copies on demand, and who may use what."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest
from opentelemetry import trace
from opentelemetry.trace import NoOpTracer
from tests.support.channel_worlds import Own, Sdk, recorded, settled

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.runtime.pi import PiCalculusContext
from spanproof.topics.messages.channel.judge import judge


async def propagation(tracer, *, leaks=False):
    """(νspan)(spawn⟨span⟩.span(result) | spawn(s).s⟨"done"⟩): a parent gives its child a name.

    The name's scope opens to the child with the message. The child goes on in the parent's
    trace, and answers on the name. A bystander may have the name as well, by a side door.
    """
    pi = PiCalculusContext(tracer)
    spawn, shelf = pi.new_channel("spawn"), []

    async def parent():
        span = pi.new_channel("span")
        shelf.append(span)
        with tracer.start_as_current_span("parent"):
            await pi.send(spawn, span)
        return await pi.receive(span)

    async def child():
        span, context = await spawn.receive_with_context()
        with tracer.start_as_current_span("child", context):
            await pi.send(span, "done")

    async def bystander():
        await settled()
        if leaks:
            listening = asyncio.create_task(pi.receive(shelf[0]))
            await settled()
            listening.cancel()

    told = await pi.parallel(parent(), child(), bystander())
    assert told == ["done", None, None]


@pytest.mark.integration
@pytest.mark.parametrize("world", [Own, Sdk])
@pytest.mark.parametrize("tasks", [True, False])
def test_context_goes_from_parent_to_child(world, tasks):
    table = recorded(propagation, world, tasks=tasks)
    judgement = judge(Recording(build(table)))
    assert judgement.counts == {}
    names = table.spans.column("name").to_pylist()
    ids, parents = (table.spans.column(c).to_pylist() for c in ("span_id", "parent_span_id"))
    traces = table.spans.column("trace_id").to_pylist()
    parent, child = names.index("parent"), names.index("child")
    sent = ids.index(parents[child])
    assert (names[sent], parents[sent]) == ("channel_send", ids[parent])
    assert traces[child] == traces[parent]
    carried = table.attribute("spans", "spanproof.message.channels")
    assert sum(value is not None for value in carried) == 2  # of the send and of the receive


def test_a_name_that_came_by_a_side_door_is_told():
    judgement = judge(Recording(build(recorded(partial(propagation, leaks=True)))))
    assert judgement.counts == {"channel.out_of_scope": 1}
    (finding,) = judgement.findings
    assert finding.evidence["channel"].startswith("span#")
    assert finding.evidence["made_by"].startswith("parent#")


def quiet():
    return PiCalculusContext(NoOpTracer())


def test_a_replicated_process_has_a_copy_for_each_message():
    async def program():
        pi = quiet()
        x, back, running = pi.new_channel(), pi.new_channel(), []

        async def answer(value):
            running.append(value)
            await pi.send(back, value * 2)

        replicated = asyncio.create_task(pi.replicate(x, answer))
        await settled()
        assert running == []
        for i in range(3):
            await pi.send(x, i)
        await settled()
        assert running == [0, 1, 2]  # none has been answered, and none holds up another
        assert sorted([await pi.receive(back) for _ in range(3)]) == [0, 2, 4]
        x.close()
        await replicated

    asyncio.run(program())


def test_names_are_matched_by_identity_and_several_values_are_a_tuple():
    async def program():
        pi = quiet()
        x, y = pi.new_channel("x"), pi.new_channel("x")
        assert pi.match(x, x)
        assert not pi.match(x, y)
        assert pi.match("a", "a")
        _none, received = await pi.parallel(pi.send(x, y, 1), pi.receive(x))
        assert pi.match(received[0], y)
        assert received[1] == 1

    asyncio.run(program())


def test_a_process_that_fails_ends_the_others():
    async def program():
        pi = quiet()

        async def fail():
            raise ValueError("no")

        with pytest.raises(ExceptionGroup) as told:
            await pi.parallel(pi.receive(pi.new_channel()), fail())
        assert isinstance(told.value.exceptions[0], ValueError)

    asyncio.run(program())


def test_without_a_tracer_the_global_one_is_used():
    async def program():
        pi = PiCalculusContext()
        x = pi.new_channel()
        assert await pi.parallel(pi.send(x, 1), pi.receive(x)) == [None, 1]
        assert trace.get_current_span() is trace.INVALID_SPAN

    asyncio.run(program())
