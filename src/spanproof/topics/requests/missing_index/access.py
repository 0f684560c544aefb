"""How a database can reach the rows of a query block, and which index it lacks for that.

It needs one table to start from: by an index for a condition, or by one for ORDER BY with LIMIT.
From there it needs an index for each join. In doubt, an index is taken to serve.
Source: PostgreSQL, "Multicolumn Indexes". The tests compare it with three databases' planners.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Final, NamedTuple

from spanproof.calls.catalog import BY_HASH, Index, Key, Table
from spanproof.calls.query_blocks import ANY_COLLATION, Block, Column, Condition, Join
from spanproof.topics.requests.missing_index.keys import find_mismatch, has_later_keys

_ListPaths = Callable[[Table], list[Index]]  # the ways to some of its rows

_OF_FEW_VALUES: Final = (
    r"(?i).*(?:status|state|type|kind|locale|visibility|type_id)|(?:is|has)_.*"
    r"|(?:.*_)?(?:role|scope|level|mode)"
)
_FIXING: Final = ("=", "in", "flag")
_UNUSUAL: Final = ("other", "computed")
_BY_ANY_KEY: Final = ("bloom", "brin", "gin", "gist")  # methods that can begin with any key


class Need(NamedTuple):
    """`purpose` is "filter", "join" or "order".

    `may_not_suffice`: it is for a branch of an OR, and an index is only taken to serve another.
    """

    table: Table
    condition: Condition
    purpose: str
    may_not_suffice: bool = False

    @property
    def column(self) -> Column:
        return self.condition.column


def list_unserved(block: Block) -> list[tuple[Table, Column]]:
    """Return all columns that it tests in any way, if no index gives it a start."""
    branches = (branch for branches in block.alternatives for branch in branches)
    columns = (
        [] if _find_starts(block) else [one.column for one in chain(block.conditions, *branches)]
    )
    return [(table, one) for one in columns if (table := block.sources[one.source])]


def list_needs(block: Block) -> list[Need]:
    if starts := _find_starts(block):
        return [*_follow_joins(block, starts)]

    equalities = [one for one in block.conditions if one.test != "range"]
    if needs := _choose_filter(block, equalities):
        return needs
    if any(_narrows_somewhat(block, one) for one in equalities):
        return []  # as in a queue of jobs, which has an index on their status
    for branches in block.alternatives:
        if (chosen := _choose_for_branches(block, branches)) is not None:
            return chosen

    order = block.first_order
    if order and _find_served(block, [*block.conditions, order]):
        return [*_follow_joins(block, {order.column.source})]
    if (needs := _choose_filter(block, block.conditions)) or not order:
        return [_add_order(need, order) for need in needs]
    return [need._replace(purpose="order") for need in _choose_filter(block, [order])]


def _choose_for_branches(block: Block, branches: list[list[Condition]]) -> list[Need] | None:
    """Return a need for each branch of an OR that no index serves, or None if none would help."""
    unserved = [one for one in branches if not _find_served(block, one, _list_indexes)]
    chosen = [_choose_filter(block, one) for one in unserved]
    # Indexes can be combined only within one table, and only if each branch has one.
    if not all(chosen) or len({one.column.source for one in chain(*branches)}) != 1:
        return None
    usual = ([one for one in branch if one.test not in _UNUSUAL] for branch in branches)
    n_sure = sum(bool(_find_served(block, one, _list_indexes)) for one in usual)
    is_unsure = n_sure + len(unserved) < len(branches)
    return [need._replace(may_not_suffice=is_unsure) for [need] in chosen]


def is_pruned(block: Block, source: str) -> bool:
    """Whether its conditions fix the keys by which a table is divided, so that it skips a part."""
    table = block.sources[source]
    own = [one for one in block.conditions if one.column.source == source]
    return table is not None and any(
        not level.missing_in and all(map(_is_fixed, _list_usable(table, level, own)))
        for level in table.partitionings
    )


def _add_order(need: Need, order: Condition | None) -> Need:
    """The index for a range can give the order of its column too."""
    if order and (order.column, order.collation) == (need.column, need.condition.collation):
        return need._replace(condition=need.condition._replace(nulls=order.nulls))
    return need


def _find_starts(block: Block) -> set[str]:
    starts = _find_served(block, block.conditions)
    # All branches of an OR must find their rows in one way: by indexes, or by the same level.
    starts |= _find_served_by_or(block, _list_indexes)
    for table in filter(None, block.sources.values()):
        for level in _list_levels(table):
            starts |= _find_served_by_or(block, partial(_list_level, level))
    # A subquery is judged by itself, and may have few rows.
    leading = {*[*block.sources][:1], *(join.start.source for join in block.joins)}
    return starts | {source for source in leading if block.sources[source] is None}


def _find_served_by_or(block: Block, list_paths: _ListPaths) -> set[str]:
    sources: set[str] = set()
    for branches in block.alternatives:
        served = [_find_served(block, [*block.conditions, *b], list_paths) for b in branches]
        if all(served):
            sources.update(*served)
    return sources


def mixes_levels(block: Block) -> bool:
    """Whether each branch of an OR could skip partitions, but together they read all."""
    return bool(_find_served_by_or(block, _list_levels) - _find_starts(block))


def _has_few_values(table: Table, column: Column) -> bool:
    if table.model and column.name in table.model.enumerations:
        return True
    return table.columns.get(column.name) == "few" or bool(
        re.fullmatch(_OF_FEW_VALUES, column.name)
    )


def _is_selective(table: Table, condition: Condition) -> bool:
    is_narrow = condition.test in ("=", "in", "range", "order")
    return is_narrow and not _has_few_values(table, condition.column)


def _list_indexes(table: Table) -> list[Index]:
    return [index for index in table.indexes if not index.is_invisible]


def _list_levels(table: Table) -> list[Index]:
    """Partitions serve like an index, but not those by a hash: each grows with the table."""
    return [level for level in table.partitionings if level.method != BY_HASH]


def _list_level(chosen: Index, table: Table) -> list[Index]:
    """Partitions that are divided in different ways may together make one level."""
    return [level for level in _list_levels(table) if level == chosen or level.missing_in]


def _list_paths(table: Table) -> list[Index]:
    return _list_indexes(table) + _list_levels(table)


def _find_served(
    block: Block, conditions: Sequence[Condition], list_paths: _ListPaths = _list_paths
) -> set[str]:
    """Return the sources in which an index finds the rows for these conditions."""
    sources = {one.column.source for one in conditions if one.test not in ("not", "flag")}
    own = {source: [c for c in conditions if c.column.source == source] for source in sources}
    return {one for one in sources if _is_served(block.sources[one], own[one], list_paths)}


def _is_served(
    table: Table | None, conditions: Sequence[Condition], list_paths: _ListPaths
) -> bool:
    if table is None or any(one.column.name not in table.columns for one in conditions):
        return True
    tested = {one.column.name for one in conditions}
    serving = [
        index
        for index in list_paths(table)
        if tested.issuperset(index.predicate) and _serves(table, index, conditions)
    ]
    if not serving:
        return False
    # The values are not known, so they may choose just the partitions that have the index.
    if any(_may_prune(level, conditions) for level in table.partitionings):
        return True
    return not set.intersection(*({*index.missing_in} for index in serving))


def _may_prune(level: Index, conditions: Sequence[Condition]) -> bool:
    tested = {one.column.name.lower() for one in conditions if one.test != "order"}
    return not level.missing_in and any(tested & _list_names(*one) for one in level.list_keys())


def _list_names(name: str, key: Key) -> set[str]:
    """Return what may be a column in this key."""
    return {name, *(key.columns or re.findall(r"\w+", name))}


def _list_usable(
    table: Table, index: Index, conditions: Sequence[Condition]
) -> list[list[Condition]]:
    """By key: the conditions for which it can be searched."""
    fixed = {one.column.key for one in conditions if one.test in ("=", "flag")}
    return [
        [
            one
            for one in conditions
            if one.column.key == name and not find_mismatch(table, index, key, one)
            if not one.later or has_later_keys(table, index, nth, one.later, fixed)
        ]
        for nth, (name, key) in enumerate(index.list_keys())
    ]


def _is_fixed(usable: Sequence[Condition]) -> bool:
    return any(one.test in _FIXING for one in usable)


def _serves(table: Table, index: Index, conditions: Sequence[Condition]) -> bool:
    usable = _list_usable(table, index, conditions)
    if index.is_unique and all(map(_is_fixed, usable)):
        return True
    unusual = {one.column.name.lower() for one in conditions if one.test in _UNUSUAL}
    for (name, key), own in zip(index.list_keys(), usable, strict=True):
        # A special index may serve another operator.
        if any(_is_selective(table, one) or one.test == "other" for one in own):
            return True
        # An index on (status, created) serves `created` if the query fixes the status.
        if _is_fixed(own):
            continue
        # An index on an expression may serve any function.
        if unusual & _list_names(name, key) - {name}:
            return True
        if index.method not in _BY_ANY_KEY:
            return False
    return False


def _narrows_somewhat(block: Block, condition: Condition) -> bool:
    """Whether somebody has made an index for this condition, although it has few values."""
    table, column = block.sources[condition.column.source], condition.column
    return table is not None and any(
        column.name in index.predicate
        or (
            index.keys[:1] == (column.key,)
            and condition.test in _FIXING
            and not index.predicate
            and not find_mismatch(table, index, index.list_keys()[0][1], condition)
        )
        for index in _list_paths(table)
    )


def _choose_filter(block: Block, conditions: Sequence[Condition]) -> list[Need]:
    """Return the one best column, if any: an equality before a range, and a foreign key first."""
    ranked = [
        ((one.test == "range", not table.is_reference(one.column.name)), table, one)
        for one in conditions
        if (table := block.sources[one.column.source])
        and _is_selective(table, one)
        and not any(one.column.name in index.predicate for index in table.indexes)
    ]
    ranked.sort(key=lambda item: item[0])
    return [Need(table, condition, "filter") for _rank, table, condition in ranked[:1]]


def _read_join(block: Block, join: Join) -> Condition:
    """If the two columns have different collations, either one may decide."""
    collations = {
        table.collations.get(end.name, "")
        if (table := block.sources[end.source])
        else ANY_COLLATION
        for end in join
    }
    return Condition(join.end, "=", ANY_COLLATION if len(collations) > 1 else "")


def _follow_joins(block: Block, starts: set[str]) -> Iterator[Need]:
    """Go on to the tables that an index leads to, and to another only when none is left."""
    reached = set(starts)
    while ends := [
        _read_join(block, join)
        for join in block.joins
        if join.start.source in reached and join.end.source not in reached
    ]:
        served = _find_served(block, [*ends, *block.conditions, *block.on_joined])
        if not (more := served & {end.column.source for end in ends}):
            more = {ends[0].column.source}
            for need in _choose_filter(block, [end for end in ends if end.column.source in more]):
                yield need._replace(purpose="join")
        reached |= more
