"""Celery's tasks, when they are sent and when they run. Source: Celery 5.2 to 5.6.

Source of the attributes: OpenTelemetry semantic conventions 1.37, for messaging spans.
"""

from __future__ import annotations

from typing import Any, Final

from ..calls import is_nested, start_call
from ..guard import Call, Steps, around, wrap
from ..objects import is_a, peek, peek_item, read_text
from ..places import locate_definition
from ..requests import run_work, start_task
from ..spans import PRODUCER

_HEADER: Final = "spanproof-traceparent"


def trace_sending(module: Any) -> None:
    @around(module.Celery, "send_task")
    def send(call: Call) -> Steps:
        if is_nested():
            return
        name = read_text(call.get(1, "name"))
        with start_call(f"send {name}", _describe(name, "send"), PRODUCER) as span:
            headers = call.kwargs.get("headers")
            if span.work and (headers is None or type(headers) is dict):
                call.kwargs["headers"] = {**(headers or {}), _HEADER: span.traceparent}
            yield
            span.fail(call.error)
            if identifier := read_text(peek(call.result, "id")):
                span.attributes["messaging.message.id"] = identifier


def trace_tasks(module: Any) -> None:
    """`build_tracer` makes the function by which a worker runs a task, and so does `apply`."""

    @around(module, "build_tracer")
    def build(building: Call) -> Steps:
        name, task = read_text(building.get(0, "name")), building.get(1, "task")

        def run(call: Call) -> Steps:
            attributes = _describe(name, "process") | {
                "messaging.message.id": read_text(call.get(0))
            }
            span = start_task(f"process {name}", attributes, _take_header(call.get(3, "request")))
            assert span.work
            span.work.handler = locate_definition(peek(task, "run"))
            with run_work(call, span):
                yield
            outcome = peek(call.result, "info")  # of a failure or a retry
            if read_text(peek(outcome, "state")) in ("FAILURE", "RETRY"):
                cause = peek(error := peek(outcome, "retval"), "exc")
                span.fail(error if cause is None else cause)
            span.finish(call.error)

        yield
        if building.error is None:
            building.result = wrap(building.result, run)


def _take_header(request: Any) -> str:
    """Remove it, so that the task does not see it. Where it is depends on the protocol."""
    below = peek_item(peek_item(request, "properties"), "application_headers")
    places = request, peek_item(request, "headers"), below
    found = [read_text(dict.pop(place, _HEADER, "")) for place in places if is_a(place, dict)]
    return max(found, default="")


def _describe(task: str, operation: str) -> dict[str, Any]:
    return {
        "messaging.system": "celery",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": task,
    }
