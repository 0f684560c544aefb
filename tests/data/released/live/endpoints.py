"""Bugs below a catch-all route."""

import sqlite3

import flask

app, database = flask.Flask("shop"), sqlite3.connect(":memory:")
database.execute("CREATE TABLE book (id INTEGER PRIMARY KEY)")


@app.route("/api/<path:rest>")
def dispatch(rest):
    if rest == "crash":
        raise ValueError("no spoon is left")
    return [database.execute("SELECT * FROM book WHERE id = ?", (n,)).fetchall() for n in range(20)]


for path in ("/api/books/7", "/api/crash"):
    app.test_client().get(path)
