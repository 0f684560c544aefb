"""Which calls are a series, with a case on each side of what the page of the N+1 rule promises."""

from dataclasses import replace

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.request_worlds import Script, asks, recording_of, thresholds

from spanproof.topics.requests.n_plus_one.series import find_series

WEB, API = host("web"), host("api")
LOOKUP = {"db.query.text": "SELECT a FROM t WHERE id = ?"}
TOTAL = {"db.query.text": "SELECT count(*) FROM t"}
RPC, ITEM, REDIS = {"rpc.method": "Stock/Get"}, asks("api/items/{}"), {"db.system": "redis"}


def repeat(attributes, n=12, *, length=1, step=None, name="call", kind=CLIENT, rest=0):
    """Return a request with `n` spans, which start `step` ms apart, and `rest` ms after them.

    In a value, `{}` stands for the span's number. Of a list of attributes, each takes its turn.
    """
    world, step = Script(), length if step is None else step
    turns = attributes if isinstance(attributes, list) else [attributes]
    entry = world.add(WEB, "GET /", SERVER, 0, (n - 1) * step + length + rest)
    for nth in range(n):
        values = {
            key: value.format(nth) if isinstance(value, str) else value
            for key, value in turns[nth % len(turns)].items()
        }
        world.add(WEB, name, kind, nth * step, length, entry, values)
    return world


def at_once(attributes, n):
    return repeat(attributes, n, length=5, step=0)


def has_loop(world, **limits):
    return len(find_series(recording_of(world, thresholds(**limits)))[0]) > 0


@pytest.mark.parametrize(
    ("n", "length", "rest", "is_found"),
    [
        (10, 1, 9000, True),
        (9, 1, 0, False),
        (5, 10, 200, True),
        (5, 10, 201, False),
        (5, 9, 0, False),
    ],
)
def test_it_takes_ten_calls_or_five_that_fill_50_ms_and_a_fifth(n, length, rest, is_found):
    assert has_loop(repeat(RPC, n, length=length, rest=rest)) == is_found


@pytest.mark.parametrize(
    ("attributes", "n", "limits", "is_found"),
    [
        (LOOKUP, 10, {}, True),
        (LOOKUP, 9, {}, False),
        (LOOKUP, 9, {"n_plus_one_many": 3}, False),
        (LOOKUP, 40, {"n_plus_one_many": 50}, False),
        (TOTAL, 30, {}, True),
        (TOTAL, 29, {}, False),
        (RPC, 40, {}, False),
        (ITEM, 24, {}, True),
        (ITEM, 23, {}, False),
        (ITEM, 29, {"n_plus_one_at_once": 30}, False),
    ],
)
def test_calls_at_once_need_a_number_that_depends_on_their_kind(attributes, n, limits, is_found):
    assert has_loop(at_once(attributes, n), **limits) == is_found


@pytest.mark.parametrize("rounds", [True, False])
def test_fast_calls_only_seem_to_overlap_if_their_starts_are_rounded_down_as_in_node(rounds):
    world, on = repeat(RPC, length=2, step=1), replace(WEB, rounds=rounds)
    for span in world.spans:
        span.on = on
    assert has_loop(world) == rounds


def test_slow_calls_count_only_as_far_as_they_run_one_after_another():
    assert not has_loop(repeat(RPC, 8, length=100, step=0))


@pytest.mark.parametrize(
    "attributes",
    [
        asks("api/shards/{}"),
        asks("api/items?ids={},99"),
        asks("cdn/covers/{}.jpg"),
        asks("api:90{:02}/search"),
        ITEM | {"app.partition": 1},
    ],
    ids=["shards", "lists", "files", "one for each server", "attribute"],
)
def test_http_calls_may_run_at_once_by_design_but_not_in_turn(attributes):
    assert not has_loop(at_once(attributes, 24))
    assert has_loop(repeat(attributes, 24))


@pytest.mark.parametrize(("n_databases", "is_found"), [(2, True), (3, False)])
def test_one_of_several_databases_must_get_five_queries(n_databases, is_found):
    queries = [LOOKUP | {"db.namespace": f"shop{nth}"} for nth in range(n_databases)]
    assert has_loop(repeat(queries)) == is_found


def test_other_calls_count_at_any_number_of_hosts():
    assert has_loop(repeat(RPC | {"server.address": "10.0.0.{}"}))


@pytest.mark.parametrize(
    ("attributes", "is_found"),
    [
        ({"messaging.system": "kafka"}, False),
        ({"db.query.text": "SELECT 1"}, False),
        ({"rpc.method": "Stock/BatchGet"}, False),
        ({"db.query.text": "SELECT a FROM t WHERE id IN ({}, 99)"}, False),
        ({"db.query.text": "SELECT a FROM t WHERE id IN ({})"}, True),
        ({"db.query.text": "SELECT a FROM t LIMIT 9 OFFSET {}"}, False),
        (asks("api/items?page={}"), False),
        (asks("api/users/{}/items?page=1"), True),
        (asks("api/items?id={}"), True),
    ],
    ids=str,
)
def test_brokers_bookkeeping_batches_and_pages_repeat_by_design(attributes, is_found):
    assert has_loop(repeat(attributes)) == is_found


@pytest.mark.parametrize(
    ("statement", "n_rows", "n", "is_found"),
    [
        ("INSERT INTO t VALUES (?)", 3, 15, True),
        ("INSERT INTO t VALUES (?)", 3, 14, False),  # an ORM may have a span for each row
        ("INSERT INTO t VALUES (?)", 4, 20, False),
        ("INSERT INTO t VALUES (?)", 0, 20, False),
        ("UPDATE t SET a = ? WHERE id = ?", 2, 20, False),
        ("UPDATE t SET a = ? WHERE id = ?", 1, 20, True),
    ],
)
def test_calls_that_are_marked_as_batches_count_only_as_small_inserts(
    statement, n_rows, n, is_found
):
    batch = {"db.query.text": statement, "db.operation.batch.size": n_rows}
    assert has_loop(repeat(batch, n)) == is_found


@pytest.mark.parametrize(
    ("items", "options", "is_found"),
    [
        pytest.param("12345", {"length": 10_000}, True, id="five URLs"),
        pytest.param("123", {"step": 10}, True, id="shared items"),
        pytest.param("123", {"step": 11}, False, id="pauses of 10 ms"),
        pytest.param("123", {"length": 10_000}, False, id="long polls"),
        pytest.param("111122223333", {}, False, id="never returns to a URL"),
        pytest.param("1", {}, False, id="one URL"),
    ],
)
def test_gets_of_a_few_urls_count_unless_they_poll(items, options, is_found):
    assert has_loop(repeat([asks(f"api/items/{item}") for item in items], **options)) == is_found


def test_posts_to_a_few_urls_may_differ_in_their_bodies():
    posts = [asks(f"api/items/{item}") | {"http.request.method": "POST"} for item in "123"]
    assert not has_loop(repeat(posts))


@pytest.mark.parametrize(
    ("attributes", "pause", "is_found"),
    [
        (LOOKUP, 99, True),
        (LOOKUP, 100, False),
        ({"db.query.text": "SELECT a FROM t WHERE id = {}"}, 100, True),
        (ITEM, 100, True),
    ],
)
def test_calls_after_pauses_are_polls_unless_they_ask_for_different_rows(
    attributes, pause, is_found
):
    assert has_loop(repeat(attributes, step=pause + 1)) == is_found


@pytest.mark.parametrize(
    ("name", "kind", "attributes", "length", "is_found"),
    [
        ("call", CLIENT, {"messaging.system": "kafka"}, 1, True),
        ("sleep", INTERNAL, {}, 1, False),
        ("call", CLIENT, {"db.query.text": "COMMIT"}, 49, False),
        ("call", CLIENT, {"db.query.text": "COMMIT"}, 50, True),
        ("call", CLIENT, {"db.operation.name": "RESET"}, 1, False),
        ("PDOStatement::fetchAll", CLIENT, {"db.system": "mysql"}, 1, False),
    ],
)
def test_a_pause_is_none_if_the_request_makes_another_call_in_it(
    name, kind, attributes, length, is_found
):
    world = repeat(LOOKUP, step=200)
    for start in range(10, 2200, 200):
        world.add(WEB, name, kind, start, length, world.spans[0], attributes)
    assert has_loop(world) == is_found


@pytest.mark.parametrize(
    "world",
    [
        pytest.param(repeat(LOOKUP, 30), id="30 fast calls"),
        pytest.param(repeat(ITEM, 5, length=10), id="five slow calls"),
        pytest.param(repeat(LOOKUP, 29), id="fewer fast calls"),
        pytest.param(at_once(LOOKUP, 30), id="queries at once"),
        pytest.param(repeat({"db.statement": "SELECT a FROM t WHERE b IN (?)"}, 30), id="list"),
        pytest.param(repeat({"db.statement": "INSERT INTO t VALUES (?), (?)"}), id="two rows"),
        pytest.param(
            repeat({"db.statement": "INSERT INTO t VALUES (?)", "db.operation.batch.size": 2}),
            id="batches of two",
        ),
        pytest.param(at_once(ITEM, 24), id="HTTP calls at once"),
        pytest.param(repeat(REDIS, length=10, name="GetDriver"), id="no statement"),
        pytest.param(repeat({}, length=10, kind=INTERNAL), id="no calls"),
    ],
)
def test_each_kind_of_loop_is_one_series(world):
    assert len(find_series(recording_of(world, thresholds()))[0]) == 1


@pytest.mark.parametrize("n_prepared", [1, 12])
def test_a_statement_counts_as_often_as_it_is_executed(n_prepared):
    world, mysql = Script(), {"db.system": "mysql"}
    entry = world.add(WEB, "GET /", SERVER, 0, 24)
    for nth in range(12):
        if nth < n_prepared:
            prepared = world.add(WEB, "PDO::prepare", CLIENT, 2 * nth, 1, entry, mysql | LOOKUP)
        world.add(WEB, "PDOStatement::execute", CLIENT, 2 * nth + 1, 1, entry, mysql, link=prepared)
    assert find_series(recording_of(world, thresholds()))[0].sizes.tolist() == [12]


def work(attributes=None, n=12, **options):
    """Return a request that spends its time in `n` INTERNAL spans."""
    usual = {"length": 10, "name": "loadUser", "kind": INTERNAL}
    return repeat(attributes or {}, n, **usual | options)


@pytest.mark.parametrize(
    ("attributes", "name", "kind", "least"),
    [
        (LOOKUP, "query", INTERNAL, 5),
        ({}, "loadUser", INTERNAL, 10),
        ({}, "queryUser", INTERNAL, 10),
        (REDIS, "GetDriver", CLIENT, 11),
        (REDIS, "SELECT shop", CLIENT, 20),
    ],
)
def test_the_less_a_span_says_the_more_of_them_it_takes(attributes, name, kind, least):
    assert has_loop(work(attributes, least, name=name, kind=kind))
    assert not has_loop(work(attributes, least - 1, name=name, kind=kind))


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({"rest": 120}, True),
        ({"rest": 121}, False),
        ({"length": 4, "rest": 10}, False),
        ({"step": 5}, False),
        ({"name": "backoff"}, False),
        ({"name": "PDOStatement::fetchAll"}, False),
        ({"name": "GET"}, False),
        ({"name": "loadPage"}, False),
        ({"name": "callTool"}, False),
        ({"name": "execute step", "attributes": LOOKUP}, True),
        ({"attributes": {"app.page": 1}}, False),
        ({"attributes": {"spanproof.sampled": "code"}}, False),
        ({"attributes": {"asgi.event.type": "http.response.body"}}, False),
    ],
    ids=str,
)
def test_spans_that_are_no_calls_must_work_in_turn_for_half_of_the_request(options, is_found):
    assert has_loop(work(**options)) == is_found


@pytest.mark.parametrize(("kind", "is_found"), [(SERVER, True), (0, True), (CONSUMER, False)])
def test_such_spans_do_not_count_in_a_job(kind, is_found):
    world = work()
    world.spans[0].kind = kind
    assert has_loop(world) == is_found


def test_such_spans_do_not_count_if_they_fail_or_follow_the_answer():
    failing, late = work(), work(n=24)
    for span in failing.spans[1:]:
        span.error = "refused"
    late.spans[0].end = late.spans[9].end
    assert not has_loop(failing)
    assert not has_loop(late)


def add_below(world, name, kind, attributes=None, on=WEB):
    """Give each span of the loop a child that lasts 1 ms."""
    for nth, span in enumerate(world.spans[1:]):
        world.add(on, name.format(chr(97 + nth)), kind, nth * 10, 1, span, attributes)
    return world


@pytest.mark.parametrize(
    ("kind", "attributes", "is_found"),
    [
        (INTERNAL, {}, True),
        (CLIENT, {}, False),
        (PRODUCER, {}, False),
        (INTERNAL, {"messaging.system": "kafka"}, False),
        (INTERNAL, {"db.query.text": "MGET a b"}, False),
        (INTERNAL, {"http.request.method": "GET"}, False),
    ],
)
def test_a_span_with_a_call_below_it_is_left_to_that_call(kind, attributes, is_found):
    assert has_loop(add_below(work(), "part {}", kind, attributes)) == is_found


@pytest.mark.parametrize(
    ("name", "callee", "is_found"),
    [("HTTP GET", "/seats", True), ("HTTP GET", "/{}", False), ("HTTP GET", "GET", False)],
)
def test_five_vague_calls_count_if_their_callee_has_one_route(name, callee, is_found):
    world = add_below(work(n=5, name=name, kind=CLIENT), callee, SERVER, on=API)
    assert has_loop(world) == is_found


@pytest.mark.parametrize(("parent", "is_found"), [("loadBatch {}", False), ("loadUser {}", True)])
def test_the_name_of_a_parent_that_repeats_too_can_show_a_batch(parent, is_found):
    world = work()
    for nth, span in enumerate(world.spans[1:]):
        span.name = parent.format(chr(97 + nth))
        world.add(WEB, "decode", INTERNAL, nth * 10, 10, span)
    assert has_loop(world) == is_found


def test_the_name_of_the_one_parent_of_all_shows_no_batch():
    world = work()
    world.spans[0].name = "GET /page"
    assert has_loop(world)


def test_five_spans_without_a_kind_count_if_they_have_a_name_and_a_callee():
    assert has_loop(add_below(work(n=5, kind=0), "handle", 0, on=API))
    assert not has_loop(work(n=5, kind=0))


def test_a_model_may_have_chosen_any_operation_of_its_request():
    world = work()
    world.add(WEB, "chat", CLIENT, 0, 1, world.spans[0], {"gen_ai.request.model": "m"})
    assert not has_loop(world)
