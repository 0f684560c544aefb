"""What the probe of `spanproof dev` adds to findings: relations, equal values and functions."""

import json
import re

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.request_worlds import Script

import spanproof
from spanproof.report import markdown

WEB = host("web")


def request(world, route, start=0, length=1000):
    attributes = {"http.request.method": "GET", "http.route": route}
    return world.add(WEB, f"GET {route}", SERVER, start, length, None, attributes)


def query(world, parent, start, table, **more):
    attributes = {"db.system.name": "sqlite", "db.query.text": f"SELECT a FROM {table} WHERE b = ?"}
    attributes |= {f"spanproof.{key.replace('_', '.', 1)}": value for key, value in more.items()}
    return world.add(WEB, "SELECT", CLIENT, start, 1, parent, attributes)


def test_each_loop_has_the_fixes_of_its_own_relations():
    world = Script(0)
    books, tags = request(world, "/books"), request(world, "/tags", 2000)
    for n in range(12):
        query(world, books, 4 * n, "author", orm_relation="Book.author", orm_fix="one()")
        query(world, books, 4 * n + 2, "land", orm_relation="Author.land", orm_fix="two()")
        query(world, tags, 2000 + n, "tag", orm_relation="Book.tags", orm_fix="three()")
    report = spanproof.check(world.table, only="pattern")
    advice = [
        (
            "Book.author is loaded lazily: add one() to the query for Book; "
            "then Author.land is loaded lazily: add two() to the query for Author"
        ),
        "Book.tags is loaded lazily: add three() to the query for Book",
    ]
    assert [finding.advice for finding in report.findings] == advice
    steps = "; ".join(advice).split("; ")
    for text in (report.text(), report.text(every=True), markdown.render(report)):
        assert [re.sub(r"[\\`\u200b]", "", text).count(one) for one in steps] == [1, 1, 1], text


@pytest.mark.parametrize(("n_values", "words"), [(1, "only 1 distinct"), (3, "only 3"), (12, "t:")])
def test_hashes_count_the_distinct_queries(n_values, words):
    world = Script(0)
    books = request(world, "/books")
    for n in range(12):
        query(world, books, n, "author", query_values_hash=f"{n % n_values:x}")
    [finding] = world.findings("pattern.n_plus_one")
    assert words in finding.message
    assert finding.evidence["distinct_calls"] == n_values


@pytest.mark.parametrize(
    ("before", "activity", "after", "is_gap"),
    [
        ("", "code", "", True),
        ("x", "code", "", True),
        ("x", "code", "y", True),
        ("x", "code", "x", False),  # a poll
        ("x", "expected", "y", False),
    ],
)
def test_a_sampled_span_is_a_gap_with_a_function(before, activity, after, is_gap):
    world = Script(0)
    books = request(world, "/books")
    for start, table in ((0, before), (901, after)):
        if table:
            query(world, books, start, table)
    place = {"spanproof.sampled": activity, "code.file.path": "views.py", "code.line.number": 7}
    world.add(WEB, "resize", INTERNAL, 1, 900, books, place)
    found = [(one.message, str(one.source)) for one in world.findings("pattern")]
    message = "web · GET /books spends 900 ms of 1 s outside any query or call, mostly in resize"
    assert found == [(message, "views.py:7")] * is_gap


def test_a_filtered_relation_is_told_to_read_what_is_prefetched():
    world, fix = Script(0), 'prefetch_related(Prefetch("tags", queryset=…, to_attr=…))'
    books = request(world, "/books")
    for n in range(12):
        query(world, books, 2 * n, "tag", orm_relation="Book.tags", orm_fix=fix)
    [finding] = spanproof.check(world.table, only="pattern").findings
    assert "read that attribute here, since filter() and order_by() bypass" in finding.advice


def test_a_blocked_loop_has_the_line_that_blocks_longest_in_all(tmp_path):
    def block(nth, line, ms):
        numbers = {"code.line.number": line, "spanproof.blocked_loop.ms": ms}
        attributes = [{"key": key, "value": {"intValue": n}} for key, n in numbers.items()]
        attributes.append({"key": "code.file.path", "value": {"stringValue": "main.py"}})
        times = {"startTimeUnixNano": 10**18, "endTimeUnixNano": 10**18 + 10**9}
        ids = {"traceId": f"{nth:032x}", "spanId": f"{nth:016x}"}
        return {**ids, **times, "name": "GET /", "kind": 2, "events": [{"attributes": attributes}]}

    spans = [block(1, 12, 500), block(2, 11, 300), block(3, 11, 300)]
    (path := tmp_path / "spans.json").write_text(
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})
    )
    [finding] = spanproof.check(path, only="pattern.blocked_server").findings
    assert (str(finding.source), finding.n_cases) == ("main.py:11", 3)
    assert finding.details[1] == "1 of these blocks, of up to 500 ms, is at main.py:12."


@pytest.mark.parametrize(
    ("line", "table", "place"), [(5, "books", 21), (5, "users", 5), (6, "books", 6)]
)
def test_a_funnel_that_blocks_is_named_at_the_caller_of_its_longest_call(
    line, table, place, tmp_path
):
    def describe(number, kind, ms, facts):
        values = ({"intValue" if type(v) is int else "stringValue": v} for v in facts.values())
        attributes = [{"key": k, "value": value} for k, value in zip(facts, values, strict=True)]
        times = {"startTimeUnixNano": 10**18, "endTimeUnixNano": 10**18 + ms * 10**6}
        ids = {"traceId": f"{1:032x}", "spanId": f"{number:016x}"}
        return {**ids, **times, "name": "GET /", "kind": kind, "attributes": attributes}

    def send(caller, table, ms):
        facts = {"db.system.name": "sqlite", "db.query.text": f"SELECT id FROM {table}"}
        facts |= {"code.line.number": 5, "spanproof.code.callers": f"main.py:{caller} show"}
        return describe(caller, 3, ms, file | facts) | {"parentSpanId": f"{1:016x}"}

    file = {"code.file.path": "main.py"}
    block = describe(
        1, 2, 1000, file | {"code.line.number": line, "spanproof.blocked_loop.ms": 500}
    )
    request = block | {"attributes": [], "events": [{"attributes": block["attributes"]}]}
    spans = [request, send(20, "users", 1), send(21, table, 500), send(22, "users", 1)]
    (path := tmp_path / "spans.json").write_text(
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})
    )
    [finding] = spanproof.check(path, only="pattern.blocked_server").findings
    assert finding.source.line == place
