"""Logs of real clusters: the true answer, and the same one however the lines lie in files."""

import json
import random

import pytest
from tests.clusters.faults import Truth
from tests.clusters.judging import advises_recovery, names_cause
from tests.support.log_layouts import (
    LAYOUTS,
    admits_mixed_lines,
    lay_out,
    read_logs,
    set_clock,
    sum_up,
)
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds

import spanproof

pytestmark = pytest.mark.integration

CLUSTERS = ROOT / "tests/data/clusters"
SPLIT, LOST = "raft.split_cluster", "raft.lost_state"
TWO_LEADERS = ("raft.election_safety", "error")
GRAVE = {
    "follower-split-off": [(SPLIT, "error")],
    "leader-split-off": [TWO_LEADERS, (SPLIT, "error")],
    "majority-forgets": [TWO_LEADERS],
    "old-directory": [(LOST, "error")],
    "wiped": [(LOST, "damage")],
}
RUNS = sorted(path.relative_to(CLUSTERS).as_posix() for path in CLUSTERS.glob("*/*"))


def check(run):
    return spanproof.check(sorted((CLUSTERS / run).glob("?.log.gz")))


@pytest.mark.parametrize("run", RUNS)
def test_only_unsafe_runs_are_accused(run):
    report = check(run)
    assert sum_up(report)[1] == GRAVE.get(run.partition("/")[2], [])
    assert advises_recovery(report) == run.endswith("quorum-lost")


@pytest.mark.extended
@pytest.mark.parametrize("run", [run for run in RUNS if run.startswith("etcd/")])
def test_the_cause_is_the_injected_one(run):
    truth = Truth(**json.loads((CLUSTERS / run / "truth.json").read_text()))
    assert names_cause(check(run), truth)


@pytest.mark.parametrize("form", ["text", "json"])
@pytest.mark.parametrize(
    ("fault", "causes", "n_cut_off", "n_leaders"),
    [
        ("transfers", ["transfer"] * 4, 0, 5),
        ("leader-removed", ["removed"], 0, 2),
        ("follower-cut-off", [], 1, 1),
    ],
)
def test_the_causes_in_hashicorp_raft(form, fault, causes, n_cut_off, n_leaders):
    report = check(f"hashicorp-{form}/{fault}")
    (cluster,) = report.leadership
    assert [loss["cause"] for loss in cluster["losses"]] == causes
    assert (len(cluster["cut_off"]), len(cluster["leaders"])) == (n_cut_off, n_leaders)
    assert "raft.flapping_leader" not in report.counts
    assert "no election and no term" not in report.text()


@pytest.mark.parametrize("seconds", [-3600, 40])
def test_a_wrong_clock_changes_neither_the_cause_nor_the_order_of_transfers(seconds, tmp_path):
    run = "hashicorp-text/transfers"
    logs = read_logs(CLUSTERS / run)
    skewed = logs | {min(logs): set_clock(logs[min(logs)], seconds)}
    (cluster,) = spanproof.check(lay_out("a file each", skewed, tmp_path / "logs")).leadership
    assert cluster["losses"] == sorted(cluster["losses"], key=lambda loss: loss["term"])
    assert [loss["cause"] for loss in cluster["losses"]] == ["transfer"] * 4


@pytest.mark.extended
@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize("run", RUNS)
def test_the_layout_changes_no_verdict_unless_the_report_says_so(run, layout, tmp_path):
    expected = sum_up(check(run))
    for seed in draw_seeds(2 if layout in ("rotated", "saved twice") else 1):
        report = spanproof.check(
            lay_out(layout, read_logs(CLUSTERS / run), tmp_path / str(seed), seed)
        )
        if admits_mixed_lines(report):
            assert run.startswith("hashicorp-json/")
            assert layout in ("merged", "concatenated")
            assert set(sum_up(report)[1]) <= set(expected[1])
        else:
            assert sum_up(report) == expected, seed


@pytest.mark.extended
@pytest.mark.parametrize("run", RUNS)
def test_a_wrong_clock_changes_no_verdict_unless_the_report_names_the_clocks(run, tmp_path):
    logs, (verdict, grave) = read_logs(CLUSTERS / run), sum_up(check(run))
    for seed in draw_seeds(12):
        rng = random.Random(seed)
        name, seconds = rng.choice(sorted(logs)), rng.choice((-1, 1)) * int(3 ** rng.uniform(0, 11))
        skewed = logs | {name: set_clock(logs[name], seconds)}
        report = spanproof.check(lay_out("a file each", skewed, tmp_path / str(seed)))
        if "depends on the clocks" in report.text():
            assert report.verdict.value in (verdict, "unknown"), (name, seconds)
            assert set(sum_up(report)[1]) <= set(grave), (name, seconds)
        else:
            assert sum_up(report) == (verdict, grave), (name, seconds)


@pytest.mark.extended
@pytest.mark.parametrize("run", [run for run in RUNS if run.partition("/")[2] not in GRAVE])
def test_a_safe_run_does_not_fail_if_its_lines_are_sorted_or_a_log_is_missing(run):
    logs = read_logs(CLUSTERS / run)
    inputs = [sorted(line for lines in logs.values() for line in lines)]
    inputs += (
        [f"{n}-1 | {line}" for n, own in logs.items() if n != missing for line in own]
        for missing in logs
    )
    for nth, lines in enumerate(inputs):
        assert spanproof.check("\n".join([*lines, ""]).encode()).verdict.value != "violated", nth
