"""One recording serves every question; judgements of its parts merge into that of the whole."""

from __future__ import annotations

from dataclasses import replace

import pytest
from tests.support.paths import ROOT
from tests.support.traces import LATE_CLOCK

import spanproof
from spanproof import Mixed, Recording, UsageError
from spanproof.findings import Judgement
from spanproof.report.results import verdict_of
from spanproof.topics.registry import CHECKS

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


@pytest.mark.extended
@pytest.mark.parametrize("step", [1, -1])
def test_every_question_is_answered_from_one_reading(step):
    paths = [
        LATE_CLOCK,
        EXAMPLES / "metrics/shop.jsonl",
        min((DATA / "consistency/told").glob("*.json*")),
    ]
    done = []
    recording = Recording(paths, progress=done.append)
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
        assert verdict_of(merged, set()) is spanproof.Verdict.UNKNOWN, name


def test_settings_that_lie_there_are_for_every_analysis(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "spanproof.toml").write_text('[map]\n"get" = "lock_acquire"\n')
    path = LATE_CLOCK
    assert Recording(path).mentions("lock_acquire")
    assert not Recording(path, config=False).mentions("lock_acquire")
    assert "lock_acquire" in str(spanproof.draw(path))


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


# -- windows and merging


def test_a_window_in_memory_is_judged_as_its_files_are():
    paths = [DATA / "otel/synthetic/logs/time-zone.jsonl", DATA / "metrics/two-writers.json"]
    window = Recording(Mixed.concat(map(spanproof.read_mixed, paths)), config=False)
    assert spanproof.check(window).checks == spanproof.check(paths).checks
    assert len(Recording(window.logs).logs) == len(window.logs) > 0


def test_what_one_part_lacks_the_whole_lacks():
    sure = Judgement(check="a", covered={"n": 1, "by": {"x": 1}}, figures={"exact": True})
    cut = Judgement(
        check="a", covered={"n": 2, "by": {"y": 1}}, figures={"exact": False}, lacking="cut"
    )
    merged = Judgement.merged("a", [sure, cut, cut])
    assert merged == replace(cut, covered={"n": 5, "by": {"x": 1, "y": 2}})
    assert Judgement.merged("a", []).lacking
