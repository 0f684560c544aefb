"""Choosing an engine: the arguments, the switch to the local engine, and each kind of source."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.traces import LATE_CLOCK

import spanproof
from spanproof import cli
from spanproof.errors import LimitError, UsageError
from spanproof.formats.source import over_limit
from spanproof.recording import Recording, sizes
from spanproof.recording.steps import collect, keep_first
from spanproof.scale import machine, one_trace, switching
from spanproof.scale.opening import opened, run_opened
from spanproof.scale.options import parse_size, validate
from spanproof.scale.parted import Parted

SHOP = str(ROOT / "examples/shop/recorded/clock.jsonl.gz")
SMALL = {"memory": "200MB"}  # without workers


@pytest.fixture(autouse=True)
def _nothing_is_left(tmp_path, monkeypatch):
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    yield
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.parametrize(
    ("text", "n_bytes"),
    [("600MB", 600 * 10**6), ("2GiB", 2**31), ("1.5g", 3 * 2**29), ("5 kb", 5000), (7e3, 7000)],
)
def test_sizes(text, n_bytes):
    assert parse_size(text) == n_bytes


@pytest.mark.parametrize("size", ["", "lots", "-1G", "0", "1e9", "٣G", "9" * 99, 1.5, True, -5])
def test_what_is_no_size(size):
    with pytest.raises(UsageError, match="not an amount of memory"):
        parse_size(size)


@pytest.mark.parametrize(
    ("scaling", "engine"),
    [
        ({}, None),
        ({"spill": "."}, None),
        ({"parts": 2}, "local"),
        ({"memory": "1g"}, "local"),
        ({"master": "local[2]", "parts": 2}, "spark"),
    ],
)
def test_arguments_imply_an_engine(scaling, engine):
    assert validate(scaling).engine == engine


@pytest.mark.parametrize(
    ("scaling", "is_dataframe", "text"),
    [
        ({"engine": "locale"}, False, "did you mean local"),
        ({"parts": 0}, False, "not a number of parts"),
        ({"parts": "2"}, False, "not a number of parts"),
        ({"master": ""}, False, "not the URL"),
        ({"engine": "local"}, True, "cannot read a Spark DataFrame"),
        ({"master": "local"}, True, "its own session"),
    ],
)
def test_wrong_arguments(scaling, is_dataframe, text):
    with pytest.raises(UsageError, match=text):
        validate(scaling, is_dataframe=is_dataframe)


def kind_of(source=LATE_CLOCK, **scaling):
    notes = []
    with opened(source, scaling={"notify": notes.append, **scaling}) as recording:
        return type(recording), notes


def test_input_that_does_not_fit_is_opened_on_the_local_engine(monkeypatch):
    monkeypatch.setattr(sizes, "estimate_table_bytes", lambda _paths, _trace: 10**9)
    monkeypatch.setattr(machine, "is_in_memory", lambda _directory: False)
    monkeypatch.setattr(machine, "measure_free_memory", lambda: 5 * 10**9)
    assert kind_of() == (Recording, [])
    monkeypatch.setattr(machine, "measure_free_memory", lambda: 10**9)
    note = (
        "the input needs about 4 GB of memory, and 1 GB is free; "
        "switching to --engine local --memory 384MB"
    )
    assert kind_of() == (Parted, [note])
    assert kind_of(engine="memory") == kind_of(Recording(LATE_CLOCK)) == (Recording, [])


def test_a_file_above_the_limit_is_opened_on_the_local_engine(monkeypatch):
    monkeypatch.setattr(sizes, "estimate_table_bytes", lambda _paths, _trace: 10**8)
    monkeypatch.setattr(switching, "MAX_BYTES", 10)
    kind, notes = kind_of()
    assert (kind, "is larger than" in notes[0]) == (Parted, True)
    with opened(LATE_CLOCK, max_bytes=10) as recording:  # the user's limit is for refusing
        assert isinstance(recording, Recording)


def fail_in_memory(recording):
    if not recording.is_part:
        raise MemoryError
    return "in parts"


def hide_failure():
    try:
        return (yield from collect(fail_in_memory, keep_first))
    except MemoryError:
        return "unknown"


@pytest.mark.extended
@pytest.mark.parametrize("analysis", [lambda: collect(fail_in_memory, keep_first), hide_failure])
def test_work_is_repeated_on_the_local_engine_when_memory_runs_out(analysis):
    notes = []
    assert run_opened(lambda r: r.run(analysis()), LATE_CLOCK, warn=notes.append) == "in parts"
    assert notes[0].startswith("the memory ran out; switching to --engine local")


def test_work_is_not_repeated_against_the_arguments_or_for_a_pipe(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    for source, engine in ((LATE_CLOCK, "memory"), (tmp_path / "pipe", None), (b"{}", None)):
        with pytest.raises(MemoryError):
            run_opened(
                lambda _r: fail_in_memory(Recording(spanproof.Mixed())),
                source,
                scaling={"engine": engine},
            )


def test_only_the_default_limit_on_size_leads_to_the_local_engine():
    def explain(error, **options):
        return switching.explain_failure(Recording(LATE_CLOCK, **options), error)

    with pytest.raises(LimitError) as raised:
        spanproof.check(LATE_CLOCK, max_bytes=100)
    at_default = over_limit("a file", 2**30)
    assert explain(at_default)
    assert not explain(raised.value)
    assert not explain(at_default, max_bytes=2**30)


@pytest.mark.integration
def test_sources_in_memory_are_checked_on_a_named_engine():
    table = spanproof.read(LATE_CLOCK)
    for source in (table, Path(LATE_CLOCK).read_bytes(), Recording(LATE_CLOCK)):
        whole, parts = spanproof.check(source), spanproof.check(source, parts=2, **SMALL)
        assert (parts.inputs, parts.counts) == (whole.inputs, whole.counts)
    with pytest.raises(UsageError, match="Order"):
        spanproof.check(spanproof.build(table), engine="local")


def answer_for_trace(paths, trace, **scaling):
    try:
        with opened(paths, trace=trace, scaling=scaling) as recording:
            spans = recording.spans.spans.to_pylist()
            return recording.inputs, spans, recording.logs.logs.to_pylist()
    except UsageError as error:
        return error.args


@pytest.mark.integration
@pytest.mark.parametrize("trace", ["165046E9", "165046e984ac5c404551f0ec6a0e15a6", "0", "xyz"])
def test_one_trace_is_what_it_is_in_memory(trace):
    paths = [LATE_CLOCK, SHOP]
    assert answer_for_trace(paths, trace, **SMALL) == answer_for_trace(paths, trace)


@pytest.mark.integration
def test_one_trace_has_its_spans_whose_id_was_cut(tmp_path):
    ids = ["ab" * 8 + "cd" * 8, "00" * 8 + "cd" * 8, "ef" * 16]
    for n, trace_id in enumerate(ids):
        span = {"traceId": trace_id, "spanId": f"{n + 1:016x}", "name": "work"}
        request = {"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}
        (tmp_path / f"{n}.json").write_text(json.dumps(request))
    answer = answer_for_trace(tmp_path / "*.json", "ab", **SMALL)
    assert (len(answer[1]), answer) == (2, answer_for_trace(tmp_path / "*.json", "ab"))


@pytest.mark.integration
def test_show_finds_one_trace_on_the_local_engine(capsys):
    def show(*more):
        return cli.main(["show", SHOP, *more]), capsys.readouterr().out.splitlines()

    (_, whole), (status, alone) = show("165046e9"), show("165046e9", "--memory", "200MB")
    assert (status, alone[0], len(alone)) == (0, whole[0], len(whole))
    assert show("--memory", "200MB") == (2, [])


def test_one_trace_within_limits(monkeypatch):
    monkeypatch.setattr(one_trace, "_IDS_MAX", 2)
    assert answer_for_trace(SHOP, "0", **SMALL)[0] == "over 2 traces begin with '0'"
    monkeypatch.setattr(one_trace, "_MEMORY_PER_BYTE", 10**6)
    with pytest.raises(LimitError, match="raise --memory"):
        answer_for_trace(SHOP, "165046e9", **SMALL)


@pytest.mark.integration
def test_the_command_writes_the_same_files_on_the_local_engine(tmp_path, capsys):
    def write(option, name, *more):
        cli.main(["check", str(LATE_CLOCK), option, str(tmp_path / name), *more])
        return (tmp_path / name).read_text("utf-8")

    local = ("--memory", "200MB", "--parts", "2")
    assert write("--write-baseline", "a.json") == write("--write-baseline", "b.json", *local)
    lines = write("-o", "a", "--format", "ndjson"), write("-o", "b", "--format", "ndjson", *local)
    assert json.loads(lines[0])["findings"] == json.loads(lines[1])["findings"]
    assert write("-o", "a.html").count("<svg") == write("-o", "b.html", *local).count("<svg")
    assert "spanproof:" not in capsys.readouterr().err
