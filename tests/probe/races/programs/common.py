"""What the suites in this folder share. `DRIVER` chooses their database."""

import os

import pytest

from spanproof.testing import ReplayError, assert_no_race

DRIVER = os.environ["DRIVER"]
IS_SQLITE = "sqlite" in DRIVER
on_postgres = pytest.mark.skipif(IS_SQLITE, reason="it needs PostgreSQL")
on_sqlite = pytest.mark.skipif(not IS_SQLITE, reason="it needs SQLite")


def race(*functions, kind):
    """Return the message of their race, with single spaces."""
    with pytest.raises(AssertionError) as raised:
        assert_no_race(*functions)
    assert str(raised.value).startswith(f"race ({kind})"), str(raised.value)
    return " ".join(str(raised.value).split())


def refusal(*functions):
    with pytest.raises(ReplayError) as raised:
        assert_no_race(*functions)
    return str(raised.value)
