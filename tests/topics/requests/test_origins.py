"""Findings by origin, on spans as the probe writes them; and the advice for other loops."""

import json
import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest
from tests.support.field_worlds import CLIENT, SERVER
from tests.support.loop_worlds import AUTHOR, WEB
from tests.support.parts import check_in_parts
from tests.support.request_worlds import Script
from tests.support.summaries import make_summary

import spanproof
from spanproof.report import json_report, sarif
from spanproof.report.known import baseline_of, known, list_entries
from spanproof.serve.faults.decisions import Decided
from spanproof.serve.faults.identities import Identities
from spanproof.serve.faults.states import Decision
from spanproof.serve.faults.tables import IDENTITIES

LOOP = "pattern.n_plus_one"


def send(statement=AUTHOR, line=5, **more):
    return {"db.query.text": statement, "code.file.path": "m.py", "code.line.number": line, **more}


def load(target="books", relation="author", line=10):
    site = {"kind": "call", "path": "v.py", "line": line, "method": "all", "target": target}
    origin = {"orm": "django", "model": "Book", "sites": [site | {"is_for_model": True}]}
    path = [{"name": relation, "kind": "join", "query_name": relation}]
    facts = {"name": "django", "origin": json.dumps(origin), "load": json.dumps({"path": path})}
    return send() | {f"spanproof.orm.{k}": v for k, v in (facts | {"origin_rows": 12}).items()}


def make_table(*requests):
    world = Script()
    for route, calls in requests:
        entry = world.add(WEB, f"GET {route}", SERVER, 0, len(calls) + 1)
        for nth, attributes in enumerate(calls):
            world.add(WEB, "query", CLIENT, nth, 1, entry, attributes)
    return world.table


def check(*requests, **options):
    return spanproof.check(make_table(*requests), only=LOOP, **options)


TWO_ORIGINS = "/a", [load()] * 13 + [load("drafts", line=11)] * 12
AS_RELEASED = "/a", [send()] * 25


def test_a_baseline_and_the_alerts_of_a_loop_hold_for_its_origins(tmp_path):
    before, now = check(AS_RELEASED), check(TWO_ORIGINS)
    assert [str(one.example.source) for one in now.faults] == ["v.py:10", "v.py:11"]
    (path := tmp_path / "known.json").write_text(baseline_of(before.findings)[0])
    assert check(TWO_ORIGINS, baseline=path).known == {LOOP: 2}
    for key in ("primaryLocationLineHash", "spanproof/identity/v1"):
        old, new = (sarif.content(one)["runs"][0]["results"] for one in (before, now))
        assert {one["partialFingerprints"][key] for one in new} == {
            old[0]["partialFingerprints"][key]
        }


def test_one_origin_takes_over_a_stored_fault_and_the_other_gets_its_own(tmp_path):
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(IDENTITIES)
        identities, [before] = Identities(database), check(AS_RELEASED).findings
        stored, origins = identities.assign_fault(before), check(TWO_ORIGINS).findings
        first, second = map(identities.assign_fault, origins)
        assert stored == first != second
        assert [*map(identities.assign_fault, origins[::-1])] == [second, first]
        assert identities.assign_fault(before) == first
        [other] = check(("/a", [send(**{"spanproof.orm.name": "django"})] * 12)).findings
        assert identities.assign_fault(other) not in (first, second)
        (path := tmp_path / "known.json").write_text(baseline_of([before])[0])
        assert identities.is_known(first, known((), path), {})


def test_an_origin_is_muted_if_each_of_its_loops_was():
    loops = [("/a", [send()] * 12), ("/b", [send(line=6)] * 12)]
    mutes = {
        one.key: Decision("muted", 0, LOOP, list_entries(one)) for one in check(*loops).findings
    }
    [origin] = check(("/a", [load()] * 12), ("/b", [load()] * 12)).findings
    summary = make_summary(LOOP, list_entries(origin), origin=origin.key)
    fault = SimpleNamespace(id="", summary=summary)
    assert Decided(mutes).find(fault).covers(summary)
    mutes.popitem()
    assert not Decided(mutes).find(fault).covers(summary)
    for code, name in ((LOOP, "mute"), ("pattern.queue", "")):  # the loop may be only an effect
        assert (
            Decided({"mute": Decision("muted", 0, code, summary.entries)}).find_name(fault) == name
        )


@pytest.mark.integration
def test_any_split_gives_the_findings_of_the_whole():
    table = make_table(
        TWO_ORIGINS, ("/b", [load(relation="editor")] * 11), AS_RELEASED, TWO_ORIGINS
    )
    whole = json_report.content(spanproof.check(table, only=LOOP))["findings"]
    assert whole[0]["evidence"]["fix"] == 'select_related("author", "editor")'
    assert json_report.content(check_in_parts(table, 4, only=LOOP))["findings"] == whole


def test_an_origin_that_has_moved_is_one_finding_at_its_last_line():
    [finding] = check(("/a", [load()] * 20), ("/a", [load(relation="b", line=12)] * 12)).findings
    assert (finding.source.line, finding.evidence["fix"]) == (12, 'select_related("b")')


@pytest.mark.parametrize(
    "attributes",
    [
        load(relation='a"); import os; ("'),
        load(line=-1),
        load() | {"spanproof.orm.origin": '{"orm":"django","mod'},
        load() | {"spanproof.orm.load": '{"path":[]}'},
        load() | {"spanproof.orm.load": 7},
    ],
)
def test_a_damaged_origin_gives_no_fix(attributes):
    [finding] = check(("/a", [attributes] * 12)).findings
    assert (finding.fix, finding.source.line) == (None, 5)


@pytest.mark.parametrize(
    ("statement", "advice"),
    [
        (
            'SELECT COUNT(*) AS "n" FROM t WHERE a = ?',
            "count for all items in one query with GROUP",
        ),
        ("select sum(x) from t where a = ?", "aggregate for all items"),
        ("SELECT 1 AS one FROM t WHERE a = ? LIMIT 1", "select the keys that exist"),
        ("SELECT counter FROM t WHERE a = ?", "load all rows"),
        ("INSERT INTO t VALUES (?, ?), (?, ?), (?, ?)", "insert all rows"),
        ("UPDATE t SET x = ? WHERE a = ?", "update all rows"),
        ("DELETE FROM t WHERE a = ?", "delete all rows"),
    ],
)
def test_without_an_origin_the_statement_chooses_the_advice(statement, advice):
    assert check(("/a", [send(statement)] * 12)).findings[0].advice.startswith(advice)


def test_a_result_is_not_kept_across_a_write_to_its_table():
    read = send("SELECT n FROM t WHERE a = ?", **{"spanproof.query.values_hash": "1"})
    for table, is_kept in (("t", False), ("u", True)):
        calls = [read] * 6 + [send(f"UPDATE {table} SET n = ?")] + [read] * 6
        assert ("run it once" in check(("/a", calls)).findings[0].advice) == is_kept


@pytest.mark.parametrize("n_rows", [2, 3, 4])
def test_inserts_of_a_few_rows_are_a_loop(n_rows):
    rows = send("INSERT INTO t VALUES " + ", ".join(["(?, ?)"] * n_rows))
    batch = send("INSERT INTO t VALUES (?, ?)", **{"db.operation.batch.size": n_rows})
    for call in (rows, batch):
        assert len(check(("/a", [call] * 40)).findings) == (n_rows < 4)


def test_the_line_has_the_greatest_sum_of_cost_also_in_parts():
    table = make_table(("/a", [send(line=7)] * 20), *[("/a", [send()] * 12)] * 2)
    for report in (spanproof.check(table, only=LOOP), check_in_parts(table, 3, only=LOOP)):
        [finding] = report.findings
        assert (finding.source.line, finding.details[-1]) == (5, "The worst case is at m.py:7.")


@pytest.mark.parametrize(("orm", "places"), [("", ["a.py:1", "b.py:1"]), ("django", ["m.py:9"])])
def test_loops_through_one_helper_are_apart_unless_one_method_has_the_fix(orm, places):
    helper = send("SELECT a FROM t WHERE id = ?", **{"spanproof.loop.caller": "m.py:9"})
    helper |= {"spanproof.orm.name": orm} if orm else {}
    report = check(*((f"/{n}", [helper | {"spanproof.loop.line": f"{n}.py:1"}] * 12) for n in "ab"))
    assert sorted(str(one.source) for one in report.findings) == places
    assert "The queries are made at m.py:5." in report.findings[0].details
