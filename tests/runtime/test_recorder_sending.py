"""What is written to a file arrives once, in order, and what does not is counted."""

from __future__ import annotations

import threading
from io import BytesIO
from pathlib import Path

import pytest
from tests.support.receiver import FOREVER, recording

import spanproof
from spanproof.errors import UsageError
from spanproof.runtime.recorder import Recorder, sinks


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
    assert table.spans["name"].to_pylist() == ["0", "1", "spanproof.spans.dropped"]
    assert table.attribute("spans", "spanproof.spans.dropped_count") == [None, None, 3]


def test_a_crowded_store_is_emptied_before_it_is_full(tmp_path: Path) -> None:
    """The watcher is asked once half of the room is taken, long before its next turn."""
    with recording(path=tmp_path / "a.pb", spans_max=1000) as recorder:
        tracer, pause = recorder.get_tracer("a"), threading.Event()
        for _ in range(600):
            tracer.start_span("a").end()
        while len(recorder.table()) > 500:  # the watcher needs the interpreter's lock for it
            pause.wait(0.001)
    assert len(spanproof.read(tmp_path / "a.pb")) == 600


@pytest.mark.integration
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
        {"path": tmp_path / "a.pb", "send": True},
        {"deadlock_after": 1.0},
        {"endpoint": "localhost:4318"},
        {"path": tmp_path / "a.txt"},
    ):
        with pytest.raises(UsageError):
            Recorder(**arguments)
    with pytest.raises(OSError, match="directory"):
        Recorder(path=tmp_path / "nowhere" / "a.pb")
