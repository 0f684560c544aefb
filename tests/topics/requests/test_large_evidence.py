"""A fault is found however many roots, columns, parameters or statements come with it."""

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, US, S, World, host

import spanproof

APP = host("app")


def serve(world, second, route="/a", duration_ns=10 * MS):
    http, start = {"http.request.method": "GET", "http.route": route}, T0 + second * S
    return world.span(APP, f"GET {route}", SERVER, start, start + duration_ns, attributes=http)


def query(world, start, statement, parent=None, **more):
    attributes = {"db.system": "postgresql", "db.statement": statement} | more
    world.span(APP, "query", CLIENT, start, start + 6 * MS, parent, attributes=attributes)


def send_in_one_request(statements):
    world = World(1)
    root = serve(world, 0, duration_ns=7 * MS * len(statements))
    for nth, statement in enumerate(statements):
        query(world, root.start + nth * 7 * MS, statement, root)
    return world


def list_codes(world):
    return {finding.code for finding in spanproof.check(world.table).findings}


@pytest.mark.parametrize("n_roots", [32, 33])
@pytest.mark.parametrize(("after_ms", "codes"), [(12, {"propagation.lost"}), (2000, set())])
def test_many_tasks_that_follow_a_request_have_lost_its_context(n_roots, after_ms, codes):
    world = World(1)
    for nth in range(20):
        start = serve(world, 3 * nth).start + after_ms * MS
        serve(world, 3 * nth + 1, "/b")
        for task in range(n_roots):
            query(world, start + task * 100 * US, "UPDATE a SET b = 1 WHERE id = $1")
    assert list_codes(world) == codes


@pytest.mark.parametrize("n_columns", [2, 2100])
@pytest.mark.parametrize(
    ("condition", "codes"),
    [
        ("id = 1", {"pattern.n_plus_one", "pattern.duplicate_query"}),
        ("id IN ({0}1, {0}2, {0}3, {0}4, {0}5, {0}6, {0}7, {0}8, {0}9, {0}0)", set()),
    ],
)
def test_the_end_of_a_long_statement_counts(n_columns, condition, codes):
    select = f"SELECT {', '.join(['t.column'] * n_columns)} FROM t WHERE {condition}"
    assert list_codes(send_in_one_request([select.format(n) for n in range(1, 31)])) == codes


@pytest.mark.parametrize(("n_later", "codes"), [(0, set()), (30, {"pattern.n_plus_one"})])
def test_twenty_pages_do_not_excuse_the_lookups_after_them(n_later, codes):
    page = "SELECT a FROM t WHERE owner = {} AND id > {} ORDER BY id LIMIT 50"
    pages = [page.format(1, 50 * n) for n in range(21)]
    lookups = [page.format(2 + n, 0) for n in range(n_later)]
    assert list_codes(send_in_one_request(pages + lookups)) == codes


@pytest.mark.parametrize("n_keys", [199, 200])
@pytest.mark.parametrize(("value", "codes"), [("plum", {"convention.credentials"}), ("?", set())])
def test_a_secret_is_found_beside_many_other_parameters(n_keys, value, codes):
    world = World(1)
    root = serve(world, 0, duration_ns=20 * MS)
    others = {f"db.query.parameter.{n}": "1" for n in range(n_keys)}
    query(world, root.start, "SELECT a FROM t WHERE id = ANY($1)", root, **others)
    own = {"db.query.parameter.password": value}
    query(world, root.start + 7 * MS, "UPDATE users SET password = :password", root, **own)
    assert list_codes(world) == codes
