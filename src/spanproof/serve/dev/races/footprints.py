"""What the two requests of a pair do without a race, to compare before and after an edit."""

from __future__ import annotations

from typing import NamedTuple

from spanproof.diagnosis.races.ranking import is_incidental, is_session
from spanproof.probe.races.model import Change
from spanproof.probe.races.serving.messages import Result


class Footprint(NamedTuple):
    """Sessions and times of use are left out.

    columns    for each request, those that it changes when it runs alone, with their table
    tables     those in which either changes, adds or deletes a row
    shared     the tables with a row that both change. For each, how many of the two change a column
               there that the other leaves alone, and so could overwrite
    has_guard  the second of a serial order gets another answer
    """

    columns: list[set[str]]
    tables: set[str]
    shared: dict[str, int]
    has_guard: bool

    @classmethod
    def read(cls, result: Result) -> Footprint:
        first, second = (
            {
                one[:2]: _list_changed(one)
                for one in changes
                if one.old and not is_session(one.table)
            }
            for changes in (result.changes, result.changes_second)
        )
        shared: dict[str, int] = {}
        for row in first.keys() & second.keys():
            n_apart = bool(first[row] - second[row]) + bool(second[row] - first[row])
            shared[row[0]] = max(n_apart, shared.get(row[0], 0))
        columns = [set[str]().union(*rows.values()) for rows in (first, second)]
        tables = {one.table for one in (*result.changes, *result.changes_second)}
        return cls(columns, tables, shared, result.has_guard)

    def covers(self, proven: Footprint, table: str, *, is_double: bool) -> bool:
        """Whether these requests meet as those did that have raced in this table.

        Two different requests that only add rows may have nothing to do with each other.
        """
        return (
            (is_double or self.has_guard or table in self.shared)
            and (self.has_guard or not proven.has_guard)
            and (table in self.tables if table in proven.tables else bool(self.tables))
            and self.shared.get(table, -1) >= proven.shared.get(table, -1)
        )


def _list_changed(change: Change) -> set[str]:
    return {
        f"{change.table}.{column}"
        for column, value in change.new.items()
        if value != change.old[column] and not is_incidental(change, column)
    }
