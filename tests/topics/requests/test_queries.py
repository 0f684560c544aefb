"""Slow, duplicate and large queries, and calls in transactions, on each side of their limits."""

import pytest
from tests.support.field_worlds import INTERNAL, MS
from tests.support.rule_scenes import NODE, WEB, Scene, at_line

from spanproof import Harm

READ, WRITE = "SELECT a FROM t WHERE id = 1", "UPDATE t SET a = 1"


def run_slowly(*lengths, request_ms=1000, statement=READ, about=None, **more):
    scene = Scene("pattern.slow_query")
    for length in lengths:
        scene.query(scene.serve(0, request_ms), 1, length, statement, about, **more)
    return scene


@pytest.mark.parametrize(
    ("lengths", "options", "is_found"),
    [
        ([500], {}, True),
        ([499], {}, False),
        ([500], {"request_ms": 2000}, True),
        ([500], {"request_ms": 2001}, False),
        ([500], {"error": "timeout"}, False),
        ([500], {"statement": "LISTEN news"}, False),
        ([500] * 4 + [1] * 9, {}, False),
        ([500] * 5 + [1] * 9, {}, True),
        ([500] * 5 + [1] * 46, {}, False),
    ],
)
def test_a_query_is_slow_if_it_often_takes_long_and_much_of_its_request(lengths, options, is_found):
    assert run_slowly(*lengths, **options).is_found() == is_found


@pytest.mark.parametrize(
    ("system", "advice"), [("sqlite", "run it with EXPLAIN QUERY"), ("trino", "")]
)
def test_a_slow_query_is_told_how_its_database_shows_a_plan(system, advice):
    finding = run_slowly(600, 700, about={"db.system.name": system}).find()
    assert finding.advice.partition(" PLAN")[0] == advice
    assert finding.message.startswith("a query takes up to 700 ms in web · GET /a")
    assert finding.impact.cost_ns == 1300 * MS


def test_a_slow_call_is_no_slow_query():
    scene = Scene("pattern.slow_query")
    request = scene.serve(0, 1500)
    scene.get(request, 0, 700)
    scene.query(request, 700, 700, READ)
    assert scene.find().evidence["queries"] == 1


def repeat(*steps, step_ms=2, scene=None, path="/a", about=None):
    scene = scene or Scene("pattern.duplicate_query")
    request = scene.serve(0, step_ms * len(steps), path)
    for nth, step in enumerate(steps):
        if isinstance(step, dict):
            scene.query(request, step_ms * nth, 1, "x").attributes = {"db.system": "db"} | step
        else:
            scene.query(request, step_ms * nth, 1, step, about)
    return scene


@pytest.mark.parametrize(
    ("steps", "is_found"),
    [
        ([READ] * 3, True),
        ([READ] * 2, False),
        ([READ, READ, "SELECT a FROM t WHERE id = 2"], False),
        (["SELECT a FROM t WHERE id = ?"] * 3, False),
        (["SELECT random() FROM t WHERE id = 1"] * 3, False),
        ([READ, READ, WRITE, READ], False),
        ([READ, READ, "COMMIT", READ], False),
        ([READ, READ, {"db.operation.name": "find"}, READ], True),
        ([READ, READ, {"db.operation.name": "insertOne"}, READ], False),
    ],
)
def test_three_equal_reads_without_a_write_between_them_are_duplicates(steps, is_found):
    assert repeat(*steps).is_found() == is_found


@pytest.mark.parametrize(("step_ms", "is_found"), [(100, True), (101, False)])
def test_equal_reads_after_pauses_are_a_poll(step_ms, is_found):
    assert repeat(*[READ] * 4, step_ms=step_ms).is_found() == is_found


def test_a_failed_read_may_be_repeated():
    scene = repeat(*[READ] * 3)
    scene.spans[1].error = "timeout"
    assert not scene.is_found()


@pytest.mark.parametrize(("n", "harm"), [(4, Harm.MINOR), (5, None)])
def test_duplicates_cost_all_runs_but_the_first_and_few_are_minor(n, harm):
    impact = repeat(*[READ] * n).find().impact
    assert (impact.harm, impact.cost_ns) == (harm, (n - 1) * MS)


@pytest.mark.parametrize(
    ("lines", "details"), [("777", ()), ("779", ("They are made at views.py:7, views.py:9.",))]
)
def test_duplicates_name_their_lines_if_there_are_several(lines, details):
    scene = repeat(*[READ] * 3)
    for span, line in zip(scene.spans[1:], lines, strict=True):
        span.attributes |= at_line(int(line))
    assert scene.find().details == details


def test_statements_that_are_repeated_together_are_one_finding_with_both_costs():
    finding = repeat(*[READ, "SELECT b FROM u WHERE id = 1"] * 3).find()
    assert (len(finding.series), finding.impact.cost_ns) == (2, 4 * MS)


def load(*results, on=WEB):
    """Each result is a statement and its number of rows."""
    scene = Scene("pattern.large_result")
    request = scene.serve(0, 99, on=on)
    for nth, (statement, n_rows) in enumerate(results):
        scene.query(request, 9 * nth, 8, statement, {"db.response.returned_rows": n_rows})
    return scene


PAGE, JOINS = "SELECT a FROM t LIMIT ?", "SELECT a FROM t JOIN u ON 1 JOIN v ON 1"


@pytest.mark.parametrize(
    ("results", "is_found"),
    [
        ([("SELECT a FROM t", 5001)], True),
        ([("SELECT a FROM t", 5000)], False),
        ([(WRITE, 5001)], False),
        ([(PAGE, 6000)], True),
        ([(PAGE, 6000), (PAGE, 70)], False),
        ([(PAGE, 6000), ("SELECT a FROM t WHERE id > ? LIMIT ?", 6000)], False),
    ],
)
def test_a_large_result_is_a_read_of_over_5000_rows_that_is_no_batch(results, is_found):
    assert load(*results).is_found() == is_found


@pytest.mark.parametrize(
    ("statement", "on", "start"),
    [
        ("SELECT a FROM t JOIN u ON 1", WEB, "count or sum in the database"),
        (PAGE, WEB, "ask for smaller pages"),
        (JOINS, WEB, "if it joins several collections"),
        (JOINS, NODE, "if it joins several collections"),
    ],
)
def test_the_advice_for_a_large_result_fits_its_statement(statement, on, start):
    advice = load((statement, 6000), on=on).find().advice
    assert advice.startswith(start)
    assert ("selectinload" in advice) == (statement == JOINS and on is WEB)


def test_the_rows_that_a_driver_counts_belong_to_the_query_above_it():
    scene = Scene("pattern.large_result")
    of_orm = scene.query(scene.serve(0, 99), 1, 50, "SELECT a FROM t")
    scene.query(of_orm, 2, 40, "SELECT a FROM t", {"db.response.returned_rows": 6000})
    assert scene.find().evidence["rows"] == 6000


def transact(steps, system="postgresql", call_ms=100, scene=None):
    """`call` asks another service, and `2@` marks a connection."""
    scene = scene or Scene("pattern.call_in_transaction")
    request = scene.serve(0, 2000)
    for nth, step in enumerate(steps.split(", ")):
        connection, _at, text = step.rpartition("@")
        about = {"db.system.name": system}
        about |= {"spanproof.db.connection": int(connection)} if connection else {}
        if text == "call":
            scene.get(request, 200 * nth, call_ms)
        else:
            scene.query(request, 200 * nth, 1, text, about)
    return scene


@pytest.mark.parametrize(
    ("steps", "options", "is_found"),
    [
        ("BEGIN, call, COMMIT", {}, True),
        ("BEGIN, call, ROLLBACK", {}, True),
        ("BEGIN, call, COMMIT", {"call_ms": 99}, False),
        ("BEGIN, call, COMMIT", {"call_ms": 300}, False),
        ("call, BEGIN, COMMIT", {}, False),
        ("BEGIN, COMMIT, call, BEGIN, COMMIT", {}, False),
        ("BEGIN, COMMIT, call, COMMIT", {}, False),
        ("BEGIN, call, BEGIN, COMMIT", {}, False),
        ("BEGIN, call", {}, False),
        ("1@BEGIN, call, 2@COMMIT", {}, False),
        ("1@BEGIN, 2@BEGIN, 2@COMMIT, call, 1@COMMIT", {}, True),
        ("BEGIN, call, COMMIT", {"system": "sqlite"}, False),
        (f"BEGIN, call, {WRITE}, COMMIT", {"system": "sqlite"}, False),
        (f"BEGIN, {WRITE}, call, COMMIT", {"system": "sqlite"}, True),
        ("BEGIN IMMEDIATE, call, COMMIT", {"system": "sqlite"}, True),
    ],
)
def test_a_call_counts_if_a_transaction_holds_something_for_all_its_time(steps, options, is_found):
    assert transact(steps, **options).is_found() == is_found


@pytest.mark.parametrize(
    ("attributes", "is_found"),
    [
        ({"rpc.method": "Charge"}, True),
        ({"gen_ai.request.model": "m"}, True),
        ({"http.request.method": "POST", "db.system.name": "clickhouse"}, False),
        ({}, False),
    ],
)
def test_only_a_call_to_another_service_counts_in_a_transaction(attributes, is_found):
    scene = transact("BEGIN, call, COMMIT")
    scene.spans[2].attributes = attributes
    assert scene.is_found() == is_found


def test_work_of_the_process_itself_is_no_call_in_a_transaction():
    scene = transact("BEGIN, call, COMMIT")
    scene.spans[2].kind = INTERNAL
    assert not scene.is_found()


def test_a_call_that_is_usually_fast_does_not_count_in_a_transaction():
    scene = transact("BEGIN, call, COMMIT")
    for _ in range(2):
        transact("BEGIN, call, COMMIT", call_ms=5, scene=scene)
    assert not scene.is_found()


def test_a_call_in_a_transaction_names_where_that_begins():
    scene = transact("BEGIN, call, COMMIT")
    scene.spans[1].attributes |= at_line(3)
    assert scene.find().details == (
        "The transaction begins at views.py:3 and holds its connection and its locks for 401 ms.",
    )
