"""The parser gets fewer of the columns that an ORM selects, and reads the same from them."""

import pytest
from tests.support.growth_worlds import SCHEMA, record_catalog

from spanproof.calls import parsing
from spanproof.calls.catalog import decode_catalog

COLUMNS = '"post"."id", "post"."slug", "post"."title", T3."id", T3."post_id"'
TABLES = 'FROM "post" JOIN "vote" T3 ON T3."post_id" = "post"."id" WHERE "post"."slug" = %s'


@pytest.mark.parametrize(
    ("statement", "is_shorter"),
    [
        (f"SELECT {COLUMNS} {TABLES}", True),
        (f'SELECT /* url=a */ {COLUMNS} {TABLES} ORDER BY "post"."id" LIMIT 1', True),
        (f'/* a */ SELECT {COLUMNS}, COUNT("post"."id") AS "n" {TABLES}', True),
        (f'SELECT {COLUMNS} AS "last" {TABLES}', True),
        (f"SELECT {COLUMNS} {TABLES} ORDER BY 2 LIMIT 1", False),
        (f'SELECT DISTINCT ON ("post"."id") {COLUMNS} {TABLES}', False),
    ],
)
def test_the_blocks_are_those_of_the_whole_statement(statement, is_shorter, monkeypatch):
    catalog = decode_catalog(record_catalog(SCHEMA.format("", "", "title")))
    assert (len(parsing._drop_columns(statement)) < len(statement)) is is_shorter
    blocks = parsing.parse_blocks(statement, catalog)
    monkeypatch.setattr(parsing, "_drop_columns", str)
    assert blocks[0].selected == {"post", "t3"}
    assert blocks == parsing.parse_blocks(statement, catalog)
