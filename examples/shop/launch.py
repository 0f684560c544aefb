"""Starts the shop's processes, lets the customers in, and closes the shop."""

import http.client
import json
import logging
import os
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from examples.shop import collector
from werkzeug.serving import make_server

LOOPBACK = "127.0.0.1"
PATIENCE_S = 120


def run(hosts: list[str], folder: Path, settings: dict[str, str], endpoint: str = "") -> None:
    """Hosts are named SERVICE-NUMBER. Their output goes to `folder`. Raises OSError.

    They export to the endpoint, or else to `collector`.
    """
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    receiver = make_server(LOOPBACK, 0, collector.app, threaded=True)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    sockets = {host: socket.create_server((LOOPBACK, 0)) for host in hosts}
    port = {host: listening.getsockname()[1] for host, listening in sockets.items()}
    ports: dict[str, list[int]] = {}
    for host in hosts:
        ports.setdefault(host.partition("-")[0], []).append(port[host])
    environment = {
        **{k: v for k, v in os.environ.items() if not k.startswith(("OTEL_", "SHOP_"))},
        **settings,
        "no_proxy": "*",
        "SHOP_FOLDER": str(folder),
        "SHOP_PORTS": json.dumps(ports),
        "OTEL_EXPORTER_OTLP_ENDPOINT": endpoint or f"http://{LOOPBACK}:{receiver.port}",
        "OTEL_EXPORTER_ZIPKIN_ENDPOINT": f"http://{LOOPBACK}:{receiver.port}/api/v2/spans",
        "OTEL_SEMCONV_STABILITY_OPT_IN": "http,database",
        "OTEL_NODE_RESOURCE_DETECTORS": "env",
        "OTEL_TRACES_SAMPLER": "always_on",
        "OTEL_BSP_SCHEDULE_DELAY": "500",
        "OTEL_METRIC_EXPORT_INTERVAL": "2000",
        "OTEL_METRIC_EXPORT_TIMEOUT": "2000",
    }
    with ExitStack() as stack:
        running = {}
        for host, listening in sockets.items():
            with listening:  # only its process keeps it: if that dies, calls are refused
                running[host] = start(host, environment, [listening.fileno()], stack)
        for host in hosts:
            wait_until_ready(host, port[host])
        print("shop: open; the customers are coming", file=sys.stderr)
        if start("customers-1", environment, [], stack).wait():
            raise OSError("the customers' process failed")
        stop([running.pop("mail-1")] if "mail-1" in running else [])  # it empties the queue
        stop(list(running.values()))


def start(
    host: str, environment: dict[str, str], fds: list[int], stack: ExitStack
) -> subprocess.Popen[bytes]:
    service = host.partition("-")[0]
    command = [sys.executable, "-m", "examples.shop.services"]
    if service == "payment":
        command = ["node", "examples/shop/services/payment.js"]
    own = {
        "SHOP_HOST": host,
        "SHOP_SOCKET": "".join(map(str, fds)),
        "OTEL_SERVICE_NAME": service,
        "OTEL_RESOURCE_ATTRIBUTES": f"host.name={host},service.instance.id={host}",
    }
    with Path(environment["SHOP_FOLDER"], f"{host}.out").open("wb") as out:
        process = subprocess.Popen(  # noqa: S603 - our own programs
            command,
            cwd=collector.ROOT,
            env=environment | own,
            stdin=subprocess.PIPE,
            stdout=out,
            pass_fds=fds,
            start_new_session=True,  # Ctrl-C is handled here
        )
    stack.enter_context(process)
    stack.callback(process.kill)
    return process


def wait_until_ready(host: str, port: int) -> None:
    try:
        with closing(http.client.HTTPConnection(LOOPBACK, port, timeout=PATIENCE_S)) as connection:
            connection.request("GET", "/ready")
            connection.getresponse().read()
    except OSError as error:
        raise OSError(f"{host} did not start: {error}") from None


def stop(processes: list[subprocess.Popen[bytes]]) -> None:
    """Each exports what it still has, and ends."""
    for process in processes:
        assert process.stdin
        process.stdin.close()
    for process in processes:
        with suppress(subprocess.TimeoutExpired):
            process.wait(PATIENCE_S)
