"""Asks a database for its tables, with their columns, foreign keys and indexes. It reads no row.

Source: PostgreSQL, "System Catalogs"; MySQL and MariaDB, "INFORMATION_SCHEMA Tables"; SQLite,
"PRAGMA Statements" and "CREATE TABLE".
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import pairwise, starmap
from typing import Any, Final, NamedTuple

from spanproof.calls.catalog import Catalog, Index, Key, Kind, Table, name_collation
from spanproof.serve.dev.catalogs import connecting
from spanproof.serve.dev.catalogs.logins import Address, Login

_KINDS: Final[dict[Kind, str]] = {
    "few": r"bool|enum|tinyint\(1\)|bit\(1\)",
    "time": r"timestamp|datetime",
    "long": r"(?:tiny|medium|long)?(?:text|blob)",
}
_OF_POSTGRESQL: Final = """
    SELECT CASE WHEN pg_table_is_visible(c.oid) THEN '' ELSE n.nspname END, c.relname, {}
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace {}
    WHERE c.relkind IN ('r', 'p', 'm') AND NOT c.relispartition
    AND n.nspname !~ '^(pg_|information_schema$)'"""
_OPERATOR_CLASSES: Final = """
    SELECT o.oid, m.amname, pg_indexam_has_property(m.oid, 'can_order'), array_agg(p.oprname::text)
    FROM pg_opclass o JOIN pg_am m ON m.oid = o.opcmethod
    LEFT JOIN pg_amop a ON a.amopfamily = o.opcfamily AND a.amoplefttype = o.opcintype
    LEFT JOIN pg_operator p ON p.oid = a.amopopr GROUP BY 1, 2, 3"""
_OF_MYSQL: Final = (
    "SELECT '', table_name, {} FROM information_schema.{} WHERE table_schema = DATABASE() {}"
)
_BASE_TABLES: Final = """AND table_name IN (SELECT table_name FROM information_schema.tables
    WHERE table_schema = DATABASE() AND table_type != 'VIEW')"""
# MariaDB checks a UNIQUE on long values by their hashes, but finds no rows by them.
_IS_LONG_UNIQUE: Final = """index_type = 'HASH' AND table_name NOT IN (SELECT table_name
    FROM information_schema.tables WHERE table_schema = DATABASE() AND engine = 'MEMORY')"""
_OF_SQLITE: Final = """
    SELECT '', t.name, {} FROM (
        SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0 LIMIT -1
    ) t CROSS JOIN {}"""  # a virtual table has no root page, and may need an extension
_SQLITE_TOKEN: Final = re.compile(
    r"""(?s)--[^\n]*+|/\*.*?(?:\*/|\Z)|(?>(?:'[^']*+')+)|(?>(?:"[^"]*+")+)|(?>(?:`[^`]*+`)+)"""
    r"|\[[^]]*+]|[\w$]++|[(),]"
)
_LONG_TYPES: Final = ("array", "bpchar", "bytea", "citext", "hstore", "jsonb", "text", "varchar")
# An entry of PostgreSQL's B-tree has at most 2,704 bytes. Headers take 12, and a character up to 4.
_CHARACTERS_MAX: Final = (2704 - 12) // 4
_USES: Final = ("=", "range", "order")
# By the bits of pg_index.indoption: 1 is DESC, and 2 is NULLS FIRST.
_ORDERS: Final = ("", "DESC NULLS LAST", "NULLS FIRST", "DESC")


class _Column(NamedTuple):
    schema: str
    table: str
    name: str
    declared: str  # its type
    collation: str = ""
    long_type: str = ""


class _KeyRow(NamedTuple):
    """The `nth` key of an index, with what holds for the whole index."""

    schema: str
    table: str
    index_name: object
    is_unique: bool
    condition: str | None
    nth: int
    expression: str
    details: Key = Key()
    method: str = ""
    is_invisible: bool = False


def read_postgresql(address: Address, login: Login) -> Catalog:
    # A domain has the size of its base type. A modifier is the greatest length plus 4, or -1.
    columns = _OF_POSTGRESQL.format(
        """a.attname, CASE WHEN t.typtype = 'e' THEN 'enum' ELSE t.typname END, l.collname,
        CASE WHEN b.typcategory = 'A' THEN 'array' ELSE b.typname END,
        greatest(a.atttypmod, t.typtypmod) - 4""",
        """JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
        JOIN pg_type t ON t.oid = a.atttypid
        JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
        LEFT JOIN pg_collation l ON l.oid = a.attcollation""",
    )
    foreign_keys = _OF_POSTGRESQL.format(
        "a.attname",
        """JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype = 'f'
        JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = ANY (k.conkey)""",
    )
    # The two pg_get functions lock the table, so they are called only where there is an expression.
    keys = _OF_POSTGRESQL.format(
        """i.indexrelid, i.indisunique, pg_get_expr(i.indpred, i.indrelid), k,
        coalesce(a.attname::text, pg_get_indexdef(i.indexrelid, k, true)),
        l.collname, i.indoption[k - 1], i.indclass[k - 1]""",
        """JOIN pg_index i ON i.indrelid = c.oid AND i.indisvalid
        CROSS JOIN generate_series(1, i.indnkeyatts) k
        LEFT JOIN pg_collation l ON l.oid = i.indcollation[k - 1]
        LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[k - 1]""",
    )
    with connecting.open_postgresql(address, login) as ask:
        classes = {row[0]: row[1:] for row in ask(_OPERATOR_CLASSES)}
        tables = _build_tables(
            map(_read_postgresql_column, ask(columns)),
            ask(foreign_keys),
            (_read_postgresql_key(row, classes) for row in ask(keys)),
        )
    return Catalog("postgresql", tables)


def _read_postgresql_column(row: Sequence[Any]) -> _Column:
    schema, table, name, declared, collation, base, length = row
    is_limited = base != "array" and 0 < length <= _CHARACTERS_MAX
    long_type = base if base in _LONG_TYPES and not is_limited else ""
    return _Column(schema, table, name, declared, name_collation(collation or ""), long_type)


def _read_postgresql_key(row: Sequence[Any], classes: Mapping[int, Sequence[Any]]) -> _KeyRow:
    """Its operators tell what it serves: `text_pattern_ops` has no `<`, and GIN on JSON no `=`."""
    collation, options, operator_class = row[7:]
    method, can_order, operators = classes[operator_class]
    serves = "=" in operators, "<" in operators, can_order and "<" in operators
    lacks = tuple(use for use, is_served in zip(_USES, serves, strict=True) if not is_served)
    details = Key(name_collation(collation or ""), _ORDERS[options & 3], lacks)
    return _KeyRow(*row[:7])._replace(details=details, method="" if method == "btree" else method)


def read_mysql(address: Address, login: Login) -> Catalog:
    with connecting.open_mysql(address, login) as ask:
        [[version]] = ask("SELECT VERSION()")
        fields = {row[0].lower() for row in ask("SHOW COLUMNS FROM information_schema.statistics")}
        key = "coalesce(column_name, expression)" if "expression" in fields else "column_name"
        hiding = {"is_visible": "is_visible = 'NO'", "ignored": "ignored = 'YES'"}
        is_invisible = next((test for field, test in hiding.items() if field in fields), "0")
        is_mariadb = "mariadb" in version.lower()
        is_only_check = _IS_LONG_UNIQUE if is_mariadb else "0"
        details = f"lower(index_type), `collation`, sub_part, {is_invisible}, {is_only_check}"
        queries = (
            ("column_name, column_type", "columns", _BASE_TABLES),
            ("column_name", "key_column_usage", "AND referenced_table_name IS NOT NULL"),
            (f"index_name, NOT non_unique, '', seq_in_index, {key}, {details}", "statistics", ""),
        )
        columns, foreign_keys, keys = (ask(_OF_MYSQL.format(*parts)) for parts in queries)
    tables = _build_tables(starmap(_Column, columns), foreign_keys, map(_read_mysql_key, keys))
    return Catalog("mariadb" if is_mariadb else "mysql", tables)


def _read_mysql_key(row: Sequence[Any]) -> _KeyRow:
    method, direction, prefix, is_invisible, is_only_check = row[7:]
    lacks: tuple[str, ...] = ()
    if method in ("fulltext", "spatial") or is_only_check:
        lacks = _USES
    elif method == "hash":
        lacks = ("range", "order")
    elif prefix:
        lacks = ("order",)
    return _KeyRow(*row[:7])._replace(
        details=Key("", "DESC" if direction == "D" else "", lacks),
        method="" if method == "btree" else method,
        is_invisible=bool(is_invisible),
    )


def read_sqlite(address: Address, login: Login) -> Catalog:
    with connecting.open_sqlite(address, login) as ask:
        declared = ask(
            _OF_SQLITE.format("c.name, c.type, c.cid, c.pk", "pragma_table_xinfo(t.name) c")
        )
        foreign_keys = ask(_OF_SQLITE.format('k."from"', "pragma_foreign_key_list(t.name) k"))
        listed = ask(
            _OF_SQLITE.format(
                'i.origin, i.name, i."unique", i.partial, k.seqno, k.name, k.coll, k."desc"',
                'pragma_index_list(t.name) i, pragma_index_xinfo(i.name) k WHERE k."key"',
            )
        )
        sources = dict(ask("SELECT name, sql FROM sqlite_master WHERE type IN ('index', 'table')"))
    # No pragma has the collation of a column.
    collations = {table: _list_collations(sources[table]) for table in {row[1] for row in declared}}
    columns = [
        _Column("", table, name, kind, collations[table].get(nth, ""))
        for _, table, name, kind, nth, _in_key in declared
    ]
    # An INTEGER PRIMARY KEY is the table's own order, and is listed as no index.
    with_index = {row[1] for row in listed if row[2] == "pk"}
    keys = [
        _KeyRow("", table, "", is_unique=True, condition="", nth=0, expression=name, method="rowid")
        for _, table, name, _type, _nth, in_key in declared
        if in_key and table not in with_index
    ]
    for _, table, _origin, index, is_unique, is_partial, nth, name, collation, descends in listed:
        # Expressions and conditions stand only in the statement that has made the index.
        *written, condition = _split_list(sources[index]) if is_partial or not name else [""]
        details = Key(name_collation(collation), "DESC" if descends else "")
        key = name or re.sub(r"\[(\w+)]", r"\1", written[nth])  # brackets are quotes here
        keys.append(_KeyRow("", table, index, is_unique, condition, nth, key, details))
    return Catalog("sqlite", _build_tables(columns, foreign_keys, keys))


def _split_list(statement: str) -> list[str]:
    """Return the keys of a CREATE INDEX or the columns of a CREATE TABLE, and last what follows."""
    parts, depth, start = [], 0, 0
    for token in _SQLITE_TOKEN.finditer(statement):
        if depth == 1 and token[0] in (",", ")"):
            parts.append(statement[start : token.start()])
        if (depth, token[0]) in ((0, "("), (1, ","), (1, ")")):
            start = token.end()
        depth += (token[0] == "(") - (token[0] == ")")
        if parts and not depth:
            break
    return [*parts, statement[start:]]


def _list_collations(statement: str) -> dict[int, str]:
    """By the position of a column in this CREATE TABLE. One in parentheses is that of a CHECK."""
    collations = {}
    for nth, column in enumerate(_split_list(statement) if "collate" in statement.lower() else ()):
        words = (word for word in _SQLITE_TOKEN.findall(column) if word[:2] not in ("--", "/*"))
        depth = 0
        for word, following in pairwise(words):
            depth += (word == "(") - (word == ")")
            if not depth and word.lower() == "collate":
                collations[nth] = name_collation(following.strip("'\"`[]"))
    return collations


def _build_tables(
    columns: Iterable[_Column], foreign_keys: Iterable[Sequence[Any]], keys: Iterable[_KeyRow]
) -> tuple[Table, ...]:
    """Each row begins with a schema and a table. Those that need no schema come first."""
    by_table: defaultdict[tuple[str, str], dict[str, _Column]] = defaultdict(dict)
    for column in sorted(columns):
        by_table[column.schema, column.table][column.name] = column
    foreign = defaultdict(set)
    for schema, table, name in foreign_keys:
        foreign[schema, table].add(name)
    indexes: defaultdict[tuple[str, str], dict[object, list[_KeyRow]]] = defaultdict(dict)
    for key in sorted(keys, key=lambda key: key.nth):
        indexes[key.schema, key.table].setdefault(key.index_name, []).append(key)
    return tuple(
        Table(
            name[1],
            {one.name: _classify_type(one.declared) for one in own.values()},
            tuple(sorted({_build_index(rows, own) for rows in indexes[name].values()}, key=repr)),
            tuple(sorted(foreign[name])),
            name[0],
            collations={one.name: one.collation for one in own.values() if one.collation},
            long_types={one.name: one.long_type for one in own.values() if one.long_type},
        )
        for name, own in by_table.items()
    )


def _classify_type(declared: str) -> Kind:
    return next((kind for kind, types in _KINDS.items() if re.match(types, declared.lower())), "")


def _build_index(keys: Sequence[_KeyRow], columns: Collection[str]) -> Index:
    first, details = keys[0], tuple(key.details for key in keys)
    words = re.findall(r"\w+", _drop_literals(first.condition or ""))
    expressions = (key.expression for key in keys)
    return Index(
        tuple(one.lower() if one in columns else _simplify_key(one) for one in expressions),
        bool(first.is_unique),
        tuple(column for column in columns if column.lower() in words),
        first.method,
        details if any(one != Key() for one in details) else (),
        first.is_invisible,
    )


def _drop_literals(expression: str) -> str:
    return re.sub(r"'[^']*'", "?", expression).lower()


def _simplify_key(expression: str) -> str:
    """`UPPER(("email")::text) DESC` becomes `upper(email)`."""
    noise = r'["`]|::(?:text|character varying)|\s(?:asc|desc|collate\s+\S+)\b'
    text = re.sub(noise, "", _drop_literals(expression)).strip()
    folded = re.fullmatch(r"[(\s]*(upper|lower)[(\s]+(\w+)[)\s]+", text)
    return f"{folded[1]}({folded[2]})" if folded else text
