"""The web front: the page, and the way to all other services."""

from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import Any

from examples.shop.faults import ON
from examples.shop.services import clock
from examples.shop.services.network import call, serve
from flask import Flask, request
from opentelemetry import propagate

app = Flask("web")


@app.get("/")
def page() -> str:
    paths = ["/products/chair", "/products/lamp"]
    with ThreadPoolExecutor() as pool:
        answers = [pool.submit(copy_context().run, call, "catalogue", path) for path in paths]
    rows = ["<li>{name}: {price} €, {stock} left".format(**each.result()) for each in answers]
    context: dict[str, str] = {}
    propagate.inject(context)
    return f'<meta name="traceparent" content="{context["traceparent"]}"><ul>{"".join(rows)}</ul>'


@app.route("/cart/<name>", methods=["GET", "POST"])
def cart(name: str) -> Any:
    if "clock-set" in ON and name == "ada-3":
        clock.move("clock-set", -ON["clock-set"])
    return call("cart", f"/cart/{name}", request.get_json(silent=True))


@app.post("/order/<name>")
def order(name: str) -> Any:
    return call("checkout", f"/order/{name}", {}, timeout=2 if "deadlock" in ON else 60)


def main() -> None:
    serve(app)
