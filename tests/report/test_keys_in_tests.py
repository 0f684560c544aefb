"""Which findings in tests a baseline of 7cdb52b9 knows, and which it cannot have seen."""

import json
from dataclasses import replace

import pytest

from spanproof import Severity
from spanproof.findings.faults import NamedFinding
from spanproof.findings.frames import CodeFrame
from spanproof.findings.harm import Impact
from spanproof.findings.rates import Entered, Members
from spanproof.findings.spans import SourceLine
from spanproof.report.keys_in_tests import may_have_missed
from spanproof.report.known import baseline_of, known
from spanproof.vocabulary.otlp import SpanKind

LOOP, RELEASED = "pattern.n_plus_one", 5


def make_loop(request, *callers, relation="", path="/app/shelves.py"):
    """`callers` are functions, innermost first. A request with a slash is no job."""
    kind = SpanKind.SERVER if "/" in request else SpanKind.INTERNAL
    return NamedFinding(
        code=LOOP,
        severity=Severity.WARNING,
        message="",
        trace_id="",
        spans=(),
        evidence={},
        key=f"shop SELECT a FROM t{relation and ' for '}{relation} {request}",
        subject="loop",
        tests=("test_shelves.py::test_it",),
        source=SourceLine(path, 1),
        frames=tuple(CodeFrame("/app/a.py", 1, name, is_caller=True) for name in callers),
        impact=Impact(entered=Entered([((("shop", kind, True), request), Members(1))])),
    )


@pytest.fixture
def read(tmp_path):
    def read(*listed, revision=RELEASED):
        content = json.loads(baseline_of(listed)[0])
        content["revisions"][LOOP] = revision
        (path := tmp_path / "known.json").write_text(json.dumps(content))
        return known([], path)

    return read


PAGE = "/app/page.html"


@pytest.mark.parametrize(
    ("released", "finding", "is_known"),
    [
        ("GET /a", make_loop("GET /a", "ask", "test_it", relation="Book.author"), True),
        ("GET /b", make_loop("GET /a", "ask", "test_it", relation="Book.author"), False),
        ("ask", make_loop("GET /a", "ask", "test_it"), False),
        ("load", make_loop("load", "test_it", relation="Book.author"), True),
        ("ask", make_loop("load", "load", "inner", "ask", "Suite.test_it"), True),
        ("inner", make_loop("load", "load", "inner", "ask", "Suite.test_it"), False),
        ("ask_{id}", make_loop("load", "ask_1234", "test_it"), True),
        ("test_it", make_loop("load", "test_it.<locals>.<lambda>", "test_it"), True),
        ("test_it", make_loop("load", "test_it"), False),
        ("test_it", make_loop("page.html", "test_it", path=PAGE), True),
        ("ask", replace(make_loop("load", "ask", "test_it"), tests=()), False),
    ],
)
def test_the_release_knows_a_loop_by_the_helper_and_without_its_relation(
    read, released, finding, is_known
):
    assert read(make_loop(released)).knows(finding) is is_known
    assert not read(make_loop(released), revision=RELEASED + 1).knows(finding)


def test_a_baseline_that_names_a_relation_knows_no_other(read):
    baseline = read(make_loop("load", relation="Book.author"), make_loop("load"))
    assert baseline.knows(make_loop("load", relation="Book.author"))
    assert not baseline.knows(make_loop("load", relation="Book.editor"))


@pytest.mark.parametrize(
    ("finding", "is_missed"),
    [
        (make_loop("load", "test_it"), False),
        (make_loop("load", "load", "test_it"), False),
        (make_loop("load", "ask", "test_it"), False),
        (make_loop("load", "test_it.<locals>.task", "test_it"), True),
        (make_loop("load", "in_thread"), True),
        (make_loop("page.html", "ask", "test_it", path=PAGE), True),
        (make_loop("GET /a", "in_thread", path=PAGE), False),
        (replace(make_loop("load", "in_thread"), tests=()), False),
    ],
)
def test_the_release_missed_the_tasks_and_templates_of_tests(read, finding, is_missed):
    assert may_have_missed(finding, read(make_loop("ask")).released_jobs) is is_missed
