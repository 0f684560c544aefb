"""Whatever a batch says of a test, a single check says too."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest
from opentelemetry.trace import Link, SpanContext, SpanKind, Status, StatusCode
from tests.support.batches import compare, join_traces, make_policy, read_traces
from tests.support.fault_worlds import make_world
from tests.support.field_worlds import MS, T0
from tests.support.request_worlds import LOW
from tests.support.shared import SHARED, shared_cases

from spanproof.rules.searches import Across
from spanproof.scale.surveys import SURVEYS
from spanproof.testing.batches.admission import SEPARATE_CODES, is_admitted
from spanproof.testing.batches.screen import screen
from spanproof.testing.spans import CapturedSpan, Resource, Scope
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.judge import load_rule

WHY_SAFE = {
    "it compares within a service or a process, and each test is one": """
        blocked_server.held call_in_transaction.calls gap.between gap.first id_in_name.names
        instrumented_twice.spans lost.process new_connection.calls pool_timeout.transactions
        queue.inside queue.slot redirect.calls slow_query.queries
        backlog.messages poison_message.messages processed_twice.messages
        leaked.timer silent_service.calls""",
    "other services change only its advice": "n_plus_one.loops",
    "what other services change makes suspects": "origin.origins database_deadlock.victims",
    "no test with several processes is admitted": "lost.call processed_twice.schedules",
    "no test with a consumer is admitted": "lost.message backlog.stopped",
    "no test with a catalog is admitted": """
        missing_index.queries missing_index.unchecked multiplied_rows.queries
        unbounded_result.queries""",
}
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


def test_every_search_across_traces_has_a_reason_why_a_batch_hides_nothing():
    """If yours compares services, `is_admitted` must refuse the tests that it concerns."""
    searches = {
        f"{code.partition('.')[2]}.{name}"
        for code in CODES
        for name, search in load_rule(code).searches.items()
        if isinstance(search, Across)
    }
    assert searches == set(" ".join(WHY_SAFE.values()).split())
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


@pytest.mark.every_case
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


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.thorough(every=4)
def test_random_requests_have_the_outcomes_of_single_checks(tmp_path, seed):
    traces = [*filter(is_admitted, join_traces(read_traces(make_world(seed).table, 200), 1))]
    tests = join_traces(traces, random.Random(seed).choice((1, 3, 6)))[:12]
    assert compare(tests, tmp_path, LOW)["screened"]


@pytest.mark.parametrize(
    "path",
    shared_cases(lambda: sorted(SHARED.glob("field/real-python/*.gz"))),
    ids=lambda path: path.name,
)
@pytest.mark.thorough(every=4)
def test_recorded_traces_have_the_outcomes_of_single_checks(tmp_path, path):
    compare(read_traces(path, 8), tmp_path)
