"""Each way in which channels go wrong: a program that does, its twin that does not.

What a correct channel never does is planted in its queue, as a faulty broker would do it.
"""

from __future__ import annotations

import asyncio
import random
from contextlib import suppress
from functools import partial
from itertools import pairwise
from types import SimpleNamespace

import networkx as nx
import numpy as np
import pyarrow as pa
import pytest
from tests.support.channel_worlds import Own, Sdk, recorded, settled
from tests.support.properties import draw_seeds

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.runtime.channels import Channel, ClosedError, Topic, in_order, request, select
from spanproof.table import Table
from spanproof.topics.messages.channel.judge import judge
from spanproof.topics.messages.channel.waits import End, Waits
from spanproof.topics.registry import CODES
from spanproof.vocabulary import concurrency as vocabulary


def judged(table: Table, limit=None):
    return judge(Recording(build(table)), limit=limit)


async def relay(tracer, *, fault=None, n=5, kind=Channel):
    """One task sends, one receives; `fault` gets the queue once it holds everything."""
    channel = kind(None, name="jobs", tracer=tracer)
    outlet = channel.subscribe() if kind is Topic else channel

    async def work():
        return [value async for value in outlet]

    for i in range(n):
        await channel.send(i)
    if fault:
        fault(outlet._outlet.messages)
    channel.close()
    await asyncio.create_task(work(), name="worker")


def doubled(messages):
    messages.insert(1, messages[1])


def dropped(messages):
    del messages[1]


def swapped(messages):
    messages[1], messages[2] = messages[2], messages[1]


async def closed_with_something_in_it(tracer, *, drained=False):
    channel = Channel(3, name="jobs", tracer=tracer)
    await channel.send("a")
    await channel.send("b")
    channel.close()
    if drained:
        assert [value async for value in channel] == ["a", "b"]


async def worker_that_ends_early(tracer, *, n_jobs=2):
    channel = Channel(None, name="jobs", tracer=tracer)
    for i in range(n_jobs):
        await channel.send(i)
    await asyncio.create_task(channel.receive(), name="worker")


async def late_sender(tracer, *, late=True):
    channel = Channel(1, name="jobs", tracer=tracer)
    if late:
        channel.close()
        with pytest.raises(ClosedError):
            await channel.send(1)
    else:
        await channel.send(1)
        channel.close()
        await channel.receive()


async def circle(tracer, *, copies=2, n_tasks=3):
    """Each task passes every message on, twice: then there is soon no room left in the circle."""
    channels = [Channel(1, name=f"c{i}", tracer=tracer) for i in range(n_tasks)]

    async def pass_on(inbox, outbox):
        for _ in range(12):
            value = await inbox.receive()
            for _ in range(copies):
                await outbox.send(value)

    for i, way in enumerate([*pairwise(channels), (channels[-1], channels[0])]):
        asyncio.create_task(pass_on(*way), name=f"task{i}")  # noqa: RUF006 - the world keeps it
    await channels[0].send("go")
    await settled()
    if copies == 2:
        asyncio.create_task(channels[0].send("more"), name="behind")  # noqa: RUF006
        await settled()
    else:
        assert await channels[0].receive() == "go"


async def receiver_left_alone(tracer, *, closes=False):
    channel = Channel(name="news", tracer=tracer)

    async def tell():
        await channel.send("once")
        if closes:
            channel.close()

    async def listen():
        async for _ in channel:
            pass

    asyncio.create_task(listen(), name="listener")  # noqa: RUF006
    await asyncio.create_task(tell(), name="teller")
    await settled()


async def sender_left_alone(tracer, *, n=2):
    channel = Channel(name="work", tracer=tracer)

    async def produce():
        for i in range(n):
            await channel.send(i)

    asyncio.create_task(produce(), name="producer")  # noqa: RUF006
    await asyncio.create_task(channel.receive(), name="consumer")
    await settled()


async def slow_consumer(tracer, *, every=4, n=400):
    channel = Channel(None, name="events", tracer=tracer)
    for i in range(n):
        await channel.send(i)
        if i % every == 0:
            await channel.receive()


async def greedy_select(tracer, *, choose=None, n=120):
    busy, calm = (Channel(None, name=name, tracer=tracer) for name in ("busy", "calm"))
    for i in range(n):
        await busy.send(i)
        await calm.send(i)
    for _ in range(n):
        how = {"choose": choose} if choose else {}
        await select(busy.receiving(), calm.receiving(), **how)


def by_turns():
    """A fair choice without chance."""
    turn = 0

    def choose(ready):
        nonlocal turn
        turn += 1
        return ready[turn % len(ready)]

    return choose


PLANTED = {
    "duplicate": ("channel.duplicate", partial(relay, fault=doubled), relay),
    "duplicate, broadcast": (
        "channel.duplicate",
        partial(relay, fault=doubled, kind=Topic),
        partial(relay, kind=Topic),
    ),
    "reordered": ("channel.reordered", partial(relay, fault=swapped), relay),
    "lost on the way": ("channel.lost", partial(relay, fault=dropped), relay),
    "lost in a closed channel": (
        "channel.lost",
        closed_with_something_in_it,
        partial(closed_with_something_in_it, drained=True),
    ),
    "lost with its receiver": (
        "channel.lost",
        worker_that_ends_early,
        partial(worker_that_ends_early, n_jobs=1),
    ),
    "use after close": ("channel.use_after_close", late_sender, partial(late_sender, late=False)),
    "stalled": ("channel.stalled", circle, partial(circle, copies=1)),
    "starved receiver": (
        "channel.starved_receiver",
        receiver_left_alone,
        partial(receiver_left_alone, closes=True),
    ),
    "abandoned sender": (
        "channel.abandoned_sender",
        sender_left_alone,
        partial(sender_left_alone, n=1),
    ),
    "growth": ("channel.growth", slow_consumer, partial(slow_consumer, every=1)),
    "starved branch": (
        "channel.starved_branch",
        partial(greedy_select, choose=in_order),
        partial(greedy_select, choose=by_turns()),
    ),
}


@pytest.mark.extended
@pytest.mark.parametrize("world", [Own, Sdk])
@pytest.mark.parametrize(("code", "planted", "clean"), PLANTED.values(), ids=PLANTED)
def test_a_planted_fault_is_found_and_its_twin_is_clean(code, planted, clean, world):
    judgement = judged(recorded(planted, world))
    assert set(judgement.counts) == {code}, [f.message for f in judgement.findings]
    assert len(judgement.findings) == judgement.counts[code]
    for finding in judgement.findings:
        assert finding.severity is CODES[code].severity
        assert finding.rows
    after = judged(recorded(clean, world))
    assert after.counts == {}, [f.message for f in after.findings]
    assert after.lacking == ""


def test_every_code_is_planted():
    planted = {code for code, _planted, _clean in PLANTED.values()}
    planted.add("channel.out_of_scope")  # in test_pi
    assert planted == {code for code in CODES if code.startswith("channel.")}


# -- what is said, and when nothing can be


def the(judgement, code):
    (finding,) = (finding for finding in judgement.findings if finding.code == code)
    return finding


def names(evidence):
    """Without the numbers that make names unique."""
    if isinstance(evidence, dict):
        return {key: names(value) for key, value in evidence.items()}
    if isinstance(evidence, list):
        return [names(value) for value in evidence]
    return evidence.partition("#")[0] if isinstance(evidence, str) else evidence


def test_a_stall_names_who_waits_where_and_who_is_behind():
    finding = the(judged(recorded(circle)), "channel.stalled")
    evidence = names(finding.evidence)
    assert sorted(evidence["members"]) == ["task0", "task1", "task2"]
    assert evidence["victims"] == ["behind"]
    ends = {wait["task"]: wait["at"] for wait in evidence["waits"]}
    assert ends == {"task0": ["send:c1"], "task1": ["send:c2"], "task2": ["send:c0"]}
    assert len(finding.rows) == 3


def test_what_may_still_be_received_is_in_flight():
    async def program(tracer):
        channel = Channel(None, tracer=tracer)
        for i in range(3):
            await channel.send(i)
        await channel.receive()

    judgement = judged(recorded(program))
    assert (judgement.counts, judgement.figures["channel.in_flight"]) == ({}, 2)


def test_while_a_program_goes_on_it_may_start_another_receiver():
    async def program(tracer):
        jobs = Channel(None, tracer=tracer)

        async def start_one_for_each():
            for _ in range(2):
                await asyncio.create_task(jobs.receive())
                await asyncio.Event().wait()  # for its turn

        for i in range(2):
            await jobs.send(i)
        asyncio.create_task(start_one_for_each())  # noqa: RUF006 - the world keeps it
        await settled()

    judgement = judged(recorded(program))
    assert (judgement.counts, judgement.figures["channel.in_flight"]) == ({}, 1)


@pytest.mark.parametrize("missing", [1, -1])
def test_a_recording_with_gaps_proves_no_loss(missing):
    async def program(tracer):
        channel = Channel(None, tracer=tracer)
        for i in range(3):
            await channel.send(i)

        async def work():
            return [await channel.receive() for _ in range(3)]

        await asyncio.create_task(work())

    table = recorded(program)
    received = np.flatnonzero(np.array(table.spans.column("name").to_pylist()) == "channel_recv")
    mask = np.ones(len(table), np.bool_)
    mask[received[missing]] = False
    judgement = judged(table.keep(mask))
    assert judgement.counts == {}
    assert "missing" in judgement.lacking


def test_sends_that_wait_for_an_unseen_receiver_leave_the_question_open():
    async def both_send_first(tracer):
        a, b = Channel(tracer=tracer), Channel(tracer=tracer)

        async def talk(mine, other):
            await mine.send("hello")
            await other.receive()

        tasks = [asyncio.create_task(talk(*way)) for way in ((a, b), (b, a))]
        await settled()
        return tasks

    judgement = judged(recorded(both_send_first))
    assert judgement.counts == {}
    assert judgement.lacking.startswith("2 sends waited on a channel with no recorded")


def test_without_spans_of_tasks_nobody_is_known_to_have_ended():
    for program in (receiver_left_alone, sender_left_alone, worker_that_ends_early):
        assert judged(recorded(program, tasks=False)).counts == {}


def test_a_limit_bounds_the_findings_and_not_the_counts():
    table = recorded(partial(relay, fault=lambda messages: messages.extend(list(messages))))
    judgement = judged(table, limit=2)
    assert (judgement.counts["channel.duplicate"], len(judgement.findings)) == (5, 2 + 1)
    assert judgement.counts["channel.reordered"] == 1


def test_channels_of_two_processes_are_two():
    table = recorded(relay)
    pids = table.resource_attributes.column("int").to_pylist()
    others = pa.array([pid and pid + 1 for pid in pids], pa.int64())
    assert any(pids)
    elsewhere = table.with_columns("resource_attributes", {"int": others})
    assert judged(Table.concat([table, table])).counts == {"channel.duplicate": 5}
    assert judged(Table.concat([table, elsewhere])).counts == {}


@pytest.mark.parametrize("written", [int, str])
@pytest.mark.parametrize("capacity", [None, 1000])
def test_other_writers_may_tell_numbers_as_texts_and_the_capacity_as_size(written, capacity):
    world = Own()
    for i in range(200):
        fields = {
            vocabulary.CHANNEL_ID: "jobs",
            vocabulary.CHANNEL_DEPTH: written(i),
            vocabulary.MESSAGE_SEQ: written(i + 1),
        }
        if capacity:
            fields[vocabulary.CHANNEL_SIZE] = written(capacity)
        span = world.tracer.start_span("channel_send", attributes=fields, start_time=10**18 + i)
        span.end(10**18 + i)
    assert judged(world.table()).counts == ({} if capacity else {"channel.growth": 1})


@pytest.mark.parametrize("chosen", [None, "0"])
def test_a_branch_starves_only_where_it_is_known_what_was_chosen(chosen):
    async def program(tracer):
        await Channel(1, tracer=tracer).send(1)
        fields = {vocabulary.CHANNEL_OFFERED: ["recv:a"], vocabulary.CHANNEL_READY: [0]}
        if chosen:
            fields[vocabulary.CHANNEL_CHOSEN] = chosen
        for _ in range(200):
            tracer.start_span("channel_select", attributes=fields).end()

    assert judged(recorded(program)).counts == {}


def test_nothing_is_asked_where_there_are_no_channels():
    judgement = judged(Table.empty())
    assert (judgement.counts, judgement.lacking) == ({}, "there are no channel spans")


# -- who waits for ever: against the definition


def stuck(ends, partners, ended):
    """The greatest set of waiting tasks in which nobody has a partner outside who may go on."""
    left = set(ends)
    while free := {
        task
        for task in left
        if any(not partners[e] or partners[e] - left - ended for e in ends[task])
    }:
        left -= free
    return left


@pytest.mark.parametrize("seed", draw_seeds(300))
def test_who_waits_for_ever_is_as_defined(seed):
    chance = random.Random(seed)
    n = chance.randint(1, 8)
    every = [End(channel, sends) for channel in range(n) for sends in (True, False)]
    waits = Waits.__new__(Waits)
    waits.ends = {t: set(chance.choices(every, k=chance.choice([1, 1, 2]))) for t in range(n)}
    waits.partners = {
        end: set(chance.choices(range(n + 2), k=chance.choice([0, 1, 1, 1, 2, 3])))
        for ends in waits.ends.values()
        for end in ends
    }
    waits.ended = {n} if chance.random() < 0.8 else {n, n + 1}
    waits.at = {t: t for t in range(n)}
    waits.traffic = SimpleNamespace(start=np.zeros(n, np.int64))
    assert waits.stuck == stuck(waits.ends, waits.partners, waits.ended)
    graph = nx.DiGraph((t, u) for t in waits.stuck for u in waits.wanted(t) & waits.stuck)
    knots = [c for c in nx.strongly_connected_components(graph) if graph.subgraph(c).edges]
    assert sorted(map(sorted, waits.groups)) == sorted(map(sorted, knots))
    for knot in knots:
        behind = {t for t in graph if any(nx.has_path(graph, t, m) for m in knot)} - knot
        assert waits.behind(knot) == sorted(behind)


# -- programs without a fault, and traces without sense


async def factory(tracer, seed):
    """Stages of workers with channels between them, all closed in time; some ask for help.

    Askers that lose patience are cancelled, which is nobody's fault.
    """
    chance = random.Random(seed)
    ways = [
        Channel(chance.choice([0, 1, 3, None]), name=f"stage{i}", tracer=tracer)
        for i in range(chance.randint(2, 4))
    ]
    help_ = Channel(chance.choice([0, 2]), name="help", tracer=tracer)
    done = []

    async def work(inbox, outbox):
        async for value in inbox:
            if chance.random() < 0.2:
                with suppress(TimeoutError):
                    async with asyncio.timeout(chance.choice([0, None])):
                        assert await request(help_, value) == value
            await outbox.send(value)

    async def stage(inbox, outbox):
        async with asyncio.TaskGroup() as group:
            for _ in range(chance.randint(1, 3)):
                group.create_task(work(inbox, outbox))
        outbox.close()

    async def assist():
        async for question in help_:
            question.reply(question.value)

    async def collect():
        async for value in ways[-1]:
            done.append(value)  # noqa: PERF401 - others look at it meanwhile

    async with asyncio.TaskGroup() as group:
        group.create_task(assist())
        async with asyncio.TaskGroup() as line:
            for way in pairwise(ways):
                line.create_task(stage(*way))
            line.create_task(collect())
            for i in range(20):
                await ways[0].send(i)
            ways[0].close()
        help_.close()
    assert sorted(done) == list(range(20))


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(40))
def test_a_program_without_a_fault_is_not_accused(seed):
    judgement = judged(recorded(partial(factory, seed=seed)))
    assert judgement.counts == {}, [f.message for f in judgement.findings]
    assert judgement.lacking == ""


SENSELESS = [
    None, "", "x", "send:a", -1, 0, 1, 2**63 - 1, 1.5, float("nan"), True, b"\0", [], [0, "x"],
    ["recv:a", "send:b"], [[1], {"a": 1}], {"a": [1]}, "ok", "closed", "broadcast",
]  # fmt: skip
KEYS = [
    value
    for key, value in vars(vocabulary).items()
    if key.startswith(("CHANNEL_", "MESSAGE_", "TASK_"))
] + [vocabulary.PROC, vocabulary.SEQ]
NAMES = ["channel_send", "channel_recv", "channel_select", "task_run", "task_join"]


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(150))
def test_whatever_a_trace_says_it_is_judged(seed):
    chance, world = random.Random(seed), Own()
    for i in range(40):
        attributes = {key: chance.choice(SENSELESS) for key in chance.sample(KEYS, 14)}
        attributes[vocabulary.CHANNEL_ID] = chance.choice("ab")
        attributes[vocabulary.PROC] = chance.choice("pqr")
        if chance.random() < 0.9:
            attributes[vocabulary.SEQ] = i
        span = world.tracer.start_span(chance.choice(NAMES), attributes=attributes)
        if chance.random() < 0.8:
            span.end()
        if chance.random() < 0.2:
            span.add_event(vocabulary.CHANNEL_CLOSE, attributes)
    judgement = judged(world.table())
    assert all(finding.message for finding in judgement.findings)
