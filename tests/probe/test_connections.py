"""Each call names its database and its connection, and a transaction its mode."""

import pytest
from tests.support.spools import CLIENT

pytestmark = pytest.mark.integration

DJANGO = """
import django.conf
sqlite = {"ENGINE": "django.db.backends.sqlite3"}
django.conf.settings.configure(DATABASES={
    "default": sqlite | {"NAME": "shop.db", "OPTIONS": {"transaction_mode": "IMMEDIATE"}},
    "audit": sqlite | {"NAME": ":memory:"},
})
django.setup()
from django.db import connections, transaction
with transaction.atomic(), transaction.atomic("audit"):
    connections["default"].cursor().execute("SELECT 1")
"""
SQLALCHEMY = """
import sqlalchemy
engine = sqlalchemy.create_engine("sqlite:///shop.db", connect_args={"isolation_level": None})
sqlalchemy.event.listen(engine, "begin", lambda one: one.exec_driver_sql("BEGIN IMMEDIATE"))
with engine.begin() as connection:
    connection.connection.cursor().execute("SELECT 1")
"""


def list_calls(probe, source):
    (probe.folder.parent / "main.py").write_text(source)
    assert probe.run("main.py") == (0, "", "")
    keys = "name", "db.namespace", "spanproof.db.connection", "spanproof.db.transaction_mode"
    return [tuple(call[key] for key in keys if key in call) for call in probe.read_spans(CLIENT)]


def test_the_aliases_of_django_differ(probe):
    assert list_calls(probe, DJANGO) == [
        ("BEGIN", "shop.db", "1", "IMMEDIATE"),
        ("BEGIN", ":memory:2", "2"),
        ("SELECT", "shop.db", "1"),
        ("COMMIT", ":memory:2", "2"),
        ("COMMIT", "shop.db", "1"),
    ]


@pytest.mark.extended
def test_an_orm_and_its_driver_share_a_connection(probe, tmp_path):
    where = str(tmp_path / "shop.db"), "1"
    calls = [("BEGIN", *where, "IMMEDIATE"), ("SELECT", *where), ("COMMIT", *where)]
    assert list_calls(probe, SQLALCHEMY) == calls
