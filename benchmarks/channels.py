"""Channels against `asyncio.Queue`: a message there and one back, with room for one.

A row each for channels that are not traced, and for those traced through `emit.Recorder`; and
how fast the judge of channels reads what such a program leaves.
"""

from __future__ import annotations

import asyncio
from functools import partial

N = 5_000
N_JUDGED = 100_000


def ping_pong(make, n=N):
    """`n` messages there and `n` back; `make` gives how to send on a new way, and to receive."""

    async def main():
        (send, take_there), (answer, take_back) = make(), make()

        async def ask():
            for i in range(n):
                await send(i)
                await take_back()

        async def reply():
            for i in range(n):
                await take_there()
                await answer(i)

        await asyncio.gather(ask(), reply())

    asyncio.run(main())


def queue():
    way = asyncio.Queue(1)
    return way.put, way.get


def channel(tracer):
    from spanproof.runtime.channels import Channel

    way = Channel(1, tracer=tracer)
    return way.send, way.receive


def traced(n=N):
    from spanproof.runtime.recorder import Recorder

    recorder = Recorder(spans_max=4 * n + 10)
    ping_pong(partial(channel, recorder.get_tracer("benchmark")), n)
    return recorder


def channels(_n_spans: int, repeats: int) -> None:
    from measuring import Ratio, cpu, row
    from opentelemetry.trace import NoOpTracer

    from spanproof.order import build
    from spanproof.recording import Recording
    from spanproof.topics.messages.channel.judge import judge

    pieces = {
        "not traced": lambda: ping_pong(partial(channel, NoOpTracer())),
        "traced by `emit.Recorder`": traced,
    }
    for how, piece in pieces.items():
        r = Ratio(lambda p=piece: cpu(p), lambda: cpu(lambda: ping_pong(queue)), repeats)
        row(
            f"channels with room for one, ping-pong, {how}",
            f"{2 * N / r.piece:,.0f} messages/s; baseline {2 * N / r.baseline:,.0f}",
            f"{r.of(lambda a, b: b / a)} × `asyncio.Queue`",
            "–",
        )
    table = traced(N_JUDGED // 2).table()
    r = Ratio(
        lambda: cpu(lambda: judge(Recording(build(table)))), lambda: cpu(_loop(table)), repeats
    )
    row(
        f"every check of channels, {N_JUDGED:,} messages from the table",
        f"{N_JUDGED / r.piece:,.0f} messages/s; baseline {N_JUDGED / r.baseline:,.0f}",
        f"{r.of(lambda a, b: b / a)} × a loop that only matches sends and receives",
        "–",
    )


def _loop(table):
    """Which messages were sent and not received, from the same columns, by dictionaries."""

    def match():
        names = table.spans.column("name").to_pylist()
        ids = table.attribute("spans", "spanproof.message.id")
        sent = {i for name, i in zip(names, ids, strict=True) if name == "channel_send"}
        sent -= {i for name, i in zip(names, ids, strict=True) if name == "channel_recv"}
        assert not sent

    return match


PARTS = {"channels": channels}
