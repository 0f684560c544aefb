"""Settled once: `[check]` in spanproof.toml, ignored codes, baselines and identities."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from tests.support.field_worlds import MS, SERVER, T0, S, World, host

import spanproof
from spanproof import Severity, UsageError, Verdict, cli
from spanproof.recording.conversion import write_traces
from spanproof.report import sarif

pytestmark = pytest.mark.integration

OWN, REVERSED = "structure.self_parent", "causality.reversed_edge"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def build(seed, *own_parents, late=(), times=1):
    """Ids, times, pods and the numbers in paths differ from seed to seed."""
    world = World(seed)
    for nth in range(times):
        at = T0 + (seed * 1000 + nth) * S
        for service in own_parents:
            span = world.span(host(service), f"GET /{seed}/{nth}", SERVER, at, at + MS)
            span.parent = span
        for service in late:
            callee = host(service, f"{service}-pod{seed}", offset_ns=-seed * 300 * MS)
            world.call(host("web"), callee, at, name=f"op{world.chance.getrandbits(40)}")
    return world.table


def settle(text):
    Path("spanproof.toml").write_text(f"# ours\n[check]\n{text}\n")


def baseline(table):
    write_traces(table, "old.json")
    assert cli.main(["check", "old.json", "--write-baseline", "known.json"]) == 0
    return json.loads(Path("known.json").read_text())["findings"]


def test_a_service_is_ignored_beyond_the_listed_findings():
    table = build(1, "a", "b", times=150)
    report = spanproof.check(table, ignore=f"{OWN}:a")
    assert (report.counts, report.ignored) == ({OWN: 150}, {OWN: 150})
    assert [finding.spans[0].service for finding in report.findings] == ["b"] * 100
    assert spanproof.check(table, ignore=[f"{OWN}:a", "structure:b"]).verdict is Verdict.HOLDS


def test_what_an_ignored_cause_explains_goes_with_it():
    table = build(1, late=["db"], times=130)
    for ignore in ("skew.explained", "skew:db"):
        report = spanproof.check(table, ignore=ignore, fail_on=Severity.NOTE)
        assert (report.verdict, report.findings, report.counts) == (Verdict.HOLDS, (), {})
        assert report.ignored == {"skew.explained": 1, REVERSED: 130}


def test_ignoring_a_caller_hides_no_clock_that_it_calls():
    report = spanproof.check(build(1, late=["db"]), ignore="skew:web")
    assert [f.evidence["services"] for f in report.findings if not f.explained_by] == [["db"]]


def test_a_baseline_knows_a_fault_in_a_later_build_and_no_other():
    assert len(baseline(build(1, "a", late=["db"], times=120))) == 2
    later = spanproof.check(build(2, "a", late=["db"], times=130), baseline="known.json")
    assert (later.verdict, later.counts) == (Verdict.HOLDS, {})
    assert later.known == {OWN: 130, "skew.explained": 1, REVERSED: 130}
    assert "no new findings" in later.text()
    worse = spanproof.check(build(3, "a", "b", late=["db", "mail"]), baseline="known.json")
    new = [finding for finding in worse.findings if not finding.explained_by]
    assert [(f.code, f.spans[0].service) for f in new] == [(OWN, "b"), ("skew.explained", "mail")]


def test_a_baseline_and_githubs_hashes_change_only_with_the_faults():
    def hashes(table):
        results = sarif.content(spanproof.check(table))["runs"][0]["results"]
        return {result["partialFingerprints"]["primaryLocationLineHash"] for result in results}

    assert baseline(build(1, "a", "b")) == baseline(build(2, "b", "a", times=3))
    assert hashes(build(1, "a")) == hashes(build(2, "a")) < hashes(build(3, "a", "b"))


@pytest.mark.parametrize(
    "text", ["", "[]", '{"schema": "other"}', '{"schema": "spanproof.baseline/1", "findings": [1]}']
)
def test_a_file_that_is_no_baseline_is_refused(text):
    Path("known.json").write_text(text)
    with pytest.raises(UsageError, match=r"not a spanproof baseline|:1: not JSON"):
        spanproof.check(build(1, "a"), baseline="known.json")


def test_settings_count_unless_an_argument_says_otherwise():
    table = build(1, late=["db"])
    settle('fail-on = "warning"')
    assert spanproof.check(table).verdict is Verdict.VIOLATED
    assert spanproof.check(table, fail_on=Severity.ERROR).verdict is Verdict.HOLDS
    settle('only = ["structure"]')
    assert [result.check for result in spanproof.check(table).checks] == ["structure"]
    assert [result.check for result in spanproof.check(table, only="skew").checks] == ["skew"]
    settle('trust = ["sync-end"]\nignore = ["skew"]')
    assert spanproof.check(table, distrust="sync-end").counts == {}
    baseline(build(1, "a"))
    settle('baseline = "known.json"')
    assert spanproof.check(build(2, "a")).known == {OWN: 1}
    assert len(baseline(build(2, "a"))) == 1  # written anew, not against itself


@pytest.mark.parametrize(
    "groups", ['[["web-1", "db-pod1", "absent"], ["x", "y"]]', '["web-1", "db-pod1"]']
)
def test_clocks_of_the_settings_need_not_be_in_every_file(groups):
    settle(f"same-clock = {groups}")
    assert spanproof.check(build(1, late=["db"])).findings[0].code == "skew.impossible"


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ('fail_on = "note"', "did you mean fail-on"),
        ('fail-on = ["note"]', "unknown severity"),
        ('trust = ["sync_end"]', "did you mean sync-end"),
        ('ignore = ["skew.explaned"]', "did you mean skew.explained"),
        ('ignore = ["skew:"]', "write CODE or CODE:service"),
        ("only = 3", "not a list of names"),
        ('same-clock = [["a"]]', "one clock"),
        ("same-clock = [[1, 2]]", "not a list of names"),
    ],
)
def test_a_wrong_setting_is_named_with_its_line(line, says):
    settle(line)
    with pytest.raises(UsageError, match=rf"(?s)spanproof\.toml:3: .*{says}"):
        spanproof.check(build(1, "a"))


def test_a_baseline_replaces_a_baseline_and_no_other_file(capsys):
    assert len(baseline(build(1, "a"))) == 1
    assert len(baseline(build(1, "a", "b"))) == 2
    write_traces(build(2), "other.json")
    settle('fail-on = "warning"')
    for name in ("other.json", "spanproof.toml"):
        before = Path(name).read_bytes()
        assert cli.main(["check", "old.json", "--write-baseline", name]) == 2
        assert f"{name} exists and is not a spanproof baseline" in capsys.readouterr().err
        assert Path(name).read_bytes() == before


def test_a_baseline_of_input_that_was_left_out_says_so(capsys):
    baseline(build(1, "a"))
    assert "warning" not in capsys.readouterr().err
    Path("cut.json").write_text('{"resourceSpans":[{')
    line = "check old.json cut.json --keep-going --write-baseline known.json"
    Path("known.json").unlink()
    assert cli.main(line.split()) == 0
    assert "warning: 1 input could not be read whole" in capsys.readouterr().err
