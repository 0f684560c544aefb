"""The keys and conditions of indexes, as the databases print them."""

import pytest

from spanproof.serve.dev.catalogs.definitions import list_predicates, replace_brackets, simplify_key

COLUMNS = ("status", "text", "time", "length", "E-Mail", 'a"b')


@pytest.mark.parametrize(
    ("condition", "predicates"),
    [
        ("", [()]),
        ("((status)::text = 'time'::text)", [("status",)]),
        ("(length(text) > 0)", [("text",)]),
        ("(status > '2020-01-01'::timestamp(3) without time zone)", [("status",)]),
        ("""("E-Mail" IS NULL AND "a""b" <> 'or')""", [("E-Mail", 'a"b')]),
        ("WHERE status = 1 -- or time", [("status",)]),
        ("WHERE status = 1 OR `time` IS NULL", [("status",), ("time",)]),
        ("WHERE 1 OR 0", [()]),
    ],
)
def test_a_condition_names_columns_but_no_types_functions_or_strings(condition, predicates):
    assert list_predicates(condition, COLUMNS) == predicates


@pytest.mark.parametrize(
    ("expression", "key"),
    [
        ('UPPER(("email")::text) DESC', "upper(email)"),
        (' lower( "E-Mail" ) COLLATE "NoCase" ASC', "lower(e-mail)"),
        ("lower(`a desc`)", "lower(a desc)"),
        ("lower(a) || b", "lower(a) || b"),
        ("lower(trim(a))", "lower(trim(a))"),
        ("coalesce(a, 'b'::text)", "coalesce(a, ?)"),
    ],
)
def test_a_key_is_spelled_as_in_a_query_block(expression, key):
    assert simplify_key(expression) == key


def test_brackets_become_quotes_outside_strings():
    assert replace_brackets("""lower([a "b]) = '[c]'""") == """lower("a ""b") = '[c]'"""
