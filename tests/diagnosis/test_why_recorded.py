"""`why` on the shop's recordings, on simulated systems and on others' incidents."""

from __future__ import annotations

import json

import pytest
from benchmarks.incident_scores import blames_in_quiet, score_incident
from tests.support.paths import ROOT
from tests.support.shared import rows_in, shared

import spanproof

RECORDED = ROOT / "examples/shop/recorded"


def compare(fault):
    before, during = (RECORDED / f"{name}.jsonl.gz" for name in ("healthy", fault))
    return spanproof.why(before=before, during=during, names=False)


@pytest.mark.parametrize(
    ("fault", "kind"),
    [
        ("slow", "own_time"),
        ("small-pool", "queue"),
        ("n-plus-one", "calls"),
        ("crash", "silent"),
        ("overflow", "errors"),
        ("retry-storm", "finding"),
        ("abandoned", "finding"),
        ("deadlock", "finding"),
    ],
)
def test_the_shop_s_fault_is_named_first(fault, kind):
    (truth,) = json.loads((RECORDED / f"{fault}.truth.json").read_text())["faults"]
    first = compare(fault).suspects[0]
    assert (first.service, first.kind) == (truth["where"], kind)


@pytest.mark.parametrize("fault", ["clock", "time-zone", "clock-set", "replicas", "twice"])
def test_a_fault_of_the_shop_s_telemetry_is_no_incident(fault):
    report = compare(fault)
    assert report.exit_status == 0, report


@pytest.mark.parametrize("seed", range(4))
def test_simulated_systems(seed):
    assert score_incident(seed).place
    assert not blames_in_quiet(seed)


def test_recorded_incidents():
    folder, n_named, n_alarms = shared("incidents"), 0, 0
    for case in rows_in(folder / "cases.csv"):
        before, during = (folder / case["case"] / name for name in ("before", "during"))
        report = spanproof.why(before=before, during=during, names=False)
        n_alarms += case["fault"] == "none" and report.changed
        n_named += [each.service for each in report.suspects[:1]] == [case["service"]]
    assert n_named >= 42
    assert n_alarms == 0
