"""Asks a database for its tables, with their columns, foreign keys, indexes and partitions.

It reads no row. Source: PostgreSQL, "System Catalogs"; MySQL and MariaDB, "INFORMATION_SCHEMA
Tables"; SQLite, "PRAGMA Statements" and "CREATE TABLE".
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, starmap
from typing import Any, Final

from spanproof.calls.catalog import BY_HASH, BY_LIST, BY_RANGE, Catalog, Key, name_collation
from spanproof.serve.dev.catalogs import connecting
from spanproof.serve.dev.catalogs.definitions import list_collations, replace_brackets, split_list
from spanproof.serve.dev.catalogs.logins import Address, Login
from spanproof.serve.dev.catalogs.tables import ColumnRow, KeyRow, build_tables

_OF_POSTGRESQL: Final = """
    SELECT CASE WHEN pg_table_is_visible(c.oid) THEN '' ELSE n.nspname END, c.relname, {}
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace {}
    WHERE c.relkind IN ('r', 'p', 'm') AND NOT c.relispartition
    AND n.nspname !~ '^(pg_|information_schema$)'"""
# A table and its partitions at any depth, each with the `path` of partitions that leads to it.
_MEMBERS: Final = """
    JOIN (WITH RECURSIVE below (root, oid, path) AS (
        SELECT oid, oid, '{}'::oid[] FROM pg_class WHERE relkind IN ('r', 'p', 'm')
        AND NOT relispartition
        UNION ALL SELECT root, p.oid, path || p.oid FROM below
        JOIN pg_inherits ON inhparent = below.oid
        JOIN pg_class p ON p.oid = inhrelid AND p.relispartition
    ) SELECT *, coalesce(path[cardinality(path)], 0) AS part FROM below) m ON m.root = c.oid"""
# The operators are those of its family: btree_gin has none for varchar but those for text.
_OPERATOR_CLASSES: Final = """
    SELECT o.oid, m.amname, pg_indexam_has_property(m.oid, 'can_order'), array_agg(p.oprname::text)
    FROM pg_opclass o JOIN pg_am m ON m.oid = o.opcmethod
    LEFT JOIN pg_amop a ON a.amopfamily = o.opcfamily
    LEFT JOIN pg_operator p ON p.oid = a.amopopr GROUP BY 1, 2, 3"""
_OF_MYSQL: Final = (
    "SELECT '', table_name, {} FROM information_schema.{} WHERE table_schema = DATABASE() {}"
)
_BASE_TABLES: Final = """AND table_name IN (SELECT table_name FROM information_schema.tables
    WHERE table_schema = DATABASE() AND table_type != 'VIEW')"""
# MariaDB checks a UNIQUE on long values by their hashes, but finds no rows by them.
_IS_LONG_UNIQUE: Final = """index_type = 'HASH' AND table_name NOT IN (SELECT table_name
    FROM information_schema.tables WHERE table_schema = DATABASE() AND engine = 'MEMORY')"""
_MYSQL_PARTITIONS: Final = """SELECT DISTINCT table_name, partition_method, partition_expression,
    subpartition_method, subpartition_expression FROM information_schema.partitions
    WHERE table_schema = DATABASE() AND partition_method IS NOT NULL"""
_OF_SQLITE: Final = """
    SELECT '', t.name, {} FROM (
        SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0 LIMIT -1
    ) t CROSS JOIN {}"""  # a virtual table has no root page, and may need an extension
_LONG_TYPES: Final = ("array", "bpchar", "bytea", "citext", "hstore", "jsonb", "text", "varchar")
# An entry of PostgreSQL's B-tree has at most 2,704 bytes. Headers take 12, and a character up to 4.
_CHARACTERS_MAX: Final = (2704 - 12) // 4
_USES: Final = ("=", "range", "order")
# By the bits of pg_index.indoption: 1 is DESC, and 2 is NULLS FIRST.
_ORDERS: Final = ("", "DESC NULLS LAST", "NULLS FIRST", "DESC")
_STRATEGIES: Final = {
    "r": BY_RANGE,
    "l": BY_LIST,
    "h": BY_HASH,
}  # by pg_partitioned_table.partstrat
_PRUNING_LACKS: Final = {BY_RANGE: ("order",), BY_LIST: ("order",), BY_HASH: ("range", "order")}
# What MySQL can follow from a range of a column to partitions: the column, or a rising function.
_RISING: Final = r"(?i)(?:`[^`]++`|[\w,])+|(?:year|to_days|to_seconds|unix_timestamp)\([^()]++\)"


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
    # The pg_get functions lock the table, so they are called only where there is an expression.
    # An index of a partitioned table is read from its parts, which may differ in their order.
    keys = _OF_POSTGRESQL.format(
        """i.indexrelid, i.indisunique, pg_get_expr(i.indpred, i.indrelid), k,
        coalesce(a.attname::text, pg_get_indexdef(i.indexrelid, k, true)),
        l.collname, i.indoption[k - 1], i.indclass[k - 1], m.part""",
        f"""{_MEMBERS} JOIN pg_index i ON i.indrelid = m.oid AND i.indisvalid
        AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhparent = i.indexrelid)
        CROSS JOIN generate_series(1, i.indnkeyatts) k
        LEFT JOIN pg_collation l ON l.oid = i.indcollation[k - 1]
        LEFT JOIN pg_attribute a ON a.attrelid = m.oid AND a.attnum = i.indkey[k - 1]""",
    )
    partition_keys = _OF_POSTGRESQL.format(
        """m.oid, m.part, p.partstrat, k, l.collname, a.attname,
        CASE WHEN a.attname IS NULL THEN pg_get_partkeydef(m.oid) END""",
        f"""{_MEMBERS} JOIN pg_partitioned_table p ON p.partrelid = m.oid
        CROSS JOIN generate_series(1, p.partnatts) k
        LEFT JOIN pg_collation l ON l.oid = p.partcollation[k - 1]
        LEFT JOIN pg_attribute a ON a.attrelid = m.oid AND a.attnum = p.partattrs[k - 1]""",
    )
    # A foreign table can be a partition too, but its indexes are elsewhere.
    leaves = _OF_POSTGRESQL.format(
        "m.path", f"{_MEMBERS} JOIN pg_class l ON l.oid = m.part AND l.relkind = 'r'"
    )
    with connecting.open_postgresql(address, login) as ask:
        classes = {row[0]: row[1:] for row in ask(_OPERATOR_CLASSES)}
        dividing = [*map(_read_postgresql_partition_key, ask(partition_keys))]
        tables = build_tables(
            map(_read_postgresql_column, ask(columns)),
            ask(foreign_keys),
            chain(dividing, (_read_postgresql_key(row, classes) for row in ask(keys))),
            ask(leaves) if dividing else (),
        )
    return Catalog("postgresql", tables)


def _read_postgresql_column(row: Sequence[Any]) -> ColumnRow:
    schema, table, name, declared, collation, base, length = row
    is_limited = base != "array" and 0 < length <= _CHARACTERS_MAX
    long_type = base if base in _LONG_TYPES and not is_limited else ""
    return ColumnRow(schema, table, name, declared, name_collation(collation or ""), long_type)


def _read_postgresql_key(row: Sequence[Any], classes: Mapping[int, Sequence[Any]]) -> KeyRow:
    """Its operators tell what it serves: `text_pattern_ops` has no `<`, and GIN on JSON no `=`."""
    collation, options, operator_class, partition = row[7:]
    method, can_order, operators = classes[operator_class]
    serves = "=" in operators, "<" in operators, can_order and "<" in operators
    lacks = tuple(use for use, is_served in zip(_USES, serves, strict=True) if not is_served)
    details = Key(name_collation(collation or ""), _ORDERS[options & 3], lacks)
    return KeyRow(*row[:7])._replace(
        details=details, method="" if method == "btree" else method, partition=partition
    )


def _read_postgresql_partition_key(row: Sequence[Any]) -> KeyRow:
    schema, table, divided, partition, strategy, nth, collation, column, definition = row
    method, expression = _STRATEGIES[strategy], column or split_list(definition)[nth - 1]
    key = KeyRow(schema, table, divided, is_unique=False, condition="", nth=nth, expression="")
    details = Key(name_collation(collation or ""), lacks=_PRUNING_LACKS[method])
    return key._replace(expression=expression, details=details, method=method, partition=partition)


def read_mysql(address: Address, login: Login) -> Catalog:
    with connecting.open_mysql(address, login) as ask:
        [[version]] = ask("SELECT VERSION()")
        fields = {row[0].lower() for row in ask("SHOW COLUMNS FROM information_schema.statistics")}
        key = "coalesce(column_name, expression)" if "expression" in fields else "column_name"
        hiding = {"is_visible": "is_visible = 'NO'", "ignored": "ignored = 'YES'"}
        is_invisible = next((test for field, test in hiding.items() if field in fields), "0")
        is_mariadb = "mariadb" in version.lower()
        is_only_check = _IS_LONG_UNIQUE if is_mariadb else "0"
        lacks_primary = "NOT non_unique AND index_name != 'PRIMARY'" if is_mariadb else "0"
        details = f"lower(index_type), `collation`, sub_part, {is_invisible}, {is_only_check}"
        details += f", {lacks_primary}"
        queries = (
            ("column_name, column_type", "columns", _BASE_TABLES),
            ("column_name", "key_column_usage", "AND referenced_table_name IS NOT NULL"),
            (f"index_name, NOT non_unique, '', seq_in_index, {key}, {details}", "statistics", ""),
        )
        columns, foreign_keys, keys = (ask(_OF_MYSQL.format(*parts)) for parts in queries)
        divided = ask(_MYSQL_PARTITIONS)
    levels = ((row[0], *level) for row in divided for level in (row[1:3], row[3:]) if level[1])
    all_keys = chain(map(_read_mysql_key, keys), *starmap(_list_mysql_partition_keys, levels))
    tables = build_tables(starmap(ColumnRow, columns), foreign_keys, all_keys)
    return Catalog("mariadb" if is_mariadb else "mysql", tables)


def _read_mysql_key(row: Sequence[Any]) -> KeyRow:
    method, direction, prefix, is_invisible, is_only_check, lacks_primary = row[7:]
    lacks: tuple[str, ...] = ()
    if method in ("fulltext", "spatial") or is_only_check:
        lacks = _USES
    elif method == "hash":
        lacks = ("range", "order")
    elif prefix:
        lacks = ("order",)
    return KeyRow(*row[:7])._replace(
        details=Key("", "DESC" if direction == "D" else "", lacks),
        method="" if method == "btree" else method,
        is_invisible=bool(is_invisible),
        is_primary=row[2] == "PRIMARY",
        lacks_primary=bool(lacks_primary),
    )


def _list_mysql_partition_keys(table: str, strategy: str, expression: str) -> Iterator[KeyRow]:
    """The keys are columns. A function such as MONTH scatters their values, as a hash does."""
    method = {"RANGE": BY_RANGE, "LIST": BY_LIST}.get(strategy.removesuffix(" COLUMNS"), BY_HASH)
    if not re.fullmatch(_RISING, expression):
        method = BY_HASH
    names = re.findall(r"`([^`]++)`", expression) or re.findall(r"\b\w++(?!\()", expression)
    for nth, name in enumerate(names):
        key = KeyRow("", table, expression, is_unique=False, condition="", nth=nth, expression=name)
        yield key._replace(details=Key(lacks=_PRUNING_LACKS[method]), method=method)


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
    collations = {table: list_collations(sources[table]) for table in {row[1] for row in declared}}
    columns = [
        ColumnRow("", table, name, kind, collations[table].get(nth, ""))
        for _, table, name, kind, nth, _in_key in declared
    ]
    # An INTEGER PRIMARY KEY is the table's own order, and is listed as no index.
    with_index = {row[1] for row in listed if row[2] == "pk"}
    keys = [
        KeyRow("", table, "", is_unique=True, condition="", nth=0, expression=name, method="rowid")
        for _, table, name, _type, _nth, in_key in declared
        if in_key and table not in with_index
    ]
    for _, table, _origin, index, is_unique, is_partial, nth, name, collation, descends in listed:
        # Expressions and conditions stand only in the statement that has made the index.
        source = sources[index] if is_partial or not name else ""
        *written, condition = split_list(replace_brackets(source))
        details = Key(name_collation(collation), "DESC" if descends else "")
        key = name or written[nth]
        keys.append(KeyRow("", table, index, is_unique, condition, nth, key, details))
    return Catalog("sqlite", build_tables(columns, foreign_keys, keys))
