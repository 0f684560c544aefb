"""Where output goes, and what a report leaves unsaid: cases that users met."""

from __future__ import annotations

import errno
import gzip
import json
import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from tests.support.paths import ROOT
from tests.support.shared import data_file
from tests.support.traces import EARLY_CONSUMERS, LATE_CLOCK

import spanproof as package
from spanproof import LimitError, Verdict, cli
from spanproof.errors import UsageError
from spanproof.formats.how import How
from spanproof.formats.readers import read_file
from spanproof.recording.output import written
from spanproof.table.identity import identify
from spanproof.topics.registry import CHECKS
from spanproof.topics.threads.race import search

DATA = ROOT / "tests" / "data" / "otel"
SKEW = str(LATE_CLOCK)


# -- files, links, pipes


@pytest.mark.integration
def test_an_output_follows_a_link(tmp_path):
    (tmp_path / "link.json").symlink_to(tmp_path / "target.json")
    assert cli.main(["check", SKEW, "-o", str(tmp_path / "link.json")]) == 1
    assert (tmp_path / "link.json").is_symlink()
    assert json.loads((tmp_path / "target.json").read_text())["verdict"] == "violated"


def test_an_output_that_is_a_pipe_is_written_to(tmp_path):
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo)
    read: list[bytes] = []
    reader = threading.Thread(target=lambda: read.append(fifo.read_bytes()))
    reader.start()
    assert cli.main(["convert", SKEW, str(fifo), "--format", "otlp-protobuf"]) == 0
    reader.join()
    assert fifo.is_fifo()
    assert len(TracesData.FromString(read[0]).resource_spans) > 0


@pytest.mark.integration
def test_the_ending_says_the_format(tmp_path, capsys):
    for name, begins in (("r.json", "{"), ("r.html", "<!doctype html>"), ("r.xml", "<?xml")):
        cli.main(["check", SKEW, "-o", str(tmp_path / name)])
        assert (tmp_path / name).read_text("utf-8").lower().startswith(begins)
    assert "failed: 1 warning in 6 spans" in capsys.readouterr().err


@pytest.mark.parametrize(
    "command",
    ["check {} -o {}", "convert {} {}", "critical-path {} -o {}", "diff {} {} -o {}",
     "draw {} -o {}", "order {} -o {}", "skew {} -o {}"],
)  # fmt: skip
def test_an_input_is_not_overwritten(tmp_path, capsys, command):
    path = tmp_path / "trace.json"
    path.write_bytes(Path(SKEW).read_bytes())
    assert cli.main(command.replace("{}", str(path)).split()) == 2
    assert "is also an input" in capsys.readouterr().err
    assert path.read_bytes() == Path(SKEW).read_bytes()


def test_an_ending_without_a_format_is_refused_before_anything_is_read(tmp_path, capsys):
    assert cli.main(["draw", "nothing.json", "-o", str(tmp_path / "picture.png")]) == 2
    assert "--format text|svg" in capsys.readouterr().err


@pytest.mark.parametrize(("number", "hint"), [(errno.ENOSPC, "free some"), (errno.EIO, "the path")])
def test_a_full_disk_is_no_wrong_path(tmp_path, number, hint):
    with pytest.raises(UsageError) as raised, written(str(tmp_path / "baseline.json")):
        raise OSError(number, os.strerror(number))
    assert hint in raised.value.hint


def test_a_file_that_is_replaced_keeps_its_permissions(tmp_path):
    path = tmp_path / "report.json"
    path.touch(0o640)
    path.chmod(0o640)
    assert cli.main(["check", SKEW, "-o", str(path)]) == 1
    assert path.stat().st_mode & 0o777 == 0o640


@pytest.mark.extended
@pytest.mark.parametrize("out", ["/dev/stdout", "/dev/fd/1"])
def test_an_open_file_is_written_on_with(tmp_path, out):
    path = tmp_path / "log"
    path.write_text("before\n")
    with path.open("a") as log:
        spanproof(["check", SKEW, "--format", "json", "-o", out], stdout=log)
    before, after = path.read_text("utf-8").split("\n", 1)
    assert (before, json.loads(after)["verdict"]) == ("before", "violated")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("closed", "path", "status"), [(0, "-", 2), (0, SKEW, 1), (1, SKEW, 2), (2, SKEW, 1)]
)
def test_a_stream_that_was_closed_is_no_verdict(closed, path, status):
    done = spanproof(["check", path], preexec_fn=lambda: os.close(closed), stderr=subprocess.PIPE)
    assert done.returncode == status
    assert b"Traceback" not in done.stderr


def spanproof(arguments: list[str], **options: object) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([sys.executable, "-m", "spanproof", *arguments], check=False, **options)


@pytest.mark.extended
@pytest.mark.parametrize("command", [["check"], ["show"], ["info"]])
def test_a_closed_pipe_is_no_verdict(command):
    reading, writing = os.pipe()
    os.close(reading)  # before the command starts, however quick it is
    with os.fdopen(writing, "wb") as pipe:
        done = spanproof([*command, SKEW], stdout=pipe, stderr=subprocess.PIPE)
    assert (done.returncode, done.stderr) == (141, b"")


@pytest.mark.compiled
def test_traces_are_listed_those_with_findings_first(capsys):
    path = DATA / "synthetic" / "skew" / "js-truncation-contradiction.jsonl"
    assert cli.main(["show", str(path), "--list"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 60
    found = [any(f"  {check}." in line for check in CHECKS) for line in lines]
    assert found == sorted(found, reverse=True)
    assert any(found)
    assert not all(found)


# -- verdicts


def test_edges_that_nobody_could_compare_are_no_pass():
    report = package.check(DATA / "synthetic" / "graphs" / "zero-start.jsonl", fail_on="never")
    assert report.verdict is Verdict.UNKNOWN
    assert "no parent or link could be checked" in report.checks[0].reason


def test_what_was_not_searched_is_told_beside_what_was_found(tmp_path, monkeypatch):
    monkeypatch.setattr(search, "SEARCHED_MAX", 0)
    (tmp_path / "a.std").write_text("T1|w(x)\nT2|w(x)\n")
    (check,) = package.check(tmp_path / "a.std", only="race").checks
    assert check.verdict is Verdict.VIOLATED
    assert check.reason.startswith("data race: two threads access one location")
    assert "locations without a common lock were searched" in check.reason


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize(
    "file", ["synthetic/skew/js-truncation.jsonl", "otel-demo/otel-demo.jsonl.gz"]
)
def test_starts_cut_to_the_millisecond_are_named(file):
    report = package.check(data_file(f"otel/{file}"), limit=None)
    early = [f for f in report.findings if f.code == "causality.reversed_edge"]
    assert len(early) == 30
    assert all(f.evidence["within_resolution"] for f in early)


def test_finer_starts_are_not_taken_for_cut_ones():
    report = package.check(EARLY_CONSUMERS)
    early = [f for f in report.findings if f.code == "causality.reversed_edge"]
    assert [f.evidence["within_resolution"] for f in early] == [False] * 3


# -- signals, limits, broken ends


def traces(n_spans: int, **first: object) -> bytes:
    data = TracesData()
    spans = data.resource_spans.add().scope_spans.add().spans
    if first:
        spans.add(**first)
    for i in range(n_spans):
        spans.add(
            trace_id=b"t" * 16,
            span_id=bytes([i + 1]) * 8,
            name="x",
            start_time_unix_nano=10**18,
            end_time_unix_nano=10**18 + 1,
        )
    return data.SerializeToString()


def metrics() -> bytes:
    data = MetricsData()
    metric = data.resource_metrics.add().scope_metrics.add().metrics.add(name="m")
    metric.gauge.data_points.add(time_unix_nano=10**18, as_int=1)
    return data.SerializeToString()


def test_a_strange_first_span_is_still_a_span(tmp_path):
    path = tmp_path / "a.pb"
    path.write_bytes(traces(9, trace_id=b"abc", span_id=b"\2" * 8, name="x"))
    reading = read_file(str(path))
    assert (len(reading.table), dict(reading.signals)) == (10, {})


@pytest.mark.parametrize("order", [(0, 1), (1, 0), (0, 1, 0)])
def test_signals_are_told_message_by_message(tmp_path, order):
    parts = [(traces(3), metrics())[i] for i in order]
    path = tmp_path / "mixed.pb"
    path.write_bytes(b"".join(len(part).to_bytes(4) + part for part in parts))
    reading = read_file(str(path))
    assert len(reading.table) == 3 * order.count(0)
    assert dict(reading.signals) == {"metrics": 1, "data_points": 1}


@pytest.mark.integration
@pytest.mark.compiled
def test_rows_are_bounded_as_bytes_are(tmp_path):
    empty = TracesData()
    empty.resource_spans.add().scope_spans.add().spans.add()
    scope = b"\x12\x00" * 4_000_000  # four million empty spans
    inner = b"\x12" + _length(len(scope)) + scope
    path = tmp_path / "rows.pb"
    path.write_bytes(b"\x0a" + _length(len(inner)) + inner)
    with pytest.raises(LimitError, match=r"4,\d+,\d+ rows in 8,\d+,\d+ bytes"):
        read_file(str(path))


def _length(n: int) -> bytes:
    from spanproof.formats.otlp.wire import varint

    return varint(n)


def test_what_came_before_a_break_is_kept_if_told_to(tmp_path):
    lines = (DATA / "synthetic" / "skew" / "no-skew.jsonl").read_bytes()
    packed = gzip.compress(lines, mtime=0)
    path = tmp_path / "cut.jsonl.gz"
    path.write_bytes(packed[: len(packed) // 2])
    with pytest.raises(Exception, match="--keep-going"):
        read_file(str(path))
    reading = read_file(str(path), How(keep_going=True))
    assert 0 < len(reading.table) < 140
    assert "gzip data cut off" in str(reading.left_out[0])


def test_a_stray_line_is_skipped_and_counted(tmp_path):
    good = (DATA / "synthetic" / "graphs" / "two-roots.jsonl").read_text("utf-8")
    path = tmp_path / "log.jsonl"
    path.write_text(good + "a stray line\n" + good, "utf-8")
    reading = read_file(str(path), How(keep_going=True))
    assert (len(reading.table), len(reading.left_out)) == (4, 0)
    assert reading.notes["other_lines"] == 1


def test_a_text_that_begins_with_an_empty_line_is_no_message(tmp_path):
    path = tmp_path / "LICENSE"
    path.write_text("\n    Licence\n    Terms and conditions …\n" * 20, "utf-8")
    with pytest.raises(Exception, match="not a trace"):
        read_file(str(path))


def test_zipkin_halves_are_halves_without_the_mark(tmp_path):
    spans = json.loads(Path(SKEW).read_text("utf-8"))
    for span in spans:
        span.pop("shared", None)
    path = tmp_path / "zipkin.json"
    path.write_text(json.dumps(spans), "utf-8")
    out = tmp_path / "out.pb"
    package.convert(path, str(out))
    identity = identify(read_file(str(out)).table)
    assert not identity.duplicate.any()
    assert (identity.parent == -1).sum() == 1


@pytest.mark.parametrize("flags", [[], ["--format", "none"]])
def test_errors_are_folded_between_words_on_a_terminal(flags, tmp_path, monkeypatch, capsys):
    from contextlib import suppress

    from spanproof.cli import main

    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "60")
    (tmp_path / "answer").write_text("trace not found", "utf-8")
    said = {}
    for terminal in (False, True):
        monkeypatch.setattr("sys.stderr.isatty", lambda terminal=terminal: terminal)
        with suppress(SystemExit):
            main(["check", "answer", *flags])
        said[terminal] = capsys.readouterr().err
    assert said[True].split() == said[False].split()
    assert max(map(len, said[True].splitlines())) <= 60 < max(map(len, said[False].splitlines()))
