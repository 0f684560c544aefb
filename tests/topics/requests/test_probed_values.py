"""What the N+1 rule makes of the values that a probe saw: pages, and few queries at once."""

import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.request_worlds import Script, recording_of, thresholds

from spanproof.probe.placeholders import describe_placeholders
from spanproof.probe.statements import hash_values, read_statement
from spanproof.topics.requests.n_plus_one.series import find_series

WEB = host("web")
LATEST = 'SELECT a FROM t WHERE ("t"."owner" = $1 AND 1=1) ORDER BY id DESC LIMIT $2 OFFSET $3'
BEFORE = "SELECT a FROM t WHERE owner = %s AND day < %s ORDER BY day DESC LIMIT 3"
TIED = "SELECT a FROM t WHERE o = ? AND (a > ? OR (a = ? AND id > ?)) ORDER BY a, id LIMIT ?"
PAIR = "SELECT a FROM t WHERE (a, id) > ($1, $2) AND o = $3 ORDER BY a, id LIMIT 9"
CURSOR = (  # as Prisma writes it
    'SELECT a FROM t WHERE "t"."o" = $1 AND (("t"."a" = (SELECT a FROM t WHERE ("t"."id") = ($2))'
    ' AND "t"."b" >= (SELECT b FROM t WHERE ("t"."id") = ($3))) OR ("t"."a" > (SELECT a FROM t'
    ' WHERE ("t"."id") = ($4)))) ORDER BY a, b LIMIT $5 OFFSET $6'
)
OPTIONAL = "SELECT a FROM t WHERE o = ? AND (? IS NULL OR id > ?) ORDER BY id LIMIT ?"
RANGE = "SELECT a FROM t WHERE id BETWEEN ? AND ? AND o = ? ORDER BY id LIMIT ? OFFSET ?"
UNORDERED = "SELECT a FROM t WHERE o = ? LIMIT ?, ?"
RATE = "SELECT a FROM t WHERE day <= $1 ORDER BY day DESC LIMIT $2 OFFSET $3"
LOOKUP = "SELECT a FROM t WHERE id = ?"


def query(statement, values, **more):
    _operation, text, literals = read_statement(statement, "sqlite")
    return {
        "db.query.text": text,
        "spanproof.query.values_hash": hash_values(literals, values),
        **describe_placeholders(statement, "sqlite", values),
        **more,
    }


def count_loops(queries, step=1, **limits):
    """Each query takes 1 ms."""
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 100)
    for nth, attributes in enumerate(queries):
        world.add(WEB, "SELECT", CLIENT, nth * step, 1, entry, attributes)
    recording = recording_of(world, thresholds(**limits))
    return len(find_series(recording)[0])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "fill"),
    [
        (LATEST, lambda key, page: [key, 2, page]),
        (BEFORE, lambda key, page: [key, page]),
        (TIED, lambda key, page: [key, page, page, page, 9]),
        (PAIR, lambda key, page: [page, page, key]),
        (CURSOR, lambda key, page: [key, page, page, page, 9, 1]),
        (OPTIONAL, lambda key, page: [key, page, page, 9]),
        (RANGE, lambda key, page: [page, page + 9, key, 9, 0]),
    ],
)
def test_a_page_varies_only_its_offset_or_bound(statement, fill):
    def judge(choose):
        return count_loops(query(statement, fill(*choose(n))) for n in range(20))

    assert judge(lambda n: (7, n)) == 0
    assert judge(lambda n: (n % 4, n // 4)) == 0  # four lists take turns
    assert judge(lambda n: (n % 5, n // 5)) == 1
    assert judge(lambda n: (n, n)) == 1
    assert judge(lambda n: (n, 0)) == 1
    assert judge(lambda n: (n % 2, 0)) == 1  # the items share their parents
    assert judge(lambda _: (7, 0)) == 0  # each round handles the first rows that are left


def test_pages_need_no_order_if_their_offset_moves():
    assert count_loops(query(UNORDERED, [7, n, 9]) for n in range(10)) == 0
    assert count_loops(query(UNORDERED, [n, 0, 9]) for n in range(10)) == 1


@pytest.mark.parametrize(("bound", "n_loops"), [("(SELECT a FROM t WHERE id = $1)", 0), ("$1", 1)])
def test_without_a_limit_only_a_cursor_is_a_page(bound, n_loops):
    text = f"SELECT a FROM t WHERE a >= {bound} ORDER BY a OFFSET $2"
    assert count_loops(query(text, [n, 0]) for n in range(10)) == n_loops


def test_values_may_stand_in_the_text():
    text = "SELECT a FROM t WHERE o = {} ORDER BY id LIMIT 2 OFFSET {}"
    assert count_loops(query(text.format(n % 2, n // 2), []) for n in range(10)) == 0
    assert count_loops(query(text.format(n // 2, n % 2), []) for n in range(10)) == 1


@pytest.mark.parametrize(("n_rows", "n_loops"), [(1, 1), (2, 0)])
def test_a_bound_for_single_rows_is_no_page(n_rows, n_loops):
    rows = {"db.response.returned_rows": n_rows}
    assert count_loops(query(RATE, [n, n_rows, 0], **rows) for n in range(10)) == n_loops


def test_hashes_that_do_not_fit_their_statement_are_ignored():
    hashes = ({"spanproof.query.placeholder_hashes": f"{n}"} for n in range(10))
    assert count_loops(query(LATEST, [1, 1, 0], **one) for one in hashes) == 0


def look_up(values, line=lambda _n: 3, database=lambda _n: "shop", statement=LOOKUP):
    return [
        query(statement, [value])
        | {"code.file.path": "a.js", "code.line.number": line(n), "db.namespace": database(n)}
        for n, value in enumerate(values)
    ]


@pytest.mark.parametrize(
    ("queries", "n_loops"),
    [
        (look_up(range(5)), 1),
        (look_up(range(4)), 0),
        (look_up(range(10)), 1),
        (look_up([1, 2, 3, 3, 3]), 1),
        (look_up([1, 2, 3, 3, 3, 3]), 0),
        (look_up(range(9), line=lambda n: 1 + n % 2), 1),
        (look_up(range(8), line=lambda n: 1 + n % 2), 0),
        (look_up(range(5), database=str), 0),
        (look_up(range(5), statement="SELECT sum(a) FROM t WHERE id > ?"), 0),
        ([query(LOOKUP, [n]) for n in range(5)], 1),  # by a library
        ([{"db.query.text": f"SELECT a FROM t WHERE id = {n}"} for n in range(5)], 0),
    ],
)
def test_five_queries_at_once_from_one_line_are_a_loop(queries, n_loops):
    assert count_loops(queries, step=0) == n_loops


def test_one_after_another_they_need_the_usual_number():
    assert count_loops(look_up(range(5))) == 0
    assert count_loops(look_up(range(5)), n_plus_one_many=5) == 1


@pytest.mark.parametrize("name", ["n_plus_one_many", "n_plus_one_calls"])
def test_a_higher_threshold_also_holds_for_them(name):
    assert count_loops(look_up(range(6)), step=0, **{name: 7}) == 0
    assert count_loops(look_up(range(7)), step=0, **{name: 7}) == 1


@pytest.mark.parametrize(
    ("condition", "n_values", "n_loops"),
    [
        ("run = ? AND t.event_type", 10, 1),
        ("run = ? AND t.event_type", 9, 1),
        ("run = ? AND t.id", 10, 0),
        ("run = ? AND id IN (?, ?) AND status", 10, 0),
        ("status", 10, 0),
    ],
)
def test_a_long_list_of_categories_beside_a_key_is_no_batch(condition, n_values, n_loops):
    text = f"SELECT a FROM t WHERE {condition} IN ({', '.join('?' * n_values)})"
    assert count_loops(query(text, [n]) for n in range(10)) == n_loops
