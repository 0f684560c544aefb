"""What is written arrives once, in order, and what does not is counted."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, HTTPServer
from io import BytesIO
from pathlib import Path

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

import spanproof
from spanproof.errors import UsageError
from spanproof.runtime.recorder import Recorder, sinks

FOREVER = 3600.0
Answer = tuple[int, dict[str, str], bytes]
OK: Answer = (200, {}, b"")


@contextmanager
def receiver(*answers: Answer) -> Iterator[tuple[str, list[tuple[str, bytes]]]]:
    """A server that gives these answers, then OK: (its address, what it was sent)."""
    got: list[tuple[str, bytes]] = []
    left = list(answers)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            assert self.headers["Content-Type"] == "application/x-protobuf"
            assert self.headers["X-Key"] == "k"
            got.append((self.path, self.rfile.read(int(self.headers["Content-Length"]))))
            status, headers, body = left.pop(0) if left else OK
            self.send_response(status)
            for key, value in {**headers, "Content-Length": str(len(body))}.items():
                self.send_header(key, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_args: object) -> None:
            """Nothing is said."""

    server = HTTPServer(("127.0.0.1", 0), Handler)
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_port}", got
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@contextmanager
def recording(**more: object) -> Iterator[Recorder]:
    recorder = Recorder(flush_every=FOREVER, **more)  # type: ignore[arg-type]
    try:
        yield recorder
    finally:
        recorder.shutdown()


def spans_in(body: bytes) -> list[str]:
    groups = TracesData.FromString(body).resource_spans
    return [span.name for group in groups for scope in group.scope_spans for span in scope.spans]


def test_ended_spans_go_to_traces_and_open_ones_to_logs() -> None:
    with receiver() as (url, got):
        with recording(endpoint=url + "/", headers={"X-Key": "k"}) as recorder:
            tracer = recorder.get_tracer("a")
            tracer.start_span("done").end()
            tracer.start_span("open")
            assert recorder.force_flush()
            assert [(path, spans_in(body)) for path, body in got] == [("/v1/traces", ["done"])]
        path, body = got[1]
        assert path == "/v1/logs"
        [record] = LogsData.FromString(body).resource_logs[0].scope_logs[0].log_records
        assert record.event_name == "spanproof.span.start"


def test_what_may_be_tried_again_is(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sinks, "PAUSE_S", 0.001)
    busy: list[Answer] = [
        (503, {"Retry-After": "0"}, b""),
        (429, {"Retry-After": formatdate(0, usegmt=True)}, b""),
        (502, {}, b""),
    ]
    with receiver(*busy) as (url, got), recording(endpoint=url, headers={"X-Key": "k"}) as recorder:
        recorder.get_tracer("a").start_span("done").end()
        recorder.flush()
        assert [spans_in(body) for _path, body in got] == [["done"]] * 4
        assert recorder.dropped == 0


def test_what_is_refused_is_counted_and_told(capsys: pytest.CaptureFixture[str]) -> None:
    partial = ExportTraceServiceResponse()
    partial.partial_success.rejected_spans = 300
    answers: list[Answer] = [(400, {}, b"bad"), (200, {}, partial.SerializeToString())]
    with receiver(*answers) as (url, got):
        with recording(endpoint=url, headers={"X-Key": "k"}) as recorder:
            tracer = recorder.get_tracer("a")
            tracer.start_span("refused").end()
            assert not recorder.force_flush()
            assert recorder.dropped == 1
            assert "1 spans not written" in capsys.readouterr().err
            tracer.start_span("taken").end()
            recorder.flush()
            assert recorder.dropped == 301
        assert [spans_in(body) for _path, body in got] == [
            ["refused"],
            ["spanproof.spans.dropped", "taken"],
            ["spanproof.spans.dropped"],
        ]


def test_a_receiver_without_logs_loses_no_span(capsys: pytest.CaptureFixture[str]) -> None:
    with receiver(OK, (404, {}, b""), (404, {}, b"")) as (url, got):
        with recording(endpoint=url, headers={"X-Key": "k"}) as recorder:
            tracer = recorder.get_tracer("a")
            tracer.start_span("done").end()
            tracer.start_span("open")
            recorder.dump()
        assert [path for path, _body in got] == ["/v1/traces", "/v1/logs", "/v1/logs"]
        assert recorder.dropped == 0
    assert capsys.readouterr().err.count("HTTP Error 404") == 1  # a port may have those digits


def test_nobody_listens(capsys: pytest.CaptureFixture[str]) -> None:
    with receiver() as (url, _got):
        pass
    with recording(endpoint=url, timeout=0.05) as recorder:
        recorder.get_tracer("a").start_span("a").end()
        recorder.flush()
        assert recorder.dropped == 1
    assert "spans not written" in capsys.readouterr().err


# -- files


@pytest.mark.parametrize("name", ["a.jsonl", "a.pb"])
def test_a_file_grows_by_what_has_ended(
    tmp_path: Path, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sinks.File, "at_once", 2)
    with recording(path=tmp_path / name) as recorder:
        tracer = recorder.get_tracer("a")
        for i in range(5):
            tracer.start_span(f"{i}").end()
        recorder.flush()
        assert len(recorder.table()) == 0
        first = (tmp_path / name).read_bytes()
        tracer.start_span("5").end()
        recorder.flush()
        assert (tmp_path / name).read_bytes().startswith(first)
        recorder.flush()
    names = spanproof.read(tmp_path / name).spans["name"].to_pylist()
    assert names == ["0", "1", "2", "3", "4", "5"]


def test_dropped_spans_are_told_in_the_file(tmp_path: Path) -> None:
    with recording(path=tmp_path / "a.pb", spans_max=2) as recorder:
        spans = [recorder.get_tracer("a").start_span(f"{i}") for i in range(5)]
        for span in spans:
            span.end()
    table = spanproof.read(tmp_path / "a.pb")
    assert table.spans["name"].to_pylist() == ["spanproof.spans.dropped", "0", "1"]
    assert table.attribute("spans", "spanproof.spans.dropped_count") == [3, None, None]


def test_a_crowded_store_is_emptied_before_it_is_full(tmp_path: Path) -> None:
    """The watcher is asked once half of the room is taken, long before its next turn."""
    with recording(path=tmp_path / "a.pb", spans_max=1000) as recorder:
        tracer, pause = recorder.get_tracer("a"), threading.Event()
        for _ in range(600):
            tracer.start_span("a").end()
        while len(recorder.table()) > 500:  # the watcher needs the interpreter's lock for it
            pause.wait(0.001)
    assert len(spanproof.read(tmp_path / "a.pb")) == 600


def test_a_program_waits_for_its_file_but_not_in_vain(tmp_path: Path) -> None:
    with recording(path=tmp_path / "a.pb", spans_max=100, timeout=FOREVER) as recorder:
        tracer = recorder.get_tracer("a")
        for _ in range(2000):
            tracer.start_span("done").end()
        assert recorder.dropped == 0
        for _ in range(101):
            tracer.start_span("open")  # no writer can make room for these
        assert recorder.dropped == 1
    assert len(spanproof.read(tmp_path / "a.pb", normalise=True)) == 2101


def test_a_dump_holds_everything_and_forgets_nothing(tmp_path: Path) -> None:
    recorder = Recorder()
    tracer = recorder.get_tracer("a")
    tracer.start_span("done").end()
    tracer.start_span("open")
    text = BytesIO()
    recorder.dump(text)
    (tmp_path / "text.jsonl").write_bytes(text.getvalue())
    for name in ("a.jsonl", "a.pb"):
        recorder.dump(tmp_path / name)
    for name in ("text.jsonl", "a.jsonl", "a.pb"):
        table = spanproof.read(tmp_path / name)
        assert table.spans["name"].to_pylist() == ["done", "open"]
    assert len(recorder.table(open=True)) == 2


def test_arguments_that_do_not_go_together(tmp_path: Path) -> None:
    for arguments in (
        {"path": tmp_path / "a.pb", "endpoint": "http://localhost"},
        {"deadlock_after": 1.0},
        {"endpoint": "localhost:4318"},
        {"path": tmp_path / "a.txt"},
    ):
        with pytest.raises(UsageError):
            Recorder(**arguments)  # type: ignore[arg-type]
    with pytest.raises(OSError, match="directory"):
        Recorder(path=tmp_path / "nowhere" / "a.pb")
