"""A statement as the rules about growing tables see it. `parsing.py` makes these values.

A *query block* is one SELECT, UPDATE or DELETE without its subqueries, which are blocks too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal, NamedTuple

if TYPE_CHECKING:
    from spanproof.calls.catalog import Table

ANY_COLLATION: Final = "*"


class Column(NamedTuple):
    """`source` is the alias of its table in the block. `function` is "upper", "lower" or "".

    `drops_collation`: the function's result has the default collation, as it has in SQLite.
    """

    source: str
    name: str
    function: str = ""
    drops_collation: bool = False

    @property
    def key(self) -> str:
        """As an index would have it."""
        return (f"{self.function}({self.name})" if self.function else self.name).lower()


class LaterKey(NamedTuple):
    """A column of an ORDER BY after the first. `is_opposite`: its direction is the other one."""

    name: str
    is_opposite: bool = False


class Condition(NamedTuple):
    """A test of a column against values from outside the block.

    A "flag" is a truth test or IS NULL, and "not" any negation. "computed" compares a function of
    the column, as in `date(made) = ?`. "other" is the rest, such as LIKE. "order" is the first
    column of an ORDER BY.

    collation  the name after COLLATE; "" for the column's own; ANY_COLLATION if it is not known
    nulls      "NULLS FIRST" or "DESC NULLS LAST", if a plain index cannot give that order
    later      the rest of an ORDER BY, if the database takes only a whole order from an index
    """

    column: Column
    test: Literal["=", "in", "range", "flag", "not", "computed", "other", "order"]
    collation: str = ""
    nulls: str = ""
    later: tuple[LaterKey, ...] = ()


class Join(NamedTuple):
    """Given a row of one table, the database can look for the rows of another by this equality.

    An inner join gives two, one for each direction. A LEFT JOIN leads only from left to right.
    """

    start: Column
    end: Column


class Block(NamedTuple):
    """`sources` are by alias, in the order of the text; a subquery or a view has None.

    unknown       the names among them that the catalog lacks, such as those of views
    conditions    those that every row of the result meets
    alternatives  for each OR among them, the conditions of each branch
    on_joined     the conditions in the ON of outer joins, which narrow only the joined rows
    first_order   the first column of ORDER BY, if an index on it could stop early at a LIMIT
    selected      the sources whose columns it returns; `aggregated` are those in its aggregates
    is_plain      a whole statement that selects without LIMIT, aggregate, DISTINCT or subquery
    """

    sources: dict[str, Table | None]
    unknown: list[str]
    conditions: list[Condition]
    alternatives: list[list[list[Condition]]]
    on_joined: list[Condition]
    joins: list[Join]
    first_order: Condition | None
    selected: set[str]
    aggregated: set[str]
    is_plain: bool
