"""A request to graphql-core is named after its operation, and its resolvers get a data loader."""

import re

import pytest
from tests.support.fixes import check_spool
from tests.support.spools import PROGRAMS, SERVER, WATCHED, PythonSpool, list_requests

pytestmark = pytest.mark.integration

pytest.importorskip("graphql")
PROGRAM = PROGRAMS / "with_graphql.py"


@pytest.fixture(scope="module")
def spool(tmp_path_factory):
    probe = PythonSpool(tmp_path_factory.mktemp("graphql") / "spool")
    probe.folder.mkdir()
    status, _out, errors = probe.run(PROGRAM, **WATCHED)
    assert status == 0, errors
    assert "the probe called" not in errors, errors
    assert not probe.read_unseen()
    return probe


def test_a_request_has_its_operation_and_any_exception_that_is_no_answer(spool):
    assert [(name, error) for name, _status, error in list_requests(spool.read_spans())] == [
        *((f"POST /graphql ({n})", None) for n in ("Titles", "Later", "Both", "titles", "add")),
        ("POST /graphql", None),
        ("POST /graphql (bug)", "KeyError"),
        ("POST /graphql (driver)", "sqlite3.OperationalError"),
        ("POST /graphql (raised)", "RuntimeError"),
        *((f"POST /graphql ({name})", None) for name in ("refused", "own", "bare")),
    ]
    assert spool.read_spans(SERVER)[4]["graphql.operation.type"] == "mutation"


def test_the_exception_of_a_resolver_is_a_finding_at_its_line(spool):
    findings = check_spool(spool, only="status.origin").findings
    (finding,) = (one for one in findings if "KeyError" in one.message)
    assert "POST /graphql (bug)" in finding.message
    assert '{}["missing"]' in PROGRAM.read_text().splitlines()[finding.source.line - 1]


def test_a_data_loader_is_advised_unless_the_count_grows_with_a_loop_of_the_resolver(spool):
    marks = {
        f"POST /graphql ({mark[1]})": number
        for number, line in enumerate(PROGRAM.read_text().splitlines(), 1)
        if (mark := re.search(r"# fix: (\w+)$", line))
    }
    findings = check_spool(spool, only="pattern.n_plus_one").findings
    assert {one.evidence["operation"]: one.source.line for one in findings} == marks
    for finding in findings:
        has_loop = finding.evidence["operation"].endswith("(titles)")
        assert ("DataLoader" not in finding.advice) == has_loop
        assert any("The loop is at" in detail for detail in finding.details) == has_loop
        assert has_loop or "the loop" not in finding.advice


def test_a_resolver_is_named_if_a_helper_makes_its_query(spool):
    lines = PROGRAM.read_text().splitlines()
    marked = {
        finding.evidence["operation"]: lines[frame.line - 1].partition("# ")[2]
        for finding in check_spool(spool, only="pattern.n_plus_one").findings
        for frame in finding.frames
        if frame.label.endswith("for each item")
    }
    assert marked == {"POST /graphql (Titles)": "resolver"}
