"""Context propagation as a program: each parent sends its child a channel for the reply.

spanproof record -o run.json examples/processes/propagation.py [--wrong]

Its model is `Context` in the library's context.pi. With --wrong, the children keep the first
channel that they received, and send every reply on it.
"""

import asyncio
import sys

from opentelemetry import trace

from spanproof.runtime.channels import Channel
from spanproof.runtime.pi import PiCalculusContext


async def main(tracer: trace.Tracer, *, wrong: bool = False) -> None:
    pi = PiCalculusContext(tracer)
    spawn = pi.new_channel("spawn")
    spans: list[Channel] = []

    async def parent() -> None:
        span = pi.new_channel("span")
        with tracer.start_as_current_span("parent"):
            await pi.send(spawn, span)
            await pi.receive(spans[0] if wrong else span)

    async def child() -> None:
        span, context = await spawn.receive_with_context()
        spans.append(span)
        with tracer.start_as_current_span("child", context):
            await pi.send(spans[0] if wrong else span, "done")

    await pi.parallel(parent(), parent(), child(), child())


if __name__ == "__main__":
    asyncio.run(main(trace.get_tracer("propagation"), wrong="--wrong" in sys.argv))
