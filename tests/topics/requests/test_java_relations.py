"""What the rules make of the facts that our extension of Java's agent records."""

from itertools import zip_longest

import pytest
from tests.support.spelled import CLIENT, INTERNAL, JDBC, SERVER, SPRING_DATA, Spelled

import spanproof
from spanproof.report.project.excerpts import add_code

EXTENSION = "spanproof.java"
SETTING = "or set spring.jpa.properties.hibernate.default_batch_fetch_size=50"
READ_LATER = "selects the objects, whose relation Jackson reads later"
LOADED_AT_ONCE = "selects the objects, and Hibernate at once loads the relation of each"


def load(relation="Author.books", fetch="lazy collection", line=28, table="book", **orm):
    facts = {"name": "hibernate", "relation": relation, "fetch": fetch} | orm
    facts.setdefault("selected_at", "Lists.java:27")
    return {
        "db.statement": f"select b1_0.id from {table} b1_0 where b1_0.key=?",
        "code.file.path": "Lists.java",
        "code.line.number": line,
        **{f"spanproof.orm.{key}": value for key, value in facts.items() if value},
    }


def run(*queries, test=""):
    """Return the loops of a request, or of a method that this test calls."""
    spans = Spelled("java")
    if test is None:
        root = spans.add(EXTENSION, "Lists.counts", INTERNAL, 0, 1000)
    elif test:
        root = spans.add(
            EXTENSION, "Lists.counts", INTERNAL, 0, 1000, None, {"test.case.name": test}
        )
    else:
        root = spans.serve()
    spans.add(SPRING_DATA, "Authors.findAll", INTERNAL, 1, 2, root)
    for nth, query in enumerate(queries):
        spans.query(JDBC, "", 10 + nth, 10.5 + nth, root, "SELECT", **query)
    return spans.findings()


def list_labels(finding):
    return {frame.line: frame.label for frame in finding.frames}


@pytest.mark.parametrize(
    ("query", "way", "place"),
    [
        (load(), "lazily", "Author.books"),
        (load(fetch="eager collection"), "eagerly", "Author.books"),
        (load("Book.author", "lazy object", entity="Author"), "lazily", "the class Author"),
    ],
)
def test_the_annotation_goes_on_a_collection_but_on_the_class_of_an_object(query, way, place):
    (found,) = run(*[query] * 12)
    relation = query["spanproof.orm.relation"]
    assert found.message.endswith(f"GET /list: 12 queries in one request load {relation}")
    annotation = f"add @BatchSize(size = 50) to {place}"
    assert found.advice == f"{relation} is loaded {way}, for each object: {annotation}, {SETTING}"


@pytest.mark.parametrize(
    ("method", "advice"),
    [
        ("hashCode", "@EqualsAndHashCode.Exclude"),
        ("toString", "@ToString.Exclude"),
        ("hash", SETTING),
    ],
)
def test_a_relation_is_to_be_left_out_of_the_methods_of_every_object(method, advice):
    (found,) = run(*[load() | {"code.function.name": f"example.Author.{method}"}] * 12)
    assert found.advice.endswith(advice)


def test_a_load_by_another_key_is_not_told_to_batch():
    (found,) = run(*[load("Member.profile", "by key", entity="Profile")] * 12)
    assert "LEFT JOIN FETCH" in found.advice
    assert "BatchSize" not in found.advice


def test_the_relations_of_one_loop_are_one_finding_with_each_annotation():
    cover = load("Author.portrait", "lazy object", table="picture", entity="Picture")
    keyed = load("Author.login", "by key", table="login", entity="Login")
    (found,) = run(*[load(), cover, keyed] * 12)
    assert "36 queries in one request load" in found.message
    assert all(f"Author.{name}" in found.message for name in ("books", "portrait", "login"))
    assert all(text in found.advice for text in ("the class Picture", "FETCH of Author.login"))


@pytest.mark.parametrize(
    ("query", "labels"),
    [
        (load(), {28: "12 queries", 27: "selects the objects"}),
        (load(line=27), {27: "selects the objects; 12 queries"}),
        (load(selected_at=""), {28: "12 queries"}),
        (load(line=27, read_by="Jackson"), {27: READ_LATER}),
        (load(line=27, fetch="eager collection"), {27: LOADED_AT_ONCE}),
        (load(fetch="eager collection"), {28: "12 queries", 27: "selects the objects"}),
    ],
)  # fmt: skip
def test_the_selecting_query_is_shown(query, labels):
    (found,) = run(*[query] * 12)
    assert list_labels(found) == labels


def test_a_method_that_lombok_writes_is_not_taken_for_a_view(tmp_path):
    (tmp_path / "Lists.java").write_text("\n" * 27 + "@EqualsAndHashCode\n")
    spans = Spelled("java")
    root = spans.serve()
    for nth in range(12):
        spans.query(JDBC, "", 10 + nth, 10.5 + nth, root, "SELECT", **load())
    (found,) = spanproof.check(spans.data).findings
    assert add_code([found], tmp_path, 0)[0].excerpts[0].label == "12 queries"


@pytest.mark.parametrize(("n_loads", "is_named"), [(6, False), (7, True)])
def test_a_relation_is_named_only_if_it_makes_most_of_the_calls(n_loads, is_named):
    (found,) = run(*[load()] * n_loads, *[load("", "")] * (12 - n_loads))
    assert ("Author.books" in found.message) == is_named


@pytest.mark.parametrize(("n_runs", "is_relation"), [(6, True), (7, False)])
def test_a_relation_of_a_query_that_repeats_is_only_its_effect(n_runs, is_relation):
    lookups = [load("", "", table="author")] * n_runs
    loads = [load(fetch="eager collection", origin_run=1 + n % n_runs) for n in range(12)]
    (found,) = run(*(one for pair in zip_longest(lookups, loads) for one in pair if one))
    assert ("@BatchSize(size = 50) to Author.books" in found.advice) == is_relation


@pytest.mark.parametrize(
    ("statement", "is_same"),
    [("select t1_0.id from types t1_0", True), ("select t1_0.id from types t1_0 where a=?", False)],
)
def test_a_statement_without_values_is_to_run_once(statement, is_same):
    (found,) = run(*[load("", "") | {"db.statement": statement, "spanproof.db.connection": 1}] * 12)
    assert found.advice.startswith("run it once") == is_same


@pytest.mark.parametrize("is_request", [False, True])
def test_an_error_that_a_test_provokes_is_minor(is_request):
    spans, marks = Spelled("java"), {"test.case.name": "T#fails", "spanproof.code.started": "1"}
    root = spans.add(EXTENSION, "Notes.save", SERVER if is_request else INTERNAL, 0, 9, None, marks)
    root["status"] = {"code": 2}
    spans.query(JDBC, "insert into a", 1, 2, root)["status"] = {"code": 2, "message": "too long"}
    assert [one.harm.label for one in spans.findings("status.origin")] == ["minor"]


def test_the_class_of_an_exception_is_not_taken_from_its_message():
    spans = Spelled("java")
    (root := spans.serve())["status"] = {"code": 2}
    stack = "java.lang.IllegalStateException: Expected: no\n\tat shop.Crash.run(Crash.java:3)\n"
    spans.note(
        root, "exception", 1, {"exception.message": "Expected: no", "exception.stacktrace": stack}
    )
    (found,) = spans.findings("status.origin")
    assert list_labels(found) == {3: "raises IllegalStateException"}


def test_a_way_of_loading_that_we_do_not_know_is_not_named():
    (found,) = run(*[load(fetch="{later}")] * 12)
    assert "fetch" not in found.evidence


@pytest.mark.parametrize(
    ("query", "is_test_code", "test", "is_found"),
    [
        (load(), False, "ListsTest#counts", True),
        (load(), True, "ListsTest#counts", False),
        (load("", ""), True, "ListsTest#counts", False),
        (load(fetch="eager object"), True, "ListsTest#counts", True),
        (load(fetch="eager object"), True, None, False),
    ],
)
def test_only_the_eager_loads_of_a_tests_own_code_count(query, is_test_code, test, is_found):
    mark = {"spanproof.code.is_test": True} if is_test_code else {}
    found = run(*[query | mark] * 12, test=test)
    assert [one.evidence["tests"] for one in found] == [[test]] * is_found


def test_the_release_found_the_loops_of_tests_and_of_requests():
    (direct,), (served,) = run(*[load()] * 40, test="ListsTest#counts"), run(*[load()] * 40)
    assert direct.impact.revision == served.impact.revision == 1


def pay(spans, route, start, caller):
    root = spans.serve(route, start, start + 400)
    connection = {"db.system": "h2", "spanproof.db.connection": 1}
    call = {"http.request.method": "POST", "url.full": "http://bank/charge"}
    call |= {"code.file.path": "Partner.java", "code.line.number": 17}
    call["spanproof.code.callers"] = f"Bank.java:5 pay\nPayments.java:{caller} own"
    spans.add(EXTENSION, "BEGIN", CLIENT, start + 1, start + 1, root, connection)
    spans.add("client", "POST", CLIENT, start + 10, start + 310, root, call)
    spans.add(EXTENSION, "COMMIT", CLIENT, start + 320, start + 321, root, connection)


@pytest.mark.parametrize("callers", [{"/a": 24}, {"/a": 24, "/b": 32}])
def test_routes_that_share_a_call_in_a_transaction_each_get_their_own_line(callers):
    spans = Spelled("java")
    for nth, (route, line) in enumerate([*callers.items()] * 3):
        pay(spans, route, 1000 * nth, line)
    (found,) = spans.findings("pattern.call_in_transaction")
    labels = {line: f"in the transaction of GET {route}" for route, line in callers.items()}
    assert {k: v for k, v in list_labels(found).items() if v} == (labels if len(labels) > 1 else {})


def empty_pool(spans, start, holder, victim):
    held = spans.add(
        EXTENSION,
        "connection",
        INTERNAL,
        start + 1,
        start + 1900,
        spans.serve(holder, start, start + 2000),
    )
    spans.note(held, "acquired", start + 2)
    waiting = spans.serve(victim, start + 100, start + 1000)
    wait = spans.add(EXTENSION, "connection", INTERNAL, start + 101, start + 999, waiting)
    error = "HikariPool-1 - Connection is not available, request timed out after 900ms (total=1, )"
    waiting["status"] = wait["status"] = {"code": 2, "message": error}


@pytest.mark.parametrize(
    ("second_holder", "holders"), [("/ticker", ["/ticker"]), ("/export", ["/export", "/ticker"])]
)
def test_a_pool_that_is_emptied_again_by_another_route_has_a_second_finding(second_holder, holders):
    spans = Spelled("java")
    empty_pool(spans, 0, "/ticker", "/balance")
    empty_pool(spans, 5000, second_holder, "/search")
    found = spans.findings("pattern.pool_timeout")
    assert sorted(one.evidence["holder"] for one in found) == [f"GET {one}" for one in holders]
    assert len({one.common_identity for one in found}) == len(holders)
