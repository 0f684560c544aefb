"""Tests whose results must be the same in a batch. `ENDING` says what `test_ending` does."""

import os
import signal
import threading
import unittest

import pytest
from opentelemetry.propagate import extract
from opentelemetry.trace import SpanKind, StatusCode
from shelf import request, tracer

ENDING = os.environ.get("ENDING")


@pytest.mark.parametrize("n", range(8))
def test_early(n):
    request(5 if n in (2, 6) else 1)


@pytest.fixture
def ending():
    yield
    if ENDING == "teardown":
        raise KeyboardInterrupt


def test_ending(ending):
    request(5)
    if ENDING == "exit":
        pytest.exit("enough")
    if ENDING == "crash":
        os._exit(1)
    if ENDING == "hang":
        signal.signal(signal.SIGVTALRM, signal.SIG_IGN)
        threading.Event().wait()
    if ENDING == "ctrl-c":  # a terminal sends it to the controller and its workers
        if "PYTEST_XDIST_WORKER" in os.environ:
            os.kill(os.getppid(), signal.SIGINT)
        signal.raise_signal(signal.SIGINT)


def test_note():
    with tracer.start_as_current_span("GET /broken", kind=SpanKind.SERVER) as span:
        span.set_status(StatusCode.ERROR, "broken")


def test_accepted():
    fields = {"db.system.name": "sqlite", "db.query.text": "SELECT a FROM tags WHERE b = ?"}
    with tracer.start_as_current_span("GET /tags", kind=SpanKind.SERVER):
        for _ in range(5):
            tracer.start_span(
                "Q", None, SpanKind.CLIENT, fields
            ).end()  # spanproof: ignore[pattern]


@pytest.mark.parametrize("n", [3, 4, 5])
def test_shared_trace(n):
    request(n, extract({"traceparent": f"00-{'a' * 32}-{'b' * 16}-01"}))


@pytest.mark.xfail(strict=True, reason="its finding must count as the expected failure")
def test_expected():
    request(5)


class TestUnit(unittest.TestCase):
    def test_subtests(self):
        for n in (1, 5):
            with self.subTest(n=n):
                request(n)


def test_late():
    request()
