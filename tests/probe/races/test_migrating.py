"""The rows of a proof in the schema that a migration has left."""

import sqlite3
from contextlib import closing

import pytest

from spanproof.probe.races.copies.migrating import migrate_sqlite

OLDER = """PRAGMA journal_mode = WAL;
    CREATE TABLE tag (id INTEGER PRIMARY KEY AUTOINCREMENT, name, "the colour");
    CREATE VIRTUAL TABLE words USING fts5(name);
    CREATE TRIGGER indexing AFTER INSERT ON tag BEGIN INSERT INTO words VALUES (new.name); END;
    INSERT INTO tag VALUES (1, 'jazz', 'blue'), (2, 'soul', 'blue');"""
LATER = "DELETE FROM tag WHERE id = 2; INSERT INTO tag VALUES (9, 'folk', 'green');"


def migrate(folder, migration):
    images = []
    for script in (OLDER, LATER + migration):
        with closing(sqlite3.connect(folder / "app.db")) as connection:
            connection.executescript(script)
            images.append(connection.serialize())
    return migrate_sqlite(*images)


def test_old_rows_get_a_new_constraint(tmp_path):
    (tmp_path / "copy").write_bytes(migrate(tmp_path, "CREATE UNIQUE INDEX u ON tag (name)"))
    with closing(sqlite3.connect(tmp_path / "copy")) as copy:
        copy.execute("INSERT INTO tag (name) VALUES ('folk')")
        for query in ("id, name FROM tag", "rowid, name FROM words('jazz OR soul OR folk')"):
            assert sorted(copy.execute(f"SELECT {query}")) == [
                (1, "jazz"),
                (2, "soul"),
                (3, "folk"),
            ]
        assert copy.execute("PRAGMA journal_mode").fetchall() == [("wal",)]
        with pytest.raises(sqlite3.IntegrityError):
            copy.execute("INSERT INTO tag (name) VALUES ('jazz')")


def test_old_rows_may_break_a_new_constraint(tmp_path):
    with pytest.raises(sqlite3.IntegrityError):
        migrate(tmp_path, 'CREATE UNIQUE INDEX u ON tag ("the colour")')


@pytest.mark.parametrize("migration", ["ALTER TABLE tag ADD size", "CREATE TABLE note (text)"])
def test_old_rows_do_not_fit_other_columns(tmp_path, migration):
    assert migrate(tmp_path, migration) is None
