"""How services call each other and are called: JSON over HTTP on loopback."""

import itertools
import json
import logging
import os
import socket
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from examples.shop.services.telemetry import log
from flask import Flask
from opentelemetry.instrumentation.flask import FlaskInstrumentor
from werkzeug.serving import make_server

PORTS: dict[str, Iterator[int]] = {}
listening = socket.create_server(("127.0.0.1", 0))  # if this process dies, calls are refused
closed = threading.Event()


def exchange_ports() -> None:
    """Note this host's port for launch.py, which answers with those of all services."""
    note = Path(os.environ["SHOP_FOLDER"], f"{os.environ['SHOP_HOST']}.port")
    note.write_text(f"{listening.getsockname()[1]}\n")
    if not (answer := sys.stdin.readline()):
        sys.exit(1)  # the shop has closed before it opened
    PORTS.update({name: itertools.cycle(each) for name, each in json.loads(answer).items()})


def call(service: str, path: str, body: Any = None, *, timeout: float = 60) -> Any:
    """GET, or POST if there is a body. Replicas take turns. Raises OSError."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{next(PORTS[service])}{path}",
        None if body is None else json.dumps(body).encode(),
        {"Content-Type": "application/json"},
    )
    with urllib.request.urlopen(request, timeout=timeout) as response:  # noqa: S310 - http
        text = response.read().decode()
        return json.loads(text) if "json" in response.headers["Content-Type"] else text


def retry(attempts: int, service: str, path: str, body: Any = None, *, timeout: float = 60) -> Any:
    """`call` until it succeeds, at most `attempts` times."""
    for _ in range(attempts - 1):
        with suppress(OSError):
            return call(service, path, body, timeout=timeout)
        time.sleep(0.02)
    return call(service, path, body, timeout=timeout)


def serve(app: Flask) -> None:
    """Answer on this host's port, until the shop closes."""

    @app.errorhandler(OSError)
    def failed(error: OSError) -> tuple[str, int]:
        log.error("a call failed: %s", error)
        return str(error), 502

    app.get("/ready")(lambda: "yes")
    FlaskInstrumentor.instrument_app(app, excluded_urls="/ready")
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    server = make_server("127.0.0.1", 0, app, threaded=True, fd=listening.fileno())
    threading.Thread(target=server.serve_forever, daemon=True).start()
    sys.stdin.read()
    closed.set()
