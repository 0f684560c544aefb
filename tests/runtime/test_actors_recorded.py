"""Actors and channels in a program that is recorded as a whole: each operation is told once."""

from __future__ import annotations

import asyncio
import random
from contextlib import suppress

import pytest
from tests.support.actor_worlds import Echo, settle, silence
from tests.support.properties import draw_seeds
from tests.support.recorded import execution, instrumented

from spanproof.recording import Recording
from spanproof.runtime import TracedCell
from spanproof.runtime.actors import (
    Actor,
    ActorDeadError,
    ActorSystem,
    Child,
    Down,
    MailboxFullError,
    Overflow,
    Strategy,
    Supervisor,
)
from spanproof.runtime.channels import Channel, Topic
from spanproof.topics.messages.actor import judge as actor
from spanproof.topics.threads.race import judge as race

pytestmark = pytest.mark.integration


def record(program):
    """The recorder of `program(system, tracer)`, run as `spanproof record` would."""

    async def main(tracer):
        async with ActorSystem(tracer) as system:
            await program(system, tracer)

    with instrumented() as recorder, silence():
        asyncio.run(main(recorder.get_tracer("test")))
    return recorder


def test_waits_of_actors_and_channels_are_no_events_besides():
    async def program(system, tracer):
        await system.supervise("shop", Supervisor(children=(Child(id="a", make=Echo),)))
        assert [await system["shop/a"].ask(n) for n in (1, 2)] == [1, 2]
        await system.spawn(Echo).stop()
        jobs, news = Channel(tracer=tracer), Topic(1, tracer=tracer)
        reader = news.subscribe()
        await asyncio.gather(jobs.receive(), reader.receive(), jobs.send(1), news.send(2))

    recorder = record(program)
    assert not execution(recorder).lossy
    names = set(recorder.table().spans.column("name").to_pylist())
    assert {"actor_handle", "channel_recv"} <= names
    assert not {"lock_acquire", "lock_release"} & names


@pytest.mark.parametrize("together", [False, True])
def test_starts_answers_and_ends_order_what_actors_share(together):
    async def program(system, tracer):
        cell = TracedCell(0, tracer=tracer)

        async def add():
            value = cell.value
            await asyncio.sleep(0)
            cell.value = value + 1

        class Adder(Actor[object]):
            async def started(self):
                await add()

            async def receive(self, message):
                await add()
                if not isinstance(message, Down | None):
                    self.watch(message)

            async def stopped(self, _reason):
                await add()

        await add()
        children = tuple(Child(id=name, make=Adder) for name in "ab")
        branch = await system.supervise("shop", Supervisor(children=children))
        await add()
        a, b = system["shop/a"], system["shop/b"]
        if together:
            await asyncio.gather(a.ask(None), b.ask(None))
        await b.ask(None)
        await add()
        branch.add(Child(id="c", make=Adder))
        await settle()
        await system.stop()
        await add()
        watcher = system.spawn(Adder)
        await watcher.ask(None)
        watched = system.spawn(Adder)
        await watched.ask(None)
        await watcher.ask(watched)
        await add()
        await watched.stop()
        await settle()

    counts = race.judge_execution(execution(record(program))).counts
    assert bool(counts) == together


class Relay(Actor[list]):
    """Does the first thing of a plan, and passes the rest on."""

    async def receive(self, message):
        if message:
            await attempt(*message[0], message[1:])


async def attempt(way, ref, patience, rest):
    """One use of an actor, given up after so many turns of the loop."""
    if way == "fail":
        raise ValueError
    with suppress(ActorDeadError, MailboxFullError, TimeoutError):
        async with asyncio.timeout(None) as limit:
            timer = asyncio.ensure_future(expire(limit, patience))
            try:
                match way:
                    case "tell":
                        ref.tell(rest)
                    case "send":
                        await ref.send(rest)
                    case "stop":
                        await ref.stop(drain=bool(rest))
                    case _:
                        await ref.ask(rest, timeout_s={"ask": 5, "hurry": 0, "wait": None}[way])
            finally:
                timer.cancel()


async def expire(limit, n_turns):
    for _turn in range(n_turns):
        await asyncio.sleep(0)
    limit.reschedule(0)


@pytest.mark.parametrize("n_seeds", [20, pytest.param(1000, marks=pytest.mark.extended)])
def test_whatever_actors_do_it_has_an_order_and_no_gap(n_seeds):
    ways = ["ask", "ask", "hurry", "wait", "tell", "send", "send", "stop", "fail"]
    for seed in draw_seeds(n_seeds):

        async def program(system, _tracer, chance=random.Random(seed)):  # noqa: B008 - one a run
            def make():
                if len(refs) > 1 and chance.random() < 0.2:
                    raise ValueError
                return Relay()

            def step(ways):
                return chance.choice(ways), chance.choice(refs), chance.randint(1, 12)

            refs = [system.spawn(Relay, capacity=1)]
            children = tuple(
                Child(id=name, make=make, capacity=1, overflow=overflow, shutdown_s=limit_s)
                for name, overflow, limit_s in zip("abcd", Overflow, (5, 0, 5, 0), strict=True)
            )
            strategy = chance.choice([*Strategy])
            below = Supervisor(children=children, strategy=strategy, intensity=2)
            await system.supervise("top", Supervisor(children=(Child(id="in", make=below),)))
            refs += [system[f"top/in/{name}"] for name in "abcd"]
            for _round in range(3):
                plans = [(*step(ways[:-1]), [step(ways), step(ways)]) for _ in range(4)]
                await asyncio.gather(*(attempt(*plan) for plan in plans))

        recorder = record(program)
        assert not execution(recorder).lossy, seed
        assert "actor.supervision" not in actor.judge(Recording(recorder.table())).counts, seed
