"""Starts the shop's processes, lets the customers in, and closes the shop."""

import http.client
import json
import logging
import os
import shutil
import subprocess
import sys
import threading
import time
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
    environment = {
        **{k: v for k, v in os.environ.items() if not k.startswith(("OTEL_", "SHOP_"))},
        **settings,
        "no_proxy": "*",
        "SHOP_FOLDER": str(folder),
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
        running = {host: start(host, environment, stack) for host in hosts}
        port = {host: wait_for_port(host, process, folder) for host, process in running.items()}
        for process in running.values():
            tell_ports(process, port)
        for host in hosts:
            wait_until_ready(host, port[host])
        print("shop: open; the customers are coming", file=sys.stderr)
        customers = start("customers-1", environment, stack)
        tell_ports(customers, port)
        while customers.poll() is None:  # on Windows, Ctrl-C does not interrupt `wait`
            time.sleep(0.05)
        if customers.returncode:
            raise OSError("the customers' process failed")
        stop([running.pop("mail-1")] if "mail-1" in running else [])  # it empties the queue
        stop(list(running.values()))


def start(host: str, environment: dict[str, str], stack: ExitStack) -> subprocess.Popen[bytes]:
    service = host.partition("-")[0]
    command = [sys.executable, "-m", "examples.shop.services"]
    if service == "payment":
        command = [shutil.which("node") or "node", "examples/shop/services/payment.js"]
    own = {
        "SHOP_HOST": host,
        "OTEL_SERVICE_NAME": service,
        "OTEL_RESOURCE_ATTRIBUTES": f"host.name={host},service.instance.id={host}",
    }
    with Path(environment["SHOP_FOLDER"], f"{host}.out").open("wb") as out:
        process = subprocess.Popen(  # noqa: S603 - our own programs
            command,
            bufsize=0,
            cwd=collector.ROOT,
            env=environment | own,
            stdin=subprocess.PIPE,
            stdout=out,
            # Ctrl-C is handled here. The first option is for POSIX, the second for Windows.
            start_new_session=True,
            creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
        )
    stack.enter_context(process)
    stack.callback(process.kill)
    return process


def wait_for_port(host: str, process: subprocess.Popen[bytes], folder: Path) -> int:
    """Each service takes a free port and notes it, since Windows cannot hand it a socket."""
    note, deadline = folder / f"{host}.port", time.monotonic() + PATIENCE_S
    while process.poll() is None and time.monotonic() < deadline:
        if note.exists() and (line := note.read_text()).endswith("\n"):
            return int(line)
        time.sleep(0.05)
    raise OSError(f"{host} did not start")


def tell_ports(process: subprocess.Popen[bytes], port: dict[str, int]) -> None:
    """Send the ports of each service's hosts, as the first line of the process's input."""
    ports: dict[str, list[int]] = {}
    for host, number in port.items():
        ports.setdefault(host.partition("-")[0], []).append(number)
    assert process.stdin
    process.stdin.write(f"{json.dumps(ports)}\n".encode())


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
