"""Parses a statement into query blocks. Import it only if there is a catalog: sqlglot is large."""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import suppress
from types import UnionType
from typing import Any, Final, TypeAlias

import sqlglot
from sqlglot import exp

from spanproof.calls.catalog import Catalog, Table
from spanproof.calls.query_blocks import ANY_COLLATION, Block, Column, Condition, Join, LaterKey

_Node: TypeAlias = Any  # its base class differs between releases of sqlglot
_DIALECTS: Final = {"postgresql": "postgres", "mariadb": "mysql"}
_CUT_FROM: Final = 16_000  # characters (probe/statements.py)
_BLOCKS: Final = (exp.Select, exp.Update, exp.Delete)
_RANGES: Final = (exp.GT, exp.GTE, exp.LT, exp.LTE)
_PLACEHOLDER: Final = re.compile(
    r'(?i)(?P<name>"[^"]*+"|`[^`]*+`)|(?P<percent>%%)|(?P<key>\?[|&]?(?= (?:[%$?]|ARRAY)[^ ]))'
    r"|(?P<list>\bIN\s++)?(?:%(?:\([^()]++\))?[sbt]|[$?]\d++|(?<!\w)\$\w++|\?|(?<![:\w]):[a-z_]\w*+)"
)
_COLUMN: Final = r'(?:"\w++"|\w++)\."\w++"'
_TAG: Final = r"(?:/\*[^*]*+\*/ )?"  # a comment that names the caller
_SELECTED: Final = re.compile(rf"{_TAG}SELECT\s{_TAG}({_COLUMN}(?:, {_COLUMN})*)(?=, |\sFROM\s)")
_BY_POSITION: Final = re.compile(r"(?i)\bBY[\s(]++(?![\w\"]++\.)")  # it may count those columns

# It warns of what it does not understand, such as a placeholder for a JSON path.
logging.getLogger("sqlglot").addHandler(logging.NullHandler())


def parse_blocks(statement: str, catalog: Catalog) -> list[Block] | None:
    """Return None if it cannot be parsed, or may have lost its end."""
    dialect = _DIALECTS.get(catalog.system, catalog.system)
    if len(statement) >= _CUT_FROM:
        return None
    shorter = _drop_columns(statement)
    # The grammar wants a string in some places, as after ESCAPE, and a number in others.
    for value in ("'?'", "0"):
        with suppress(sqlglot.errors.SqlglotError, RecursionError):
            trees = filter(None, sqlglot.parse(_fill_in(shorter, value), dialect))
            return [_Reader(n, catalog).read() for tree in trees for n in tree.find_all(*_BLOCKS)]
    return None


def _drop_columns(statement: str) -> str:
    """Keep one of the columns that it selects from each table. An ORM names hundreds.

    Most of the parser's time would go into those, though only their tables count.
    """
    if not (found := _SELECTED.match(statement)) or _BY_POSITION.search(statement):
        return statement
    by_table = {column.partition(".")[0]: column for column in found[1].split(", ")}
    return statement[: found.start(1)] + ", ".join(by_table.values()) + statement[found.end(1) :]


def _fill_in(statement: str, value: str) -> str:
    def replace(found: re.Match[str]) -> str:
        if found["key"]:  # PostgreSQL's test for the keys of JSON, which is no placeholder
            return "@>"
        if found["list"]:  # psycopg2 and PyMySQL add the parentheses
            return f"IN ({value})"
        return "%" if found["percent"] else found["name"] or value

    return _PLACEHOLDER.sub(replace, statement)


def _list_own(node: _Node, kind: type | UnionType) -> list[_Node]:
    """Those at or below it, but not in a subquery."""
    below = node.dfs(prune=lambda one: one is not node and isinstance(one, _BLOCKS))
    return [one for one in below if isinstance(one, kind)]


def _split(node: _Node, connective: type[exp.Connector]) -> Iterator[_Node]:
    """The operands of nested ANDs, or of nested ORs."""
    waiting = [node] if node else []
    while waiting:
        if isinstance(node := waiting.pop(), exp.Paren):
            waiting.append(node.this)
        elif type(node) is connective:
            waiting += node.expression, node.this
        else:
            yield node


def _unwrap(node: _Node) -> tuple[_Node, str]:
    """Return it without its parentheses and its COLLATE, and the name of that collation."""
    while isinstance(node, exp.Paren):
        node = node.this
    if not isinstance(node, exp.Collate):
        return node, ""
    name = node.expression
    if name.text("table").lower() not in ("", "pg_catalog"):  # the catalog has no schemas for these
        return node.this, ANY_COLLATION
    is_quoted = any(one.quoted for one in name.find_all(exp.Identifier))
    return node.this, name.name if is_quoted else name.name.lower()


class _Reader:
    """Reads one block."""

    def __init__(self, node: _Node, catalog: Catalog) -> None:
        self._node, self._sources = node, dict[str, Table | None]()
        self._unknown: list[str] = []
        # Version 1 does not say how an index sorts. In MySQL, it cannot have its own collation.
        self._knows_collations = catalog.version > 1 and catalog.system in ("postgresql", "sqlite")
        self._is_sqlite = catalog.system == "sqlite"
        # SQLite finds the nulls at either end of any index.
        self._knows_nulls = catalog.version > 1 and catalog.system == "postgresql"
        self._knows_mysql = catalog.version > 1 and catalog.system in ("mysql", "mariadb")
        shadowed = {cte.alias.lower() for cte in node.root().find_all(exp.CTE)}
        for source in _list_own(node, exp.Table | exp.Subquery):
            alias = source.alias_or_name.lower()
            if isinstance(source, exp.Table) and source.name.lower() not in shadowed:
                if not isinstance(source.parent, exp.Lock):  # FOR UPDATE OF
                    self._sources[alias] = catalog.find_table(source.db, source.name)
                    if source.name and self._sources[alias] is None:  # a function has no name
                        self._unknown.append(source.name)
            elif alias and isinstance(source.parent, exp.From | exp.Join):
                self._sources[alias] = None

    def read(self) -> Block:
        node, clauses = self._node, self._node.args
        aggregates = _list_own(node, exp.AggFunc)
        combines_rows = bool(aggregates or clauses.get("group") or clauses.get("distinct"))
        has_limit = bool(clauses.get("limit"))
        is_alone = node.parent is None and len([*node.find_all(*_BLOCKS)]) == 1
        selected = {c.source for one in node.expressions for c in self._list_columns(one)}
        has_star = any(isinstance(one, exp.Star) for one in node.expressions)
        block = Block(
            self._sources,
            self._unknown,
            conditions=[],
            alternatives=[],
            on_joined=[],
            joins=[],
            first_order=self._read_order() if has_limit and not combines_rows else None,
            selected={*self._sources} if has_star else selected,
            aggregated={c.source for one in aggregates for c in self._list_columns(one)},
            is_plain=isinstance(node, exp.Select) and is_alone and not (has_limit or combines_rows),
        )
        for test in _split(clauses.get("where") and clauses["where"].this, exp.And):
            self._add_test(block, test, set())
        for join in _list_own(node, exp.Join):
            # `LEFT JOIN (a JOIN b ON …) ON …` joins several.
            joined = _list_own(join.this, exp.Table | exp.Subquery) if join.side == "LEFT" else []
            for test in (*_split(join.args.get("on"), exp.And), *self._expand_using(join)):
                self._add_test(block, test, {one.alias_or_name.lower() for one in joined})
        return block

    def _expand_using(self, join: _Node) -> Iterator[_Node]:
        """Without a table, a name is that of the first source that has it."""
        for column in join.args.get("using") or ():
            yield exp.column(column.name).eq(exp.column(column.name, join.this.alias_or_name))

    def _add_test(self, block: Block, test: _Node, optional: set[str]) -> None:
        """It stands in the LEFT JOIN of the `optional` sources, if there are any."""
        left, right = self._read_column(test.this), self._read_column(test.expression)
        if isinstance(test, exp.EQ) and left and right and left.source != right.source:
            # A condition in WHERE that NULL cannot meet makes it an inner join.
            required = {c.column.source for c in block.conditions if c.test in ("=", "in", "range")}
            both = Join(left, right), Join(right, left)
            block.joins.extend(one for one in both if one.start.source not in optional - required)
        elif optional:
            block.on_joined.extend(self._read_conditions(test))
        elif isinstance(test, exp.Or) and self._is_sqlite and test.find(exp.Collate):
            # SQLite 3.40 uses an index for each branch, but 3.54 scans whatever the indexes are.
            block.conditions.extend(Condition(one, "other") for one in self._list_columns(test))
        elif isinstance(test, exp.Or):
            branches = (_split(branch, exp.And) for branch in _split(test, exp.Or))
            block.alternatives.append(
                [[c for one in branch for c in self._read_conditions(one)] for branch in branches]
            )
        else:
            block.conditions.extend(self._read_conditions(test))

    def _read_conditions(self, test: _Node) -> list[Condition]:
        """One if it compares a column with values; otherwise one for each column in it."""
        if self._knows_collations and (collated := self._read_collated(test)):
            return [collated]
        conditions = self._classify_test(test)
        if self._knows_mysql and test.find(exp.Collate):  # it may still use the column's index
            return [one._replace(test="other") for one in conditions]
        # A column of an outer block, or a subquery, may bring its own collation.
        n_columns = len(_list_own(test, exp.Column))
        if test.find(exp.Collate, exp.Select) or n_columns > len(conditions):
            return [one._replace(collation=ANY_COLLATION) for one in conditions]
        return conditions

    def _read_collated(self, test: _Node) -> Condition | None:
        """A comparison of one column with values, where one COLLATE holds for all of it."""
        kinds = exp.In, exp.EQ, exp.Between, *_RANGES
        if not isinstance(test, kinds) or test.args.get("negate"):
            return None
        if len([*test.find_all(exp.Collate)]) != 1 or len(self._list_columns(test)) != 1:
            return None
        sides = [_unwrap(side) for side in (test.this, test.expression) if side]
        column = next(filter(None, (self._read_column(side) for side, _name in sides)), None)
        collation = "".join(name for _side, name in sides)
        if not column or collation in ("", ANY_COLLATION):
            return None
        if isinstance(test, exp.In) or isinstance(test.expression, exp.Any):
            return Condition(column, "in", collation)
        return Condition(column, "=" if isinstance(test, exp.EQ) else "range", collation)

    def _classify_test(self, test: _Node) -> list[Condition]:
        columns = self._list_columns(test)
        if isinstance(test, exp.Not) and self._read_column(test.this):
            return [Condition(columns[0], "flag")]
        if isinstance(test, exp.Not | exp.NEQ) or test.args.get("negate"):
            return [Condition(one, "not") for one in columns]
        if isinstance(test, (exp.In, exp.EQ, *_RANGES)) and isinstance(test.this, exp.Tuple):
            if isinstance(test, _RANGES):  # the first column decides
                return [Condition(one, "range") for one in columns[:1]]
            return [Condition(one, "in") for one in columns]
        sides = (test, test.this, test.expression) if len(columns) == 1 else ()
        if column := next(filter(None, map(self._read_column, sides)), None):
            if test.find(exp.Collate):
                return [Condition(column, "computed")]
            if isinstance(test, exp.Column | exp.Is) or isinstance(test.expression, exp.Boolean):
                return [Condition(column, "flag")]
            if isinstance(test, exp.In | exp.EQ):
                is_list = isinstance(test, exp.In) or isinstance(test.expression, exp.Any)
                return [Condition(column, "in" if is_list else "=")]
            if isinstance(test, (*_RANGES, exp.Between)):
                return [Condition(column, "range")]
            return [Condition(column, "other")]
        # Django casts a column to text before LIKE, which an index for patterns still serves.
        is_computed = (
            isinstance(test, (exp.In, exp.EQ, exp.Between, *_RANGES)) and len(columns) == 1
        )
        return [Condition(one, "computed" if is_computed else "other") for one in columns]

    def _read_order(self) -> Condition | None:
        if not (order := self._node.args.get("order")):
            return None
        first = self._read_ordered(order.expressions[0])
        if first and self._knows_mysql:
            return self._add_later_keys(first, order.expressions)
        return first

    def _add_later_keys(self, first: Condition, keys: list[_Node]) -> Condition | None:
        """MySQL sorts all rows unless an index has every key. Return None if none could."""
        table, later = self._sources[first.column.source], dict[str, LaterKey]()
        for ordered in keys[1:]:
            key = self._read_ordered(ordered)
            if not key or key.column.function or key.column.source != first.column.source:
                return None
            if table and table.columns.get(key.column.name) == "long":  # only a prefix fits
                return None
            is_opposite = bool(ordered.args.get("desc")) != bool(keys[0].args.get("desc"))
            later.setdefault(key.column.name, LaterKey(key.column.name, is_opposite))
        later.pop(first.column.name, None)
        return first._replace(later=tuple(later.values()))

    def _read_ordered(self, ordered: _Node) -> Condition | None:
        selected = self._node.expressions
        first, collation = _unwrap(ordered.this) if self._knows_collations else (ordered.this, "")
        if first.is_int and 0 < first.to_py() <= len(selected):  # a position in the SELECT
            first = selected[first.to_py() - 1].unalias()
        elif isinstance(first, exp.Column) and not first.table:
            first = next((one.this for one in selected if one.alias == first.name), first)
        if self._knows_collations and not collation:
            first, collation = _unwrap(first)
        if collation == ANY_COLLATION or not (column := self._read_column(first)):
            return None
        descends, nulls = bool(ordered.args.get("desc")), ""
        if self._knows_nulls and descends != bool(ordered.args.get("nulls_first")):
            nulls = "DESC NULLS LAST" if descends else "NULLS FIRST"
        return Condition(column, "order", collation, nulls)

    def _list_columns(self, node: _Node) -> list[Column]:
        return [*filter(None, map(self._read_column, _list_own(node, exp.Column)))]

    def _read_column(self, node: _Node) -> Column | None:
        """Return None for any other expression, and for a column of an outer block."""
        function = ""
        while isinstance(node, exp.Paren):
            node = node.this
        if isinstance(node, exp.Upper | exp.Lower):
            function, node = node.key, node.this
            while isinstance(node, exp.Cast | exp.Paren):  # Django casts it to text
                node = node.this
        if not isinstance(node, exp.Column):
            return None
        # A name without a table belongs to a table that has it, or else to a subquery.
        sources = {k: t for k, t in self._sources.items() if node.table.lower() in ("", k)}
        for alias, table in sources.items():
            if table and (name := table.find_column(node.name)):
                return Column(alias, name, function, bool(function) and self._is_sqlite)
        for alias, table in sources.items():
            if table is None or node.table or self._node.parent is None:  # such as `rowid`
                return Column(alias, node.name, function)
        return None
