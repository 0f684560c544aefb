"""The shop's recordings, sent to a store as they were exported: the findings are those of check."""

from collections import Counter
from functools import cache

import pytest
from tests.support.judged_store import judged_store, make_options, read_shop_requests
from tests.support.shop_runs import RECORDED

import spanproof
from spanproof.serve.faults.identities import identify_fault
from spanproof.serve.judge import window

pytestmark = pytest.mark.integration

RUNS = sorted(path.name.removesuffix(".jsonl.gz") for path in RECORDED.glob("*.jsonl.gz"))
PAIRS = ["healthy clock", "clock healthy", "healthy stale", "race lost", "healthy deadlock"]
HISTORIES = "race,deadlock,lock,consistency"


@cache
def check(run):
    path = RECORDED / f"{run}.jsonl.gz"
    report = spanproof.check(path, config=False, limit=10_000)
    assert (
        Counter(one.code for one in report.findings) == spanproof.check(path, config=False).counts
    )
    return [one for one in report.findings if one.code != "structure.exported_twice"]


def assert_agrees(directory, runs, beat):
    with judged_store(directory) as store:
        for run in runs:
            store.replay(run, beat=beat)
        for _ in range(8 // beat + 1):
            store.wait(beat / 6)
        store.settle(61)
        expected = [finding for run in runs for finding in check(run)]
        assert {(one.fingerprint, one.code): one.count for one in store.findings} == Counter(
            (identify_fault(one), one.code) for one in expected
        )
        assert {(one.code, name) for one in store.findings for name in one.services} == {
            (one.code, name) for one in expected for name in one.services
        }
        causes = {identify_fault(one): one.code for one in expected if not one.explained_by}
        assert sorted(store.announced) == sorted(causes.values())


@pytest.mark.extended
@pytest.mark.parametrize("runs", ["race", "clock doubled"])
def test_some_runs_with_a_few_windows(tmp_path, runs):
    assert_agrees(tmp_path, runs.split(), beat=50)


@pytest.mark.extended
@pytest.mark.parametrize("runs", RUNS + PAIRS)
def test_every_run_checked_each_second(tmp_path, runs):
    assert_agrees(tmp_path, runs.split(), beat=6)


@pytest.mark.parametrize(
    ("only", "weight"),
    [
        (HISTORIES, 200),
        *(pytest.param((), weight, marks=pytest.mark.extended) for weight in (30, 70, 130, 300)),
    ],
)
def test_cutting_a_healthy_run_accuses_nobody(tmp_path, monkeypatch, only, weight):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, weight)
    with judged_store(tmp_path, make_options(only=only)) as store:
        store.replay("healthy", beat=len(read_shop_requests("healthy")))
        store.settle(61)
        assert (store.counts, store.announced, store.progress.spans_checked) == ({}, [], 485)
