"""What channels promise to whoever sends and receives: tasks, threads, and both at once."""

from __future__ import annotations

import asyncio
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from functools import partial

import pytest
from opentelemetry.trace import NoOpTracer
from tests.support.channel_worlds import settled
from tests.support.properties import draw_seeds

from spanproof.errors import UsageError
from spanproof.runtime.channels import (
    Channel,
    ClosedError,
    Topic,
    in_order,
    request,
    select,
    threads,
)
from spanproof.runtime.channels.lock import LOCK
from spanproof.runtime.recorder import Recorder

quiet = partial(Channel, tracer=NoOpTracer())
quiet_topic = partial(Topic, tracer=NoOpTracer())


def run(program):
    """The program's result; it hangs no longer than a minute."""

    async def bounded():
        async with asyncio.timeout(60):
            return await program()

    return asyncio.run(bounded())


# -- tasks


def test_a_rendezvous_send_ends_with_its_receive():
    async def program():
        channel = quiet()
        sending = asyncio.create_task(channel.send("a"))
        await settled()
        assert not sending.done()
        assert await channel.receive() == "a"
        await settled()
        assert sending.done()

    run(program)


def test_a_buffered_send_waits_for_room_and_an_unbounded_one_never():
    async def program():
        buffered, unbounded = quiet(2), quiet(None)
        for i in range(2):
            await buffered.send(i)
        third = asyncio.create_task(buffered.send(2))
        await settled()
        assert not third.done()
        assert [await buffered.receive() for _ in range(3)] == [0, 1, 2]
        for i in range(1000):
            await unbounded.send(i)
        assert unbounded.depth == 1000
        assert await unbounded.receive() == 0

    run(program)


def test_receives_drain_a_closed_channel_and_a_loop_over_it_ends():
    async def program():
        channel = quiet(2)
        await channel.send(1)
        await channel.send(2)
        refused = asyncio.create_task(channel.send(3))
        await settled()
        channel.close()
        channel.close()
        with pytest.raises(ClosedError):
            await refused
        with pytest.raises(ClosedError):
            await channel.send(4)
        assert [value async for value in channel] == [1, 2]
        with pytest.raises(ClosedError):
            await channel.receive()

    run(program)


def test_closing_wakes_those_who_wait_for_messages():
    async def program():
        channel = quiet()
        waiting = [asyncio.create_task(channel.receive()) for _ in range(3)]
        await settled()
        channel.close()
        ends = await asyncio.gather(*waiting, return_exceptions=True)
        assert [type(end) for end in ends] == [ClosedError] * 3

    run(program)


def test_a_cancelled_receive_takes_nothing_even_when_it_was_being_woken():
    async def program():
        channel = quiet(None)
        first, second = (asyncio.create_task(channel.receive()) for _ in range(2))
        await settled()
        await channel.send("a")  # the first is on its way
        first.cancel()
        assert await second == "a"
        assert first.cancelled()

    run(program)


def test_a_cancelled_send_leaves_nothing_behind():
    async def program():
        channel = quiet(1)
        await channel.send(1)
        waiting = asyncio.create_task(channel.send(2))
        await settled()
        waiting.cancel()
        await settled()
        assert await channel.receive() == 1
        assert channel.depth == 0

    run(program)


def test_a_select_commits_one_alternative_and_no_other():
    async def program():
        a, b, c = quiet(), quiet(1), quiet(1)
        await b.send("b")
        await c.send("c")
        index, value = await select(a.receiving(), b.receiving(), c.sending("full"))
        assert (index, value) == (1, "b")
        waiting = asyncio.create_task(select(a.sending("x"), b.receiving()))
        await settled()
        assert await a.receive() == "x"
        assert await waiting == (0, None)
        await b.send("later")
        assert (b.depth, c.depth) == (1, 1)

    run(program)


def test_two_selects_meet():
    async def program():
        a, b = quiet(), quiet()
        one = asyncio.create_task(select(a.sending(1), b.receiving()))
        other = asyncio.create_task(select(b.sending(2), a.receiving()))
        assert {await one, await other} in ({(0, None), (1, 1)}, {(1, 2), (0, None)})

    run(program)


@pytest.mark.integration
def test_a_select_is_fair_and_repeats_if_asked():
    async def program(choose):
        inbox, outbox, chosen = quiet(None), quiet(), []
        consumer = asyncio.create_task(_drain(outbox))
        for i in range(400):
            await inbox.send(i)
            await settled()  # the consumer waits, so that both alternatives can be taken
            chosen.append((await select(inbox.receiving(), outbox.sending(i), choose=choose))[0])
        consumer.cancel()
        return chosen

    once, again = (run(partial(program, random.Random(7).choice)) for _ in range(2))
    assert once == again
    assert min(Counter(once).values()) > 150
    assert set(run(partial(program, in_order))) == {0}


async def _drain(channel):
    async for _ in channel:
        pass


def test_a_select_of_a_closed_channel_says_which():
    async def program():
        open_, closed = quiet(), quiet()
        closed.close()
        with pytest.raises(ClosedError) as told:
            await select(open_.receiving(), closed.receiving())
        assert told.value.index == 1
        with pytest.raises(UsageError, match="empty select"):
            await select()
        end = quiet(1).sending(1)
        assert await select(end) == (0, None)
        with pytest.raises(UsageError, match="used before"):
            await select(end)

    run(program)


def test_a_topic_gives_each_subscriber_what_was_sent_since_it_came():
    async def program():
        topic = quiet_topic()
        await topic.send("to nobody")
        early = topic.subscribe()
        await topic.send(1)
        late = topic.subscribe()
        await topic.send(2)
        topic.close()
        assert [value async for value in early] == [1, 2]
        assert [value async for value in late] == [2]

    run(program)


def test_the_slowest_subscriber_holds_a_bounded_topic_up_until_it_leaves():
    async def program():
        topic = quiet_topic(1)
        quick = topic.subscribe()
        with topic.subscribe():
            await topic.send(1)
            assert await quick.receive() == 1
            second = asyncio.create_task(topic.send(2))
            await settled()
            assert not second.done()
        await second
        assert await quick.receive() == 2
        with pytest.raises(UsageError, match="capacity"):
            quiet_topic(0)

    run(program)


def test_a_request_gets_its_answer_once():
    async def program():
        questions = quiet()

        async def serve():
            async for question in questions:
                question.reply(question.value * 2)
                with pytest.raises(UsageError, match="answered"):
                    question.reply(0)

        serving = asyncio.create_task(serve())
        answers = await asyncio.gather(*(request(questions, i) for i in range(5)))
        assert answers == [0, 2, 4, 6, 8]
        asking = asyncio.create_task(request(questions, 5))
        asking.cancel()
        questions.close()
        await serving

    run(program)


# -- threads


def test_threads_wait_and_give_up_in_time():
    channel = threads.Channel(1, tracer=NoOpTracer())
    with pytest.raises(TimeoutError):
        channel.receive(timeout=0)
    channel.send(1)
    with pytest.raises(TimeoutError):
        channel.send(2, timeout=0.001)
    assert channel.receive() == 1
    with pytest.raises(TimeoutError):
        threads.select(channel.receiving(), timeout=0)
    channel.close()
    assert list(channel) == []


def test_tasks_and_threads_share_a_channel():
    async def program():
        there, back = quiet(), quiet(3)
        questions, answers = there.for_threads(), back.for_threads()

        def square():
            for value in questions:
                answers.send(value * value)
            answers.close()

        thread = threading.Thread(target=square)
        thread.start()

        async def ask():
            for i in range(100):
                await there.send(i)
            there.close()

        asking = asyncio.create_task(ask())
        assert [value async for value in back] == [i * i for i in range(100)]
        await asking
        thread.join()

    run(program)


def test_a_task_whose_loop_is_gone_holds_nobody_up():
    channel = quiet()

    async def abandoned():
        asyncio.get_running_loop().create_task(channel.receive())
        await settled()

    loop = asyncio.new_event_loop()
    loop.run_until_complete(abandoned())
    (left,) = asyncio.all_tasks(loop)
    loop.close()
    got = []
    thread = threading.Thread(target=lambda: got.append(channel.for_threads().receive()))
    thread.start()
    channel.for_threads().send("alive")
    thread.join()
    assert got == ["alive"]
    left._log_destroy_pending = False


def test_a_task_thrown_away_within_the_lock_leaves_its_line():
    """The garbage collector may end a coroutine while its own thread holds the lock."""
    channel = quiet(None)

    async def program():
        waiting = channel.receive()
        waiting.send(None)  # as the loop would: now it stands in line
        with LOCK:
            waiting.close()
            assert len(channel._outlet.asks) == 1

    run(program)
    while channel._outlet.asks:  # a thread waits for the lock
        time.sleep(0)


# A coroutine that had not begun, or was being closed, says so.
@pytest.mark.filterwarnings("ignore:coroutine")
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_an_interrupt_never_leaves_the_lock_held():
    """Ctrl-C raises where a function of Python's begins: here the first, the second, and so on."""

    def interrupt(_frame, event, _argument):
        nonlocal n_calls
        n_calls -= event == "call"
        if n_calls < 0:
            raise KeyboardInterrupt

    for n_most in range(1000):
        channel, n_calls = threads.Channel(1, tracer=NoOpTracer()), n_most
        sys.setprofile(interrupt)
        try:
            channel.send(1)
            channel.receive()
            threads.select(channel.sending(2), channel.receiving())
            channel.close()
        except KeyboardInterrupt:
            pass
        finally:
            sys.setprofile(None)
        assert not LOCK.locked()
        if n_calls > 0:
            return
    raise AssertionError("it never got to the end")


@pytest.mark.extended
@pytest.mark.skipif(not hasattr(os, "fork"), reason="there is no fork here")
@pytest.mark.filterwarnings("ignore:This process")  # that it has threads, from Python 3.12 on
def test_a_forked_child_can_use_channels_whatever_threads_did():
    busy, over = threads.Channel(None, tracer=NoOpTracer()), threading.Event()

    def use():
        while not over.is_set():
            busy.send(1)
            busy.receive()

    thread = threading.Thread(target=use)
    thread.start()
    try:
        for _ in range(20):
            if not (child := os.fork()):
                signal.alarm(10)  # ends a child that hangs
                busy.send(1)
                os._exit(0)
            assert os.waitpid(child, 0)[1] == 0
    finally:
        over.set()
        thread.join()


COUNTS_GARBAGE = """
import gc
from opentelemetry.trace import NoOpTracer
from spanproof.runtime.channels import threads
one, other = (threads.Channel(1, tracer=NoOpTracer()) for _ in range(2))
gc.collect()
gc.disable()
for i in range(100):
    threads.select(one.sending(i), other.sending(i))
    threads.select(one.receiving(), other.receiving())
print(gc.collect())
"""


@pytest.mark.integration
def test_operations_leave_no_work_for_the_garbage_collector():
    """In a new process, where the garbage of other tests is not counted."""
    assert subprocess.check_output([sys.executable, "-c", COUNTS_GARBAGE], text=True) == "0\n"


# -- nothing lost, nothing doubled


async def exchange(capacity, n_tasks, n_each, seed):
    """Tasks that send and receive and are cancelled at random; (sent for sure, perhaps, received).

    A send that is cancelled may have been taken in that moment, so it counts as perhaps.
    """
    chance, channel = random.Random(seed), quiet(capacity)
    sure, perhaps, received = [], [], []

    async def send(name):
        for i in range(n_each):
            perhaps.append((name, i))
            await channel.send((name, i))
            sure.append(perhaps.pop(perhaps.index((name, i))))

    async def receive():
        while True:
            received.append(await channel.receive())

    senders = [asyncio.create_task(send(name)) for name in range(n_tasks)]
    receivers = [asyncio.create_task(receive()) for _ in range(n_tasks)]
    while not all(sender.done() for sender in senders):
        await asyncio.sleep(0)
        if chance.random() < 0.1:
            at = chance.randrange(n_tasks)
            receivers[at].cancel()
            receivers[at] = asyncio.create_task(receive())
        if chance.random() < 0.01:
            chance.choice(senders).cancel()
    await settled()
    for receiver in receivers:
        receiver.cancel()
    return sure, perhaps, received


@pytest.mark.integration
@pytest.mark.parametrize("capacity", [0, 1, 7, None])
@pytest.mark.parametrize("seed", draw_seeds(5))
def test_nothing_is_lost_or_doubled_whoever_is_cancelled(capacity, seed):
    sure, perhaps, received = run(partial(exchange, capacity, 8, 100, seed))
    assert len(set(received)) == len(received)
    assert set(sure) <= set(received) <= set(sure) | set(perhaps)


def hand_on(n_threads, n_messages, capacity, tracer=None):
    """Threads that pass messages through selects over two channels; what came out."""
    ways = [threads.Channel(capacity, tracer=tracer or NoOpTracer()) for _ in range(2)]
    received = [[] for _ in range(n_threads)]

    def send(name):
        for i in range(name, n_messages, n_threads):
            threads.select(*(way.sending(i) for way in ways))

    def receive(into):
        while True:
            _way, value = threads.select(*(way.receiving() for way in ways))
            if value is None:
                return
            into.append(value)

    senders = [threading.Thread(target=send, args=(name,)) for name in range(n_threads)]
    receivers = [threading.Thread(target=receive, args=(into,)) for into in received]
    for thread in senders + receivers:
        thread.start()
    for sender in senders:
        sender.join()
    for _ in receivers:
        ways[0].send(None)
    for receiver in receivers:
        receiver.join()
    while ways[1].depth:  # the signals to stop may have overtaken what lies in the other channel
        received[0].append(ways[1].receive())
    return received


@pytest.mark.integration
@pytest.mark.parametrize("capacity", [0, 3])
def test_threads_lose_nothing_in_selects(capacity):
    received = hand_on(4, 2000, capacity)
    assert sorted(value for part in received for value in part) == list(range(2000))


def traced(n_threads, n_messages, capacity):
    """Seconds in which every message is handed on, and told once by who sends and who receives."""
    recorder = Recorder(spans_max=10 * n_messages)
    begun = time.perf_counter()
    received = hand_on(n_threads, n_messages, capacity, recorder.get_tracer("test"))
    taken_s = time.perf_counter() - begun
    assert sorted(value for part in received for value in part) == list(range(n_messages))
    table = recorder.table()
    names = Counter(table.spans["name"].to_pylist())
    assert recorder.dropped == 0
    assert names["channel_send"] == names["channel_recv"] == n_messages + n_threads
    return taken_s


@pytest.mark.integration
def test_messages_of_many_threads_are_told_once():
    traced(4, 500, 3)


@pytest.mark.extended
def test_a_million_messages():
    """64 threads, 64 tasks and 10^6 messages. With `-s`, it prints its figures.

    Prints what a message costs between threads, also where it is traced.
    """
    begun = time.perf_counter()
    received = hand_on(32, 500_000, 16)
    plain_s = time.perf_counter() - begun
    assert sorted(value for part in received for value in part) == list(range(500_000))
    traced_s = traced(32, 25_000, 16)
    print(f"\n{plain_s / 0.5:.1f} µs a message, {traced_s / 0.025:.1f} µs where it is traced")

    async def program():
        channel, got = quiet(16), []

        async def receive():
            got.extend([value async for value in channel])

        async def send(name):
            for i in range(name, 500_000, 32):
                await channel.send(i)

        async with asyncio.TaskGroup() as group:
            for _ in range(32):
                group.create_task(receive())
            async with asyncio.TaskGroup() as senders:
                for name in range(32):
                    senders.create_task(send(name))
            channel.close()
        return got

    assert sorted(asyncio.run(program())) == list(range(500_000))
