"""`why` on the shop's recordings, on simulated systems and on others' incidents."""

from __future__ import annotations

import json
import re

import pytest
from benchmarks.incident_scores import blames_in_quiet, score_incident, score_real
from tests.support.paths import ROOT
from tests.support.shared import rows_in, shared

import spanproof

pytestmark = pytest.mark.integration

RECORDED = ROOT / "examples/shop/recorded"


def compare(fault):
    before, during = (RECORDED / f"{name}.jsonl.gz" for name in ("healthy", fault))
    return spanproof.why(before=before, during=during, config=False)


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


@pytest.mark.extended
@pytest.mark.parametrize("seed", range(2))
def test_simulated_systems(seed):
    assert score_incident(seed).place
    assert not blames_in_quiet(seed)


@pytest.mark.extended
def test_incidents_of_a_system_of_real_parts():
    assert score_real() == {"faults": 15, "service": 15, "mechanism": 15, "quiet": 15, "alarms": 0}


@pytest.mark.extended
def test_recorded_incidents():
    folder, n_missed, n_alarms = shared("incidents"), 0, 0
    for case in rows_in(folder / "cases.csv"):
        before, during = (folder / case["case"] / name for name in ("before", "during"))
        report = spanproof.why(before=before, during=during, config=False)
        n_alarms += case["fault"] == "none" and report.changed
        is_named = [each.service for each in report.suspects[:1]] == [case["service"]]
        n_missed += case["fault"] != "none" and not is_named
    assert n_missed <= 4  # of 46
    assert n_alarms == 0


def test_the_manual_has_the_measured_figures():
    stored = json.loads((ROOT / "benchmarks/figures.json").read_text("utf-8"))
    page = (ROOT / "docs/accuracy.md").read_text("utf-8")
    real, *recorded, simulated = re.findall(r"^\| `why`.*? \| (.*?) \|.*\| yes", page, re.MULTILINE)
    service, _incidents, *rest = re.findall(r"\d+", real)
    assert [service, *rest] == re.findall(r"\d+", stored["why_real"]["rows"][0][1])
    for cell, row in zip(recorded, stored["why_recorded"]["rows"], strict=True):
        first, _three, alarms, quiet = re.findall(r"\d+", row[1])
        assert cell == f"the service in {first} of 46; false alarms {alarms} of {quiet}"
    incidents, pairs = stored["why_simulated"]["rows"][:2]
    shares = re.compile(r"[\d.]+ %")
    assert shares.findall(simulated) == shares.findall(incidents[1])
    baselines = re.search(
        "most added errors.*", (ROOT / "docs/reference/why.md").read_text("utf-8")
    )
    assert shares.findall(baselines[0]) == shares.findall(incidents[2])
    assert simulated.endswith(f" {pairs[1].split()[-1]} of 1,000")
