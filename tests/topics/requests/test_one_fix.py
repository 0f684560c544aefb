"""Series that one fix removes are one finding, and work at a server's start is minor."""

import pytest
from msgspec.structs import replace
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.fixes import plan_for_dev
from tests.support.judged_store import STATUS, judged_store, make_options
from tests.support.request_worlds import Script, recording_of, thresholds

import spanproof
from spanproof.findings import Harm
from spanproof.findings.standings import weigh_fault
from spanproof.report.run import follow_plan
from spanproof.serve.faults.reading import StoredFaults

WEB = host("web")
PROBED = {"spanproof.db.connection": 1}


def add_series(world, request, table, line, start, step, n=12, probed=PROBED):
    """The calls end one after another. With a `step` of 0 they all start at once."""
    attributes = {"db.query.text": f"SELECT a FROM {table} WHERE id = ?", "db.system.name": "mysql"}
    attributes |= {"code.file.path": "shop.js", "code.line.number": line} | probed
    for nth in range(n):
        begin = start + nth * step
        world.add(WEB, "SELECT", CLIENT, begin, start + nth + 1 - begin, request, attributes)


def list_loops(world):
    recording = recording_of(world, thresholds())
    return spanproof.check(recording, only="pattern.n_plus_one").findings


@pytest.mark.parametrize(
    ("second_start", "probed", "n_findings"), [(1, PROBED, 1), (12, PROBED, 2), (1, {}, 2)]
)
def test_the_steps_of_items_that_start_at_once_are_one_loop(second_start, probed, n_findings):
    world = Script()
    request = world.add(WEB, "POST /invitations", SERVER, 0, 40)
    add_series(world, request, "users", 5, 0, 0, probed=probed)
    add_series(world, request, "roles", 6, second_start, 1, probed=probed)
    assert len(list_loops(world)) == n_findings


@pytest.mark.parametrize(
    ("line", "n", "probed", "n_findings"),
    [(5, 12, PROBED, 1), (6, 12, PROBED, 2), (5, 13, PROBED, 2), (5, 12, {}, 2)],
)
def test_series_that_one_line_makes_equally_often_are_one_loop(line, n, probed, n_findings):
    world = Script()
    request = world.add(WEB, "PUT /settings", SERVER, 0, 40)
    add_series(world, request, "users", 5, 0, 1, probed=probed)
    add_series(world, request, "roles", line, 20, 1, n, probed)
    assert len(list_loops(world)) == n_findings


@pytest.mark.parametrize(
    ("line", "probed", "n_findings"), [(6, PROBED, 1), (7, PROBED, 2), (6, {}, 2)]
)
def test_a_loop_joins_a_longer_one_that_has_its_line(line, probed, n_findings):
    world = Script()
    request = world.add(WEB, "POST /checkout", SERVER, 0, 40)
    add_series(world, request, "urls", 5, 0, 1, 20, probed)
    add_series(world, request, "products", 6, 2, 1, 12, probed)
    add_series(
        world, world.add(WEB, "GET /cart", SERVER, 0, 40), "products", line, 0, 1, 12, probed
    )
    loops = list_loops(world)
    assert len(loops) == n_findings
    assert sum(len(loop.series or [loop]) for loop in loops) == 3  # which baselines know


@pytest.mark.parametrize(("caller", "n_findings"), [(9, 1), (8, 2)])
def test_loops_of_one_resolver_are_one_finding_whatever_their_table(caller, n_findings):
    world = Script()
    for table, line in (("posts", 9), ("roles", caller), ("users", 20)):
        probed = PROBED | {"spanproof.code.callers": f"resolvers.js:{line} resolve"}
        request = world.add(WEB, f"GET /{table}", SERVER, 0, 40)
        add_series(world, request, table, 5, 0, 1, 1 if table == "users" else 12, probed)
    assert len(list_loops(world)) == n_findings


@pytest.mark.parametrize(
    ("n_first", "n_lines", "is_minor"), [(4, 2, True), (5, 2, False), (4, 3, False)]
)
def test_a_few_lookups_by_several_lines_are_minor(n_first, n_lines, is_minor, tmp_path):
    world, probed = Script(), PROBED | {"spanproof.orm.name": "django"}
    request = world.add(WEB, "GET /", SERVER, 0, 40)
    for line in range(n_lines):
        add_series(world, request, "users", line + 1, 10 * line, 1, 4 if line else n_first, probed)
    plan = plan_for_dev(tmp_path, only="pattern.n_plus_one")
    loops = follow_plan(plan, recording_of(world, thresholds())).findings
    assert [one.harm is Harm.MINOR for one in loops] == [is_minor]


@pytest.mark.parametrize(("counts", "n_findings"), [((5, 5), 1), ((5, 6), 2), ((4, 4), 2)])
def test_duplicates_that_are_equally_many_are_one_finding(counts, n_findings):
    world, probed = Script(), PROBED | {"spanproof.query.values_hash": "a"}
    request = world.add(WEB, "POST /clone", SERVER, 0, 40)
    for line, (table, n) in enumerate(zip(("roles", "plans"), counts, strict=True), 1):
        add_series(world, request, table, line, 10 * line, 1, n, probed)
    recording = recording_of(world, thresholds())
    assert len(spanproof.check(recording, only="pattern.duplicate_query").findings) == n_findings


def test_a_loop_stays_apart_if_a_longer_one_has_only_half_of_its_calls():
    world = Script()
    for route, table, n in (("POST /checkout", "urls", 20), ("GET /cart", "prices", 12)):
        request = world.add(WEB, route, SERVER, 0, 40)
        add_series(world, request, table, n, 0, 1, n)
        add_series(world, request, "products_with_a_long_name", 6, 2, 1, 12)
    assert len(list_loops(world)) == 2


def read_cache(world, route, n, n_keys):
    request = world.add(WEB, route, SERVER, 0, n)
    for nth in range(n):
        about = {"db.system.name": "redis", "db.query.text": f"GET {route[5:]}:?", **PROBED}
        about["spanproof.query.values_hash"] = f"key {nth % n_keys}"
        world.add(WEB, "GET", CLIENT, nth, 1, request, about)


@pytest.mark.parametrize(
    ("n", "n_keys", "is_minor"), [(49, 1, True), (50, 1, False), (12, 12, False)]
)
def test_a_few_equal_reads_of_a_cache_are_minor(n, n_keys, is_minor):
    read_cache(world := Script(), "GET /settings", n, n_keys)
    assert [loop.harm is Harm.MINOR for loop in list_loops(world)] == [is_minor]


@pytest.mark.integration
@pytest.mark.parametrize(("n_reads", "is_cache_first"), [(239, False), (241, True)])
def test_for_a_developer_a_query_weighs_as_much_as_twenty_reads_of_a_cache(
    n_reads, is_cache_first, tmp_path
):
    read_cache(world := Script(), "GET /settings", n_reads, n_reads)
    add_series(world, world.add(WEB, "GET /cart", SERVER, 0, 40), "products", 5, 0, 1)
    worst = max(
        list_loops(world), key=lambda f: weigh_fault(f.code, f.harm, f.impact, 1, is_local=True)
    )
    assert ("/settings" in worst.message) == is_cache_first
    with judged_store(tmp_path, make_options(only="pattern.n_plus_one")) as store:
        store.send(b"".join(span.encoded() for span in world.spans))
        store.settle(60)
        first, _second = StoredFaults(tmp_path).describe(replace(STATUS, mode="dev")).cards
    assert first.message == worst.message  # on the page and in MCP


@pytest.mark.parametrize(("marks", "is_minor"), [([1], True), ([1, 0], False), ([0], False)])
def test_a_loop_is_minor_if_it_runs_only_while_the_server_starts(marks, is_minor):
    world = Script()
    for mark in marks:
        about = {"spanproof.start_up": True} if mark else None
        add_series(world, world.add(WEB, "main", INTERNAL, 0, 40, None, about), "roles", 5, 0, 1)
    [loop] = list_loops(world)
    assert (loop.harm is Harm.MINOR) == is_minor
    assert any("while the server starts" in text for text in loop.details) == is_minor


@pytest.mark.parametrize(("is_one_request", "n_queries"), [(True, 24), (False, 12)])
def test_only_the_calls_of_one_request_are_counted_together(is_one_request, n_queries):
    world, probed = Script(), PROBED | {"spanproof.orm.name": "knex"}
    first = world.add(WEB, "PUT /orders", SERVER, 0, 40)
    second = first if is_one_request else world.add(WEB, "PUT /orders", SERVER, 0, 40)
    add_series(world, first, "orders", 5, 0, 1, probed=probed)
    add_series(world, second, "items", 5, 20, 1, probed=probed)
    [loop] = list_loops(world)
    assert f"makes {n_queries} queries in one request" in loop.message
