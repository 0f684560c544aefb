"""How an operation runs, once for tasks and threads: a coroutine that waits as its party does.

Decides what an operation that was given up has done, and what is raised. A thread's operation
never suspends: `parties.run` calls it as a function.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from opentelemetry.context import Context

from spanproof.errors import SpanproofError
from spanproof.runtime.channels.lock import LOCK, soon
from spanproof.runtime.channels.rendezvous import Ask, Choose, End, Party
from spanproof.runtime.channels.spans import Operation
from spanproof.runtime.recording import here
from spanproof.vocabulary.concurrency import CANCELLED, TIMEOUT

__all__ = ["ClosedError", "Received", "chosen", "fairly", "in_order", "use"]

fairly: Final[Choose] = random.Random().choice  # noqa: S311 - of fairness, not of secrets


def in_order(ready: Sequence[End]) -> End:
    """A `choose` function for `select` that picks the first ready operation.

    Later operations may starve.
    """
    return ready[0]


class ClosedError(SpanproofError):
    """The channel is closed, so a send had no effect or a receive found no more messages.

    `channel` is the channel's name in traces. `index` is the position of the operation in a
    `select`, and is otherwise 0.
    """

    def __init__(self, channel: str = "", index: int = 0) -> None:
        super().__init__(channel, index)
        self.channel, self.index = channel, index

    def __str__(self) -> str:
        return f"channel {self.channel or 'without a name'} is closed"


class Received(NamedTuple):
    """A message and the trace context of its send. `context` is None if that was not traced."""

    value: Any
    context: Context | None


async def use(party: Party, choose: Choose = fairly) -> End:
    """The one end of the party that has committed, once one has. Raises ClosedError.

    Given up by time-out or cancellation, the party has received nothing; a message of its own
    that somebody took in that moment stays sent.
    """
    operation = Operation(party) if _traced(party) else None
    try:
        with LOCK:
            done = party.attempt(choose)
        if not done:
            if operation:
                operation.waits()
            await _wait(party, choose)
    except GeneratorExit:  # thrown away, perhaps while the tracer is at work: nothing is told
        raise
    except BaseException as why:
        if operation:
            operation.ended(TIMEOUT if isinstance(why, TimeoutError) else CANCELLED)
        party.part()
        raise
    if operation:
        operation.ended()
    party.part()
    end = party.chosen
    assert end is not None
    if end.closed:
        raise ClosedError(end.state.spans.id if end.state.spans else "", end.index)
    return end


def _traced(party: Party) -> bool:
    """Whether all its channels are, and it is not the tracer itself that uses them."""
    for end in party.ends:
        if end.state.spans is None:
            return False
    return not here.writing


async def _wait(party: Party, choose: Choose) -> None:
    """Look again whenever woken, until an end has committed."""
    done = False
    while not done:
        try:
            await party.waited()
        except TimeoutError:
            with LOCK:  # what came in time is not refused
                if party.chosen or party.attempt(choose):
                    return
                party.leave()
            raise
        except GeneratorExit:
            soon(party.leave)
            raise
        except BaseException:
            with LOCK:
                party.leave()
            raise
        with LOCK:
            done = party.chosen is not None or party.attempt(choose)


def chosen(end: End) -> tuple[int, Any]:
    """What a select answers."""
    return end.index, end.message.value if isinstance(end, Ask) else None
