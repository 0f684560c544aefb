"""The line that adds an index: for the user's model, or else as SQL.

Source: Django, "Model index reference"; SQLAlchemy, "Defining Constraints and Indexes"; CREATE
INDEX in the manuals of PostgreSQL, SQLite, MySQL and MariaDB; PostgreSQL, "Hash Indexes".
"""

from __future__ import annotations

import json
import re
import zlib
from typing import Final, NamedTuple

from spanproof.calls.catalog import Model, Table, name_collation
from spanproof.calls.query_blocks import ANY_COLLATION, Column, Condition, LaterKey
from spanproof.topics.requests.missing_index.keys import find_mismatch, has_later_keys

_MYSQL: Final = ("mysql", "mariadb")
_DJANGO_NAME_MAX: Final = 30
_NAME_MAX: Final = 63
_PREFIX: Final = 191  # characters of utf8mb4 that fit a key in each of InnoDB's row formats
# By PostgreSQL's type: a start of the value that sorts like it, and always fits into a B-tree.
_STARTS: Final = {
    **dict.fromkeys(("bpchar", "bytea", "text", "varchar"), "substr({}, 1, 600)"),
    "citext": "lower(substr({}, 1, 600))",
}
_WHY_HASH: Final = "a plain index would refuse values over 2,704 bytes"


class Design(NamedTuple):
    """The index for a condition.

    collation, nulls  as in the condition, or "" if a plain index has them
    is_hash           it stores only a hash, so it takes values of any length, but serves only `=`
    is_too_long       it must sort, but cannot hold every value of the column whole
    is_second         the column has an index that does not serve, and may have the usual name
    later             the columns that follow it in the index
    """

    column: Column
    collation: str = ""
    nulls: str = ""
    is_hash: bool = False
    is_too_long: bool = False
    is_second: bool = False
    later: tuple[LaterKey, ...] = ()


def design_index(system: str, table: Table, condition: Condition) -> Design:
    column, collation = condition.column, condition.collation
    is_own = name_collation(collation) == table.collations.get(column.name, "")
    if collation == ANY_COLLATION or (is_own and not column.function):
        collation = ""
    is_second = any(index.keys[:1] == (column.key,) for index in table.indexes)
    design = Design(column, collation, condition.nulls, is_second=is_second)
    design = design._replace(later=_drop_primary_key(table, condition.later))
    if _needs_prefix(system, table, column):  # which serves all but an order
        return design._replace(is_too_long=condition.test == "order")
    if not _can_overflow(table, column):
        return design
    if condition.test in ("=", "in"):
        return design._replace(is_hash=True, nulls="")
    return design._replace(is_too_long=True)


def _drop_primary_key(table: Table, later: tuple[LaterKey, ...]) -> tuple[LaterKey, ...]:
    """InnoDB adds it to each index by itself."""
    primaries = (index.list_keys() for index in table.indexes if index.is_primary)
    added = [(name, key.order == "DESC") for keys in primaries for name, key in keys]
    return () if [(one.name.lower(), one.is_opposite) for one in later] == added else later


def _can_overflow(table: Table, column: Column) -> bool:
    """Whether a B-tree of PostgreSQL could refuse a row that the table takes today."""
    whole = (index for index in table.indexes if not index.predicate and not index.missing_in)
    trees = (index for index in whole if not index.method)
    is_in_tree = any({column.key, column.name.lower()} & {*index.keys} for index in trees)
    is_copy = column.name in table.foreign_keys  # of a value that is in the other table's B-tree
    return column.name in table.long_types and not is_in_tree and not is_copy


def advise_index(system: str, table: Table, condition: Condition) -> str:
    column, design = condition.column, design_index(system, table, condition)
    if system in _MYSQL and column.function:
        # MariaDB has no index on an expression.
        advice = f"compare {column.name} without {column.function}(), if its collation ignores case"
        plain = condition._replace(column=column._replace(function=""))
        firsts = ((index, *one) for index in table.indexes for one in index.list_keys()[:1])
        if any(
            name == plain.column.key
            and not find_mismatch(table, index, key, plain)
            and has_later_keys(table, index, 0, plain.later, ())
            for index, name, key in firsts
        ):
            return advice
        return f"{advice}, and {advise_index(system, table, plain)}"
    if design.is_too_long:
        return _advise_for_long_values(system, table, design, condition)
    if _needs_prefix(system, table, column):
        advice = f"run in a migration: {write_sql(system, table, design)}"
    else:
        advice = _advise_line(system, table, design)
    if design.is_hash:
        return f"use a hash index, since {_WHY_HASH}; {advice}"
    if column.name in table.foreign_keys and not design.is_second:
        return f"{advice} (only MySQL and MariaDB index a foreign key by themselves)"
    return advice


def warn_of_adoption(table: Table, order: Condition) -> str:
    """Return a remark if the new index may leave a partition as it is, or "".

    PostgreSQL takes a partition's own index as a part of the new one, whatever its order.
    """
    trees = (one for one in table.indexes if one.keys == (order.column.key,) and not one.method)
    orders = (key.order for index in trees for _name, key in index.list_keys())
    if table.partitionings and any(bool(order.nulls) != ("NULLS" in one) for one in orders):
        return (
            f"; if a partition has its own index on {order.column.name}, first make the new one "
            "on that partition too, since PostgreSQL would reuse the old one"
        )
    return ""


def _advise_for_long_values(system: str, table: Table, design: Design, condition: Condition) -> str:
    name = design.column.name
    if system in _MYSQL:
        return (
            f"no index can sort a TEXT or BLOB, so make {name} a VARCHAR({_PREFIX}) if its values "
            f"fit; then {_advise_line(system, table, design)}"
        )
    usual = _advise_line(system, table, design._replace(is_too_long=False))
    advice = f"only if {name} always has under 2,700 bytes (longer rows would be refused), {usual}"
    if not (start := _write_key(system, table, design)):
        return advice
    use = f"sort by {start} first" if condition.test == "order" else f"compare {start} as well"
    return f"{advice}; otherwise {use}, and run in a migration: {write_sql(system, table, design)}"


def _advise_line(system: str, table: Table, design: Design) -> str:
    model = table.model
    if model and model.orm != "django":
        return _advise_sqlalchemy(model, table, design)
    if model and re.fullmatch(r"[\w-]*", design.collation):  # Django refuses other names
        return _advise_django(model, table, design)
    return f"run in a migration: {write_sql(system, table, design)}"


def write_sql(system: str, table: Table, design: Design) -> str:
    """Return "" if no index is safe."""
    if not (key := _write_key(system, table, design)):
        return ""
    name = _name_index(f"ix_{table.name}", design, _NAME_MAX)
    target = ".".join(_quote(system, part) for part in (table.schema, table.name) if part)
    method = " USING hash" * design.is_hash
    keys = [f"{key} {design.nulls}".rstrip()]
    keys += (_quote(system, one) + (" DESC" if opposite else "") for one, opposite in design.later)
    return f"CREATE INDEX {name} ON {target}{method} ({', '.join(keys)})"


def _write_key(system: str, table: Table, design: Design) -> str:
    column = design.column
    key = _quote(system, column.name)
    if system in _MYSQL:
        has_prefix = _needs_prefix(system, table, column) and not design.is_too_long
        return key + f"({_PREFIX})" * has_prefix
    if column.function:
        key = f"{column.function}({key})"
    if design.is_too_long:
        key = _STARTS.get(table.long_types[column.name], "").format(key)
    return f"{key} COLLATE {_quote(system, design.collation)}" if key and design.collation else key


def _quote(system: str, name: str) -> str:
    mark = "`" if system in _MYSQL else '"'
    return mark + name.replace(mark, 2 * mark) + mark


def _needs_prefix(system: str, table: Table, column: Column) -> bool:
    return system in _MYSQL and table.columns[column.name] == "long"


def _name_field(model: Model, column: str) -> str:
    return dict(model.fields).get(column, column)


def _advise_django(model: Model, table: Table, design: Design) -> str:
    column = design.column
    fields = [_name_field(model, column.name)]
    fields += (
        ("-" if opposite else "") + _name_field(model, one) for one, opposite in design.later
    )
    key = field = json.dumps(fields, ensure_ascii=False)[1:-1]
    if column.function:
        key = f"models.functions.{column.function.title()}({key})"
    if design.collation:
        key = f'models.functions.Collate({key}, "{design.collation}")'
    if design.nulls:
        key = f"models.F({key})" if key == field else key
        key += ".desc(nulls_last=True)" if "LAST" in design.nulls else ".asc(nulls_first=True)"
    name = _name_index(table.name, design, _DJANGO_NAME_MAX)
    arguments = f'{f"fields=[{field}]" if key == field else key}, name="{name}"'
    if design.is_hash:  # since 6.0, Django checks that the application is installed
        return (
            f"add HashIndex({arguments}) from django.contrib.postgres.indexes to "
            f'{model.name}.Meta.indexes, and "django.contrib.postgres" to INSTALLED_APPS, then run '
            "makemigrations and migrate"
        )
    line = f"models.Index({arguments})"
    return f"add {line} to {model.name}.Meta.indexes, then run makemigrations and migrate"


def _advise_sqlalchemy(model: Model, table: Table, design: Design) -> str:
    column = design.column
    key = field = f"{model.name}.{_name_field(model, column.name)}"
    if column.function:
        key = f"func.{column.function}({key})"
    if design.collation:
        key += f".collate({json.dumps(design.collation, ensure_ascii=False)})"
    if design.nulls:
        key += ".desc().nulls_last()" if "LAST" in design.nulls else ".nulls_first()"
    for name, is_opposite in design.later:
        key += f", {model.name}.{_name_field(model, name)}{'.desc()' if is_opposite else ''}"
    if design.is_hash:
        key += ', postgresql_using="hash"'
    if key == field and not design.is_second:
        return f"set index=True on {field}, and add that index in a migration"
    line = f'Index("{_name_index(f"ix_{table.name}", design, _NAME_MAX)}", {key})'
    return f"add {line} below the class {model.name}, and add that index in a migration"


def _name_index(prefix: str, design: Design, n_max: int) -> str:
    """Each design has another name, since a column may need several indexes."""
    column = design.column
    traits = [design.collation, "nulls" * bool(design.nulls), "hash" * design.is_hash]
    traits += ["long" * design.is_too_long]
    traits += (f"{name}_desc" if is_opposite else name for name, is_opposite in design.later)
    if design.is_second and not any(traits):
        traits = ["plain"]
    whole = "_".join(filter(None, (prefix, column.name, column.function, *traits))).lower()
    name = re.sub(r"^(?![a-z])", "ix", re.sub(r"[^a-z0-9]", "_", whole))
    if name == whole and len(name) <= n_max:
        return name
    return f"{name[: n_max - 5].rstrip('_')}_{zlib.crc32(whole.encode()) & 0xFFFF:04x}"
