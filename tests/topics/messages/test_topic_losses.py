"""What subscribers of a topic never received: lost, in flight, or not theirs to get."""

from __future__ import annotations

import asyncio
import random

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.actor_worlds import table_of
from tests.support.channel_worlds import recorded

from spanproof.recording import Recording
from spanproof.runtime import Recorder
from spanproof.runtime.channels import Topic, threads
from spanproof.topics.messages.channel.judge import judge
from spanproof.vocabulary import concurrency as names


def losses(judgement) -> set[tuple[str, int]]:
    """(subscriber, message) of all that is lost."""
    assert set(judgement.counts) <= {"channel.lost"}
    return {
        (told["subscriber"].partition("#")[0], number)
        for told in (finding.evidence for finding in judgement.findings)
        for number in range(told["message"], told["last_message"] + 1)
    }


def play(seed: int) -> tuple[list, set[tuple[str, int]], int]:
    """(spans, what is lost, how many are in flight) of subscribers that come, read and go."""
    exporter, provider = InMemorySpanExporter(), TracerProvider(shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    chance, news = random.Random(seed), threads.Topic(tracer=provider.get_tracer("test"))
    waiting, lost, n_sent = {}, set(), 0
    for step in range(chance.randint(5, 40)):
        what = chance.choice(["send", "send", "come", "read", "read", "read", "go"])
        who = chance.choice([*waiting]) if waiting else None
        if what == "come" or who is None:
            name = f"{chance.choice(['strict', 'strict', 'lax'])}{step}"
            waiting[name, news.subscribe(name, may_miss="lax" in name)] = []
        elif what == "send":
            news.send(n_sent := n_sent + 1)
            for numbers in waiting.values():
                numbers.append(n_sent)
        elif what == "go":
            who[1].close()
            lost |= {(who[0], number) for number in waiting.pop(who)}
        elif waiting[who]:
            assert who[1].receive() == waiting[who].pop(0)
    left = {(name, number) for (name, _end), numbers in waiting.items() for number in numbers}
    if chance.random() < 0.5:
        news.close()
        lost, left = lost | left, set()
    lost, left = ({one for one in some if "strict" in one[0]} for some in (lost, left))
    return list(exporter.get_finished_spans()), lost, len(left)


@pytest.mark.integration
@pytest.mark.parametrize("n_seeds", [20, pytest.param(2000, marks=pytest.mark.extended)])
def test_exactly_what_was_left_unread_is_lost_and_a_sample_invents_nothing(n_seeds):
    n_lost = 0
    for seed in (seeds := range(n_seeds)):
        spans, lost, n_in_flight = play(seed)
        judgement = judge(Recording(table_of(spans)))
        assert losses(judgement) == lost, seed
        assert judgement.figures.get("channel.in_flight", 0) == n_in_flight, seed
        n_lost += len(lost)
        chance = random.Random(seed)
        sample = [span for span in spans if chance.random() < 0.8] or spans
        assert losses(judge(Recording(table_of(sample)))) <= lost, seed
    assert n_lost > len(seeds)


def test_a_subscriber_whose_task_has_ended_gets_no_more():
    async def program(tracer):
        news = Topic(name="news", tracer=tracer)
        quitter, keen = news.subscribe("quitter"), news.subscribe("keen")
        for number in range(3):
            await news.send(number)
        await asyncio.create_task(quitter.receive())
        assert [await keen.receive() for _ in range(3)] == [0, 1, 2]

    judgement = judge(Recording(recorded(program)))
    assert losses(judgement) == {("quitter", 2), ("quitter", 3)}
    assert judgement.findings[0].message.endswith("all its receivers have ended")


@pytest.mark.parametrize(
    ("received", "says_dropped", "lost"),
    [
        ([3, 4], None, set()),  # it may have come late, and left early
        ([2, 5], None, {3, 4}),
        ([2, 5], (names.CHANNEL_SEND, 3), {4}),
        ([2, 5], (names.CHANNEL_RECV, 5), set()),
    ],
)
def test_without_a_subscription_only_gaps_count_and_none_that_is_declared(
    received, says_dropped, lost
):
    recorder = Recorder()
    sends = [(names.CHANNEL_SEND, number) for number in range(1, 7)]
    for seq, (name, number) in enumerate([*sends, *((names.CHANNEL_RECV, n) for n in received)], 1):
        attributes = {
            names.CHANNEL_ID: "news",
            names.CHANNEL_KIND: "broadcast",
            names.CHANNEL_SUBSCRIBER: "reader",
            names.MESSAGE_SEQ: number,
            names.PROC: "main",
            names.SEQ: seq,
        }
        with recorder.get_tracer("test").start_span(name, attributes=attributes) as span:
            if (name, number) == says_dropped:
                span.add_event(names.MESSAGE_DROPPED)
    assert losses(judge(Recording(recorder.table()))) == {("reader", number) for number in lost}
