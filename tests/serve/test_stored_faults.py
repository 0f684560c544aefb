"""The server's cards and cases: those of a report, however windows and restarts cut the spans."""

import random
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest
from msgspec.structs import replace
from tests.support.faults import describe
from tests.support.judged_store import (
    CHECKING,
    MS,
    SECOND,
    START,
    STATUS,
    STORED,
    judged_store,
    make_chain,
    make_options,
)
from tests.support.paths import ROOT
from tests.support.shop_runs import RECORDED

from spanproof.errors import UsageError
from spanproof.formats.otlp import wire
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.faults import cases, collecting, database, listing, occurrence_table
from spanproof.serve.faults.reading import StoredFaults, read_findings
from spanproof.serve.faults.tables import locate_database
from spanproof.serve.judge import window
from spanproof.serve.status import Received, Status, Unchecked

pytestmark = pytest.mark.integration

RUNS = sorted(path.name.removesuffix(".jsonl.gz") for path in RECORDED.glob("*.jsonl.gz"))
ORIGIN, MISSING, SKEW = "status.origin", "structure.missing_parent", "skew.explained"


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(only="structure,status")) as opened:
        yield opened


@pytest.fixture
def faults(tmp_path):
    return StoredFaults(tmp_path)


def cut_windows(monkeypatch, weight):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, weight)


def name(trace):
    return f"{trace << 8:032x}"


def time_of(trace):
    return START + trace * SECOND + 123_457


def make_failing(trace, services="aab"):
    return make_chain(trace, services, error="none left", at=time_of(trace))


def count_cases(faults):
    return {card.code: card.n_cases for card in faults.describe(STATUS).cards}


@pytest.mark.parametrize(
    "run", [run if run == "demo" else pytest.param(run, marks=pytest.mark.extended) for run in RUNS]
)
def test_the_shop_has_the_cards_and_marks_of_its_report(tmp_path, faults, run):
    with judged_store(tmp_path) as store:
        store.replay(run, beat=50)
        store.settle(61)
    report = describe(RECORDED / f"{run}.jsonl.gz", ignore="structure.exported_twice")

    def outline(document):
        return sorted(
            (
                c.code,
                c.message,
                c.n_cases,
                c.ignore,
                *map(repr, (c.timeline, c.culprit, c.sketches, bool(c.diagram))),
            )
            for c in document.cards
        )

    def sort(marks):
        return sorted((mark.code, mark.message, sorted(mark.span_ids)) for mark in marks)

    live = faults.describe(STATUS)
    assert outline(live) == outline(report.document)
    assert {t for c in live.cards for t in faults.list_traces(c.id, None, None)[0]} == set(
        report.marks
    )
    for trace_id, marks in report.marks.items():
        assert sort(faults.find_marks(trace_id)) == sort(marks)
    places = (faults.list_locations(None, None), report.locations)
    served, reported = (
        sorted((sorted(p.services), sorted(p.calls)) for p in each) for each in places
    )
    assert served == reported


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(k, marks=pytest.mark.extended) for k in range(1, 30))]
)
def test_each_case_counts_once_despite_late_spans_retries_and_restarts(
    tmp_path, faults, monkeypatch, seed
):
    chance = random.Random(seed)
    cut_windows(monkeypatch, chance.choice([3, 8, 20]))
    monkeypatch.setattr(cases, "_SPARE_KEYS", 3)
    requests = [one for k in range(1, 6) for one in make_failing(k, ["a", "a", "unknown_service"])]
    requests += chance.sample(requests, 5)
    chance.shuffle(requests)
    with judged_store(tmp_path, make_options(only="structure,status,convention")) as store:
        for request in requests:
            store.send(request)
            store.wait(chance.choice([0, 0, 8, 70]))
            faults.find_marks(name(1))
            if chance.random() < 0.2:
                store.restart()
        store.settle(70)
    cards = faults.describe(STATUS).cards
    assert sorted(card.code for card in cards) == ["convention.unknown_service", ORIGIN]
    traces = [name(k) for k in range(5, 0, -1)]
    for card in cards:
        assert (card.n_cases, sum(card.timeline.counts), card.timeline.note) == (5, 5, "")
        assert faults.list_traces(card.id, None, None) == (traces, "")
    assert faults.find_faults([*traces, name(9), "no id"]) == {
        t: [c.id for c in cards] for t in traces
    }
    assert [mark.span_ids for mark in faults.find_marks(name(2))] == [[f"{203:016x}"]] * 2


def test_a_refuted_example_leaves_the_other_cases(store, faults):
    store.send(*(request for k in (1, 2, 3) for request in make_failing(k)[:2]))
    store.wait(3600)
    store.send(make_failing(1)[2])
    store.settle(8)
    old, new = sorted(faults.describe(STATUS).cards, key=lambda card: card.services)
    assert (old.n_cases, old.culprit.trace_id, old.sketches) == (2, name(3), [])
    assert old.first_seen_us == (time_of(2) + MS) // 1000
    assert faults.find_faults([name(1)]) == {name(1): [new.id]}
    assert {one.fingerprint for one in store.findings} == {old.id, new.id}
    store.wait(3600)
    store.send(make_failing(2)[2], make_failing(3)[2])
    store.settle(8)
    assert [(card.id, card.n_cases) for card in faults.describe(STATUS).cards] == [(new.id, 3)]


def test_a_period_has_only_its_own_cases(store, faults, monkeypatch):
    store.send(*make_failing(1), *make_failing(5), *make_failing(9))
    store.wait(8)
    (place,) = faults.list_locations(time_of(4), time_of(6))
    assert place.services == ["b"]
    assert faults.list_traces(place.finding, time_of(4), 10**30) == ([name(9), name(5)], "")
    assert faults.list_locations(time_of(2), time_of(4)) == []
    assert faults.list_traces("'\ud800", -(10**30), None) == ([], "")
    assert faults.find_marks("'\ud800") == []
    monkeypatch.setattr(listing, "LISTED_MAX", 1)
    traces, note = faults.list_traces(place.finding, None, None)
    assert (traces, "too many cases" in note) == ([name(9)], True)


@pytest.mark.parametrize("limit", ["CASES_MAX", "ROWS_MAX"])
def test_a_frequent_fault_loses_its_oldest_traces_but_not_their_count(
    store, faults, monkeypatch, limit
):
    cut_windows(monkeypatch, 3)
    monkeypatch.setattr(occurrence_table, limit, 4)
    store.send(*make_chain(1, "xxy")[::2], *(one for k in range(2, 8) for one in make_failing(k)))
    store.settle(8)
    frequent, rare = faults.describe(STATUS).cards
    assert faults.list_traces(rare.id, None, None) == ([name(1)], "")
    assert frequent.n_cases == sum(frequent.timeline.counts) == 6
    traces, note = faults.list_traces(frequent.id, None, None)
    assert (traces[0], name(2) in traces) == (name(7), False)
    assert note == frequent.timeline.note != ""
    assert faults.list_traces(frequent.id, time_of(7), None) == ([name(7)], "")


def test_too_many_faults_are_counted(store, faults, monkeypatch):
    monkeypatch.setattr(listing, "CARDS_MAX", 2)
    monkeypatch.setattr(collecting, "DRAWN_MAX", 1)
    store.send(
        *(r for k, s in enumerate("xyz", 1) for r in make_chain(k, s * 3)[::2]), *make_failing(4)
    )
    store.wait(3600)
    page = faults.describe(STATUS)
    assert [card.code for card in page.cards] == [ORIGIN, MISSING]
    assert page.cards[1].details == [collecting.NO_EVIDENCE]
    assert page.summary.startswith("4 findings in 9 checked spans")
    assert "2 more findings" in page.left_out
    monkeypatch.setattr(listing, "CARD_BYTES_MAX", 1)
    assert "3 more findings" in faults.describe(STATUS).left_out
    monkeypatch.setattr(database, "FAULTS_MAX", 1)
    store.send(*make_chain(5, "aa"))
    store.settle(8)
    assert len(faults.find_faults([name(k) for k in range(1, 5)])) == 1


def test_the_settings_hide_a_stored_fault_for_as_long_as_they_ignore_it(store, faults):
    store.send(*make_failing(1))
    store.wait(8)
    for service, n in (("b", 0), ("a", 1)):
        store.options = make_options(ignore=f"{ORIGIN}:{service}")
        store.restart()
        page = faults.describe(STATUS)
        assert len(page.cards) == len(faults.find_marks(name(1))) == 1 - len(page.caveats) == n


def test_a_fault_of_a_metric_has_a_card_without_spans(tmp_path, faults):
    with judged_store(tmp_path, make_options(only="metric")) as store:
        for seconds, value in ((1, 9), (2, 3)):
            point = (
                wire.fixed64(2, START) + wire.fixed64(3, time_of(seconds)) + wire.fixed64(6, value)
            )
            total = wire.block(7, wire.block(1, point) + wire.number(2, 2) + wire.number(3, 1))
            store.send(
                wire.block(1, wire.block(2, wire.block(2, wire.text(1, "sold") + total))),
                signal="metrics",
            )
        store.wait(8)
    (card,) = faults.describe(STATUS).cards
    assert (card.code, card.n_cases, card.culprit) == ("metric.silent_reset", 1, None)
    assert card.last_seen_us == START // 1000


def test_findings_of_schema_1_open_whole_with_and_without_a_judge(tmp_path, faults):
    with judged_store(tmp_path, make_options(only="causality,structure,status,skew")) as store:
        store.send(*make_chain(1, "aab")[::2], *make_chain(2, "aab")[::2])
        store.send(*make_chain(3, ["web", "web", "db"], behind=300 * MS))
        store.send(*make_chain(4, "xxy", error="none left"))
        store.judge.close()
        path = locate_database(tmp_path)
        path.unlink()
        with closing(sqlite3.connect(path)) as connection:
            connection.execute("PRAGMA journal_mode = WAL")
            connection.executescript(
                (ROOT / "tests/data/released/findings-1.sql").read_text("utf-8")
            )
        stored, page, marks = (
            read_findings(tmp_path),
            faults.describe(STATUS),
            faults.find_marks(name(2)),
        )
        assert count_cases(faults) == {MISSING: 2, SKEW: 1, ORIGIN: 1}
        assert {c.message for c in page.cards} == {f.message for f in stored if not f.explained}
        assert all("earlier version" in card.timeline.note for card in page.cards)
        assert [mark.span_ids for mark in marks] == [[f"{203:016x}"]]
        store.restart()
        assert (store.findings, faults.describe(STATUS), faults.find_marks(name(2))) == (
            stored,
            page,
            marks,
        )
        store.wait(3600)
        store.send(make_chain(2, "aab")[1], *make_failing(5, "xxy"))
        store.settle(8)
        assert count_cases(faults) == {MISSING: 1, SKEW: 1, ORIGIN: 2}
        assert store.announced == []


@pytest.mark.parametrize(
    ("change", "text"),
    [
        ({"checking": None}, "not running"),
        ({"checking": replace(CHECKING, running=False)}, "not running"),
        ({"checking": replace(CHECKING, lag_seconds=12.3)}, "12 s behind"),
        (
            {"checking": replace(CHECKING, unchecked=[Unchecked("skew", "why", 3)])},
            "skew on 3 spans: why",
        ),
        ({"stored": replace(STORED, problem="disk full")}, "disk full"),
        ({"stored": replace(STORED, damage=["bad\x1b"])}, "bad\\x1b"),
        ({"received": Received({}, {"traces": 2}, {})}, "2 items"),
        ({"received": Received({}, {}, {"too_large": 1, "busy": 0})}, "1 request: too large"),
    ],
)
def test_what_was_not_stored_or_checked_is_no_pass(faults, change, text):
    assert faults.describe(STATUS).tone == "passed"
    page = faults.describe(replace(STATUS, **change))
    (caveat,) = page.caveats
    assert (page.tone, text in caveat.text) == ("unknown", True)


def test_only_a_store_with_nothing_is_empty(store, faults):
    def look():
        stored = replace(STORED, bytes=StoreReader(store.directory).usage().bytes)
        page = faults.describe(Status(STATUS.received, stored, replace(CHECKING, spans_checked=0)))
        return page.is_empty, page.tone

    store.reopen()
    assert look() == (True, "plain")
    store.send(*make_chain(1, "a"))
    assert look() == (False, "unknown")


def test_a_damaged_file_is_named(tmp_path, faults):
    locate_database(tmp_path).parent.mkdir()
    locate_database(tmp_path).write_bytes(b"no database" * 100)
    page = faults.describe(STATUS)
    assert (page.tone, page.caveats[0].word) == ("unknown", "unreadable")
    with pytest.raises(UsageError, match="cannot read"):
        faults.find_marks(name(1))


def test_reading_loads_no_check():
    code = "import sys, spanproof.serve.faults.reading; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert not {"pyarrow", "spanproof.topics.requests.judge", "spanproof.recording"} & set(loaded)
