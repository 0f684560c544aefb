"""Whatever a batch says of a test, a single check says too."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path

import pytest
from opentelemetry.trace import Link, SpanContext, SpanKind, Status, StatusCode
from tests.support.batches import compare, join_traces, make_policy, read_traces
from tests.support.fault_worlds import make_world
from tests.support.field_worlds import MS, T0
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.request_worlds import LOW
from tests.support.shared import SHARED, shared_cases
from tests.support.transcript import TRANSCRIPT, Folder

from spanproof.rules.searches import Across
from spanproof.scale.surveys import SURVEYS
from spanproof.testing.batches.admission import SEPARATE_CODES, is_admitted
from spanproof.testing.batches.screen import screen
from spanproof.testing.spans import CapturedSpan, Resource, Scope
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.judge import load_rule

pytestmark = pytest.mark.integration

SHOP = Resource({"service.name": "shop"})


def make_test(n, durations_ms=(1,), **fields):
    """One request, with a query for each duration."""
    time = T0 + n * 10_000 * MS
    root = CapturedSpan(
        name="GET /books",
        context=SpanContext(n + 1, 1000 * n + 1, False),
        kind=SpanKind.SERVER,
        start_time=time,
        end_time=time + sum(durations_ms) * MS,
        resource=SHOP,
    )
    spans = [root]
    for duration in durations_ms:
        query = replace(
            root,
            name="SELECT",
            context=SpanContext(n + 1, 1000 * n + 1 + len(spans), False),
            parent=root.context,
            kind=SpanKind.CLIENT,
            start_time=time,
            end_time=(time := time + duration * MS),
            attributes={"db.system.name": "mysql", "db.query.text": "SELECT a FROM t WHERE b = ?"},
        )
        spans.append(replace(query, **fields))
    return spans


def is_across_traces(code):
    return any(isinstance(search, Across) for search in load_rule(code).searches.values())


def make_example(code, folder):
    """Return the file that the rule's transcript checks first."""
    for step in TRANSCRIPT.finditer(
        (ROOT / f"tests/transcripts/code-{code}.txt").read_text("utf-8")
    ):
        if step["command"].startswith("spanproof check"):
            paths = (folder.path / word for word in step["command"].split())
            return next(filter(Path.is_file, paths))
        folder.run(step["command"])
    raise AssertionError(code)


@pytest.mark.parametrize("code", [*filter(is_across_traces, CODES)])
def test_a_batch_hides_nothing_in_the_example_of_a_rule_across_traces(tmp_path, code):
    """If your rule compares services, `is_admitted` must refuse the tests that it concerns."""
    traces = read_traces(make_example(code, Folder(tmp_path)), 24)
    for tests in (traces[:8], join_traces(traces, 12)):
        assert compare(tests, tmp_path)["tests"]


def test_what_admission_knows_of_the_rules_is_up_to_date():
    assert CODES.keys() >= SEPARATE_CODES
    assert len(SURVEYS) == 6, "a new fact about all spans needs the same decision"


def test_a_query_that_is_slow_in_one_test_of_many_is_neither_unusual_nor_rare(tmp_path):
    tests = [make_test(n, [2000 if n == 3 else 1]) for n in range(30)]
    assert screen(make_policy(tmp_path, "bug"), tests).keys() == set(range(30)) - {3}


def test_known_findings_make_no_suspects(tmp_path):
    tests = [make_test(n, [1] * 5) for n in range(3)]
    assert compare(tests, tmp_path)["pattern.n_plus_one"] == 3
    reports = screen(make_policy(tmp_path, baseline="known.json"), tests)
    assert [report.known for report in reports.values()] == [{"pattern.n_plus_one": 1}] * 3


def test_a_note_whose_subject_has_the_service_makes_no_suspect(tmp_path):
    counts = compare([make_test(n, [2000]) for n in range(3)], tmp_path)
    assert counts["screened"] == counts["pattern.slow_query"] == 3


def test_a_finding_that_joins_tests_makes_them_suspects(tmp_path):
    refused = {
        "status": Status(StatusCode.ERROR, "connection refused"),
        "attributes": {"http.request.method": "GET", "server.address": "stock"},
    }
    tests = [make_test(n, **refused if n < 2 else {}) for n in range(4)]
    assert screen(make_policy(tmp_path), tests).keys() == {2, 3}


def test_a_finding_that_is_ignored_by_service_is_left_to_a_single_check(tmp_path):
    (tmp_path / "spanproof.toml").write_text('[check]\nignore = ["pattern.n_plus_one:shop"]')
    tests = [make_test(0, [1] * 5), make_test(1), make_test(2)]
    assert screen(make_policy(tmp_path), tests, can_fail=False).keys() == {1, 2}


@pytest.mark.parametrize(
    "fields",
    [
        {"kind": SpanKind.CONSUMER},
        {"resource": Resource({"service.name": "stock"})},
        {"links": [Link(SpanContext(99, 1, False))]},
        {"attributes": {"spanproof.db.catalog": "{}"}},
        {"instrumentation_scope": Scope("spanproof")},
        {"start_time": T0 - 1},
        {"end_time": None},
    ],
    ids=lambda fields: next(iter(fields)),
)
def test_spans_that_are_compared_with_other_services_are_checked_alone(tmp_path, fields):
    tests = [make_test(0, **fields), make_test(1), make_test(2)]
    assert [*map(is_admitted, tests)] == [False, True, True]
    assert screen(make_policy(tmp_path), tests).keys() == {1, 2}


def test_tests_that_share_a_trace_are_checked_alone(tmp_path):
    in_next_trace = make_test(0, context=SpanContext(2, 7, False), parent=None)
    tests = [in_next_trace, *map(make_test, (1, 2, 3))]
    assert screen(make_policy(tmp_path), tests).keys() == {2, 3}


@pytest.mark.extended
@pytest.mark.parametrize("seed", draw_seeds(12))
def test_random_requests_have_the_outcomes_of_single_checks(tmp_path, seed):
    traces = [*filter(is_admitted, join_traces(read_traces(make_world(seed).table, 200), 1))]
    tests = join_traces(traces, random.Random(seed).choice((1, 3, 6)))[:12]
    assert compare(tests, tmp_path, LOW)["screened"]


@pytest.mark.extended
@pytest.mark.parametrize(
    "path",
    shared_cases(lambda: sorted(SHARED.glob("field/real-python/*.gz"))),
    ids=lambda path: path.name,
)
def test_recorded_traces_have_the_outcomes_of_single_checks(tmp_path, path):
    compare(read_traces(path, 8), tmp_path)
