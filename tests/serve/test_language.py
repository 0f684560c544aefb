"""The language of the search box, and its matching against a twin in plain Python."""

import operator
import random
import re

import pytest
from tests.support.properties import count_examples
from tests.support.queries import join, list_spans, make_span
from tests.support.signal_views import add_attributes

from spanproof.errors import UsageError
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.wire import Wire
from spanproof.recording import Recording
from spanproof.serve.query.comparing import match_patterns, may_match
from spanproof.serve.query.language import Query, Term, parse_query, write_key, write_value
from spanproof.serve.query.recorded import RecordingSource
from spanproof.table import Table

STATUS = ("http.response.status_code", "http.status_code")


def make(service="web", attributes=(), resource=(), event=None, trace_id=None, **fields):
    request = make_span(service, 1, 1, **fields)
    ((owner, _scope, span),) = list_spans(request)
    span.trace_id = bytes.fromhex(trace_id) if trace_id else span.trace_id
    add_attributes(span, attributes)
    add_attributes(owner, resource)
    if event:
        add_attributes(span.events.add(name="exception"), {"exception.message": event})
    return request


def decode(requests):
    return Table(**collect(Wire.of([join(*requests).SerializeToString()])).batches())


def find(query, requests, table):
    """The numbers of the matching requests. The test of raw bytes must pass each of them."""
    terms = parse_query(query)
    rows = RecordingSource(Recording(table, config=False)).select(Query(terms)).tolist()
    assert all(may_match(terms, requests[row].SerializeToString()) for row in rows), query
    return rows


SPANS = [
    make("catalogue", {"http.route": "/reviews", STATUS[0]: 200}, name="GET", kind=2),
    make("cart", {"http.target": "/cart/ben-3?x=1", STATUS[1]: "503"}, lasts=2 * 10**9),
    make("db", {"db.statement": "select *\nfrom t", "rows": 1.5}, status={"code": 2}, kind=3),
    make("web", {"url.full": "http://shop/search?q=red", "status": "paid"}, event="Timed OUT"),
    make(None, {"rpc.grpc.status_code": 14, "tags": ["a b", 7]}, trace_id="ab" * 8 + "c1" * 8),
    make("web", {"ok": True}, {"process.command_line": "--cart", "host.name": "node-9"}),
]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("query", "rows"),
    [
        ("reviews", [0]), ("/reviews", [0]), ("Cart", [1]), ("ben-3", [1]), ("node-9", [5]),
        ("db.query.text=SELECT*", [2]), ("db.query.text=SELECT", []), ("/search?q=red", [3]),
        ("http.response.status_code>=500", [1]), ("http.response.status_code!=200", [1]),
        ("HTTP.status_code = 200", [0]), ("http.status_code=2xx", [0]), ("status >= 500", [1]),
        ("status=error", [1, 2]), ("error=true", [1, 2]), ("status!=ok kind=client", [2]),
        ('"status"=PAID', [3]), ("service:cart", [1]), ("service='cart' AND ben", [1]),
        ("service=unknown_service", [4]), ("service!=*a*", [2, 3, 4, 5]), ("name=get", [0]),
        ("duration > 1.5 s", [1]), ("duration<=1us kind=internal", [3, 4, 5]), ("503", [1]),
        ("200", [0]), ("20", []), ('"timed out"', [3]), ("event=exception", [3]),
        ("exception.message=timed*", [3]), ("url.path=/cart/ben-3", [1]), ("rows>1", [2]),
        ("rpc.response.status_code=unavailable", [4]), ('tags="A B"', [4]), ("tags>6", [4]),
        ("ok=true", [5]), ("ok=*", [5]), ("ABABABA", [4]), ("c1c1c1c1c1", [4]), ("abab", []),
        ("trace=aba", [4]), ("trace=100", [0, 1, 2, 3, 5]), ("trace!=ab", [0, 1, 2, 3, 5]),
        ("otel.status_code=error", [2]), ("", [0, 1, 2, 3, 4, 5]),
    ],
)  # fmt: skip
def test_a_search_finds_what_it_means(query, rows):
    assert find(query, SPANS, decode(SPANS)) == rows


@pytest.mark.parametrize(
    ("query", "cause"),
    [
        ("!=200", "`!=200` at character 1: != needs a key"),
        ('cart "open end', "at character 6: a double quote is not closed"),
        ('a=b"', "not closed"), ("a=", "needs a value"), ("a= b=1", "needs a value"),
        ("a>b", "needs a number"), ("duration>5", "such as 250ms"), ("a=~b", "regular"),
        ("a=>5", "write >="), ("a OR b", "OR is not supported"), ("kind=x", "one of internal"),
        ("service>3", "only with ="), ("trace=xyz", "hex digits"), ("a " * 21, "at most 20"),
        ("a" * 2001, "at most 2,000"), ("\ud800", "Unicode"), ('"\ud800"=1', "Unicode"),
    ],
)  # fmt: skip
def test_what_is_not_understood_is_refused(query, cause):
    with pytest.raises(UsageError, match=re.escape(cause)):
        parse_query(query)


@pytest.mark.parametrize("word", ["localhost:80", "List<String>", "<lambda>", "a->b", "x?q=1"])
def test_text_with_signs_is_a_word(word):
    assert parse_query(f"GET {word}") == [Term("GET"), Term(word)]


def test_written_keys_and_values_are_read_back():
    rng = random.Random(1)
    texts = ["".join(rng.choices("a1 \"\\'=<>~!:.", k=rng.randrange(5))) for _ in range(500)]
    for key, value in zip([*texts[::-1], "status", "error"], [*texts, "ok", "true"], strict=True):
        (term,) = parse_query(f"{write_key(key, 'traces')}={write_value(value)}")
        assert (term.keys, term.operator, term.value) == ((key,), "=", value)


def test_requests_without_the_text_are_not_decoded():
    data = SPANS[0].SerializeToString()
    for query in ("cart", "service=web", "db.statement=*", "http.route=/x*", "trace=abcd"):
        assert not may_match(parse_query(query), data), query


def test_many_wildcards_take_no_exponential_time():
    assert not match_patterns(["*a" * 900 + "*b"], ["a" * 5000]).any()


@pytest.mark.integration
def test_random_searches_agree_with_a_twin():
    rng = random.Random(57)
    texts = ["", "5", "50", "-1", "2.5", "Ask", "a\u017f\u212a", "É a", "é", "true", "a.k", "1e1"]
    values = [*texts, 5, 50, -1, 2**63 - 1, 2.5, 5.0, True, b"\x50", ["ask", 5], [[2.5]]]
    spans = [{key: rng.choice(values) for key in rng.sample("xyz", 2)} for _ in range(60)]
    requests = [make("-", each, name="-") for each in spans]
    table = decode(requests)
    orders = {">": operator.gt, ">=": operator.ge, "<": operator.lt, "<=": operator.le}

    def flatten(value):
        return [x for each in value for x in flatten(each)] if type(value) is list else [value]

    def fits(pattern, text):
        return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text, re.IGNORECASE)

    def to_number(value):
        if type(value) is str and re.fullmatch(r"-?\d[\d.e]*", value):
            return float(value)
        return value if type(value) in (int, float) else None

    def equals(typed, value):
        if type(value) in (int, float) and to_number(typed) == value:
            return True
        return fits(typed, value.hex() if type(value) is bytes else str(value))

    def holds(key, sign, typed, span):
        if not sign:
            own = flatten(["-", *span.values()])
            return any(
                fits(f"*{typed}*", x) if type(x) is str else (type(x), str(x)) == (int, typed)
                for x in own
            )
        own = flatten(span[key]) if key in span else []
        if sign in orders:
            numbers = [n for n in map(to_number, own) if n is not None]
            return any(orders[sign](n, float(typed)) for n in numbers)
        return bool(own) and any(equals(typed, x) for x in own) == (sign == "=")

    for _ in range(count_examples(150)):
        key, sign = rng.choice("xyz"), rng.choice(["", "", "=", "=", "!=", *orders])
        typed = rng.choice(["5", "2.5", "-1", "10"] if sign in orders else texts[1:])
        if sign not in orders and rng.random() < 0.4:
            at = rng.randrange(len(typed))
            typed = f"{typed[:at]}*{typed[at + (len(typed) > 1) :]}".upper()
        query = f'{key * bool(sign)}{sign}"{typed}"'
        expected = [row for row, span in enumerate(spans) if holds(key, sign, typed, span)]
        assert find(query, requests, table) == expected, query
