"""Attributes of calls as columns, and the templates of their texts."""

from __future__ import annotations

import random

import numpy as np
import pyarrow as pa
import pytest
from tests.oracles.templates import template
from tests.support.field_worlds import CLIENT, T0, World, host

from spanproof.calls.attributes import CallAttributes
from spanproof.kernels import templates
from spanproof.table.texts import MASK, Style, Texts, encode_texts

pytestmark = pytest.mark.kernels

PIECES = (
    *"'\\/:?#&=@- _a7é",
    *(
        '"',
        '="',
        ': "',
        ".",
        "''",
        "://",
        "http://",
        "12",
        "2024",
        "v2",
        *("/2.0", "/v1.", "E'\\'"),
        *("sku123", "p1_", "0"),
        "0123456789abcdef",
        "0123456789abcde",
        *("REDACTED12345678", "REDACTED", "REDACTEE12345678"),
    ),
    "123e4567-e89b-12d3-a456-426614174000",
)


def calls(*attributes):
    world = World()
    for one in attributes:
        world.span(host("web"), "call", CLIENT, T0, T0 + 1, attributes=one)
    return CallAttributes(world.table)


@pytest.mark.parametrize("key", ["server.service.name", "service.peer.name", "peer.service"])
def test_the_called_service_has_three_names(key):
    assert calls({key: "cart", "server.address": "10.0.0.1"}).peer_service.at(0) == "cart"


@pytest.mark.integration
@pytest.mark.parametrize("style", Style)
def test_templates_agree_with_regular_expressions(style):
    draw = random.Random(style.value)
    texts = sorted({"".join(draw.choices(PIECES, k=draw.randrange(12))) for _ in range(1500)})
    made = Texts(np.arange(len(texts), dtype=np.int32), pa.array(["", *texts])[1:]).templates(style)
    wanted = [template(text, style.name.lower()) for text in texts]
    assert [made.at(row) for row in range(len(texts))] == wanted
    assert len(set(made.codes.tolist())) == len(set(wanted))
    assert (getattr(templates, style.name), chr(templates.MASK)) == (style, MASK)


@pytest.mark.parametrize(
    ("style", "text", "masked"),
    [
        (
            Style.STATEMENT,
            "SELECT t0.a WHERE b = 'it''s' AND c = 17",
            "SELECT t0.a WHERE b = ? AND c = ?",
        ),
        (
            Style.STATEMENT,
            '{"find": "users", "filter": {"name": "bob"}}',
            '{"find": "users", "filter": {"name": ?}}',
        ),
        (
            Style.STATEMENT,
            'WHERE "a"."c" = "d"."e" AND f = "g"',
            'WHERE "a"."c" = "d"."e" AND f = ?',
        ),
        (Style.SHAPE, r"a LIKE 'x' ESCAPE '\' AND b = 'y'", "a LIKE ? ESCAPE ? AND b = ?"),
        (
            Style.URL,
            "https://me:secret@api:81/v2/users/7?key=k&n=1#top",
            "api:81/v2/users/?" + "?key&n",
        ),
        (Style.STATEMENT, "p1_0.id = 1 OR logs_1.a = t1_17.b", "p1_0.id = ? OR logs_?.a = t1_?.b"),
        (Style.SHAPE, "p1_0.id = 1", "p_?.id = ?"),  # as in the keys that baselines have
        (Style.URL, "/api/2.0/v10.1/prices/12.50/1.2.3", "/api/2.0/v10.1/prices/?.?/?.?.?"),
    ],
)
def test_a_template_has_no_particulars(style, text, masked):
    assert encode_texts([text]).template_at(0, style).replace(MASK, "?") == masked


@pytest.mark.parametrize(
    "spelt",
    [
        {"rpc.service": "shop.Cart", "rpc.method": "Get", "rpc.grpc.status_code": 5},
        {"rpc.method": "shop.Cart/Get", "rpc.response.status_code": "NOT_FOUND"},
        {"rpc.method": "/shop.Cart/Get", "rpc.status_code": "not_found"},
        {"rpc.service": "shop.Cart", "rpc.method": "shop.Cart/Get", "rpc.grpc.status_code": "5"},
    ],
)
def test_an_rpc_is_the_same_in_every_spelling(spelt):
    columns = calls(spelt, {})
    read = columns.rpc_service, columns.rpc_method, columns.read_rpc_statuses(np.arange(2))
    assert [texts.to_list() for texts in read] == [["shop.Cart", ""], ["Get", ""], ["5", ""]]


def test_the_current_name_of_an_attribute_wins():
    old, new = {"http.method": "PUT"}, {"http.request.method": "GET"}
    method = calls(old, old | new, new | old, {}, {"http.method": 7}).method
    assert [method.at(row) for row in range(5)] == ["PUT", "GET", "GET", "", ""]


def test_a_status_may_be_a_number_or_its_digits():
    values = (503, "404", 502.0, "OK", 0, 700, True, float("nan"))
    columns = calls({}, *({"http.status_code": value} for value in values))
    assert columns.http_status.tolist() == [0, 503, 404, 502, 0, 0, 0, 0, 0]
    assert np.flatnonzero(columns.failed).tolist() == [1, 3]


def test_identifiers_are_equal_for_a_number_and_its_digits():
    values = (7, "7", "007", "x", 0, -(2**63))
    texts = calls({}, *({"id": value} for value in values)).identifiers(("id",), np.arange(7))
    assert [texts.at(row) for row in range(7)] == ["", *map(str, values)]
    assert texts.codes[0] == -1
    assert texts.codes[1] == texts.codes[2]
