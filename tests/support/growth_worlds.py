"""Scenes for the rules about pools and growing tables, and catalogs that are made from DDL."""

import json
import sqlite3
import tempfile
from contextlib import closing
from functools import cache

from spanproof.calls.catalog import encode_catalog
from spanproof.serve.dev.catalogs.logins import Login
from spanproof.serve.dev.catalogs.reading import read_sqlite

SCHEMA = """
CREATE TABLE post (id INTEGER PRIMARY KEY, slug, title, status, made {});
CREATE TABLE vote (id INTEGER PRIMARY KEY, post_id); CREATE INDEX v ON vote (post_id);
CREATE TABLE note (id INTEGER PRIMARY KEY, post_id); CREATE {} INDEX n ON note (post_id);
CREATE INDEX p ON post ({});
"""
JOINS = "FROM post p JOIN vote v ON v.post_id = p.id JOIN note n ON n.post_id = p.id WHERE p.id = ?"
STATEMENTS = (
    *(f"SELECT * FROM post WHERE {column} = ?" for column in ("id", "slug", "title", "status")),
    *("SELECT * FROM post", "SELECT * FROM post LIMIT 9", "INSERT INTO post VALUES (?)"),
    *(f"SELECT count(v.id), count(n.id) {JOINS}", f"SELECT v.id {JOINS}"),
)
TIMEOUT = "QueuePool limit of size 2 overflow 0 reached, connection timed out"


@cache
def record_catalog(script):
    """As JSON."""
    with tempfile.TemporaryDirectory() as folder:
        with closing(sqlite3.connect(f"{folder}/db")) as database:
            database.executescript(f"PRAGMA synchronous = OFF; {script}")
        return encode_catalog(read_sqlite(("db", "", ""), Login(folder=folder)))


class GrowthScenes:
    """For a `FaultWorld`."""

    def tables(self, at):
        choices = ("datetime", "datetime", "int"), ("", "", "UNIQUE"), ("slug", "title, slug")
        known = {"spanproof.db.catalog": record_catalog(SCHEMA.format(*map(self.pick, choices)))}
        known["db.namespace"] = f"blog{self.chance.getrandbits(32)}"
        for nth, text in enumerate(self.chance.choices(STATEMENTS, k=9)):
            path = self.pick(("/posts", "/feed", "/admin/posts"))
            entry = self.serve(self.pick(self.hosts), path, at + 9 * nth, 5)
            n_rows = {"db.response.returned_rows": self.pick((1, 2, 5000, 5001))}
            self.query(entry, text, at + 9 * nth + 1, 3, known | n_rows)

    def checkouts(self, at):
        choices = {
            "library": ("django", "sqlalchemy"),
            "capacity": (0, 5),
            "chunks": (0, 1, 2, 3),
            "after_ms": (0, 0, 900),
            "within": ("", "app.py:3"),
            "makers": (0, 1, 2),
            **dict.fromkeys(("has_cursor", "is_shared", "sends_events"), (False, False, True)),
        }
        for start in range(at, at + 40, 10):
            facts = {key: self.pick(values) for key, values in choices.items()}
            facts |= {"place": "app.py:7", "made_at": "app.py:1", "ms": 3}
            entry = self.serve(self.pick(self.hosts), self.pick(("/live", "/chat")), start, 4)
            entry.attributes["spanproof.db.checkouts"] = json.dumps([facts])

    def exhaustion(self, at):
        on = self.hosts[1]
        holder = self.serve(self.pick((on, on, self.hosts[3])), "/stream", at, 9)
        self.query(holder, "BEGIN", at + 1, 1)
        self.query(holder, "ROLLBACK", at + self.pick((2, 8, 8)), 1)
        self.serve(on, "/people", at + 3, 3).error = self.pick((TIMEOUT, TIMEOUT, "timeout"))
