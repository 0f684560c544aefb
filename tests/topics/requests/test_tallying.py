"""How the loops of requests add up: which are one finding, and what its example says."""

import json

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, host
from tests.support.request_worlds import Script, asks, recording_of, thresholds

from spanproof.topics.requests.n_plus_one.tallying import tally_loops

WEB = host("web")
AUTHOR, COVER = "SELECT a FROM authors WHERE id = ?", "SELECT b FROM covers WHERE id = ?"
TEST = {"test.case.name": "test_books"}


def query(statement=AUTHOR, line=None, **probed):
    """Return the attributes of a query. `orm_name` stands for `spanproof.orm.name`."""
    attributes = {"db.query.text": statement}
    if line:
        attributes |= {"code.file.path": "views.py", "code.line.number": line}
    return attributes | {f"spanproof.{k.replace('_', '.', 1)}": v for k, v in probed.items()}


def load(target, relation="author"):
    """Return those of a lazy load, for an object of the query that is assigned to `target`."""
    site = {"kind": "call", "path": "views.py", "line": len(target), "method": "all"}
    origin = {"orm": "django", "model": "Book", "sites": [site | {"target": target}]}
    path = [{"name": relation, "kind": "join", "query_name": relation}]
    return query(
        line=40,
        orm_name="django",
        orm_origin=json.dumps(origin),
        orm_origin_rows=12,
        orm_load=json.dumps({"path": path}),
        orm_relation=f"Book.{relation}",
        orm_fix=f'select_related("{relation}")',
    )


def serve(calls, world=None, route="/books", about=None, length=1, step=None, kind=CLIENT):
    """Add a request that makes these calls, one every `step` milliseconds."""
    world, step = world or Script(), length if step is None else step
    request = world.add(WEB, f"GET {route}", SERVER, 0, step * len(calls) + length, None, about)
    for nth, attributes in enumerate(calls):
        world.add(WEB, "load_author", kind, nth * step, length, request, attributes)
    return world


def list_totals(world, **limits):
    totals = tally_loops(recording_of(world, thresholds(**limits))).series.values()
    return sorted(totals, key=lambda total: -total.n_spans)


def read_facts(world):
    (total,) = list_totals(world)
    return total.worst.facts


def test_requests_of_one_route_add_up_and_the_longest_loop_is_the_example():
    world = serve([query()] * 10, length=9)
    serve([query()] * 14, world)
    serve([query()] * 11, world, route="/shelves")
    books, shelves = list_totals(world)
    assert (books.n_cases, books.n_spans, books.cost_ns) == (2, 24, 104 * MS)
    assert (books.worst.facts["calls"], books.worst.facts["worst_cost_ns"]) == (14, 14 * MS)
    assert (shelves.n_cases, shelves.worst.route) == (1, "GET /shelves")


def test_calls_beside_the_critical_path_cost_nothing():
    world = serve([query()] * 10)
    world.add(WEB, "GET", CLIENT, 0, 11, world.spans[0], asks("api/slow"))
    assert list_totals(world)[0].cost_ns == 0


@pytest.mark.parametrize(
    ("others", "sizes"),
    [
        ([load("drafts")] * 3, [12, 3]),
        ([load("drafts")] * 2, [14]),
        ([query(line=40)] * 5, [12, 5]),
        ([query(line=40)] * 4, [16]),
    ],
)
def test_a_few_calls_of_another_origin_count_with_the_largest(others, sizes):
    totals = list_totals(serve(others + [load("books")] * 12))
    assert [total.n_spans for total in totals] == sizes
    assert "books" in totals[0].worst.part


@pytest.mark.parametrize(
    ("about", "limits", "sizes"),
    [(TEST, {}, [12, 2]), (None, {}, [14]), (TEST, {"n_plus_one_in_tests": 0}, [14])],
)
def test_two_calls_of_an_origin_are_a_loop_only_in_a_test(about, limits, sizes):
    world = serve([load("drafts")] * 2 + [load("books")] * 12, about=about)
    assert [total.n_spans for total in list_totals(world, **limits)] == sizes


def test_the_origins_of_one_series_have_its_key():
    books, drafts = list_totals(serve([load("books")] * 12 + [load("drafts")] * 5))
    assert books.worst.key == drafts.worst.key


@pytest.mark.parametrize(
    ("relations", "about", "threshold", "is_named"),
    [
        (["author"], TEST, 2, True),
        (["author"], TEST, 0, True),
        (["author"], None, 2, False),
        (["author", "editor"], TEST, 2, False),
    ],
)
def test_only_a_loop_over_one_relation_in_a_test_is_known_by_it(
    relations, about, threshold, is_named
):
    calls = [query(line=7, orm_relation=f"Book.{name}") for name in relations * 12]
    (total,) = list_totals(serve(calls, about=about), n_plus_one_in_tests=threshold)
    assert ("Book.author" in total.worst.key[1]) == is_named


@pytest.mark.parametrize(
    ("calls", "n_pairs"),
    [
        ([query(), query(COVER)] * 10, 1),
        ([query()] * 10 + [query(COVER)] * 10, 0),
        ([load("books"), query(COVER)] * 10, 0),
    ],
)
def test_series_are_one_loop_if_they_take_turns_and_have_no_origin(calls, n_pairs):
    assert sum(len(total.partners) for total in list_totals(serve(calls))) == n_pairs


def test_series_of_different_requests_never_take_turns():
    world = serve([query(COVER)] * 10, serve([query()] * 10))
    assert not any(total.partners for total in list_totals(world))


@pytest.mark.parametrize(
    ("lines", "source", "others"),
    [
        ([3] * 5 + [7] * 6, "views.py:7", ["views.py:3"]),
        ([3] * 4 + [7] * 6, "views.py:7", None),
        ([7, 3] * 5, "views.py:7", ["views.py:3"]),
        ([None] * 8 + [7] * 2, "views.py:7", None),
        ([None] * 10, None, None),
        ([1, 2, 3, 4, 5] * 5, "views.py:1", ["views.py:2", "views.py:3", "views.py:4"]),
    ],
)
def test_a_loop_is_at_its_busiest_line_and_names_others_with_five_calls(lines, source, others):
    (total,) = list_totals(serve([query(line=line) for line in lines]))
    assert total.worst.facts.get("source") == source
    assert total.worst.facts.get("other_sources") == others
    assert str(total.source) == str(source)


@pytest.mark.parametrize(
    ("calls", "n_distinct"),
    [
        ([query()] * 12, None),
        ([query(query_values_hash="a")] * 12, 1),
        ([query(query_values_hash=value) for value in "abc" * 4], 3),
        ([query(query_values_hash="a")] * 11 + [query()], None),
        ([query(AUTHOR.replace("?", value)) for value in "123" * 4], 3),
        ([query(AUTHOR.replace("?", "1"))] * 12, None),
        ([query(f"/* {value} */ {AUTHOR}") for value in "123" * 4], None),
        ([query(f"UPDATE authors SET a = {value}") for value in "123" * 4], None),
        ([asks(f"api/authors/{value}") for value in "123456" * 2], 6),
        ([asks(f"api/authors/{n}") | {"http.request.method": "POST"} for n in range(12)], None),
    ],
)
def test_distinct_reads_are_counted_only_if_the_spans_show_their_values(calls, n_distinct):
    assert read_facts(serve(calls)).get("distinct_calls") == n_distinct


@pytest.mark.parametrize(
    ("values", "at", "write", "is_stale"),
    [
        ("ab" * 6, 6, "UPDATE authors SET a = 1", True),
        ("ab" * 6, 6, "DELETE FROM authors WHERE a = 1", True),
        ("ab" * 6, 6, "UPDATE covers SET a = 1", False),
        ("ab" * 6, 6, "INSERT INTO covers SELECT a FROM authors", False),
        ("ab" * 6, 0, "UPDATE authors SET a = 1", False),
        ("ab" * 6, 12, "UPDATE authors SET a = 1", False),
        ("0123456789ab", 6, "UPDATE authors SET a = 1", False),
    ],
)
def test_a_write_to_their_table_between_repeated_reads_rules_out_a_cache(
    values, at, write, is_stale
):
    calls = [query(query_values_hash=value) for value in values]
    calls.insert(at, query(write))
    assert read_facts(serve(calls)).get("has_writes", False) == is_stale


def test_a_write_of_another_request_leaves_the_cache_possible():
    world = serve([query(query_values_hash=value) for value in "ab" * 6])
    serve([query(COVER), query("UPDATE authors SET a = 1")], world)
    assert "has_writes" not in read_facts(world)


@pytest.mark.parametrize(
    ("calls", "options", "expected"),
    [
        ([query()] * 12, {}, {"shape": "statement", "query_kind": "lookup"}),
        ([query()] * 12, {"step": 0}, {"shape": "statement", "query_kind": "lookup"}),
        ([asks(f"api/a/{n}") for n in range(24)], {}, {"shape": "url"}),
        ([asks(f"api/a/{n}") for n in range(24)], {"step": 0}, {"shape": "url", "at_once": True}),
        ([{}] * 12, {"kind": INTERNAL}, {"shape": "name", "is_internal": True}),
        ([{"rpc.method": "Get"}] * 12, {}, {"shape": "rpc"}),
    ],
)
def test_the_example_says_what_kind_of_call_repeats(calls, options, expected):
    facts = read_facts(serve(calls, length=9, **options))
    kinds = ("shape", "query_kind", "at_once", "is_internal", "lacks_statement")
    assert {name: facts[name] for name in kinds if name in facts} == expected


def test_a_query_with_only_a_general_name_lacks_its_statement():
    world = serve([{"db.system.name": "mysql"}] * 20, length=9)
    for call in world.spans[1:]:
        call.name = "SELECT"
    facts = read_facts(world)
    assert (facts["call"], facts["shape"], facts["lacks_statement"]) == ("SELECT", "name", True)


def test_a_span_that_another_service_answers_is_no_internal_work():
    world = serve([{}] * 12, length=9, kind=INTERNAL)
    for nth, call in enumerate(world.spans[1:]):
        world.add(host("api"), "GET /author", SERVER, 9 * nth, 8, call)
    assert "is_internal" not in read_facts(world)


@pytest.mark.parametrize(
    ("make_call", "name"),
    [
        (lambda _n: query(), "SELECT a FROM authors WHERE id = ?"),
        (lambda n: asks(f"api/authors/{n}"), "GET api/authors/{id}"),
        (lambda n: asks(f"api/authors?isbn={n}"), "GET api/authors?isbn"),
        (lambda n: query(f"GET author:{n}") | {"db.system.name": "redis"}, "GET author:?"),
    ],
)
def test_the_repeated_call_is_named_without_its_values(make_call, name):
    assert read_facts(serve([*map(make_call, range(12))]))["call"].endswith(name)


@pytest.mark.parametrize(
    ("probed", "expected"),
    [
        ({}, set()),
        ({"db_connection": 1}, {"has_no_orm"}),
        ({"db_connection": 1, "orm_name": "prisma"}, {"orm"}),
        ({"db_connection": 1, "loop_line": "views.py:3"}, {"loop"}),
        ({"orm_relation": "Book.author"}, set()),
        ({"orm_relation": "Book.author", "orm_fix": "join()"}, {"relation", "fix"}),
    ],
)
def test_only_what_a_probe_saw_is_said_about_the_code(probed, expected):
    about_code = {"has_no_orm", "orm", "loop", "relation", "fix", "has_origin", "in_graphql"}
    assert about_code & read_facts(serve([query(**probed)] * 12)).keys() == expected


def test_the_loads_of_one_origin_add_up_over_requests_and_parts():
    world = serve([load("books")] * 12, serve([load("books", "editor")] * 10), route="/shelves")
    loops = tally_loops(recording_of(world, thresholds()))
    for each in (loops, loops.plus(loops)):
        (usage,) = each.usages.values()
        assert {demand.path[0].name for demand in usage.demands} == {"author", "editor"}
    assert read_facts(serve([load("books")] * 12))["has_origin"]


def test_the_example_shows_its_request_above_its_calls():
    (total,) = list_totals(serve([query()] * 10))
    assert [*total.worst.rows][:3] == [0, 1, 2]


def test_a_call_is_no_internal_work_even_without_a_callee():
    world = serve([{"server.address": "api"}] * 12, length=9)
    assert not any("is_internal" in total.worst.facts for total in list_totals(world))
