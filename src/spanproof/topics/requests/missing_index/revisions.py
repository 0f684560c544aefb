"""Which revision of the rule first made a finding (report/revisions.py).

An earlier revision is the present rule on a block without the details that it did not read.
"""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from spanproof.calls.catalog import Index, Table
from spanproof.calls.query_blocks import ANY_COLLATION, Block, Column, Condition
from spanproof.topics.requests.missing_index.access import list_needs, mixes_levels


def find_revision(block: Block, column: Column) -> int:
    """`column` is one for which the block needs an index."""
    if mixes_levels(block):  # the third took that as served, so its baselines lack the finding
        return 4
    second = _as_second(block)
    for revision, seen in ((1, _as_first(second)), (2, second)):
        if any(need.column == column for need in list_needs(seen)):
            return revision
    return 3


def _as_second(block: Block) -> Block:
    """It read no partitions, one key of an order, and no collation of `lower(column)`."""

    def forget_in_table(table: Table) -> Table:
        indexes = tuple(one for one in table.indexes if not one.missing_in)
        return replace(table, indexes=indexes, partitionings=())

    def forget(condition: Condition) -> Condition:
        column, table = condition.column, block.sources[condition.column.source]
        if column.function and table and column.name in table.collations:
            condition = condition._replace(collation=condition.collation or ANY_COLLATION)
        return condition._replace(later=())

    return _change(block, forget_in_table, forget)


def _as_first(block: Block) -> Block:
    """It read catalogs of version 1, and no COLLATE."""

    def forget_in_table(table: Table) -> Table:
        indexes = tuple(Index(one.keys, one.is_unique, one.predicate) for one in table.indexes)
        return replace(table, indexes=indexes, collations={})

    def is_collated(condition: Condition) -> bool:
        return condition.collation not in ("", ANY_COLLATION)

    def forget(condition: Condition) -> Condition:
        return Condition(condition.column, "computed" if is_collated(condition) else condition.test)

    if block.first_order and is_collated(block.first_order):
        block = block._replace(first_order=None)
    return _change(block, forget_in_table, forget)


def _change(
    block: Block, in_table: Callable[[Table], Table], in_condition: Callable[[Condition], Condition]
) -> Block:
    return block._replace(
        sources={alias: table and in_table(table) for alias, table in block.sources.items()},
        conditions=[*map(in_condition, block.conditions)],
        alternatives=[[[*map(in_condition, one)] for one in ors] for ors in block.alternatives],
        on_joined=[*map(in_condition, block.on_joined)],
        first_order=block.first_order and in_condition(block.first_order),
    )
