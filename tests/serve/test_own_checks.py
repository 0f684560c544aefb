"""The server runs a user's checks on live traces."""

import pickle

import pytest
from tests.support.judged_store import (
    STATUS,
    judged_store,
    make_chain,
    make_options,
    read_shop_requests,
)
from tests.support.own_checks import UNRULY
from tests.support.paths import ROOT
from tests.support.server import running_server

from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.judge.messages import Notice

pytestmark = pytest.mark.integration

RULE = f"{ROOT}/examples/rules/queries.py:QUERIES"


@pytest.mark.parametrize("scope", ["trace", "run"])
def test_its_count_is_that_of_check(tmp_path, scope):
    text = (ROOT / "examples/rules/queries.py").read_text().replace('"trace"', repr(scope))
    (tmp_path / "rule.py").write_text(text.replace("rows=", 'subject="all", rows='))
    options = make_options(checks=f"{tmp_path}/rule.py:QUERIES", only="queries")
    with judged_store(tmp_path / "store", options) as store:
        store.replay("n-plus-one", beat=30)
        store.settle(70)
        assert store.counts == {"queries.too_many": 8}
        assert store.findings[0].advice == "Fetch the rows with one query."


@pytest.mark.parametrize(
    ("severity", "tone"), [("note", "passed"), ("warning", "warning"), ("error", "error")]
)
def test_it_keeps_its_own_severity(tmp_path, severity, tone):
    text = (ROOT / "examples/rules/queries.py").read_text()
    (tmp_path / "rule.py").write_text(
        text.replace("Severity.ERROR", f"Severity.{severity.upper()}")
    )
    options = make_options(checks=f"{tmp_path}/rule.py:QUERIES", only="queries")
    with judged_store(tmp_path / "store", options) as store:
        store.replay("n-plus-one", beat=30)
        store.settle(70)
        page = StoredFaults(store.directory).describe(STATUS)
        assert {one.severity for one in (*store.findings, *page.cards)} == {severity}
        assert page.tone == tone


def test_after_a_restart_without_it_findings_stay_until_their_traces_are_checked_again(tmp_path):
    with judged_store(tmp_path, make_options(checks=UNRULY)) as store:
        store.send(*make_chain(1, ["web", "db"]))
        store.settle(8)
        store.options = make_options()
        store.restart()
        store.settle(8)
        assert store.counts == {"hostile.p99": 3}
        store.send(*make_chain(2, ["web", "db"]))
        store.settle(8)
        assert store.counts == {}


def test_a_file_that_broke_since_the_start_leaves_only_its_check_unknown(tmp_path):
    (rule := tmp_path / "rule.py").write_text((ROOT / "examples/rules/queries.py").read_text())
    sent = pickle.dumps(make_options(checks=f"{rule}:QUERIES"))
    rule.write_text("(")
    with judged_store(tmp_path / "store", pickle.loads(sent)) as store:
        store.send(*make_chain(1, ["web", "db"], error="down"))
        store.settle(8)
        (gap,) = store.progress.unchecked
        assert (gap.check, "rule.py:1: SyntaxError" in gap.reason) == ("queries", True)
        assert "status.origin" in store.counts
        assert [one for one in store.messages if isinstance(one, Notice)] == [
            Notice(f"queries: {gap.reason}")
        ]


@pytest.mark.extended
def test_it_reaches_the_terminal_the_page_and_the_metrics(tmp_path):
    options = ("--check", RULE, "--only", "queries", "--quiet-time", "0.2")
    with running_server(tmp_path, *options) as server:
        for signal, data in read_shop_requests("n-plus-one"):
            assert server.post(f"/v1/{signal}", data)[0] == 200
        server.wait_for_line("error queries.too_many: .* makes \\d+ queries")
        assert b'code="queries.too_many"' in server.get("/metrics")[1]
        assert b"queries.too_many" in server.get("/api/findings")[1]
        card = server.get_json("/api/view/findings")["cards"][0]
        assert card["why"] == "Each query takes a round trip to the database."
