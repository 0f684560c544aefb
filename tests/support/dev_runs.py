"""Starts `spanproof dev` in a process of its own, and talks to it and to its application."""

import os
import re
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from http.client import HTTPConnection

import pytest
from tests.support.busy import BOUND_S, beside_busy_loops
from tests.support.server import PATIENCE_S, clean_environment

DEV = [sys.executable, "-m", "spanproof", "dev"]


@contextmanager
def running(*words, is_busy=False, **variables):
    """In a session of its own, whose standard error is a pipe. `busy.py` explains `is_busy`."""
    command = beside_busy_loops([*DEV, *words]) if is_busy else [*DEV, *words]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "stdin": subprocess.DEVNULL}
    environment = clean_environment() | variables
    with subprocess.Popen(
        command, env=environment, text=True, start_new_session=True, **pipes
    ) as process:
        signal.signal(signal.SIGALRM, lambda *_: os.killpg(process.pid, signal.SIGKILL))
        signal.alarm(BOUND_S if is_busy else PATIENCE_S)
        try:
            yield process
        finally:
            signal.alarm(0)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def read_until(process, pattern):
    """Standard error up to the first line that matches."""
    text = ""
    for line in process.stderr:
        text += line
        if re.search(pattern, line):
            return text
    raise AssertionError(text)


def get(process, port, path):
    """Waits for the server to listen."""
    while True:
        connection = HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        except ConnectionError:
            with suppress(subprocess.TimeoutExpired):
                pytest.fail(f"status {process.wait(0.05)}: {process.stderr.read()}")
        finally:
            connection.close()
