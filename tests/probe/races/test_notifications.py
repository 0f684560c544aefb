"""A notification is an effect if PostgreSQL would deliver it."""

from contextlib import suppress
from types import SimpleNamespace

import pytest

from spanproof.probe.races.hooks.notifications import count_notifications

NOTIFY = "SELECT pg_notify(%s, %s)"


class Connection:
    pass


def count(statements, *, is_in_transaction=True, n_rows=1):
    gate, cursor = SimpleNamespace(effects=[]), SimpleNamespace(rowcount=n_rows)
    connection, state = Connection(), {"is_in_transaction": is_in_transaction}
    for sql in statements:
        with suppress(KeyError), count_notifications(gate, connection, sql, cursor, **state):
            if sql == "fail":
                raise KeyError
    return len(gate.effects)


@pytest.mark.parametrize(
    ("statements", "n_sent"),
    [
        ([NOTIFY, "notify a, 'b'", "COMMIT", "COMMIT"], 2),
        (["SELECT 'pg_notify(', notify FROM a -- ; NOTIFY a", "COMMIT"], 0),
        ([NOTIFY], 0),
        ([NOTIFY, "ROLLBACK", "COMMIT"], 0),
        ([NOTIFY, "fail", "COMMIT"], 0),
        (["SAVEPOINT a", NOTIFY, "ROLLBACK TO SAVEPOINT a", "COMMIT"], 0),
        (["SAVEPOINT a", NOTIFY, "RELEASE SAVEPOINT a", "COMMIT"], 1),
        ([NOTIFY, "SAVEPOINT a", NOTIFY, "fail", "ROLLBACK TO SAVEPOINT a", "COMMIT"], 1),
    ],
)
def test_only_a_commit_delivers_it(statements, n_sent):
    assert count(statements) == n_sent


def test_without_a_transaction_it_leaves_at_once_unless_its_query_has_no_row():
    assert count([NOTIFY], is_in_transaction=False) == 1
    assert count([NOTIFY], is_in_transaction=False, n_rows=0) == 0


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_in_a_suite(run_suite, driver):
    run_suite("with_notifications.py", driver)
