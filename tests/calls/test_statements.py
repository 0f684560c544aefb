"""The shape of a statement, and its short form."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof.calls import statements
from spanproof.table.texts import Style, encode_texts


def shape_of(statement):
    return statements.mask_statement(encode_texts([statement]).template_at(0, Style.SHAPE))


@pytest.mark.parametrize(
    "value", ["17", "1.5", "'x'", "?", "?1", "%s", "%(id_1)s", "$12", ":id_1", ":1", "@p0"]
)
def test_every_literal_and_placeholder_has_one_shape(value):
    statement = f"SELECT a::text\n FROM t WHERE b = {value} AND c IN ({value},{value}) /* at 9 */"
    assert shape_of(statement) == "SELECT a::text FROM t WHERE b = ? AND c IN (?, …)"


@pytest.mark.parametrize(
    ("statement", "room", "short"),
    [
        (
            'SELECT "t"."a", "t"."b" FROM "t" WHERE "t"."id" = ?',
            99,
            "SELECT … FROM t WHERE t.id = ?",
        ),
        ("SELECT count(*) FROM t", 99, "SELECT count(*) FROM t"),
        (
            "SELECT a, (SELECT b FROM u) FROM t WHERE c IN (SELECT d, e FROM v)",
            99,
            "SELECT … FROM t WHERE c IN (SELECT … FROM v)",
        ),
        ("SELECT a, b, c, d", 99, "SELECT …"),
        (
            "INSERT INTO t (a, b) VALUES (?, …) RETURNING a, b",
            99,
            "INSERT INTO t (…) VALUES (?, …) RETURNING …",
        ),
        ("UPDATE t SET a = ?, b = ? WHERE id = ?", 99, "UPDATE t SET … WHERE id = ?"),
        (
            "SELECT a FROM t LEFT OUTER JOIN u ON (t.b = u.b) WHERE u.c = ? ORDER BY t.a",
            50,
            "SELECT a FROM t JOIN u WHERE u.c = ? ORDER BY …",
        ),
        (
            "SELECT a FROM t JOIN u ON b JOIN v ON c JOIN w ON d WHERE t.id = ?",
            40,
            "SELECT a FROM t JOIN u … WHERE id = ?",
        ),
        (
            "SELECT a FROM t LEFT JOIN u ON u.b = t.b JOIN v ON v.owner_id IN (?) ORDER BY t.a",
            56,
            "SELECT a FROM t JOIN u … ON owner_id IN (?) ORDER BY …",
        ),
        (f"SELECT a FROM {'t' * 40} JOIN u ON b = ?", 40, "SELECT a FROM tttttt… ON b = ?"),
        (f"SELECT a FROM {'t' * 40} WHERE id = ?", 40, "SELECT a FROM tttttt… WHERE id = ?"),
    ],
)
def test_the_short_form_keeps_the_table_and_the_condition(statement, room, short):
    assert statements.summarise_statement(statement, room) == short


WORDS = [
    "SELECT",
    "FROM",
    "WHERE",
    "IN",
    "JOIN",
    "ON",
    "ORDER BY",
    "LIMIT",
    "OFFSET",
    "VALUES",
    "ANY",
    "(",
    ")",
    ",",
    "?",
    "=",
    ">",
    "'",
    "a",
    "t.b",
    "1",
]


@given(st.lists(st.sampled_from(WORDS)).map(" ".join))
def test_any_text_has_a_short_form_and_is_bulk_only_if_it_may_be(text):
    shape = shape_of(text)
    assert len(statements.summarise_statement(shape, 40)) <= 40
    is_bulk = statements.are_batches(shape, [text]) or statements.are_pages(shape, [text])
    assert statements.may_be_bulk(shape) or not is_bulk or "'" in text


def test_a_run_of_keywords_does_not_make_the_patterns_backtrack():
    short = statements.summarise_statement("SELECT a FROM t" + " JOIN" * 2000, 40)
    assert short == "SELECT a FROM t JOIN JOIN …"
