"""Runs a program under `spanproof dev`, sends it the requests of its cases, and presses Ctrl-C."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from bisect import bisect
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, RemoteDisconnected
from pathlib import Path
from typing import NamedTuple

from tests.support.dev_runs import DEV
from tests.support.ports import reserve_port
from tests.support.server import clean_environment

PATIENCE_S = 600  # a JVM with the agent starts slowly on a busy machine
CALLER = "1234567890abcdef" * 2, "fedcba0987654321"
"""The trace and the span from which the last request comes."""
EXPORT = {
    "OTEL_BSP_SCHEDULE_DELAY": "3600000",  # so only a shutdown sends the last spans
    "OTEL_BSP_MAX_QUEUE_SIZE": "20000",
}


class Run(NamedTuple):
    """`folder` has the output in `log`, the final report of `dev` in `report.json`, all spans in
    `all.jsonl`, and a file with the traces of each step. The steps are `start`, `NAME` and
    `NAME-fixed` for each case, and `last`. `answers` has a status and a body for each request.
    """

    folder: Path
    answers: dict[str, list[tuple[int, str] | None]]

    def locate(self, step):
        return self.folder / f"{step}.jsonl"

    def read_spans(self, step):
        return [span for _resource, _scope, span in read_otlp(self.locate(step))]


def record(command, program, folder, variables):
    port, starts_ns, answers = reserve_port(), {"start": 0}, {}
    variables = {**EXPORT, **dict(program.variables), **variables, "PORT": str(port)}
    with _run_dev(command, program.folder, folder, variables) as process:
        _wait_for_port(process, port, folder)
        for step, rounds in _list_steps(program):
            starts_ns[step] = time.time_ns()
            answers[step] = [answer for each in rounds for answer in _send_at_once(port, each)]
        starts_ns["last"] = time.time_ns()
        send(port, program.last, {"traceparent": f"00-{CALLER[0]}-{CALLER[1]}-01"})
        os.killpg(process.pid, program.ending)  # to the whole group, as a terminal does
        process.wait(PATIENCE_S)
    convert_data(folder)
    run = Run(folder, answers)
    _split(run, starts_ns)
    return run


def convert_data(folder):
    """Write the spans that `dev` has stored in `data` to `all.jsonl`."""
    convert = [sys.executable, "-m", "spanproof", "convert", "-q", "data", "all.jsonl"]
    subprocess.run(convert, cwd=folder, check=True, timeout=PATIENCE_S)


def _list_steps(program):
    """Yield the name of each step, and its rounds of requests. No bug can harm a twin."""
    for suffix, prefix in (("-fixed", " /fixed/"), ("", " /")):
        for name, case in program.cases.items():
            later = case.provoking or case.request
            rounds = [[case.request], *([later] * n_at_once for n_at_once in case.rounds)]
            yield name + suffix, [[one.replace(" /", prefix) for one in each] for each in rounds]


@contextmanager
def _run_dev(command, project, folder, variables):
    options = ["--http", "127.0.0.1:0", "--data", folder / "data", "-o", folder / "report.json"]
    # A shell's background job ignores SIGINT, and a JVM would inherit that.
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:
        signal.signal(signal.SIGINT, lambda *_: None)
    with (
        (folder / "log").open("w") as log,
        subprocess.Popen(
            [*DEV, *options, "--", *command],
            cwd=project,
            env=clean_environment() | variables,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
        ) as process,
    ):
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def _wait_for_port(process, port, folder):
    deadline = time.monotonic() + PATIENCE_S
    while process.poll() is None and time.monotonic() < deadline:
        with suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)):
            return
        with suppress(subprocess.TimeoutExpired):
            process.wait(0.1)
    raise AssertionError((folder / "log").read_text())


def _send_at_once(port, requests):
    with ThreadPoolExecutor(len(requests)) as threads:
        numbered = (request.format(n=n) for n, request in enumerate(requests, 1))
        return list(threads.map(lambda request: send(port, request, {}), numbered))


def send(port, request, headers):
    """Return the status and the body, or None if the server hangs up, as it does after a panic."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
        connection.request(*request.split(), headers=headers)
        try:
            response = connection.getresponse()
        except RemoteDisconnected:
            return None
        return response.status, response.read().decode()


def read_otlp(path):
    for line in path.read_text("utf-8").splitlines():
        for resource in json.loads(line).get("resourceSpans", ()):
            for scope in resource["scopeSpans"]:
                yield from ((resource["resource"], scope["scope"], s) for s in scope["spans"])


def _split(run, starts_ns):
    """Give each trace to the step during which it began."""
    steps, times_ns = list(starts_ns), list(starts_ns.values())
    spans = list(read_otlp(run.locate("all")))
    lines, step_of_trace = {step: [] for step in steps}, {}
    for resource, scope, span in sorted(spans, key=lambda row: int(row[2]["startTimeUnixNano"])):
        current = steps[bisect(times_ns, int(span["startTimeUnixNano"])) - 1]
        message = {"resource": resource, "scopeSpans": [{"scope": scope, "spans": [span]}]}
        step = step_of_trace.setdefault(span["traceId"], current)
        lines[step].append(json.dumps({"resourceSpans": [message]}) + "\n")
    for step in steps:
        run.locate(step).write_text("".join(lines[step]), "utf-8")
