"""The mail worker: waits at the queue, and confirms each order."""

import threading
import time

from examples.shop.faults import ON
from examples.shop.services.network import call, closed, serve
from examples.shop.services.queue import about
from examples.shop.services.telemetry import log, operation, tracer
from flask import Flask
from opentelemetry import propagate, trace


@tracer.start_as_current_span("receive orders", kind=trace.SpanKind.CLIENT)
def receive() -> dict[str, str]:
    message = call("queue", "/orders")
    about("receive", message.get("id"))
    operation(id="orders", object="queue", function="deq", result=message.get("id", "empty"))
    if message:  # it may have been sent after this span started
        sender = trace.get_current_span(propagate.extract(message))
        trace.get_current_span().add_link(sender.get_span_context())
    return message


def process(message: dict[str, str]) -> None:
    sender = propagate.extract(message)
    with tracer.start_as_current_span("process orders", sender, trace.SpanKind.CONSUMER):
        about("process", message["id"])
        if "overflow" in ON:
            closed.wait()
        time.sleep(0.03)  # the mail server
        log.info("mail sent for order %s", message["id"])


def work() -> None:
    while True:
        last = closed.is_set()
        if message := receive():
            process(message)
        elif last:
            return


def main() -> None:
    worker = threading.Thread(target=work)
    worker.start()
    serve(Flask("mail"))
    worker.join()
