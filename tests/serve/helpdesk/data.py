"""The database of both applications: 25 tickets, each with an author, a queue and a note."""

import sqlite3
from contextlib import closing
from pathlib import Path

FILE = Path(__file__).with_name("tickets.sqlite")
if not FILE.exists():
    with closing(sqlite3.connect(FILE)) as database, database:
        tables = {
            "author": "",
            "queue": "",
            "ticket": ", author_id, queue_id",
            "note": ", ticket_id",
        }
        for table, keys in tables.items():
            database.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY, name{keys})")
            marks = ", ?1" * keys.count(",")
            database.executemany(
                f"INSERT INTO {table} VALUES (?1, 'name'{marks})", [[n] for n in range(1, 26)]
            )
