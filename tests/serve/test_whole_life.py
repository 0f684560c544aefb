"""What the server remembers over windows: figures, a fresh start, damage, and its size."""

import sqlite3
from contextlib import closing

import pytest
from tests.support.judged_store import (
    SECOND,
    START,
    STATUS,
    judged_store,
    make_chain,
    make_options,
)
from tests.support.paths import ROOT
from tests.support.request_worlds import RequestWorld
from tests.support.shop_runs import RECORDED
from tests.support.web_requests import visit

import spanproof
from spanproof.errors import SpanproofError
from spanproof.serve.faults.reading import StoredFaults, read_findings
from spanproof.serve.faults.tables import locate_database
from spanproof.serve.judge import window
from spanproof.serve.judge.messages import Notice

pytestmark = pytest.mark.integration

BUG, NEW_WINDOW = 20, 1000


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(only="pattern.n_plus_one,status")) as opened:
        yield opened


@pytest.mark.parametrize("context", [0, 2000])
def test_a_message_has_the_figures_of_all_windows(store, monkeypatch, context):
    monkeypatch.setattr(window, "_CONTEXT_SPANS", context)
    for trace, queries in enumerate([(BUG,), (BUG, BUG), (BUG,)], 900_001):
        store.send(*make_chain(trace, "aab", error="none left", at=store.now))
        visit(store, "/books", *queries, pause=8 if context else NEW_WINDOW)
        store.judge._close_window()
    report = spanproof.check(store.directory, only="pattern.n_plus_one,status")
    messages = sorted(one.message for one in report.findings)
    assert sorted(one.message for one in store.findings) == messages
    assert sorted(one.message for one in StoredFaults(store.directory).describe(STATUS).cards) == (
        messages
    )
    assert sorted((one.count, one.cases) for one in store.findings) == [(1, 3), (1, 4)]


def test_a_template_gives_the_message_of_its_own_figures():
    findings = [
        *spanproof.check(RECORDED / "demo.jsonl.gz").findings,
        *(one for seed in range(3) for one in spanproof.check(RequestWorld(seed).table).findings),
    ]
    pairs = {
        one.message: one.template.fill(one.template.sums)
        for one in findings
        if one.template and one.template.sums.n_cases > 1 and one.code != "convention.id_in_name"
    }
    assert len(pairs) > 5
    assert list(pairs) == list(pairs.values())


def test_hiding_starts_the_figures_afresh_and_can_be_undone(store):
    visit(store, "/books", BUG, BUG)
    visit(store, "/films", BUG, table="films")
    store.writer.clear("hide")
    assert store.findings == []
    visit(store, "/books", BUG)
    assert [(one.cases, len(one.examples)) for one in store.findings] == [(1, 1)]
    assert len(store.announced) == 3
    store.writer.clear("unhide")
    store.settle(1)
    assert sorted(one.cases for one in store.findings) == [1, 3]


def test_deleting_leaves_nothing_of_the_findings(store):
    visit(store, "/secret", BUG)
    visit(store, "/secret", BUG, pause=1)
    store.writer.clear("delete")
    assert store.findings == []
    visit(store, "/books", BUG, table="films")
    assert ([one.cases for one in store.findings], store.progress.unchecked) == ([1], [])
    files = (store.directory / "findings").iterdir()
    assert not any(b"secret" in file.read_bytes() for file in files)


@pytest.mark.parametrize("has_deleted", [False, True])
def test_unreadable_findings_are_set_aside_and_found_again(store, has_deleted):
    if has_deleted:
        visit(store, "/films", BUG)
        store.writer.clear("delete")
    visit(store, "/books", BUG)
    before, path, damage = store.findings, locate_database(store.directory), []
    path.rename(store.directory / "moved")
    with pytest.raises(SpanproofError, match="replaced"):
        store.judge.step()
    store.judge.close()
    path.with_suffix(".sqlite-wal").unlink(missing_ok=True)
    path.write_bytes(b"no database" * 999)
    page = StoredFaults(store.directory, lambda: damage.append(1)).describe(STATUS)
    assert (page.caveats[0].word, damage) == ("unreadable", [1])
    store.restart()
    store.settle(1)
    assert (store.findings, store.progress.has_set_aside) == (before, True)
    assert ["set aside" in one.text for one in store.messages if isinstance(one, Notice)] == [True]
    assert path.with_name("unreadable.sqlite").read_bytes() == b"no database" * 999


def test_the_findings_stay_within_their_size(tmp_path):
    options = make_options(only="structure")
    object.__setattr__(options, "bytes_max", 150_000)
    with judged_store(tmp_path, options) as store:
        for turn in range(4):
            services = (f"{'abcd'[turn]}{letter}" for letter in "abcdefghijklmnopqrstuvwxyz")
            chains = (make_chain(100 * turn + k, [name] * 3) for k, name in enumerate(services, 1))
            store.send(b"".join(span for chain in chains for span in chain[::2]))
            store.settle(NEW_WINDOW)
        store.judge._close_window()
        store.judge._commit()
        services = {name for one in store.findings for name in one.services}
    assert ("dz" in services, "aa" in services) == (True, False)
    assert locate_database(tmp_path).stat().st_size < 170_000


def test_findings_of_schema_2_open_whole_and_go_on(tmp_path):
    with judged_store(tmp_path, make_options(only="causality,structure,status,skew")) as store:
        store.send(*make_chain(1, "aab")[::2], *make_chain(2, "aab")[::2])
        store.send(*make_chain(3, ["web", "web", "db"], behind=300 * 10**6))
        for trace in (4, 5, 6, 7):
            store.send(*make_chain(trace, "xxy", error="none left", at=store.now + 123_457))
            store.now += 1001 * SECOND
        store.judge.close()
        (path := locate_database(tmp_path)).unlink()
        with closing(sqlite3.connect(path)) as connection:
            connection.executescript(
                (ROOT / "tests/data/released/findings-2.sql").read_text("utf-8")
            )
        faults = StoredFaults(tmp_path)
        stored, page = read_findings(tmp_path), faults.describe(STATUS)
        assert {one.code: (one.count, one.cases, one.last_seen - START) for one in stored} == {
            "structure.missing_parent": (2, 2, 0),
            "skew.explained": (1, 1, 0),
            "causality.reversed_edge": (1, 1, 0),
            "status.origin": (1, 4, 3003 * SECOND),
        }
        assert {(one.first_seen, one.state) for one in stored} == {(START, "open")}
        assert [bool(card.sketches) for card in page.cards] == [True] * 3
        traces, note = faults.list_traces(page.cards[0].id, None, None)
        assert (traces, "may not be found" in note) == ([f"{k << 8:032x}" for k in (7, 6, 5)], True)
        store.restart()
        assert (store.findings, faults.describe(STATUS)) == (stored, page)
        store.send(make_chain(2, "aab")[1], *make_chain(8, "xxy", error="none left", at=store.now))
        store.settle(8)
        assert store.findings[0].message.startswith("5 spans of y · work fail")
        assert (store.counts["structure.missing_parent"], store.announced) == (1, [])
