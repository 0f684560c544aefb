"""Which SQL could change more than the rows of its database."""

import pytest

from spanproof.probe.races.copies.postgres_reach import (
    find_in_definition,
    find_in_routine,
    find_in_statements,
)


@pytest.mark.parametrize(
    ("sql", "found"),
    [
        ("DROP DATABASE d", "drop"),
        ('drop\n\tdatabase"d"', "drop"),
        ("/* a /* nested */ comment */DROP/**/OWNED BY r", "drop"),
        ("SELECT 1 -- it's\r;CREATE ROLE r", "create"),
        ("SELECT E'\\''; ALTER SYSTEM RESET ALL; --'", "alter"),
        ("SELECT '\\'; GRANT a TO b; --'", "grant"),
        ('SELECT "it\'s", $a$ $$ $a$, a$b$; REVOKE a FROM b', "revoke"),
        ("DO'BEGIN END'", "do"),
        ("COPY t TO '/x'; COPY t TO STDOUT", "copy"),
        ("COPY t FROM PROGRAM 'stdin'", "copy"),
        ("COMMENT ON DATABASE d IS ''", "comment"),
        ("PREPARE TRANSACTION 'x'", "prepare transaction"),
        ("LOAD 'library'", "load"),
        ('SELECT pg_catalog."pg_cancel_backend" (1)', "pg_cancel_backend"),
        ("SELECT lo_export(1, '/x')", "lo_export"),
        ("SELECT query_to_xml('SELECT 1', true, true, '')", "query_to_xml"),
        ("SELECT pg_drop_replication_slot('s')", "pg_drop_replication_slot"),
        ('WITH d AS (DELETE FROM pg_catalog."pg_authid") SELECT 1', "pg_authid"),
        ("INSERT INTO t VALUES ('; DROP DATABASE d', $$; DO$$) ON CONFLICT DO NOTHING", ""),
        ("UPDATE t SET a = E'it\\'s; DO', b = 'it''s; DO' -- ; DO", ""),
        ('SELECT "; drop x", CASE WHEN a THEN copy ELSE comment END FROM pg_database', ""),
        ('INSERT INTO "crosstab" (a) VALUES (1)', ""),
        ("COPY t (a) FROM STDIN; COPY (SELECT 1) TO STDOUT", ""),
        ("CREATE TEMPORARY TABLE t (); CREATE TABLE IF NOT EXISTS u (); DROP TABLE t", ""),
        ("PREPARE p AS SELECT 1; EXECUTE p; SET ROLE r; CALL f()", ""),
    ],
)
def test_statements(sql, found):
    assert find_in_statements(sql) == found


@pytest.mark.parametrize(
    ("language", "body", "found"),
    [
        ("plpgsql", "BEGIN CREATE ROLE r; END", "create"),
        ("plpgsql", "BEGIN IF a THEN NULL; ELSE ALTER ROLE r LOGIN; END IF; END", "alter"),
        ("plpgsql", "BEGIN <<l>> LOOP COPY t TO '/x'; END LOOP; END", "copy"),
        ("plpgsql", "BEGIN RETURN QUERY EXECUTE 'SELECT 1'; END", "execute"),
        ("sql", "SELECT pg_terminate_backend($1)", "pg_terminate_backend"),
        ("internal", "pg_terminate_backend", "pg_terminate_backend"),
        ("plperl", "return 1", "plperl"),
        ("internal", "range_constructor2", ""),
        ("plpgsql", "BEGIN copy := CASE WHEN a THEN copy ELSE load END; END", ""),
        ("plpgsql", "BEGIN RAISE 'then drop it'; NEW.\"execute\" = 1; END", ""),
        ("plpgsql", "BEGIN CREATE TEMP TABLE t () ON COMMIT DROP; END", ""),
        ("sql", "MERGE INTO a USING b ON true WHEN MATCHED THEN DO NOTHING", ""),
    ],
)
def test_routines(language, body, found):
    assert find_in_routine(language, body) == found


def test_a_definition_counts_without_the_body_of_a_function():
    assert find_in_definition("CREATE VIEW v AS SELECT pg_reload_conf()") == "pg_reload_conf"
    assert not find_in_definition("CREATE FUNCTION f() AS $f$ SELECT pg_reload_conf() $f$")
