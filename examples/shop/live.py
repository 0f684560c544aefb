"""Runs `spanproof serve` around a run of the shop, and shows what the server prints."""

import json
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

PATIENCE_S = 120


@contextmanager
def serving(store: Path) -> Iterator[str]:
    """The server's address. On a terminal, it goes on serving until Ctrl-C."""
    command = [sys.executable, "-m", "spanproof", "serve", "--data", str(store)]
    command += ["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0"]
    print(f"$ spanproof serve --data {store}", flush=True)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:  # noqa: S603 - ours
        assert server.stdout
        printer = threading.Thread(target=print_lines, args=[server.stdout])
        try:
            endpoint = read_endpoint(server.stdout)
            printer.start()
            yield endpoint
            wait_for_checks(endpoint)
            if sys.stdin.isatty():
                print(f"shop: closed; see {endpoint}/ and then press Ctrl-C", file=sys.stderr)
                with suppress(KeyboardInterrupt):
                    server.wait()
        finally:
            server.terminate()
            if printer.is_alive():
                printer.join()


def read_endpoint(lines: Iterator[str]) -> str:
    for line in lines:
        print(line, end="", flush=True)
        if found := re.search(r"OTEL_EXPORTER_OTLP_ENDPOINT\W+(http://[\d.:]+)", line):
            return found[1]
    raise OSError("the server did not start")


def print_lines(lines: Iterator[str]) -> None:
    for line in lines:
        print(line, end="", flush=True)


def wait_for_checks(endpoint: str) -> None:
    print("shop: waiting until the last traces are complete and checked", file=sys.stderr)
    for _ in range(PATIENCE_S):
        time.sleep(1)
        with build_opener(ProxyHandler({})).open(f"{endpoint}/api/status") as answer:
            checking = json.load(answer)["checking"]
        if checking["spans_checked"] and not (checking["spans_waiting"] or checking["lag_seconds"]):
            return
    raise OSError(f"the checks did not finish in {PATIENCE_S} s")
