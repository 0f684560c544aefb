"""What each customer has chosen."""

import os

from examples.shop.faults import ON, struck
from examples.shop.services.database import query
from examples.shop.services.network import serve
from flask import Flask, abort, request

app = Flask("cart")


@app.get("/cart/<name>")
def products(name: str) -> list[str]:
    if "retry-storm" in ON and name == "ben-3":
        struck("retry-storm", f"an attempt to read {name}")
        abort(503)
    return query("SELECT product FROM carts WHERE cart = ? ORDER BY place", name)


@app.post("/cart/<name>")
def fill(name: str) -> str:
    if "crash" in ON and name == "ada-3":
        struck("crash", "killed; spans that were not exported yet are lost")
        os._exit(1)  # as sudden as SIGKILL, which Windows lacks
    for place, product in enumerate(request.get_json()):
        query("INSERT INTO carts VALUES (?, ?, ?)", name, place, product)
    return "done"


def main() -> None:
    serve(app)
