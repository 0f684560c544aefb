"""Celery's tasks, when they are sent and when they run. Source: Celery 5.2 to 5.7."""

from __future__ import annotations

from typing import Any, Final

from ..calls import is_nested, start_call
from ..guard import Call, Steps, around, wrap
from ..objects import is_a, peek, peek_item, read_text
from ..places import locate_definition
from ..queues import DELAYED, describe_step, note_retry
from ..requests import run_work, start_task
from ..spans import PRODUCER

HEADER: Final = "spanproof-traceparent"


def trace_sending(module: Any) -> None:
    @around(module.Celery, "send_task")
    def send(call: Call) -> Steps:
        if is_nested():
            return
        name = read_text(call.get(1, "name"))
        attributes = describe_step("celery", name, "send")
        if _is_time(call.get(4, "countdown")) or _is_time(call.get(5, "eta")):
            attributes[DELAYED] = True
        with start_call(f"send {name}", attributes, PRODUCER) as span:
            headers = call.kwargs.get("headers")
            if span.work and (headers is None or type(headers) is dict):
                call.kwargs["headers"] = {**(headers or {}), HEADER: span.traceparent}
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
            attributes = describe_step("celery", name, "process", read_text(call.get(0)))
            request = call.get(3, "request")
            if _is_time(peek_item(request, "eta")):  # which is also what a countdown becomes
                attributes[DELAYED] = True
            span = start_task(f"process {name}", attributes, _take_header(request))
            assert span.work
            span.work.handler = locate_definition(peek(task, "run"))
            with run_work(call, span):
                yield
            outcome = peek(call.result, "info")  # of a failure or a retry
            state, error = read_text(peek(outcome, "state")), peek(outcome, "retval")
            if state == "RETRY":
                note_retry(span, error)
            elif state == "FAILURE":
                span.fail(error if (cause := peek(error, "exc")) is None else cause)
            span.finish(call.error)

        yield
        if building.error is None:
            building.result = wrap(building.result, run)


def _is_time(value: object) -> bool:
    """Celery sends a task at once if its countdown is 0."""
    return value is not None and not (type(value) in (int, float) and value == 0)


def _take_header(request: Any) -> str:
    """Remove it, so that the task does not see it. Where it is depends on the protocol."""
    below = peek_item(peek_item(request, "properties"), "application_headers")
    places = request, peek_item(request, "headers"), below
    found = [read_text(dict.pop(place, HEADER, "")) for place in places if is_a(place, dict)]
    return max(found, default="")
