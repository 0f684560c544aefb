"""Identities and source lines, in baselines and in every report."""

from __future__ import annotations

import pytest
from tests.support.faults import describe_report
from tests.support.loop_worlds import AUTHOR, COVER, loop, storms

import spanproof
from spanproof.report import json_report, sarif
from spanproof.report.known import baseline_of

pytestmark = pytest.mark.integration


def check(world, **options):
    return spanproof.check(world.table, only="pattern", **options)


def write_baseline(world, folder):
    (path := folder / "known.json").write_text(baseline_of(check(world).findings)[0])
    return path


def test_a_baseline_of_one_storm_hides_no_other(tmp_path):
    known = write_baseline(storms(("/a", "weather")), tmp_path)
    report = check(storms(("/a", "weather"), ("/a", "payments")), baseline=known)
    assert [one.evidence["operation"] for one in report.findings] == ["GET payments/"]
    assert report.known == {"pattern.retry_storm": 1}


def test_a_storm_in_two_routes_is_one_finding_and_new_if_either_is(tmp_path):
    both = storms(("/a", "weather"), ("/b", "weather"))
    (finding,) = check(both).findings
    assert sorted(finding.details[-1].partition(": ")[2][:-1].split(", ")) == ["GET /a", "GET /b"]
    assert check(both, baseline=write_baseline(storms(("/a", "weather")), tmp_path)).findings
    assert not check(both, baseline=write_baseline(both, tmp_path)).findings


def test_storms_against_two_hosts_are_two_alerts():
    results = sarif.content(check(storms(("/a", "weather"), ("/a", "payments"))))["runs"][0]
    hashes = {one["partialFingerprints"]["primaryLocationLineHash"] for one in results["results"]}
    assert len(hashes) == 2


def test_a_loop_is_new_if_any_of_its_series_is(tmp_path):
    known = write_baseline(loop(AUTHOR), tmp_path)
    assert not check(loop(AUTHOR), baseline=known).findings
    report = check(loop(AUTHOR, COVER), baseline=known)
    assert "not in the baseline" in report.findings[0].details[0]
    assert "covers" in report.findings[0].details[0]
    (result,) = sarif.content(report)["runs"][0]["results"]
    assert "covers" in result["message"]["text"]
    known = write_baseline(loop(AUTHOR, COVER), tmp_path)
    assert not check(loop(COVER), baseline=known).findings


def test_sarif_has_a_result_for_each_series():
    def list_hashes(world):
        results = sarif.content(check(world))["runs"][0]["results"]
        return sorted(one["partialFingerprints"]["primaryLocationLineHash"] for one in results)

    assert len(check(loop(AUTHOR, COVER)).findings) == 1
    apart = list_hashes(loop(AUTHOR)) + list_hashes(loop(COVER))
    assert list_hashes(loop(AUTHOR, COVER)) == sorted(apart)


def test_every_report_has_the_source_line_of_every_finding():
    report = check(loop(COVER, world=loop(AUTHOR), route="/covers"))
    lines = {f"app/views.py:{len(statement)}" for statement in (AUTHOR, COVER)}
    for text in (report.text(), report.text(every=True), report.markdown()):
        assert [text.count(line) for line in lines] == [1, 1]
    assert {card.location for card in describe_report(report).document.cards} == lines
    located = (one["location"] for one in json_report.content(report)["findings"])
    assert {f"{one['path']}:{one['line']}" for one in located} == lines


def test_the_short_report_counts_the_statements_that_it_leaves_out():
    report = check(loop(*(f"SELECT a FROM {table} WHERE id = ?" for table in "bcdefgh")))
    assert report.text().count("also repeats") == 3
    assert "… and 3 more: --all lists them" in report.text()
    assert report.text(every=True).count("also repeats") == 6
