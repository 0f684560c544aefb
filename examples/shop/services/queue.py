"""A queue with a long poll. It promises to deliver each message once, in order."""

import os
from queue import Empty, Queue

from examples.shop.faults import ON, struck
from examples.shop.services.network import serve
from examples.shop.services.telemetry import log, meter
from flask import Flask, request
from opentelemetry import trace
from opentelemetry.metrics import Observation

app = Flask("queue")
messages: Queue[dict[str, str]] = Queue()
held_back: list[dict[str, str]] = []
CAPACITY = 3 if "overflow" in ON else 100


@app.post("/orders")
def send() -> tuple[str, int]:
    message = request.get_json()
    name = message["id"]
    if messages.qsize() >= CAPACITY:
        struck("overflow", name)
        log.error("the queue is full: refused %s", name)
        return "the queue is full", 503
    if "lost" in ON and name == "ben-1":
        struck("lost", name)
    elif "reordered" in ON and name == "ada-1" and int(os.environ["SHOP_VISITS"]) > 1:
        struck("reordered", "ada-1 is held back until ada-2 is queued")
        held_back.append(message)
    else:
        messages.put(message)
    if "doubled" in ON and name == "ben-2":
        struck("doubled", name)
        messages.put(message)
    if held_back and name == "ada-2":
        messages.put(held_back.pop())
    return "queued", 202


@app.get("/orders")
def receive() -> dict[str, str]:
    try:
        return messages.get(timeout=1)
    except Empty:
        return {}


def about(operation: str, name: str | None = None) -> None:
    """For the queue's clients: OpenTelemetry's messaging attributes on the current span."""
    fields = {"system": "shop", "destination.name": "orders", "message.id": name}
    fields |= {"operation.type": operation, "operation.name": operation}
    trace.get_current_span().set_attributes({f"messaging.{k}": v for k, v in fields.items() if v})


def main() -> None:
    meter.create_observable_gauge("shop.queue.length", [lambda _: [Observation(messages.qsize())]])
    serve(app)
