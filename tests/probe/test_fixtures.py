"""The queries of fixtures and of a test's own lines are skipped before they get a span."""

import pytest
from tests.support.spools import CLIENT

pytestmark = pytest.mark.integration

APPLICATION = """
import sqlite3
cursor = sqlite3.connect(":memory:").cursor()

def ask(statement):
    return cursor.execute(statement).fetchall()
"""
SUITE = """
import unittest
from _spanproof_probe import statements
from shop import ask, cursor

class Shop(unittest.TestCase):
    def setUp(self):
        ask("SELECT 1 AS prepared")

    def test_it(self):
        ask("SELECT 1 AS tested")
        cursor.execute("SELECT 1 UNION SELECT 2").fetchall()
        assert statements._mask.cache_info().misses == 1
"""


def test_their_statements_are_not_read_and_their_rows_count_for_no_other_query(probe, tmp_path):
    (tmp_path / "shop.py").write_text(APPLICATION)
    (tmp_path / "test_shop.py").write_text(SUITE)
    status, _out, errors = probe.run("-m", "unittest")
    assert status == 0, errors
    [span] = probe.read_spans(CLIENT)
    assert span["db.query.text"] == "SELECT ? AS tested"
    assert int(span["db.response.returned_rows"]) == 1
