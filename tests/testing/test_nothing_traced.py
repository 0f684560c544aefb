"""A session that was to check all its tests, and could check none, does not pass."""

import pytest
from tests.support.inner_pytest import run_pytest

pytestmark = pytest.mark.integration

TESTS = """
import pytest
from opentelemetry import trace

def test_plain():
    pass

@pytest.mark.spanproof(enabled=False)
def test_exempt():
    pass

def test_own_queries():
    for table in ("books", "authors"):
        fields = {"db.system.name": "sqlite", "db.query.text": f"SELECT * FROM {table}"}
        trace.get_tracer("shop").start_span("SELECT", None, trace.SpanKind.CLIENT, fields).end()
"""


@pytest.mark.parametrize(
    ("chosen", "status"), [("plain or exempt", 3), ("exempt", 0), ("plain or own_queries", 0)]
)
def test_a_session_without_spans_is_unknown_unless_its_tests_are_exempt(tmp_path, chosen, status):
    (tmp_path / "some.py").write_text(TESTS)
    run = run_pytest(tmp_path, "--spanproof", "some.py", "-k", chosen)
    assert (run.status, "unknown: nothing was traced" in run.output) == (status, bool(status)), (
        run.output
    )
