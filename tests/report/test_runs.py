"""Several runs in one recording: what fails alone fails together, and nothing else does."""

import gzip
import json
import random
from itertools import combinations

import pytest
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.runs import access, process, register

import spanproof
from spanproof import Severity, Verdict
from spanproof.cli import main
from spanproof.errors import TraceError
from spanproof.runtime import Recorder
from spanproof.table import Table
from spanproof.vocabulary import concurrency, standstill
from spanproof.vocabulary.attributes import RUN_ID

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples" / "shop" / "recorded"
PASSED, UNKNOWN, FAILED = Verdict.HOLDS, Verdict.UNKNOWN, Verdict.VIOLATED


def errors(report):
    return sorted(f.code for f in report.findings if f.severity is Severity.ERROR)


def shop(*names):
    return b"".join(gzip.decompress((SHOP / f"{name}.jsonl.gz").read_bytes()) for name in names)


@pytest.mark.extended
def test_runs_of_the_shop_keep_their_errors_and_gain_none():
    names = ["healthy", "deadlock", "race", "stale", "doubled", "reordered", "lost", "time-zone"]
    names += ["clock-set", "sampling"]
    alone = {name: errors(spanproof.check(shop(name))) for name in names}
    assert sum(map(bool, alone.values())) == 7
    alone["one-clock"] = []  # which shows no restart, only another clock offset
    hard = [("time-zone", "sampling"), ("doubled", "healthy"), ("reordered", "one-clock")]
    for group in [*random.Random(30).sample(list(combinations(names, 2)), 10), *hard, names]:
        expected = sorted(code for name in group for code in alone[name])
        assert errors(spanproof.check(shop(*group))) == expected, group


def test_clocks_that_were_set_between_runs_are_no_conflict():
    report = spanproof.check(shop("clock", "healthy"), trust="fresh-start")
    assert {f.code for f in report.findings if not f.explained_by} == {"skew.explained"}


def test_one_run_in_two_formats_has_each_operation_once():
    paths = [SHOP / "healthy.jsonl.gz", SHOP / "healthy.jaeger.json.gz"]
    assert not spanproof.check(paths, only="consistency").counts


# -- lives of a process

ALONE = [access("a#1", 1, 1), access("a#1", 2, 2)]
OTHER = [access("b#1", 1, 1), access("b#1", 2, 2)]
RACY = [access("a#1", 1, 1), access("b#2", 1, 2)]


@pytest.mark.parametrize("key", ["pid", "process.creation.time", RUN_ID])
def test_resources_tell_processes_apart_that_ran_at_once(key):
    data = process(0, ALONE, **{key: "1"}) + process(0, OTHER, **{key: "2"})
    assert not spanproof.check(data, only="race").counts


def test_counters_tell_lives_apart():
    for seed in draw_seeds(20):
        chance = random.Random(seed)
        lives = chance.choices([ALONE, OTHER, RACY], k=chance.randint(2, 5))
        lines = [process(10 * nth, spans) for nth, spans in enumerate(lives)]
        chance.shuffle(lines)
        recording = spanproof.Recording(b"".join(lines))
        assert len(recording.operations.lives) == recording.runs.n == len(lives)
        report = spanproof.check(recording, only="race")
        assert report.counts.get("race.schedulable", 0) == lives.count(RACY)


def test_a_long_pause_in_which_counters_go_on_is_no_restart():
    data = process(0, RACY[:1]) + process(1000, RACY[1:]) + process(1001, OTHER)
    assert spanproof.check(data, only="race").counts == {"race.schedulable": 1}


def test_processes_that_cannot_be_told_apart_leave_the_others_their_answer():
    mixed = process(0, ALONE) + process(0, ALONE)
    report = spanproof.check(mixed)
    reasons = {result.check: result.reason for result in report.checks if result.verdict is UNKNOWN}
    assert "has two operations with the number" in reasons["race"]
    assert "structure" not in reasons
    assert errors(spanproof.check(mixed + process(10, RACY))) == ["race.schedulable"]


def test_recorders_of_a_process_share_the_id_of_its_run():
    ids = set()
    for given in ({}, {}, {"OTEL_RESOURCE_ATTRIBUTES": f"{RUN_ID}=mine"}):
        recorder = Recorder(environment=given)
        recorder.get_tracer("test").start_span("work").end()
        ids |= set(recorder.table().attribute("resources", RUN_ID))
    assert len(ids - {"mine", None}) == 1
    assert "mine" in ids


def test_two_hung_programs_give_two_findings():
    tables = []
    for run in "ab":
        recorder = Recorder({RUN_ID: run}, environment={})
        fields = {standstill.WHOLE: True, standstill.STILL_MS: 1000}
        span = recorder.get_tracer("test").start_span(standstill.STANDSTILL, attributes=fields)
        for name, other in ("xy", "yx"):
            waits = {standstill.DOING: "lock", standstill.ENDS_BY: "all"}
            waits |= {concurrency.PROC: name, standstill.WAITS_FOR: [other]}
            span.add_event(standstill.STANDING, waits)
        tables.append(recorder.table(open=True))
    assert spanproof.check(tables[0], only="deadlock").counts == {"deadlock.actual": 1}
    assert spanproof.check(Table.concat(tables), only="deadlock").counts == {"deadlock.actual": 2}


# -- state that may outlive a run


def verdicts(data, only):
    options = ({}, {"trust": "fresh-start"}, {"distrust": "fresh-start"})
    return tuple(spanproof.check(data, only=only, **each).verdict for each in options)


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        (["r1 w2 r2"], (PASSED, FAILED, PASSED)),
        (["r0 w2 r2"], (UNKNOWN, PASSED, FAILED)),
        (["r0 w2 r0"], (FAILED, FAILED, FAILED)),
        (["r1 w2 r1"], (FAILED, FAILED, FAILED)),
        (["r0 w2", "r2 w3", "r3 w4", "r0"], (UNKNOWN, FAILED, FAILED)),
    ],
)
def test_a_store_may_have_begun_anew(later, expected):
    runs = enumerate(["r0 w1 r1", *later])
    data = b"".join(process(10 * n, register(*steps.split()), pid=n) for n, steps in runs)
    assert verdicts(data, "consistency") == expected
    for fresh_start, verdict in zip((None, True, False), expected, strict=True):
        found = spanproof.consistency(data, levels=["linearizable"], fresh_start=fresh_start)
        assert Verdict.of([each.verdict for each in found]) is verdict


def test_a_store_that_went_on_is_not_blamed_for_its_first_answer():
    data = process(0, register("w1"), pid=1) + process(10, register("r1", "w2", "r1"), pid=2)
    (finding,) = spanproof.check(data, only="consistency").findings
    assert "write(2)" in finding.message
    data = process(0, register("w1", "r0"), pid=1) + process(10, register("r1"), pid=2)
    (finding,) = spanproof.check(data, only="consistency").findings
    assert "(run 1)" in finding.message


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"host.name": "h"}, {"host.name": "h", "service.instance.id": "app-2"}),
        ({"pid": 1, RUN_ID: "x"}, {"pid": 2, RUN_ID: "x"}),
        ({}, {}),
    ],
)
def test_a_lost_write_fails_where_nothing_shows_a_new_run(first, second):
    data = process(0, register("w1"), **first) + process(100, register("r0"), **second)
    assert spanproof.check(data, only="consistency").verdict is FAILED


def test_leaders_of_one_term_in_two_runs():
    def election(second, node, pid):
        fields = {"term": 1, "candidate": node, "votes_received": 2, "election_won": True}
        return process(second, [("raft_election", fields, ("became_leader", {}))], pid=pid)

    data = election(0, "a", 1) + election(10, "b", 2)
    assert verdicts(data, "raft.election_safety") == (UNKNOWN, PASSED, FAILED)
    both = data + election(10.1, "c", 2)
    assert verdicts(both, "raft.election_safety") == (FAILED, FAILED, FAILED)


# -- a check or a file that fails


@pytest.mark.parametrize("error", [TraceError("too odd"), MemoryError()])
def test_a_check_that_raises_is_unknown(monkeypatch, error):
    def judge(*_arguments, **_options):
        raise error

    monkeypatch.setattr("spanproof.topics.clocks.judge.judge_whole", judge)
    report = spanproof.check(process(0, RACY))
    assert {result.check: result.verdict for result in report.checks}["skew"] is UNKNOWN
    assert errors(report) == ["race.schedulable"]


def test_a_bug_in_a_check_is_named(monkeypatch):
    monkeypatch.setattr("spanproof.topics.clocks.judge.judge_whole", lambda *_a, **_k: 1 / 0)
    with pytest.warns(RuntimeWarning, match="skew was stopped by ZeroDivisionError"):
        report = spanproof.check(process(0, [("work", {})]))
    assert report.verdict is UNKNOWN
    assert "a bug in spanproof" in report.text()


def test_a_broken_file_leaves_the_others_their_reports(tmp_path, capsys):
    good, broken, output = (tmp_path / name for name in ("good.json", "broken.json", "out.ndjson"))
    good.write_bytes(process(0, [("work", {})]))
    broken.write_bytes(good.read_bytes()[:60])
    output.write_text("old")
    assert main(["check", str(broken), str(good), "--format", "ndjson"]) == 2
    printed = capsys.readouterr()
    assert json.loads(printed.out)["verdict"] == "holds"
    assert "broken.json" in printed.err
    assert main(["check", str(broken), str(good), "-o", str(output)]) == 2
    assert output.read_text() == "old"
