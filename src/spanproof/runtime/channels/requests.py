"""Request and reply: a message that brings the channel on which its answer is awaited."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar

from opentelemetry.trace import NoOpTracer

from spanproof.errors import UsageError
from spanproof.runtime.channels.ends import PointToPoint, Sending
from spanproof.runtime.channels.operations import ClosedError, use
from spanproof.runtime.channels.parties import Thread, run

C = TypeVar("C", bound=PointToPoint)

__all__ = ["Request", "abandon", "asking"]


class Request:
    """A message whose sender is waiting for one reply. `value` is its content."""

    __slots__ = ("_answer", "_answered", "value")

    def __init__(self, value: Any, answer: PointToPoint) -> None:
        self.value, self._answer, self._answered = value, answer, False

    def reply(self, value: Any) -> None:
        """Send the reply. This never blocks, so both tasks and threads may call it.

        The reply is discarded if the sender has stopped waiting. Raises UsageError if the request
        already has a reply.
        """
        if self._answered:
            raise UsageError("the request has been answered", "reply once to each request")
        self._answered = True
        if not self._answer.closed:
            with suppress(ClosedError):  # the asker may give up just now
                run(use(Thread(self._answer.sending(value))))


def asking(channel: Sending, value: Any, kind: Callable[..., C]) -> tuple[Request, C]:
    """A request to send over the channel, and where its answer will come."""
    spans = channel.spans
    name, tracer = (f"{spans.name}.reply", spans.tracer) if spans else (None, NoOpTracer())
    answer = kind(1, name=name, tracer=tracer)
    return Request(value, answer), answer


def abandon(answer: PointToPoint) -> None:
    """Nobody waits for it any more: whoever answers need not try, and what has come is taken."""
    answer.close()
    with suppress(ClosedError):
        run(use(Thread(answer.receiving())))  # never waits, since the channel is closed
