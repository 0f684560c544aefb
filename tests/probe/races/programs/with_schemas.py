"""A copy of PostgreSQL has the schema and the values of its original, in every run."""

import pytest
from common import DRIVER, refusal
from sqlalchemy import NullPool, create_engine

from spanproof.testing import assert_no_race

engine = create_engine(f"postgresql+{DRIVER}://", poolclass=NullPool)
IN_THE_CATALOGUE = r"""
    CREATE SCHEMA "odd schema";
    CREATE EXTENSION citext;
    CREATE TYPE mood AS ENUM ('calm', 'it''s');
    CREATE TABLE hen (id serial PRIMARY KEY, egg int, n int CHECK (n >= 0), name citext UNIQUE,
        twice int GENERATED ALWAYS AS (2 * n) STORED, mood mood DEFAULT 'it''s', data json,
        list int[], raw bytea, ratio float8, gap interval, code char(4) COLLATE "C");
    CREATE TABLE "odd schema"."Egg" (id int GENERATED ALWAYS AS IDENTITY (START 5) PRIMARY KEY,
        "the ""hen" int NOT NULL REFERENCES hen ON DELETE RESTRICT);
    ALTER TABLE hen ADD FOREIGN KEY (egg) REFERENCES "odd schema"."Egg" DEFERRABLE INITIALLY DEFERRED;
    CREATE TABLE log (entry text);
    CREATE UNIQUE INDEX one_calm ON hen (mood) WHERE mood = 'calm';
    CREATE VIEW everything AS SELECT (h.id, egg, name, mood, data, list, raw, ratio, gap, code)::text, twice - 2 * n AS zero,
        (SELECT count(*) FROM log) - n AS entries, e::text FROM hen h JOIN "odd schema"."Egg" e ON e.id = egg;
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (TG_OP); RETURN NEW; END';
    CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON hen FOR EACH ROW EXECUTE FUNCTION note();
    INSERT INTO hen (egg, n, name, data, list, raw, ratio, gap, code)
        VALUES (5, 0, E'é \\ '' " \n $$', 'null', '[0:1]={1,NULL}', '\x00ff', 0.1 + 1e-15, '1 mon -2 s', 'a');
    INSERT INTO "odd schema"."Egg" ("the ""hen") VALUES (1);
"""
ONLY_BY_DUMP = """
    CREATE DOMAIN small AS int CHECK (VALUE < 9);
    CREATE TABLE part (hen small REFERENCES hen) PARTITION BY LIST (hen);
    CREATE TABLE part_1 PARTITION OF part FOR VALUES IN (1);
    INSERT INTO part VALUES (1);
    CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM part;
"""
DEFINITIONS = """SELECT indexdef FROM pg_indexes WHERE schemaname <> 'pg_catalog'
    UNION SELECT pg_get_constraintdef(oid) FROM pg_constraint
    UNION SELECT (table_name, column_name, column_default, is_nullable, udt_name, collation_name)::text
        FROM information_schema.columns WHERE table_schema IN ('public', 'odd schema') ORDER BY 1"""


def run(sql):
    with engine.begin() as connection:
        result = connection.exec_driver_sql(sql)
        return result.all() if result.returns_rows else None


def make_checking_request(*queries):
    expected = [*map(run, queries)]

    def request():
        assert [*map(run, queries)] == expected
        run("UPDATE hen SET n = n + 1")

    return request


def test_with_and_without_pg_dump(monkeypatch):
    run(IN_THE_CATALOGUE)
    with monkeypatch.context() as patch:
        patch.setenv("PATH", "")
        assert_no_race(make_checking_request("SELECT * FROM everything", DEFINITIONS))
        run(ONLY_BY_DUMP)
        request = make_checking_request("SELECT * FROM everything, total, part")
        assert "pg_dump is not on the path" in refusal(request)
    assert_no_race(request)


@pytest.mark.parametrize(
    "sql",
    ["ALTER ROLE CURRENT_USER PASSWORD 'x'", "SELECT 1; CREATE TABLE t ()", "COPY hen TO '/x'"],
)
def test_statements_beyond_rows(sql):
    assert "can change more than rows" in refusal(lambda: run(sql))


def test_a_connection_without_the_orm():
    assert "only connections that Django or SQLAlchemy open" in refusal(
        lambda: engine.dialect.dbapi.connect("")
    )
