"""A check, a notification and an update. Django uses psycopg, and SQLAlchemy psycopg2."""

import os
from contextlib import contextmanager, suppress

import pytest
from common import DRIVER

from spanproof.probe.races import searching
from spanproof.testing import assert_no_race

searching._TICK_SECONDS = 0  # no row has a time

if DRIVER == "psycopg":
    from django.conf import settings
    from django.db import connection, transaction

    database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    settings.configure(DATABASES={"default": database})

    @contextmanager
    def begin():
        with transaction.atomic(), connection.cursor() as cursor:
            yield lambda sql: [cursor.execute(sql), cursor.rowcount][1]

else:
    from sqlalchemy import create_engine

    engine = create_engine("postgresql+psycopg2://")

    @contextmanager
    def begin():
        with engine.begin() as own:
            yield lambda sql: own.exec_driver_sql(sql).rowcount


with begin() as prepare:
    prepare("CREATE TABLE news AS SELECT false is_sent")
CHECK, MARK = "SELECT FROM news WHERE NOT is_sent", "UPDATE news SET is_sent = true"


def test_both_notify():
    def announce():
        with begin() as run:
            if run(CHECK):
                run("SELECT pg_notify('news', 'x')")
                run(MARK)

    with pytest.raises(AssertionError, match="PostgreSQL NOTIFY"):
        assert_no_race(announce)


def test_the_loser_rolls_back():
    def announce():
        with suppress(KeyError), begin() as run:
            if run(CHECK):
                run("NOTIFY news")
                if not run(f"{MARK} WHERE NOT is_sent"):
                    raise KeyError

    assert_no_race(announce)


def test_only_the_updated_row_notifies():
    def announce():
        with begin() as run:
            if run(CHECK):
                marking = f"WITH sent AS ({MARK} WHERE NOT is_sent RETURNING 1)"
                run(f"{marking} SELECT pg_notify('news', 'x') FROM sent")

    assert_no_race(announce)
