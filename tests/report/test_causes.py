"""One cause, one finding, and that first: random worlds, folding, and repairs."""

from __future__ import annotations

import json
import pickle
import random
from collections import Counter
from dataclasses import replace

import pytest
from tests.support.field_worlds import (
    FAULTS,
    INTERNAL,
    MS,
    SERVER,
    T0,
    US,
    Machine,
    S,
    World,
    calls,
    causes,
    codes,
    field_world,
    host,
    planted,
)
from tests.support.notation import table_of
from tests.support.shop_runs import RECORDED

import spanproof
from spanproof import Severity, Verdict
from spanproof.report import json_report, junit, sarif

pytestmark = pytest.mark.integration

REVERSED = "causality.reversed_edge"


# -- random worlds


def assert_no_false_error(seed):
    report = spanproof.check(field_world(seed).table, limit=None, fail_on="error")
    assert report.verdict is Verdict.HOLDS, (seed, str(report))
    if seed % 8 == 0:
        wary = spanproof.check(
            field_world(seed).table, distrust="service-clock,sync-end", fail_on="error"
        )
        assert "Passed" in wary.html()
    explains = Counter()
    for finding in report.findings:
        explains[finding.code] += finding.explains.get(REVERSED, 0)
    effects = Counter(f.explained_by for f in report.findings if f.code == REVERSED)
    assert effects == +explains == Counter(report.explained.get(REVERSED, {})), seed


def is_named_first(seed):
    world, fault = planted(seed)
    first = spanproof.check(world.table).findings[0]
    right = first.evidence.get("clock", "core-1") == "core-1" and "core" in first.message
    return (
        right
        and first.code == FAULTS[fault]
        and (fault == "time zone") == ("zone" in first.message)
    )


@pytest.mark.extended
@pytest.mark.parametrize("n", [42, pytest.param(1000, marks=pytest.mark.extended)])
def test_worlds_give_no_false_error_and_planted_faults_come_first(n):
    for seed in range(n):
        assert_no_false_error(seed)
    named = sum(map(is_named_first, range(n)))
    print(f"\n{n:,} worlds without a false error; {named:,} of {n:,} faults named first")
    assert named >= 0.95 * n


def tangle(seed):
    """Spans at random: any kinds, parents, links and times, on any sort of clock."""
    world = World(seed)
    chance = world.chance
    machines = [host("a"), host("b"), Machine("c"), Machine("d"), Machine("e", rounds=True)]
    machines.append(Machine("f", {"telemetry.sdk.language": "webjs", "session.id": "1"}))
    unit = chance.choice([US, MS, 30 * MS])
    for _nth in range(chance.randint(2, 16)):
        start = T0 + chance.randint(0, 20 * unit)
        parent, link = (chance.choice([None] * n + world.spans) for n in (1, 12))
        end = start + chance.randint(0, 9 * unit)
        world.span(
            chance.choice(machines), "op", chance.randint(1, 5), start, end, parent, link=link
        )
    return world


@pytest.mark.extended
@pytest.mark.parametrize("n", [40, pytest.param(500, marks=pytest.mark.extended)])
def test_any_tangle_is_explained_whole_whatever_is_assumed(n):
    for seed in range(n):
        chance, table = random.Random(seed), tangle(seed).table
        kinds = chance.sample(["sync-end", "link-start", "service-clock"], 3)
        assumed = {"trust": kinds[: seed % 2], "distrust": kinds[1 : 1 + seed % 3]}
        report = spanproof.check(table, **assumed, limit=None, fail_on="error")
        assert all(f.explained_by for f in report.findings if f.code == REVERSED), seed
        assert sum(f.explains.get(REVERSED, 0) for f in report.findings) == report.counts.get(
            REVERSED, 0
        )
        assert spanproof.check(table, **assumed, limit=1).counts == report.counts
        assert spanproof.skew(table, **assumed).verdict is report.verdict


# -- folding


def test_a_cause_comes_first_in_every_format_and_counts_stay_exact():
    world = calls((host("web"), host("db", offset_ns=-S)), times=130)
    report = spanproof.check(world.table)
    assert report.counts == {REVERSED: 130, "skew.explained": 1}
    assert report.explained == {REVERSED: {"skew.explained": 130}}
    first, *rest = json_report.content(report)["findings"]
    assert (first["code"], first["explains"]) == ("skew.explained", {REVERSED: 130})
    assert [told["explained_by"] for told in rest] == ["skew.explained"] * 100
    assert sarif.content(report)["runs"][0]["results"][0]["ruleId"] == "skew.explained"
    assert junit.render(report).index('name="skew"') < junit.render(report).index(
        'name="causality"'
    )
    assert REVERSED not in report.text()
    assert "explained by skew.explained" in report.text(every=True)


def test_without_its_cause_a_finding_stands_by_itself():
    world = calls((host("web"), host("db", offset_ns=-S)))
    assert codes(world, only="causality") == [REVERSED] * 4
    assert codes(world, only=[REVERSED, "skew.rounded"]) == [REVERSED] * 4
    assert causes(world, only="skew")[0].explains == {}


def test_an_explained_finding_weighs_as_much_as_its_cause():
    table = calls((host("web"), host("js", rounds=True)), times=12).table
    assert spanproof.check(table).counts[REVERSED]
    assert spanproof.check(table, fail_on=Severity.WARNING).verdict is Verdict.HOLDS
    assert spanproof.check(table, fail_on=Severity.NOTE).verdict is Verdict.VIOLATED


def test_a_cycle_of_parents_is_one_cause():
    first, *rest = spanproof.check(table_of("a@x 1-9 <b; b@x 2-8 <a")).findings
    assert (first.code, first.explains) == (
        "structure.parent_cycle",
        {"causality.cycle": 1, REVERSED: 1},
    )
    assert [finding.explained_by for finding in rest] == [first.code] * 2


def test_a_deadlock_explains_what_else_is_found_of_its_locks():
    report = spanproof.check(RECORDED / "deadlock.jsonl.gz", only="deadlock")
    first, *rest = report.findings
    assert first.explains == {"deadlock.predicted": 6, "deadlock.lock_order": 7}
    assert {finding.explained_by for finding in rest} == {"deadlock.actual"}


def test_one_fault_does_not_hide_another():
    """Two named hosts contradict each other; a third is merely late."""
    a, b = host("a"), host("b")
    world = calls((a, host("late", offset_ns=-S)), (a, b), (b, a))
    for span in world.spans:
        if span.kind == SERVER and span.on.service != "late":
            span.start -= 50 * MS
    assert codes(world)[:2] == ["skew.impossible", "skew.explained"]
    assert causes(world)[1].evidence["clock"] == "late-1"


# -- structure


@pytest.mark.parametrize(
    ("flags", "local", "where"),
    [(False, True, "unknown"), (True, True, "process"), (True, False, "elsewhere")],
)
def test_an_absent_parent_is_one_finding(flags, local, where):
    world, web = World(), host("web", flags=flags)
    absent = world.span(web if local else host("gate"), "a", SERVER, T0, T0 + S)
    for nth in range(5):
        world.span(web, "b", INTERNAL, T0 + nth, T0 + MS, absent)
    world.spans.remove(absent)
    (found,) = causes(world)
    assert (found.evidence["children"], found.evidence["where"], len(found.spans)) == (5, where, 5)


def test_what_was_left_out_makes_no_orphan(tmp_path):
    lines = [
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [{"traceId": "1" * 32, **ids}]}]}]})
        for ids in ({"spanId": "b" * 16, "parentSpanId": "a" * 16}, {"spanId": "a" * 16})
    ]
    (tmp_path / "a.jsonl").write_text(f"{lines[0]}\n{lines[1][:-9]}\n")
    report = spanproof.check(tmp_path / "a.jsonl", keep_going=True, only="structure")
    assert (report.verdict, report.counts) == (Verdict.UNKNOWN, {})
    assert "1 parent may be in what was left out" in report.checks[0].reason


@pytest.mark.parametrize("half", [slice(8, None), slice(8)])
def test_either_half_of_a_trace_id_is_joined(half):
    world = calls((host("web"), host("db")), times=3)
    for span in world.spans[1::2]:
        span.trace = bytes(8) + span.trace[half]
    report = spanproof.check(world.table)
    assert (report.counts, report.n_traces) == ({"structure.cut_trace_id": 1}, 3)
    assert report.findings[0].evidence["services"] == ["db"]


def test_a_short_id_that_is_no_half_stays():
    world = calls((host("web"), host("db")), times=1)
    world.spans[1].trace = bytes(8) + b"12345678"
    assert codes(world) == ["structure.missing_parent"]


def test_copies_that_differ_in_more_than_jaegers_warning_are_different_spans():
    world = calls((host("web"), host("db")), times=1)
    world.spans.append(
        replace(world.spans[1], attributes={"jaeger.warnings": "duplicate span IDs"})
    )
    assert codes(world) == ["structure.exported_twice"]
    world.spans[-1].attributes["other"] = "value"
    assert codes(world) == ["structure.duplicate_span_id"]


# -- a report in Python


def test_a_report_shows_itself_and_has_no_truth_value():
    world = calls((host("web"), host("<db>", offset_ns=-S)), times=30)
    report = spanproof.check(world.table)
    assert f"{report}\n" == report.text()
    assert repr(report).startswith(
        "<Report failed: 1 warning in 60 spans, 30 traces, 2 services; skew."
    )
    assert len(repr(report)) < 400
    assert report.html() == spanproof.check(world.table, draw=True).html()
    assert "<" not in report._repr_html_().removeprefix("<iframe").removesuffix("</iframe>")
    assert pickle.loads(pickle.dumps(report)) == report
    with pytest.raises(TypeError, match=r"assert report\.verdict is"):
        bool(report)
