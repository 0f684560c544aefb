"""The test that a race comes with fits its client, and says what is left to fill in."""

import ast
import json
import re

import pytest
from tests.support.staged_races import make_visit

from spanproof.diagnosis.races.regression import write_test
from spanproof.probe.races.serving.messages import ASGI, WSGI

FORM, JSON = "application/x-www-form-urlencoded", "application/json"
PARTS = (
    b'--x\r\nContent-Disposition: form-data; name="title"\r\n\r\nK\xc3\xa4se\r\n'
    b'--x\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nprivate\r\n--x--\r\n'
)


def write(*, is_django=False, **request):
    return write_test((make_visit(**request),) * 2, [], 0, is_django=is_django)


def write_arguments(kind, body, **request):
    """Return those of the client's call, after the path."""
    call = write(headers=[("content-type", kind)], body=body, **request).splitlines()[-1]
    return call.partition('"/a"')[2].removesuffix("))").removeprefix(", ")


def test_a_double_click_is_one_function():
    assert write_test((make_visit("POST /cards"),) * 2, ["card (id 1)"], 0, is_django=False) == (
        "from spanproof.testing import assert_no_race\n\n\n"
        "def test_post_cards_has_no_race(client):\n"
        "    # Fill in: create the rows that the requests need: card (id 1).\n"
        '    assert_no_race(lambda: client.post("/cards"))'
    )


def test_the_name_has_the_ends_of_the_routes_and_that_of_the_write_first():
    visits = make_visit("POST /api/v1/shops/<shop>/orders/<id>/pay"), make_visit("PUT /ticket")
    test = write_test(visits, [], 0, is_django=False, is_of_second=True)
    assert "def test_put_ticket_during_post_shops_orders_pay_has_no_race(client):" in test


def test_two_requests_race_for_the_last_place_in_django():
    visits = (
        make_visit("POST /a", test="tests/test_a.py::test_a"),
        make_visit("PUT /b", query="c=1"),
    )
    assert write_test(visits, [], 3, is_django=True).splitlines() == [
        "import pytest",
        "from spanproof.testing import assert_no_race",
        "",
        "",
        "@pytest.mark.django_db",
        "def test_post_a_during_put_b_has_no_race_at_its_limit(client):",
        "    # Fill in: the set-up of test_a.py::test_a.",
        "    for _ in range(3):  # until one place is left",
        '        client.post("/a")',
        "    assert_no_race(",
        '        lambda: client.post("/a"),',
        '        lambda: client.put("/b?c=1"),',
        "    )",
    ]


@pytest.mark.parametrize(
    ("kind", "body", "setup", "arguments"),
    [
        (JSON, b'{"a": [1, null]}', {}, 'json={"a": [1, None]}'),
        (JSON, b"[]", {"is_django": True}, f'[], content_type="{JSON}"'),
        (FORM, b"a=1&b=2&b=3&csrf_token=4", {}, 'data={"a": "1", "b": ["2", "3"]}'),
        (FORM, b"a=1", {"is_django": True}, 'data={"a": "1"}'),
        (FORM, b"a=1", {"route": "PUT /a"}, 'data={"a": "1"}'),
        (FORM, b"a=1", {"route": "PUT /a", "is_django": True}, f'"a=1", content_type="{FORM}"'),
        (FORM, b"", {}, ""),
        (
            "multipart/form-data; boundary=x",
            PARTS,
            {},
            r'data={"title": "K\xe4se", "file": "FILL IN"}',
        ),
        (JSON, b"{", {}, 'data=b"FILL IN"'),
        ("text/plain", b"1", {"protocol": ASGI}, 'content=b"FILL IN"'),
        ("text/plain", b"1", {"protocol": ASGI, "is_django": True}, 'data=b"FILL IN"'),
        ("", b"", {"protocol": ASGI, "status": 302}, "follow_redirects=False"),
        ("", b"", {"protocol": ASGI, "status": 302, "is_django": True}, ""),
        ("", b"", {"protocol": WSGI, "status": 302}, ""),
    ],
)
def test_the_call_fits_the_client(kind, body, setup, arguments):
    assert write_arguments(kind, body, **setup) == arguments


@pytest.mark.parametrize(
    ("sent", "written"),
    [
        ("a" * 60, "a" * 60),
        ("a" * 61, "FILL IN"),
        ('say "hi"', 'say "hi"'),
        ("postgresql://ada:hunter2@db/shop", "FILL IN"),
        ({"newPassword": "hunter2", "pin": ""}, {"newPassword": "REDACTED", "pin": ""}),
        ([1] * 60, [1] * 30),
        ([1] * 61, "FILL IN"),
        ([[[[[1]]]]], [[[[[1]]]]]),
        ([[[[[[1]]]]]], [[[[["FILL IN"]]]]]),
    ],
)
def test_secret_long_or_deep_values_are_left_to_fill_in(sent, written):
    literal = write_arguments(JSON, json.dumps(sent).encode()).removeprefix("json=")
    assert ast.literal_eval(literal) == written


@pytest.mark.parametrize(
    ("request_", "gaps"),
    [
        ({"headers": [("x-csrf-token", "a")]}, []),
        ({"headers": [("x-api-key", "a")]}, ["let the client send the header x-api-key."]),
        (
            {"headers": [("cookie", "a")]},
            ["log the client in, and get a page, since a first visit may"],
        ),
        ({"body": b"a"}, ["each value that says FILL IN."]),
    ],
)
def test_comments_say_what_is_missing(request_, gaps):
    _rows, *others = re.findall("# Fill in: (.*)", write(**request_))
    assert others == gaps
