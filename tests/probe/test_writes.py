"""The rules, a replay and `dev` agree on which statements write."""

from types import SimpleNamespace

import pytest

from spanproof.calls import statements
from spanproof.probe import spool
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.model import WRITE
from spanproof.probe.races.serving import watching
from spanproof.probe.races.serving.messages import WSGI
from spanproof.probe.races.steps import read_sql


def is_watched_as_write(statement, monkeypatch):
    head = {"REQUEST_METHOD": "POST", "PATH_INFO": "/"}
    recording = watching.Recording(None, WSGI, head, is_test=True)
    span = SimpleNamespace(work=SimpleNamespace(recording=recording))
    monkeypatch.setattr(spool, "folder", "anywhere")
    monkeypatch.setattr(watching, "running", {recording})
    monkeypatch.setattr(watching, "current", SimpleNamespace(get=lambda: span))
    watching.note_statement({"db.system.name": "postgresql"}, statement, None)
    assert len(recording.reads) + len(recording.writes) == 1
    return bool(recording.writes)


@pytest.mark.parametrize(
    ("statement", "is_write"),
    [
        ("insert into a values (1)", True),
        ("/* a comment */\n  UPDATE a SET x = 1", True),
        ("DELETE FROM a", True),
        ("MERGE INTO a USING b ON true WHEN MATCHED THEN DELETE", True),
        ("REPLACE INTO a VALUES (1)", True),
        ("TRUNCATE a", True),
        ("EXECUTE pay(1)", True),
        ("CALL pay(1)", True),
        ("COPY a FROM STDIN", True),
        ("ALTER TABLE a ADD x int", True),
        ("WITH gone AS (\n  DELETE FROM a RETURNING x) SELECT * FROM gone", True),
        ("WITH old AS (SELECT x FROM a)\nUPDATE a SET x = 1", True),
        ("SET LOCAL lock_timeout = 1; UPDATE a SET x = 1", True),
        ("SELECT x FROM a", False),
        ("SELECT (x) FROM a FOR UPDATE", False),
        ("SELECT replace(x, y, z), (updated_at) FROM a", False),
        ("SELECT x /* ; DELETE FROM a */ FROM a", False),
        ('SELECT "set" FROM a', False),
        ("WITH old AS (SELECT x FROM a) SELECT * FROM old", False),
        ("SET LOCAL lock_timeout = 1", False),
        ("SAVEPOINT s1", False),
    ],
)
def test_one_answer_everywhere(statement, is_write, monkeypatch):
    assert statements.is_write(statement) is is_write
    assert (read_sql(statement, Route("PostgreSQL", "", None)).action == WRITE) is is_write
    assert is_watched_as_write(statement, monkeypatch) is is_write
