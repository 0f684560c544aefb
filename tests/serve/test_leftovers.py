"""Findings of version 3 and decisions of version 1 are migrated once, with every mute."""

import json
import shutil
import sqlite3
from contextlib import closing

import msgspec
import pytest
from tests.support.judged_store import STATUS
from tests.support.paths import ROOT

import spanproof
from spanproof.serve.faults import leftovers, tables
from spanproof.serve.faults.database import Database
from spanproof.serve.faults.decisions import Decisions
from spanproof.serve.faults.reading import StoredFaults, read_findings
from spanproof.serve.judge.state import State

SAMPLES = ROOT / "tests/data/released"
LOOP, INDEX, RACE, CRASH = (
    "5e2bc82b8972e4fb",
    "cc4ee871a0cfa306",
    "625a625363ec3e17",
    "266e20a108142b13",
)
STATES = {LOOP: "muted", INDEX: "open", RACE: "open", CRASH: "resolved"}
OF_INDEX = "a9224d874d33b0d9"  # its identity
MISTAKE = "stopped by a mistake in the check: KeyError"


@pytest.fixture
def store(tmp_path):
    return shutil.copytree(SAMPLES / "7cdb52b9/server", tmp_path / "server")


def connect(store):
    return closing(sqlite3.connect(tables.locate_database(store)))


def migrate(store):
    """As a server does at its start."""
    Decisions(store).prepare(pytest.fail)
    Database(store).close()


def read_versions(store):
    with connect(store) as database:
        (version,) = database.execute("PRAGMA user_version").fetchone()
    return version, json.loads((store / "decisions.json").read_bytes())["version"]


def list_states(store):
    return {one.fingerprint: one.state for one in read_findings(store)}


def edit(store, table, column, change, where="1"):
    with connect(store) as database, database:
        query = f"SELECT rowid, {column} FROM {table} WHERE {column} NOT NULL AND {where}"
        for row, data in database.execute(query).fetchall():
            change(fields := msgspec.msgpack.decode(data))
            query = f"UPDATE {table} SET {column} = ? WHERE rowid = ?"
            database.execute(query, (msgspec.msgpack.encode(fields), row))


def mute(store, name, code, fingerprint, identity):
    entries = [[code, "", fingerprint, "", identity, False]]
    faults = {name: {"state": "muted", "position": 0, "entries": entries}}
    (store / "decisions.json").write_text(json.dumps({"version": 1, "faults": faults}))


def test_reading_changes_no_file_and_the_migration_no_answer(store):
    def read_files():
        paths = (path for path in store.rglob("*") if path.is_file())
        return {path: path.read_bytes() for path in paths if not path.name.endswith("-shm")}

    def ask():
        return read_findings(store), StoredFaults(store).describe(STATUS)

    files, answers = read_files(), ask()
    assert (read_files(), list_states(store)) == (files, STATES)
    migrate(store)
    assert (read_versions(store), ask()) == ((4, 2), answers)


@pytest.mark.integration
def test_a_stored_fault_keeps_its_id_when_it_is_found_again(store):
    only = "pattern.n_plus_one,pattern.missing_index,replay,status.origin"
    findings = spanproof.check(SAMPLES / "7cdb52b9/library.jsonl", only=only).findings
    with closing(Database(store)) as database:
        assert set(map(database.identities.assign_fault, findings)) == set(STATES)


def test_a_migration_that_breaks_off_is_done_again(store, monkeypatch):
    def break_off(_connection):
        raise KeyboardInterrupt

    before = read_findings(store)
    with monkeypatch.context() as patch:
        patch.setattr(leftovers, "fill_gaps", break_off)  # its last step
        with pytest.raises(KeyboardInterrupt):
            migrate(store)
    assert (read_versions(store), read_findings(store)) == ((3, 2), before)
    migrate(store)
    assert (read_versions(store), read_findings(store)) == ((4, 2), before)


@pytest.mark.parametrize(("former", "state"), [("former", "muted"), ("another", "open")])
def test_a_mute_follows_the_new_name_of_its_request(store, former, state):
    renamed = {"renamed": {OF_INDEX: ["former"]}}
    edit(store, "faults", "summary", lambda summary: summary.update(renamed), f"id = '{INDEX}'")
    mute(store, "gone", "pattern.missing_index", "gone", former)
    assert list_states(store)[INDEX] == state
    migrate(store)
    assert list_states(store)[INDEX] == state


@pytest.mark.parametrize(
    ("fault", "code", "state"),
    [(RACE, "replay.guard_passed_twice", "muted"), (CRASH, "status.origin", "open")],
)
def test_only_a_race_is_muted_by_the_fingerprint_of_another_fault(store, fault, code, state):
    def share(summary):
        summary["entries"][0][2] = "shared"

    edit(store, "faults", "summary", share, f"id = '{fault}'")
    mute(store, "shared", code, "shared", "shared")
    migrate(store)
    assert list_states(store)[fault] == state


@pytest.mark.parametrize(
    "entry",
    [("pattern.missing_index", INDEX, ""), ("pattern.slow_query", "effect", "effect")],
    ids=["only its fingerprint", "only its effect"],
)
def test_a_mute_without_the_identity_of_its_fault_gets_it(store, entry):
    mute(store, INDEX, *entry)
    migrate(store)
    assert list_states(store)[INDEX] == "muted"
    assert OF_INDEX in {one.identity for one in Decisions(store).read().faults[INDEX].entries}


def test_the_mutes_of_a_project_are_migrated_too(tmp_path):
    project = shutil.copytree(SAMPLES / "7cdb52b9/mutes", tmp_path / "project")
    Decisions(tmp_path).share_mutes(project, pytest.fail)
    assert json.loads((project / "decisions.json").read_bytes())["version"] == 2
    for folder in (project, tmp_path):
        [mute] = Decisions(folder).read().faults.values()
        assert (mute.code, mute.origin) == ("pattern.n_plus_one", "b6e49225f5922c4f")
        assert [one.identity for one in mute.entries] == ["50129dd25e0e2dbd"]


def test_only_a_card_without_a_title_gets_one(store):
    def list_cards():
        return {card.id: card for card in StoredFaults(store).describe(STATUS).cards}

    before = list_cards()
    edit(store, "occurrences", "card", lambda card: card.pop("title"), f"fault = '{CRASH}'")
    migrate(store)
    cards = list_cards()
    card = cards.pop(CRASH)
    assert card.title
    assert (card.gist, card.service) == (card.message, "library")
    assert cards == {name: before[name] for name in (LOOP, INDEX, RACE)}


def test_the_judges_state_gets_the_fields_that_it_lacks(store):
    def age(state):
        state["window"] = {"n_checked": 3}
        gaps = [("mine", MISTAKE, 1), ("skew", "too few", 1)]
        state["open_unchecked"] = {"traces": gaps, "histories": gaps}
        state["open_mistakes"] = {"histories": []}

    edit(store, "progress", "state", age)
    with closing(Database(store)) as database:
        state = msgspec.msgpack.decode(database.read_state(), type=State)
    assert (state.window.n_seen, state.window.n_counted) == (3, 3)
    assert list(state.list_mistakes()) == [("mine", MISTAKE)]


def test_a_damaged_row_is_damage(store):
    edit(store, "progress", "state", dict.clear)
    with pytest.raises(msgspec.DecodeError) as raised:
        Database(store)
    assert tables.is_damage(raised.value)


def test_only_the_files_of_an_old_catalog_are_removed(tmp_path):
    leftovers.remove_catalog(tmp_path)
    (tmp_path / "catalog").mkdir()
    for name in ("catalog.sqlite", "catalog.sqlite-wal", "mine.txt"):
        (tmp_path / "catalog" / name).touch()
    leftovers.remove_catalog(tmp_path)
    (own,) = (tmp_path / "catalog").iterdir()
    own.unlink()
    leftovers.remove_catalog(tmp_path)
    assert not (tmp_path / "catalog").exists()


def test_the_samples_of_the_new_versions_open(tmp_path):
    tables.locate_database(tmp_path).parent.mkdir()
    with connect(tmp_path) as database:
        database.executescript((SAMPLES / "findings-4.sql").read_text("utf-8"))
    shutil.copy(SAMPLES / "decisions-2.json", tmp_path / "decisions.json")
    findings = read_findings(tmp_path)
    assert {one.code: (one.state, one.cases) for one in findings} == {
        "pattern.n_plus_one": ("muted", 1),
        "pattern.missing_index": ("open", 1),
        "replay.guard_passed_twice": ("open", 1),
        "status.origin": ("resolved", 1),
    }
    assert all(one.fingerprint == one.identity for one in findings)
    assert len(StoredFaults(tmp_path).describe(STATUS).cards) == 4
