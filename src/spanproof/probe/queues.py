"""What the hooks of job queues share: the spans in which a job is sent and run.

Source of the attributes: OpenTelemetry semantic conventions 1.37, for messaging spans.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from .calls import is_nested, start_call
from .files import LIBRARY
from .guard import Call, Steps
from .objects import peek_first
from .places import find_caller
from .requests import start_task
from .sends import Send, find_send, note_send
from .spans import PRODUCER, Span, find_parent

DELAYED: Final = "spanproof.job.delayed"
POSTPONED: Final = "spanproof.job.postponed"


class Message(NamedTuple):
    """`key` is its id, with whatever tells it from an earlier message that had the same id."""

    system: str
    task: str
    id: str
    key: str


def describe_step(system: str, task: str, operation: str, identifier: str = "") -> dict[str, Any]:
    return {
        "messaging.system": system,
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": task,
        **({"messaging.message.id": identifier} if identifier else {}),
    }


def trace_send(call: Call, message: Message, *, is_delayed: bool) -> Steps:
    """The steps of a hook. A worker that puts a job back, as for a retry, sends no new one."""
    if is_nested() or (not find_parent() and find_caller({}).rank >= LIBRARY):
        return
    attributes = describe_step(message.system, message.task, "send", message.id)
    if is_delayed:
        attributes[DELAYED] = True
    with start_call(f"send {message.task}", attributes, PRODUCER) as span:
        if span.work:
            note_send(message.key, Send(span.traceparent, is_delayed))
        yield
        span.fail(call.error)


def start_run(function: str, message: Message, attributes: dict[str, Any]) -> Span:
    """The span has the name of its function, as without a hook (`jobs`): baselines know that."""
    send = find_send(message.key)
    attributes = describe_step(message.system, message.task, "process", message.id) | attributes
    if send.is_delayed:
        attributes[DELAYED] = True
    return start_task(function, attributes, send.traceparent)


def note_retry(span: Span, retry: BaseException) -> None:
    """A job that asks for a retry has failed only if it passes an error on, or is handling one."""
    if (cause := peek_first(retry, "exc", "__cause__", "__context__")) is None:
        span.attributes[POSTPONED] = True
    span.fail(cause)
