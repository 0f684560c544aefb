"""Requests and helpers for the tests of the store."""

from __future__ import annotations

import random
import threading
from contextlib import contextmanager
from typing import NamedTuple

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.segments import Segment
from spanproof.formats.store.writer import StoreWriter

DEADLINE = 60  # seconds; only a test that fails waits this long


class Request(NamedTuple):
    signal: str
    data: bytes
    trace_ids: list[bytes]
    starts: list[int]  # of spans


def make_request(draw: random.Random, signal="traces", trace_ids=None, padding=b"") -> Request:
    """A request with one item for each trace id; by default of one to five new traces."""
    trace_ids = trace_ids or [draw.randbytes(16) for _ in range(draw.randint(1, 5))]
    if signal == "metrics":
        metrics = ExportMetricsServiceRequest()
        metric = metrics.resource_metrics.add().scope_metrics.add().metrics.add(name="depth")
        metric.gauge.data_points.add(time_unix_nano=1, as_int=draw.getrandbits(60))
        return Request(signal, metrics.SerializeToString(), [], [])
    if signal == "logs":
        logs = ExportLogsServiceRequest()
        records = logs.resource_logs.add().scope_logs.add().log_records
        for trace_id in trace_ids:
            records.add(trace_id=trace_id, time_unix_nano=draw.randrange(1, 1000))
        return Request(signal, logs.SerializeToString(), trace_ids, [])
    traces, first = ExportTraceServiceRequest(), draw.randrange(1, 1000)
    spans = traces.resource_spans.add().scope_spans.add().spans
    for trace_id in trace_ids:
        start = first + draw.randrange(50)
        span = spans.add(trace_id=trace_id, span_id=draw.randbytes(8), name="step " * 8)
        span.start_time_unix_nano, span.end_time_unix_nano = start, start + 1
    span.attributes.add(key="padding").value.bytes_value = padding + b"."
    starts = [span.start_time_unix_nano for span in spans]
    return Request(signal, traces.SerializeToString(), trace_ids, starts)


def make_requests(n: int, seed=1) -> list[Request]:
    draw = random.Random(seed)
    return [make_request(draw) for _ in range(n)]


class Lines(list):
    """A `notify` that can be waited for."""

    def __init__(self):
        self._changed = threading.Condition()

    def __call__(self, line):
        with self._changed:
            self.append(line)
            self._changed.notify_all()

    def wait_for(self, words, times=1):
        with self._changed:
            assert self._changed.wait_for(lambda: self.count_with(words) >= times, DEADLINE), self

    def count_with(self, words):
        return sum(words in line for line in self)


class Writer(StoreWriter):
    """Keeps its lines for the user in `lines`."""

    def __init__(self, directory, max_bytes=None, max_age=None, **options):
        self.lines = Lines()
        if "clock" in options:  # unless a test makes it jump, it is the passing of time
            options.setdefault("steady_clock", options["clock"])
        super().__init__(directory, Retention(max_bytes, max_age), notify=self.lines, **options)

    def submit(self, request: Request):
        return self.append(request.signal, request.data, read_outline(request.signal, request.data))

    def store(self, *requests: Request):
        for request in requests:
            self.submit(request).result(DEADLINE)


@contextmanager
def open_writer(directory, **options):
    writer = Writer(directory, **options)
    try:
        yield writer
    finally:
        writer.close()


def read_data(directory) -> list[bytes]:
    return [record.data for record in StoreReader(directory).records()]


def data_of(requests) -> list[bytes]:
    return [request.data for request in requests]


def read_files(directory) -> dict[str, bytes]:
    paths = (path for path in directory.rglob("*") if path.is_file())
    return {path.relative_to(directory).as_posix(): path.read_bytes() for path in paths}


def write_files(directory, files: dict[str, bytes]):
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content)
    return directory


def make_killed_store(directory, requests):
    """The path of the only log in a store that was left as by a kill."""
    running = directory.with_name(directory.name + "-running")
    with open_writer(running) as writer:
        writer.store(*requests)
        (log,) = running.glob("*.log")
        write_files(directory, {"FORMAT": b"1\n", log.name: log.read_bytes()})
    return directory / log.name


def read_segment(path, report=pytest.fail):
    """The records of one segment. Damage fails the test, unless `report` takes its line."""
    segment = Segment(path, report)
    return segment.read_offsets(segment.read_table()["offset"].tolist())
