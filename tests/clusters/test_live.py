"""Real clusters of etcd under drawn faults. A failure names the folder with the run's logs."""

import pytest
from tests.clusters.judging import UNSAFE, advises_recovery, names_cause
from tests.support.log_layouts import LAYOUTS, lay_out, read_logs, sum_up

import spanproof
from spanproof import Verdict

pytestmark = pytest.mark.extended


@pytest.fixture(scope="module")
def judged(runs):
    return [
        (folder, truth, spanproof.check(sorted(folder.glob("?.log")))) for folder, truth in runs
    ]


def test_no_safe_run_fails_or_gets_a_warning(judged):
    safe = [(folder, report) for folder, truth, report in judged if truth.cause not in UNSAFE]
    print(f"\n{len(safe)} of {len(judged)} runs are safe")
    assert [folder for folder, report in safe if sum_up(report)[1]] == []


def test_each_split_fails_and_is_named(judged):
    splits = [run for run in judged if run[1].cause == "split"]
    print(f"\n{len(splits)} splits")
    assert splits
    for folder, truth, report in splits:
        assert report.verdict is Verdict.VIOLATED, folder
        first = report.findings[0]
        assert (first.code, first.evidence["node"]) == ("raft.split_cluster", truth.node), folder


def test_lost_state_is_a_finding(judged):
    for folder, truth, report in judged:
        assert ("raft.lost_state" in dict(sum_up(report)[1])) == (truth.cause == "lost state"), (
            folder
        )


def test_eight_in_ten_causes_are_the_injected_ones(judged):
    faulty = [run for run in judged if run[1].cause != "none"]
    wrong = [folder for folder, truth, report in faulty if not names_cause(report, truth)]
    print(f"\n{len(faulty) - len(wrong)} of {len(faulty)} causes are right; wrong: {wrong}")
    assert len(wrong) <= 0.2 * len(faulty), wrong


def test_a_recovery_is_advised_only_where_no_node_leads(judged):
    advised = [(folder, truth) for folder, truth, report in judged if advises_recovery(report)]
    assert advised
    assert [folder for folder, truth in advised if truth.cause != "quorum lost"] == []


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_verdict_does_not_depend_on_the_files(judged, layout):
    for folder, _truth, report in judged:
        other = spanproof.check(lay_out(layout, read_logs(folder), folder))
        assert other.verdict is report.verdict, folder
        assert dict(sum_up(other)[1]).keys() == dict(sum_up(report)[1]).keys(), folder
