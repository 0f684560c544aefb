"""The judge on a real store, with a clock that the tests move."""

import sqlite3
from contextlib import closing

import pytest
from tests.support.judged_store import (
    MS,
    SECOND,
    START,
    judged_store,
    make_chain,
    make_options,
    read_shop_requests,
)

from spanproof.errors import UsageError
from spanproof.formats.otlp import wire
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.serve.faults import database, occurrence_table
from spanproof.serve.faults.reading import read_findings
from spanproof.serve.faults.tables import locate_database
from spanproof.serve.judge import fetching, inspection, intake, pending, state, window
from spanproof.serve.judge.messages import Checking

pytestmark = pytest.mark.integration

CONFLICTS = {"skew.contradiction", "skew.impossible"}
MISSING = {"structure.missing_parent": 1}


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(only="causality,structure,status,skew")) as opened:
        yield opened


@pytest.fixture
def quick(tmp_path):
    with judged_store(tmp_path, make_options(only="structure,status")) as opened:
        yield opened


@pytest.fixture
def small_windows(monkeypatch):
    """Of three spans, without a context."""
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, 3)
    monkeypatch.setattr(window, "_CONTEXT_SPANS", 0)


def make_holed(trace):
    """A trace without its middle span."""
    return make_chain(trace, "aab")[::2]


def make_skewed(trace):
    return make_chain(trace, ["web", "web", "db"], behind=300 * MS)


def test_a_trace_is_checked_once_it_has_been_quiet(quick):
    root, _middle, leaf = make_chain(1, "aab")
    quick.send(root)
    quick.wait(6)
    quick.send(leaf)
    quick.wait(6)
    assert (quick.counts, quick.progress.spans_waiting) == ({}, 2)
    quick.wait(2)
    assert quick.counts == MISSING
    assert (quick.progress.spans_checked, quick.progress.spans_waiting) == (2, 0)
    (finding,) = quick.findings
    assert (finding.services, finding.first_seen) == (["b"], START + 6 * SECOND)
    assert finding.examples[0].trace_id == f"{256:032x}"


@pytest.mark.parametrize("has_root", [True, False])
def test_a_trace_that_was_read_is_due_once_it_has_been_quiet(quick, has_root):
    """So `dev` goes on waiting for a judge that was busy until after that time."""
    root, leaf = make_chain(1, "aa")
    quick.send(root if has_root else leaf)
    quick.wait(1)
    quick.send(*make_chain(2, "aa"))
    quick.wait(1)
    assert quick.progress.due_since == START + 7 * SECOND
    quick.settle(7)
    assert (quick.progress.due_since, quick.progress.spans_waiting) == (None, int(not has_root))


def test_a_trace_without_a_root_gets_a_minute(quick):
    slow, lost = make_chain(1, "aa"), make_chain(2, "bb")
    quick.send(slow[1], lost[1])
    quick.wait(50)
    quick.send(slow[0])
    quick.wait(9)
    assert quick.counts == {}
    quick.wait(2)
    assert [one.services for one in quick.findings] == [["b"]]


@pytest.mark.parametrize("pause", [8, 3600], ids=["in the open window", "in a closed window"])
def test_a_late_parent_withdraws_the_finding(quick, pause):
    quick.send(*make_holed(1))
    quick.wait(pause)
    assert quick.counts == MISSING
    quick.send(make_chain(1, "aab")[1])
    quick.wait(8)
    assert quick.counts == {}


@pytest.mark.parametrize("n_traces", [1, 3])
def test_a_late_span_moves_the_origin_of_an_error(quick, n_traces):
    chains = [make_chain(1 + k, "aab", error="none left") for k in range(n_traces)]
    quick.send(*(request for chain in chains for request in chain[:2]))
    quick.wait(3600)
    assert [one.services for one in quick.findings] == [["a"]]
    quick.send(*(chain[2] for chain in chains))
    quick.wait(8)
    assert [one.services for one in quick.findings] == [["b"]]


def make_in_one_trace(number, **given):
    """A call from a to b with ids of its own, in trace 1."""
    own, shared = (wire.block(1, (trace << 8).to_bytes(16)) for trace in (number, 1))
    return [request.replace(own, shared) for request in make_chain(number, "aab", **given)]


@pytest.mark.parametrize("weight", [3, 20_000])
def test_a_trace_that_never_ends_is_checked_without_blame_for_its_cut(quick, monkeypatch, weight):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, weight)
    late = []
    for number in range(1, 30):  # the span at fault always comes with the next call
        *early, last = make_in_one_trace(number, error="none left", at=quick.now)
        quick.send(*early, *late)
        quick.wait(5)
        late = [last]
    assert [one.services for one in quick.findings] == [["b"]]
    assert quick.announced == ["status.origin"]
    quick.send(*late)
    quick.settle(8)
    assert (quick.progress.spans_checked, quick.progress.spans_waiting) == (3 * 29, 0)


def test_a_trace_that_late_spans_make_too_large_is_left_out_alone(quick, monkeypatch):
    monkeypatch.setattr(fetching, "TRACE_WEIGHT_MAX", 7)
    for number in range(1, 5):
        quick.send(*make_in_one_trace(number), *make_holed(10 + number))
        quick.settle(8)
    assert quick.counts == {"structure.missing_parent": 4}
    assert [(one.check, one.spans) for one in quick.progress.unchecked] == [("all", 12)]


@pytest.mark.parametrize("pause", [0, 8, 3600])
def test_a_retry_counts_once(quick, pause):
    for wait in (pause, 8):
        quick.send(*make_holed(1))
        quick.wait(wait)
    assert (quick.counts, quick.announced) == (MISSING, [*MISSING])


@pytest.mark.usefixtures("small_windows")
def test_a_fault_is_one_finding_over_windows_and_restarts(store):
    for trace in (1, 2, 3):
        store.send(*make_skewed(trace))
        store.wait(10)
        store.restart()
    assert store.counts == {"skew.explained": 1, "causality.reversed_edge": 3}
    assert store.announced == ["skew.explained"]
    skew, edges = store.findings
    assert (skew.first_seen, skew.last_seen) == (START, START + 20 * SECOND)
    assert (skew.explained, edges.explained, len(edges.examples)) == (False, True, 3)


def test_the_context_of_a_small_window_is_not_counted_again(store, monkeypatch):
    monkeypatch.setattr(window, "WEIGHT_MAX", 6)
    for trace in (1, 2):
        store.send(*make_skewed(trace))
        store.now += 3 * SECOND
    store.send(*make_chain(3, ["web", "web", "db"]))  # only the context contradicts it
    store.settle(8)
    assert store.counts["causality.reversed_edge"] == 2
    assert CONFLICTS & store.counts.keys()


def test_a_contradiction_of_clocks_waits_for_the_traces_under_way(store):
    store.send(*make_skewed(1), *make_chain(2, ["web", "web", "db"]))
    store.wait(5)
    store.send(make_chain(3, "aa")[1])
    store.wait(3)
    assert (store.progress.spans_checked, CONFLICTS & store.counts.keys()) == (6, set())
    store.wait(5)
    assert CONFLICTS & store.counts.keys()


@pytest.mark.usefixtures("small_windows")
def test_the_findings_do_not_depend_on_when_the_judge_ran(tmp_path):
    def run(name, act):
        with judged_store(tmp_path / name, make_options(only="structure")) as store:
            for requests in (*map(make_holed, (1, 2, 3)), make_chain(1, "aab")[1:2], make_holed(2)):
                store.send(*requests)
                store.now += 5 * SECOND
                act(store)
            store.settle(8)
            return store.findings, store.progress

    late = run("late", lambda _store: None)
    assert [one.count for one in late[0]] == [2]
    assert run("killed", lambda store: (store.judge.step(), store.restart())) == late


@pytest.mark.parametrize(
    ("given", "codes"),
    [
        ({"only": "status"}, {"status.origin"}),
        ({"only": "status,structure", "ignore": "status.origin:b"}, set(MISSING)),
        ({"only": "skew,structure", "same_clock": "x,y"}, set(MISSING)),
    ],
)
def test_the_plan_applies(tmp_path, given, codes):
    with judged_store(tmp_path, make_options(**given)) as store:
        store.send(*make_chain(1, "aab", error="none left")[1:], *make_holed(2))
        store.wait(61)
        assert (store.counts.keys(), store.progress.unchecked) == (codes, [])


def test_a_baseline_hides_what_it_knows(tmp_path, quick):
    quick.send(*make_holed(1))
    quick.wait(8)
    baseline = tmp_path / "findings" / "baseline.json"
    entry = f'{{"code": "structure.missing_parent", "identity": "{quick.findings[0].identity}"}}'
    baseline.write_text(f'{{"schema": "spanproof.baseline/1", "findings": [{entry}]}}')
    quick.options = make_options(only="structure", baseline=baseline)
    quick.restart()
    quick.send(*make_holed(2))
    quick.wait(8)
    assert quick.counts == {}


def test_a_few_spans_in_whole_milliseconds_accuse_no_clock(store):
    store.send(*make_chain(1, "aab", behind=2 * MS, at=START))
    store.wait(8)
    assert [(one.check, one.spans) for one in store.progress.unchecked] == [("skew", 3)]


def test_a_check_over_its_budget_is_reported(tmp_path):
    with judged_store(tmp_path, make_options(only="structure", budget=0)) as store:
        store.send(*make_holed(1))
        store.wait(8)
        ((check, reason, spans),) = store.progress.unchecked
        assert (check, spans, "budget" in reason, store.counts) == ("structure", 2, True, {})


def test_a_window_that_raises_does_not_stop_the_next(quick, monkeypatch):
    quick.send(*make_holed(1))
    with monkeypatch.context() as patch:
        patch.setattr(inspection, "run_checks", lambda *_: 1 / 0)
        quick.wait(8)
    quick.send(*make_holed(2))
    quick.wait(8)
    ((check, reason, spans),) = quick.progress.unchecked
    assert (check, spans, "ZeroDivisionError" in reason) == ("all", 2, True)
    assert quick.counts == MISSING


def test_a_fatal_window_is_skipped_and_keeps_what_it_had(quick):
    quick.send(*make_holed(1))
    quick.wait(8)
    quick.send(*make_holed(2))
    quick.restart(next(one.window for one in quick.messages if isinstance(one, Checking)))
    quick.wait(8)
    quick.send(*make_holed(3))
    quick.wait(8)
    assert [(one.check, one.spans) for one in quick.progress.unchecked] == [("all", 2)]
    assert quick.counts == {"structure.missing_parent": 2}


def test_checking_goes_on_after_the_clock_was_set_back(quick):
    quick.send(*make_holed(1))
    quick.wait(1)
    quick.wait(-3600)
    quick.wait(8)
    assert quick.counts == MISSING


def test_too_many_waiting_traces_are_checked_early_without_blame(quick, monkeypatch):
    monkeypatch.setattr(pending, "PENDING_MAX", 2)
    quick.send(*(make_chain(trace, "aa")[1] for trace in (1, 2, 3)))
    quick.wait(1)
    assert (quick.counts, quick.progress.spans_waiting) == ({}, 1)
    assert [(one.check, one.spans) for one in quick.progress.unchecked] == [("structure", 2)]


def test_a_trace_that_is_too_large_is_reported(quick, monkeypatch):
    monkeypatch.setattr(intake, "TRACE_WEIGHT_MAX", 2)
    quick.send(*make_chain(1, "aaa"))
    quick.wait(8)
    assert [(one.check, one.spans) for one in quick.progress.unchecked] == [("all", 3)]


@pytest.mark.usefixtures("small_windows")
def test_the_database_stays_bounded_and_keeps_its_counts(quick, monkeypatch):
    monkeypatch.setattr(occurrence_table, "ROWS_MAX", 1)
    monkeypatch.setattr(database, "FAULTS_MAX", 1)
    quick.send(*make_chain(1, "xxy")[::2])
    for trace in range(2, 8):
        quick.now += SECOND
        quick.send(*make_holed(trace))
    quick.settle(8)
    assert [(one.services, one.count) for one in quick.findings] == [(["b"], 6)]
    assert any("were dropped" in one.reason for one in quick.progress.unchecked)
    with closing(sqlite3.connect(locate_database(quick.directory))) as connection:
        assert connection.execute("SELECT count(*) FROM occurrences").fetchone() == (3,)


def test_a_newer_database_is_refused_untouched(quick):
    quick.judge.close()
    path = locate_database(quick.directory)
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("PRAGMA user_version = 99")
    before = path.read_bytes()
    for read in (read_findings, database.Database):
        with pytest.raises(UsageError, match="newer spanproof"):
            read(quick.directory)
    assert path.read_bytes() == before


def test_findings_outlive_eviction_and_evicted_spans_are_unchecked(tmp_path):
    with judged_store(tmp_path, make_options(only="structure")) as store:
        store.send(*make_holed(1))
        store.wait(8)
        store.send(*make_holed(2))
        store.wait(1)  # it is read, and waits
        *evicted, late = make_chain(3, "aab")
        store.send(*evicted)  # they are not even read
        store.now += 100 * SECOND
        store.reopen(retention=Retention(max_age=50), tick=0.01)
        store.wait_for_writer(lambda: StoreReader(tmp_path).usage().evicted_spans == 6)
        store.reopen()
        store.send(late)
        store.wait(61)
        assert store.counts == MISSING
        unchecked = [(one.check, one.spans) for one in store.progress.unchecked]
        assert unchecked == [("all", 4), ("structure", 1)]


def test_histories_that_come_too_fast_are_reported(tmp_path, monkeypatch):
    monkeypatch.setattr(state, "_HISTORY_SPANS_MAX", 0)
    with judged_store(tmp_path, make_options(only="race")) as store:
        store.send(b"".join(data for kind, data in read_shop_requests("race") if kind == "traces"))
        store.wait(8)
        assert [(one.check, one.spans) for one in store.progress.unchecked] == [("race", 469)]
