"""A server's directory is an input like a file: without retries, and without false alarms."""

from __future__ import annotations

import json
import os
import random
from collections import Counter

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest as Logs
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceRequest as Metrics,
)
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest as Traces,
)
from tests.support.parts import as_data, compare
from tests.support.stored import SECOND, SHOP, Clock, list_requests, make_store, receiving
from tests.support.stores import Request, make_killed_store, read_files

import spanproof
from spanproof.cli import main
from spanproof.errors import TraceError, UsageError
from spanproof.findings import Verdict
from spanproof.formats.how import How
from spanproof.formats.source import SEGMENT_MAGIC
from spanproof.formats.store import frames, segments
from spanproof.formats.store.directory import Evicted
from spanproof.formats.store.input import open_stored
from spanproof.recording import Recording
from spanproof.recording.files import expand
from spanproof.recording.sizes import estimate_table_bytes
from spanproof.scale.info import inputs

pytestmark = pytest.mark.integration

ENGINES = ["memory", "local"]
ORPHAN = "structure.missing_parent"
START = 1_700_000_000 * SECOND


def encode(message) -> Request:
    signal = {Traces: "traces", Metrics: "metrics", Logs: "logs"}[type(message)]
    return Request(signal, message.SerializeToString(), [], [])


def make_spans(*spans: tuple[int, int, int]) -> Traces:
    """Of (trace, span, parent or 0)."""
    request = Traces()
    group = request.resource_spans.add().scope_spans.add().spans
    for trace, span, parent in spans:
        one = group.add(trace_id=bytes([trace]) * 16, span_id=bytes([span]) * 8, name="work")
        one.parent_span_id = bytes([parent]) * 8 if parent else b""
        one.start_time_unix_nano, one.end_time_unix_nano = START + span, START + SECOND
    return request


def make_logs(*bodies: str) -> Logs:
    request = Logs()
    records = request.resource_logs.add().scope_logs.add().log_records
    for body in bodies:
        records.add(time_unix_nano=START).body.string_value = body
    return request


def make_points(*values: int, name="depth") -> Metrics:
    request = Metrics()
    metric = request.resource_metrics.add().scope_metrics.add().metrics.add(name=name)
    for value in values:
        metric.gauge.data_points.add(time_unix_nano=START, as_int=value)
    return request


def count_items(paths, **options) -> Counter:
    return sum((Counter(spans=r.spans, **r.signals) for r in inputs(paths, **options)), Counter())


def evict(directory, age):
    """As if retention had removed five spans, of which the last arrived so many seconds ago."""
    (directory / Evicted(end=1, spans=5, bytes=1, until=Clock(age)()).name).touch()


@pytest.mark.parametrize("engine", ["memory", pytest.param("local", marks=pytest.mark.extended)])
def test_the_report_is_that_of_the_same_data_in_a_file(tmp_path, engine):
    requests = list_requests("clock")
    retried = requests + random.Random(1).sample(requests, 40)
    store = make_store(tmp_path / "store", retried, seal_bytes=100_000)
    before = read_files(store)
    got, wanted = (
        as_data(spanproof.check(store, engine=engine)),
        as_data(spanproof.check(SHOP / "clock.jsonl.gz")),
    )
    for report in (got, wanted):
        report["inputs"] = [(r["spans"], r["facts"], r["signals"]) for r in report["inputs"]]
    assert compare(wanted, got) == []
    assert read_files(store) == before


@pytest.mark.extended
@pytest.mark.parametrize("engine", ENGINES)
def test_copies_are_dropped_across_batches_encodings_and_servers(tmp_path, engine):
    respelt = make_spans((1, 2, 1), (1, 3, 1))
    respelt.resource_spans[0].resource.SetInParent()
    respelt.resource_spans[0].scope_spans[0].spans[0].status.SetInParent()
    first = [make_spans((1, 1, 0), (1, 2, 1)), make_logs("a", "b"), make_points(1, 2)]
    second = [
        respelt,
        make_logs("b", "c"),
        make_points(2, 3),
        make_points(1),
        make_points(1, name="x"),
    ]
    make_store(tmp_path / "one", map(encode, first * 2))
    make_store(tmp_path / "other", map(encode, second))
    wanted = {"spans": 3, "log_records": 3, "data_points": 4, "metrics": 3}
    assert count_items(tmp_path / "*/*.segment", engine=engine) == wanted
    assert spanproof.check(tmp_path, only="structure", engine=engine).counts == {}


def test_spans_that_differ_in_anything_all_stay(tmp_path):
    def set_attributes(span, *pairs):
        for key, value in pairs:
            span.attributes.add(key=key).value.int_value = value

    changes = [
        lambda _resource, _span: None,
        lambda _resource, span: setattr(span, "name", "other"),
        lambda _resource, span: setattr(span.status, "code", 2),
        lambda _resource, span: setattr(span, "parent_span_id", b"odd"),
        lambda _resource, span: span.events.add(),
        lambda _resource, span: set_attributes(span.events.add(), ("a", 0)),
        lambda _resource, span: set_attributes(span, ("a", 0), ("b", 1)),
        lambda _resource, span: set_attributes(span, ("a", 1), ("b", 0)),
        lambda _resource, span: span.attributes.add(key="a").value.array_value.values.add(),
        lambda _resource, span: span.attributes.add(key="a").value.array_value.SetInParent(),
        lambda resource, _span: set_attributes(resource.resource, ("a", 0)),
        lambda resource, _span: setattr(resource.scope_spans[0].scope, "name", "library"),
    ]
    requests = [make_spans((1, 1, 0)) for _change in changes]
    for change, request in zip(changes, requests, strict=True):
        change(request.resource_spans[0], request.resource_spans[0].scope_spans[0].spans[0])
    (read,) = inputs(make_store(tmp_path / "store", map(encode, requests * 2)))
    assert (read.spans, read.notes["copies_dropped"]) == (len(changes), len(changes))


def test_copies_in_ordinary_files_are_still_found(tmp_path):
    store = make_store(tmp_path / "store", [encode(make_spans((1, 1, 0)))])
    (tmp_path / "file.pb").write_bytes(make_spans((2, 1, 0), (2, 1, 0)).SerializeToString())
    assert expand(tmp_path) == expand(tmp_path / "**") == [str(tmp_path / "file.pb"), str(store)]
    assert spanproof.check(tmp_path, only="structure").counts == {"structure.exported_twice": 1}


def test_a_torn_tail_is_passed_over_and_damage_is_named(tmp_path):
    log = make_killed_store(tmp_path / "store", [encode(make_spans((n, 1, 0))) for n in (1, 2, 3)])
    log.write_bytes(data := log.read_bytes()[:-9])
    (read,) = inputs(log.parent)
    assert (read.spans, read.left_out, read.notes) == (2, (), {})
    log.write_bytes(data.replace(b"work", b"fork", 1))
    report = spanproof.check(log.parent, only="structure")
    assert (report.verdict, report.inputs[0].spans) == (Verdict.UNKNOWN, 1)
    assert report.inputs[0].left_out == (f"{log.name} is damaged at byte 0",)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_store_without_one_of_its_segments_does_not_pass(tmp_path, engine):
    sent = [make_spans((1, 1, 0)), make_logs("a"), make_spans((2, 1, 0))]
    make_store(tmp_path, map(encode, sent), seal_bytes=1)
    assert spanproof.check(tmp_path, only="structure").verdict is Verdict.HOLDS
    sorted(tmp_path.glob("*.segment"))[1].unlink()
    report = spanproof.check(tmp_path, only="structure", engine=engine)
    assert (report.verdict, report.inputs[0].spans) == (Verdict.UNKNOWN, 2)
    assert "segment 0000000002 is missing" in report.text()


def test_a_store_without_its_version_is_not_read_as_a_folder_of_files(tmp_path):
    (make_store(tmp_path, [encode(make_spans((1, 1, 0)))]) / "FORMAT").unlink()
    with pytest.raises(TraceError, match="no readable file FORMAT"):
        spanproof.check(tmp_path)


def test_the_store_of_another_user_is_not_called_damaged(tmp_path, monkeypatch):
    make_store(tmp_path, [encode(make_spans((1, 1, 0)))])
    monkeypatch.setattr("os.access", lambda path, mode: mode != os.R_OK or path == tmp_path)
    with pytest.raises(TraceError, match="only its owner can read this store"):
        spanproof.check(tmp_path)


@pytest.mark.extended
@pytest.mark.parametrize("engine", ENGINES)
def test_only_parents_near_the_evicted_edge_are_excused(tmp_path, engine):
    with receiving(tmp_path, age=3600) as writer:
        writer.store(encode(make_spans((1, 2, 1))))
        writer.clock.age -= 100
        writer.store(encode(make_spans((2, 2, 1))))
    assert spanproof.check(tmp_path, only="structure").counts == {ORPHAN: 2}
    evict(tmp_path, age=3601)
    report = spanproof.check(tmp_path, only="structure", engine=engine)
    assert [finding.trace_id for finding in report.findings] == ["02" * 16]
    assert "5 older spans evicted" in report.text()
    assert "has evicted, or has yet to receive, 1 missing parent" in report.text()


def test_evicted_spans_leave_no_gap_and_no_inconsistency(tmp_path):
    make_store(tmp_path, list_requests("slow")[51:])
    assert {"pattern.gap", ORPHAN} <= spanproof.check(tmp_path).counts.keys()
    evict(tmp_path, age=3600)
    assert spanproof.check(tmp_path).counts == {}


def test_a_running_server_waits_for_parents_as_long_as_its_judge(tmp_path, monkeypatch):
    def list_accused():
        return {int(f.trace_id[:2]) for f in spanproof.check(tmp_path, only="structure").findings}

    with receiving(tmp_path, age=0) as writer:
        now = writer.clock()
        monkeypatch.setattr("spanproof.formats.store.input.time_ns", lambda: now)
        for trace, age, has_root in [(1, 61, False), (2, 59, False), (3, 8, True), (4, 6, True)]:
            assert not Recording(tmp_path).has_future
            writer.clock.age = age
            writer.store(encode(make_spans((trace, 3, 2), *([(trace, 1, 0)] if has_root else []))))
        assert Recording(tmp_path).has_future
        assert list_accused() == {1, 3}
    assert list_accused() == {1, 2, 3, 4}


def test_what_is_evicted_during_the_reading_is_named_and_what_arrives_is_not_read(tmp_path):
    with receiving(tmp_path) as writer:
        writer.store(encode(make_spans((1, 1, 0))))
        stored = open_stored(str(tmp_path))
        writer.store(encode(make_spans((2, 1, 0))))
    assert len(stored.join(list(stored.read(How()))).table) == 1
    (tmp_path / Evicted(end=2**25, spans=2).name).touch()
    read = stored.join(list(stored.read(How())))
    assert (len(read.table), read.notes) == (0, {"evicted_spans": 2})


@pytest.mark.parametrize("command", ["show", "draw", "check", "info"])
def test_a_whole_trace_id_is_looked_up_in_the_index(tmp_path, monkeypatch, command):
    make_store(tmp_path, [encode(make_spans((n, 1, 0))) for n in range(1, 9)])
    read, offsets = frames.read_record, set()
    monkeypatch.setattr(frames, "read_record", lambda *a: offsets.add(a[2]) or read(*a))
    assert main([command, str(tmp_path), "--trace", "05" * 16]) == 0
    assert len(offsets) == 1


@pytest.mark.parametrize("command", ["history", "consistency", "conform"])
def test_commands_that_also_read_other_things_take_a_store_for_traces(tmp_path, capsys, command):
    order = SHOP.parents[1] / "conformance/order"
    spec = ["--stream", "--spec", f"{order}.csp", "--map", f"{order}.toml"]
    answers = []
    for path in (SHOP / "healthy.jsonl.gz", make_store(tmp_path, list_requests("healthy") * 2)):
        assert main([command, str(path), *(spec if command == "conform" else [])]) == 0
        answers.append(capsys.readouterr().out.replace(str(path), ""))
    assert answers[0] == answers[1]


def test_two_runs_in_one_store_give_the_findings_of_each(tmp_path):
    make_store(tmp_path, list_requests("clock") + list_requests("race"))
    own = (Counter(spanproof.check(SHOP / f"{run}.jsonl.gz").counts) for run in ("clock", "race"))
    assert spanproof.check(tmp_path).counts == sum(own, Counter())


def test_parquet_has_all_signals_once(tmp_path):
    requests = map(encode, [make_spans((1, 1, 0)), make_logs("a"), make_points(1)] * 2)
    spanproof.convert(make_store(tmp_path / "store", requests), str(tmp_path / "out.parquet"))
    wanted = {"spans": 1, "log_records": 1, "data_points": 1, "metrics": 1}
    assert count_items(tmp_path / "out.parquet") == wanted


def test_an_empty_store_says_so_and_a_newer_one_is_refused(tmp_path, capsys):
    make_store(tmp_path, [])
    assert "the store is empty" in (report := spanproof.check(tmp_path)).text()
    assert report.verdict is Verdict.UNKNOWN
    assert main(["info", str(tmp_path), "--format", "json"]) == 0
    assert json.loads(capsys.readouterr().out)["inputs"][0]["spans"] == 0
    (tmp_path / "FORMAT").write_text("99\n")
    with pytest.raises(TraceError, match="format 99"):
        spanproof.check(tmp_path)


def test_nothing_is_written_into_a_store(tmp_path):
    store = make_store(tmp_path / "store", [encode(make_spans((1, 1, 0)))])
    (store / "findings").mkdir()
    (tmp_path / "link").symlink_to(store / "FORMAT")
    before = read_files(store)
    for out in (store / "FORMAT", store / "findings/new", tmp_path / "link"):
        with pytest.raises(UsageError, match="is in a server's store"):
            spanproof.convert(SHOP / "one.jsonl.gz", str(out), format="otlp-json")
    with pytest.raises(UsageError, match="is part of a server's store"):
        spanproof.check(store / "FORMAT")
    assert read_files(store) == before


def test_the_size_of_a_store_is_estimated_unpacked(tmp_path):
    make_store(tmp_path, list_requests("healthy"), seal_bytes=100_000)
    n_bytes = sum(table.nbytes for table in Recording(tmp_path).readings[0].mixed.tables)
    assert 0.5 < estimate_table_bytes(tmp_path) / n_bytes < 2
    assert SEGMENT_MAGIC == segments.MAGIC
