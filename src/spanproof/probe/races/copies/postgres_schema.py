"""The statements that make a database's schema anew.

The catalogue is read through a connection, so it shows uncommitted tables too, and needs no client
programs. For what it does not cover there is `pg_dump`.
Source: PostgreSQL 13 to 18, "System Catalogs" and "System Information Functions".
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from typing import Final, NamedTuple

from ..model import NotReplayedError
from .postgres_clients import LOCKED, Client, ServerError

SCHEMAS: Final = "SELECT oid FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)'"
_OF_EXTENSIONS: Final = "SELECT objid FROM pg_depend WHERE deptype = 'e'"
_OWN: Final = f"(SELECT * FROM {{}} WHERE {{}} IN ({SCHEMAS}) AND oid NOT IN ({_OF_EXTENSIONS}))"
RELATIONS: Final = _OWN.format("pg_class", "relnamespace")
FUNCTIONS: Final = _OWN.format("pg_proc", "pronamespace")
_TYPES: Final = _OWN.format("pg_type", "typnamespace")
# The tables that the role cannot read. A part of a partitioned one is of no use without the rest.
HIDDEN: Final = f"""WITH RECURSIVE hidden AS (
        SELECT oid FROM {RELATIONS} c WHERE relkind IN ('r', 'p') AND NOT
            (has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(oid, 'SELECT'))
        UNION SELECT CASE oid WHEN inhrelid THEN inhparent ELSE inhrelid END
            FROM pg_inherits JOIN hidden ON oid IN (inhrelid, inhparent))
    SELECT oid FROM hidden"""
_HIDDEN_TABLES: Final = f"""SELECT json_build_array(c.oid::regclass::text,
        (SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', '
                ORDER BY attnum)
            FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
        has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE')
            OR has_table_privilege(c.oid, 'DELETE')) v
    FROM pg_class c WHERE oid IN ({HIDDEN}) ORDER BY oid"""

_SEQUENCE_OPTIONS: Final = """format('INCREMENT %s MINVALUE %s MAXVALUE %s START %s %s',
    seqincrement, seqmin, seqmax, seqstart, CASE WHEN seqcycle THEN 'CYCLE' END)"""
_COLUMN: Final = f"""concat_ws(' ', quote_ident(attname), format_type(atttypid, atttypmod),
    CASE WHEN attcollation <> 0 THEN 'COLLATE ' || attcollation::regcollation END,
    CASE WHEN attnotnull AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid
        AND conkey = ARRAY[attnum] AND contype = 'n' AND NOT convalidated) THEN 'NOT NULL' END,
    (SELECT format(CASE attgenerated WHEN '' THEN 'DEFAULT (%s)'
            ELSE 'GENERATED ALWAYS AS (%s) STORED' END, pg_get_expr(adbin, adrelid))
        FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum),
    (SELECT format('GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)',
            CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END,
            seqrelid::regclass, {_SEQUENCE_OPTIONS})
        FROM pg_depend JOIN pg_sequence ON seqrelid = objid
        WHERE attidentity <> '' AND refclassid = 'pg_class'::regclass AND refobjid = attrelid
            AND refobjsubid = attnum AND deptype = 'i'))"""
_CONSTRAINTS: Final = f"""SELECT format('ALTER TABLE %s ADD CONSTRAINT %I %s',
        conrelid::regclass, conname, pg_get_constraintdef(k.oid)) v
    FROM pg_constraint k JOIN {RELATIONS} c ON c.oid = conrelid"""
_EXTENSIONS: Final = (
    f"SELECT 'CREATE SCHEMA IF NOT EXISTS ' || oid::regnamespace v FROM ({SCHEMAS}) s",
    """SELECT format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s CASCADE',
        extname, extnamespace::regnamespace) v FROM pg_extension
        WHERE extname <> 'pg_stat_statements' ORDER BY oid""",
)
_DEFINITIONS: Final = (  # in the order in which they depend on each other
    f"""SELECT format('CREATE TYPE %s AS ENUM (%s)', t.oid::regtype,
        (SELECT string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder)
            FROM pg_enum WHERE enumtypid = t.oid)) v FROM {_TYPES} t WHERE typtype = 'e'""",
    f"""SELECT format('CREATE SEQUENCE %s AS %s %s',
            seqrelid::regclass, seqtypid::regtype, {_SEQUENCE_OPTIONS}) v
        FROM pg_sequence JOIN {RELATIONS} c ON c.oid = seqrelid
        WHERE seqrelid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'i')""",
    f"SELECT pg_get_functiondef(oid) v FROM {FUNCTIONS} f ORDER BY oid",
    f"""SELECT format('CREATE TABLE %s (%s)', c.oid::regclass,
        (SELECT string_agg({_COLUMN}, ', ' ORDER BY attnum) FROM pg_attribute
            WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)) v
        FROM {RELATIONS} c WHERE relkind = 'r' ORDER BY oid""",
    f"""SELECT format('ALTER SEQUENCE %s OWNED BY %s.%I',
            objid::regclass, attrelid::regclass, attname) v
        FROM pg_depend JOIN {RELATIONS} c ON c.oid = objid AND relkind = 'S' AND deptype = 'a'
        JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid""",
    f"""{_CONSTRAINTS} WHERE contype IN ('p', 'u', 'x', 'c') OR (contype = 'n' AND NOT convalidated)
        ORDER BY k.oid""",
    f"""SELECT pg_get_indexdef(indexrelid) v FROM pg_index JOIN {RELATIONS} c ON c.oid = indrelid
        WHERE indisready AND indexrelid NOT IN
            (SELECT conindid FROM pg_constraint WHERE contype <> 'f') ORDER BY indexrelid""",
    f"{_CONSTRAINTS} WHERE contype = 'f' ORDER BY k.oid",
    f"""SELECT format('CREATE VIEW %s %s AS %s', oid::regclass,
            'WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(oid)) v
        FROM {RELATIONS} c WHERE relkind = 'v' ORDER BY oid""",
    f"""SELECT pg_get_triggerdef(t.oid) v FROM pg_trigger t JOIN {RELATIONS} c ON c.oid = tgrelid
        WHERE NOT tgisinternal AND tgenabled IN ('O', 'A')""",
)
_NOT_COVERED: Final = f"""
    SELECT pg_describe_object('pg_class'::regclass, oid, 0) v FROM {RELATIONS} c
        WHERE relkind NOT IN ('r', 'v', 'i', 'S') OR relhassubclass OR relrowsecurity
    UNION ALL SELECT 'rule ' || rulename FROM pg_rewrite JOIN {RELATIONS} c ON c.oid = ev_class
        WHERE rulename <> '_RETURN'
    UNION ALL SELECT 'type ' || typname FROM {_TYPES} t WHERE typtype IN ('d', 'r')
    UNION ALL SELECT 'aggregate ' || proname FROM {FUNCTIONS} f WHERE prokind = 'a'
    UNION ALL SELECT pg_describe_object(classid, objid, 0) FROM pg_depend
        WHERE refclassid = 'pg_namespace'::regclass AND refobjid IN ({SCHEMAS})
        AND objid NOT IN ({_OF_EXTENSIONS})
        AND classid::regclass::text ~ '^pg_(collation|conversion|op|ts_)'"""
# Through these, a statement on the copy could act outside it.
_REACHING_OUT: Final = f"""
    SELECT 'the foreign server ' || srvname v FROM pg_foreign_server
    UNION ALL SELECT 'the extension ' || extname FROM pg_extension
        WHERE extname IN ('dblink', 'http', 'pg_net', 'pg_cron')
    UNION ALL SELECT format('the function %s in the language %s', proname, lanname)
        FROM {FUNCTIONS} f JOIN pg_language l ON l.oid = prolang
        WHERE NOT lanpltrusted AND lanname <> 'internal'"""
# Any change of a row gives it another transaction id or another place. Source: "System Columns".
_CATALOGS: Final = """namespace class attribute attrdef constraint index inherits trigger rewrite
    policy proc type enum sequence extension foreign_server collation operator auth_members"""
_STAMP: Final = """(SELECT count(*) || ':' || coalesce(sum(hashtext(xmin::text || ctid::text)), 0)
    FROM pg_catalog.pg_{})"""
_VERSION: Final = f"""SELECT concat_ws(' ', pg_postmaster_start_time(), current_database(),
    current_user, current_setting('is_superuser'),
    {", ".join(map(_STAMP.format, _CATALOGS.split()))}) v"""
_ENTRY: Final = r"(?m)^--\n-- Name: .*?; Type: ([A-Z ]+); Schema: .*\n--$"  # as `pg_dump` heads one
# The first two exist already. An event trigger needs a superuser, and rows never fire it.
_UNWANTED_ENTRIES: Final = ("SCHEMA", "EXTENSION", "EVENT TRIGGER")


class HiddenTable(NamedTuple):
    """One that the application's role cannot read. A copy has it empty, and refuses to read it.

    If that role has no right on it at all, only functions with their owner's rights write to it,
    as to an audit log.
    """

    name: str
    columns: str  # with their types
    has_any_right: bool


def list_hidden(client: Client) -> list[HiddenTable]:
    return [HiddenTable(*row) for row in client.fetch(_HIDDEN_TABLES)]


def read_version(client: Client) -> str:
    """Return a text that is the same for as long as the schema and the rights on it are."""
    return client.fetch(_VERSION)[0]


def read_extensions(client: Client) -> list[str]:
    """Return the statements that come first, and need the application's own rights."""
    return [statement for query in _EXTENSIONS for statement in client.fetch(query)]


def read_schema(client: Client) -> tuple[list[str], str]:
    """Return the statements, or else none and the reason. The search path must be empty."""
    if found := client.fetch(_REACHING_OUT):
        raise NotReplayedError(
            f"the database has {found[0]}, through which a copy could reach other systems",
            "leave that out of the database for tests and development",
        )
    if found := client.fetch(_NOT_COVERED):
        return [], f"it has the {found[0]}"
    return [statement for query in _DEFINITIONS for statement in client.fetch(query)], ""


class DumpError(ServerError):
    """`pg_dump` is missing, or has failed."""


def dump_schema(environment: dict[str, str], hidden: list[HiddenTable]) -> list[str]:
    """`environment` has libpq's variables, so that no password is in a command line."""
    if not (program := shutil.which("pg_dump")):
        raise DumpError("pg_dump is not on the path")
    left_out = "owner privileges comments tablespaces publications subscriptions security-labels"
    command = [program, "--schema-only", "--encoding=UTF8", "--lock-wait-timeout=1000"]
    command += [f"--no-{part}" for part in (*left_out.split(), "password")]
    command += [f"--exclude-table={table.name}" for table in hidden]
    result = subprocess.run(  # noqa: S603 - no text of the user's is run
        command, env={**os.environ, **environment}, capture_output=True, timeout=600, check=False
    )
    if result.returncode:
        is_locked = b"LOCK TABLE" in result.stderr  # it quotes the statement that has failed
        raise DumpError(result.stderr.decode(errors="replace"), LOCKED if is_locked else "")
    script = re.sub(r"(?m)^\\(un)?restrict \w+$", "", result.stdout.decode())  # commands of psql
    # The settings before the first entry would lift our limits, and an older server lacks some.
    _settings, *parts = re.split(_ENTRY, script)
    entries = [own for own in zip(parts[::2], parts[1::2]) if own[0] not in _UNWANTED_ENTRIES]
    at = next((n for n, (kind, _) in enumerate(entries) if kind in ("TABLE", "VIEW")), len(entries))
    entries[at:at] = [("TABLE", f"CREATE TABLE {own.name} ({own.columns or ''})") for own in hidden]
    return [statement for _, statement in entries]


def leave_out_keys(schema: list[str], hidden: list[HiddenTable]) -> list[str]:
    """Return it without the foreign keys from and to those tables, whose rows are missing."""
    names = "|".join(re.escape(table.name) for table in hidden)
    key = rf"(?s)\s*ALTER TABLE (?=.* FOREIGN KEY )(?:(?:{names}) |.* REFERENCES (?:{names})\()"
    return [own for own in schema if not (hidden and re.match(key, own))]
