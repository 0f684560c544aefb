"""CAP and the table of failures: what the theorems promise, and the measures by hand."""

import io
import json
import shlex
from unittest.mock import Mock
from xml.etree import ElementTree as ET

import pytest
from tests.support.transcript import Folder

from spanproof.experiments import failures
from spanproof.experiments.cap import parties
from spanproof.experiments.cap.measures import _fates, measured
from spanproof.experiments.cap.pipeline import pipeline
from spanproof.experiments.cap.schedule import SIDES, WINDOWS, Schedule
from spanproof.history import Operation
from spanproof.protocols.catalogue import protocol
from spanproof.table.facts import ORIGIN_NS

pytestmark = pytest.mark.integration

MS = 10**6


def run(name, n=5, seed=0):
    schedule = Schedule(n, seed, 100, 500 * MS)
    return measured(schedule, schedule.store(name))


@pytest.mark.extended
@pytest.mark.parametrize(("n", "seed"), [(3, 1), (4, 2), (5, 3)])
@pytest.mark.parametrize("name", ["raft", "quorum"])
def test_a_cp_store_is_silent_on_the_minority_side_and_linearizable(name, n, seed):
    found = run(name, n, seed)
    for window in WINDOWS:
        for side in SIDES:
            said = found.window(window, side)
            is_cut_off = (window, side) == ("partition", "minority")
            assert said["answered"] == 0 if is_cut_off else said["answered"] > 0.8 * said["issued"]
            assert (said["stale_versions"], said["lost_acknowledged"]) == (0, 0)
    assert (found.levels["linearizable"], found.converged, found.broken) == ("holds", True, "")
    assert [f[:2] for f in found.fates] == [f[:2] for f in run("lww", n, seed).fates]


@pytest.mark.parametrize(
    ("name", "loses"), [("lww", True), ("quorum-no-write-back:1:1", True), ("crdt", False)]
)
def test_an_ap_store_answers_everything_is_not_linearizable_and_converges(name, loses):
    found = run(name)
    assert (found.is_available, found.converged) == (True, True)
    assert (found.levels["linearizable"], found.levels["eventual"]) == ("violated", "holds")
    assert found.window("partition")["stale_ms"] > 1000 > found.window("healthy")["stale_ms"]
    assert any(fate.lost for fate in found.fates) == loses


def test_strict_quorums_without_write_back_are_not_linearizable():
    schedule = Schedule(5, 0, 300, 500 * MS)
    store = schedule.store("quorum-no-write-back:1:5")
    assert (store.promise, measured(schedule, store).levels["linearizable"]) == (
        "neither",
        "violated",
    )


def test_staleness_and_loss_by_hand():
    def op(f, value, begin, end, node=1, outcome="ok"):
        arg, ret = (value, None) if f == "write" else (None, value)
        return Operation(f, arg, ret, ORIGIN_NS + begin, ORIGIN_NS + end, f"{node}.0", outcome)

    operations = [
        op("write", 1, 0, 10),
        op("write", 2, 5, 12, node=5),  # beside the first: either may stay
        op("write", 3, 20, 30),
        op("write", 4, 40, 50),
        op("write", 5, 41, 55, outcome="info"),
        op("read", 1, 60, 61),
        op("read", 0, 11, 13),
    ]
    assert [fate[1:] for fate in _fates(Schedule(5, 0, 10, MS), operations, {1})] == [
        ("minority", 10, 0, 0, False),
        ("majority", 7, 0, 0, False),
        ("minority", 10, 0, 0, True),
        ("minority", 10, 0, 0, True),
        ("minority", None, 0, 0, False),
        ("minority", 1, 2, 30, False),
        ("minority", 2, 1, 1, False),
    ]


@pytest.mark.extended
def test_the_sdk_keeps_its_spans_during_a_partition_too(monkeypatch):
    pytest.importorskip("opentelemetry.exporter.otlp.proto.http")
    monkeypatch.setenv("OTEL_SDK_DISABLED", "true")  # the environment has no say
    found = pipeline("sdk")
    assert [tuple(count) for count in found.counts] == [
        ("healthy", 100, 100, 100),
        ("partition", 500, 200, 200),
        ("healed", 600, 700, 600),
    ]
    assert (found.n_read, found.n_twice) == (600, 0)


def test_the_healthy_batch_is_exported_before_the_next_is_begun(monkeypatch):
    provider = Mock()
    monkeypatch.setattr(parties, "_provider", lambda *_: provider)
    monkeypatch.setattr(parties, "Thread", Mock())  # the background never gets its turn
    monkeypatch.setattr("sys.stdin", io.StringIO("healthy 1\npartition 1\n"))
    parties.service("", "sdk")
    steps = [name.rpartition(".")[2] for name, *_ in provider.mock_calls]
    assert steps == ["get_tracer", "start_span", "end", "force_flush", "start_span", "end"]


def test_the_json_has_the_levels_that_its_traces_have(tmp_path):
    folder = Folder(tmp_path)
    options = "--stores quorum:2:4,lww --rate 40 --pipeline none --traces t.otlp --picture p.svg"
    said = json.loads(folder.run(f"spanproof run cap {options} --format json").out)
    assert [(s["store"], s["r"], s["w"], s["n"], len(s["windows"])) for s in said["stores"]] == [
        ("quorum", 2, 4, 5, 6),
        ("lww", 1, 1, 5, 6),
    ]
    again = map(
        json.loads, folder.run("spanproof consistency t.otlp --format ndjson").out.splitlines()
    )
    assert {each["id"]: each["levels"] for each in again} == {
        "quorum:2:4": said["stores"][0]["levels"],
        "lww": said["stores"][1]["levels"],
    }
    assert "Last writer wins" in [each.text for each in ET.parse(tmp_path / "p.svg").iter()]


def test_the_command_in_a_red_cell_fails_with_that_property(tmp_path):
    protocols = {name: protocol(name) for name in ("paxos", "two-phase-commit", "ben-or")}
    models = ["partition", "crash-stop", "crash-recovery"]
    found = failures.matrix(protocols, models, 3, range(5), lambda _what: None)
    assert {cell[:2]: cell.word for cell in found.cells if cell.failures} == {
        ("two-phase-commit", "crash-stop"): "stuck",
        ("ben-or", "crash-recovery"): "unsafe",
    }
    folder, picture = Folder(tmp_path), failures.svg(found)
    for failure in (each for cell in found.cells for each in cell.failures.values()):
        done = folder.run(failure.replay)
        assert (done.status, done.out.split(":")[0]) == (1, f"failed {failure.violation.code}")
        assert failure.replay in picture
        assert folder.run(shlex.join(shlex.split(done.out.rpartition("replay: ")[2]))).status == 1
    assert len(set(failures.traces(found).spans.column("trace_id").to_pylist())) == 2


@pytest.mark.parametrize("direction", ["send", "receive"])
def test_a_model_of_omissions_has_no_other(direction):
    from spanproof.experiments.trials import trial

    world = trial(protocol("paxos"), faults=failures.MODELS[f"{direction}-omission"]).run(0).world
    assert {step[4].how for step in world.steps if step[3] == -4} == {direction, "none"}


def test_a_protocol_that_nobody_asks_is_not_green():
    from spanproof.protocols.binary.naive import NAIVE

    found = failures.matrix({"p": NAIVE["all-but-one"]}, ["none"], 3, range(2), lambda _what: None)
    assert (
        found.cells[0].word == failures.content(found)["cells"][0]["safety"]["verdict"] == "unknown"
    )
