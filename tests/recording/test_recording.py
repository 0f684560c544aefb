"""One recording serves every question; judgements of its parts merge into that of the whole."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace
from functools import reduce

import networkx as nx
import numpy as np
import pytest
from hypothesis import given
from tests.support.few_ids import tables
from tests.support.paths import ROOT
from tests.support.traces import LATE_CLOCK

import spanproof
from spanproof import Mixed, Recording, UsageError
from spanproof.findings import Judgement
from spanproof.report.results import verdict_of
from spanproof.runtime import Recorder
from spanproof.topics.registry import CHECKS, Key

EXAMPLES, DATA = ROOT / "examples", ROOT / "tests/data"
RACE = DATA / "concurrency/races/told/schedulable.std"
QUESTIONS = {
    "check": spanproof.check,
    "check, trusting": lambda source: spanproof.check(source, trust="sync-end"),
    "skew": spanproof.skew,
    "order": spanproof.causal_order,
    "critical path": lambda source: spanproof.critical_path(source).by_operation,
    "scaling": lambda source: [each.profiles for each in spanproof.scaling(source).series],
    "draw": lambda source: spanproof.draw(source).svg,
    "metrics": lambda source: spanproof.metric_report(source).findings,
    "diff": lambda source: spanproof.diff(source, source),
    "consistency": lambda source: [each.notes for each in spanproof.consistency(source)],
}


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.thorough(every=2)
def test_every_question_is_answered_from_one_reading(step):
    paths = [
        LATE_CLOCK,
        EXAMPLES / "metrics/shop.jsonl",
        min((DATA / "consistency/told").glob("*.json*")),
    ]
    done = []
    recording = Recording(paths, told=done.append)
    assert done == []
    for name, ask in list(QUESTIONS.items())[::step]:
        assert ask(recording) == ask(paths), name
    assert sum(what.startswith("read ") for what in done) == len(paths)


def test_what_one_question_assumes_is_not_assumed_by_the_next():
    recording = Recording(LATE_CLOCK)
    clocks = [domain.name for domain in spanproof.skew(recording).domains]
    assert "skew.impossible" in spanproof.check(recording, same_clock=[clocks]).counts
    assert "skew.impossible" not in spanproof.check(recording).counts


def test_options_that_would_be_ignored_are_refused():
    with pytest.raises(UsageError, match="open already"):
        spanproof.check(Recording(RACE), keep_going=True)
    with pytest.raises(TypeError, match="keep_gong"):
        spanproof.skew(RACE, keep_gong=True)
    with pytest.raises(UsageError, match="expected a path, not Recording"):
        spanproof.read(Recording(RACE))


def test_what_was_left_out_is_known(tmp_path):
    torn = tmp_path / "torn.jsonl"
    torn.write_bytes((DATA / "otel/synthetic/skew/no-skew.jsonl").read_bytes()[:5000])
    recording = Recording(torn, keep_going=True)
    assert [error.path for error in recording.left_out] == [str(torn)]
    for name, check in CHECKS.items():
        merged = Judgement.merged(name, [check.judge(recording)] * 2)
        assert verdict_of(merged) is spanproof.Verdict.UNKNOWN, name


def test_settings_that_lie_there_are_for_checks_alone(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "spanproof.toml").write_text('[map]\n"get" = "lock_acquire"\n')
    path = LATE_CLOCK
    assert Recording(path).mentions("lock_acquire")
    assert not Recording(path, names=False).mentions("lock_acquire")
    assert "lock_acquire" not in str(spanproof.draw(path))


def test_a_file_of_another_kind_hides_no_race(tmp_path):
    assert "race.schedulable" in spanproof.check([RACE, DATA / "metrics/two-writers.json"]).counts
    spanproof.convert(RACE, str(tmp_path / "race.json"))
    (tmp_path / "locks.std").write_text("T1|acq(a)\nT1|rel(a)\n")
    assert "race.schedulable" in spanproof.check(tmp_path).counts


def test_several_executions_share_one_limit_and_add_up():
    one, two = (
        spanproof.check([RACE] * n, only="race", limit=1, threads=spanproof.Threads(exact=8))
        for n in (1, 2)
    )
    assert two.counts == {code: 2 * n for code, n in one.counts.items()}
    assert len(two.findings) == len(one.findings)
    assert two.figures["race.windows"]["events"] == 8


# -- parts


def parts_of(recording, partition):
    """Rows of spans, cut as finely as the keys allow."""
    table, identity, graph = recording.spans, recording.identity, nx.Graph()
    process = table.attribute("resources", "service.name")
    for row, node in enumerate(table.attribute("spans", "spanproof.node")):
        if Key.NODE in partition and node:
            graph.add_edge(row, ("node", node))
        if Key.TRACE in partition:
            graph.add_edge(row, ("trace", identity.trace[row]))
        if Key.PROCESS in partition:
            graph.add_edge(row, ("process", process[identity.resource[row]]))
    if Key.LINK in partition:
        links = zip(table.links["parent_id"].to_pylist(), identity.target.tolist(), strict=True)
        graph.add_edges_from(link for link in links if link[1] >= 0)
    return [sorted(r for r in part if type(r) is int) for part in nx.connected_components(graph)]


def assert_parts_agree(name, whole):
    """Returns how many parts had findings."""
    check, parts = CHECKS[name], []
    for rows in parts_of(whole, check.partition):
        spans = whole.spans.keep(np.isin(np.arange(len(whole.spans)), rows))
        parts.append(check.judge(Recording(spanproof.build(spans))).within(rows))
    merged, wanted = Judgement.merged(name, parts), check.judge(whole)
    assert (merged.counts, merged.covered["spans"]) == (wanted.counts, wanted.covered["spans"])
    accused = [Counter((f.code, f.rows[0]) for f in j.findings) for j in (merged, wanted)]
    assert accused[0] == accused[1]
    assert reduce(lambda a, b: Judgement.merged(name, [a, b]), parts).counts == merged.counts
    return sum(bool(part.counts) for part in parts)


@pytest.mark.parametrize("name", ["causality", "structure"])
@given(tables(modern=True).filter(len))
@pytest.mark.thorough(every=2)
def test_random_traces_may_be_judged_apart(name, table):
    # A part without any time would be taken to count from 0.
    table = table.keep(table.numbers("spans", "start_time_unix_nano") > 0)
    if len(table):
        assert_parts_agree(name, Recording(spanproof.build(Recording(table).spans)))


NAMED = '"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"std"}}]}'
RECORDED = {
    "causality": ["otel/synthetic/clocks/*.json*", "otel/synthetic/skew/impossible*.jsonl"],
    "race": ["concurrency/races/told/*.std"],
    "deadlock": ["concurrency/deadlocks/cases/abba*.std", "concurrency/deadlocks/timeouts.jsonl"],
    "lock": ["concurrency/deadlocks/adders.jsonl.gz"] * 2,
    "channel": ["concurrency/channels/*.json"],
    "actor": ["concurrency/actors/*.json"],
    "parallelism": ["../../examples/parallel/importing.jsonl.gz"] * 2,
    "pram": ["machines/pram/late-write.json"] * 2,
}


@pytest.mark.parametrize("name", RECORDED)
@pytest.mark.thorough(every=3)
def test_recorded_runs_may_be_judged_apart(name, tmp_path):
    paths = [path for pattern in RECORDED[name] for path in sorted(DATA.glob(pattern))]
    for i, path in enumerate(paths):  # each with services and traces of its own
        spanproof.convert(path, str(copy := tmp_path / f"{i}.json"))
        text = re.sub(r'("traceId":")..', rf"\g<1>{i + 1:02x}", copy.read_text("utf-8"))
        text = text.replace('"resource":{}', NAMED)
        copy.write_text(re.sub(r'"service.name","value":{"stringValue":"', rf"\g<0>{i}", text))
    assert assert_parts_agree(name, Recording(tmp_path)) > 1


def test_a_live_vector_clock_counts_across_traces():
    recorder = Recorder()
    for node in ("a", "a", "b", "b"):  # each begins anew under its old name
        tracker = spanproof.CausalConsistencyTracker(node, tracer=recorder.get_tracer("test"))
        with tracker.trace_operation("work"):
            pass
    assert assert_parts_agree("causality", Recording(recorder.table())) == 2


def test_series_may_be_judged_apart():
    whole = Recording(str(DATA / "metrics/*.json"))
    names = whole.metrics.codes("metrics", "name")[0]
    parts = [Recording(whole.metrics.keep(names == name)) for name in np.unique(names)]
    merged = Judgement.merged("metric", [CHECKS["metric"].judge(part) for part in parts])
    wanted = CHECKS["metric"].judge(whole)
    assert len(parts) > 1
    assert (merged.counts, merged.covered) == (wanted.counts, wanted.covered)


def test_a_window_in_memory_is_judged_as_its_files_are():
    paths = [DATA / "otel/synthetic/logs/time-zone.jsonl", DATA / "metrics/two-writers.json"]
    window = Recording(Mixed.concat(map(spanproof.read_mixed, paths)), names=False)
    assert spanproof.check(window).checks == spanproof.check(paths).checks
    assert len(Recording(window.logs).logs) == len(window.logs) > 0


def test_what_one_part_lacks_the_whole_lacks():
    sure = Judgement(check="a", covered={"n": 1, "by": {"x": 1}}, figures={"exact": True})
    cut = Judgement(
        check="a", covered={"n": 2, "by": {"y": 1}}, figures={"exact": False}, lacking="cut"
    )
    merged = Judgement.merged("a", [sure, cut, cut])
    assert merged == replace(cut, covered={"n": 5, "by": {"x": 1, "y": 2}}, figures={})
    assert Judgement.merged("a", []).lacking
