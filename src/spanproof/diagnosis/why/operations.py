"""The operations of a scene: their labels, their queries, and the systems that they call."""

from __future__ import annotations

from functools import cached_property
from typing import Final

from spanproof.arrays import Int32, Mask
from spanproof.calls.attributes import name_callees
from spanproof.calls.label_words import shorten
from spanproof.calls.labels import Labels
from spanproof.calls.statements import is_sql, mask_statement, summarise_statement
from spanproof.calls.tables import Query, read_query
from spanproof.table.texts import Style
from spanproof.vocabulary.otlp import SpanKind

_STATEMENT_MAX: Final = 100  # characters in a sentence


class Operations(list[str]):
    """Their labels, by number. `example` has a span of each, and `is_traced` those with callees."""

    def __init__(self, labels: Labels, example: Int32, is_traced: Mask) -> None:
        super().__init__(map(labels.of, example.tolist()))
        self._attributes, self._example, self._is_traced = labels.attributes, example, is_traced
        self._kind = labels.attributes.table.numbers("spans", "kind")[example]
        self._queries: dict[int, Query | None] = {}

    @cached_property
    def systems(self) -> list[str]:
        """For each, the database or host without spans that it calls, or ""."""
        is_untraced = (self._kind == SpanKind.CLIENT) & ~self._is_traced
        return name_callees(self._attributes, self._example).only(is_untraced).to_list()

    def read_query(self, operation: int) -> Query | None:
        """Return the verb and the tables of a call to a database, and None for other operations."""
        if operation not in self._queries:
            row, attributes, query = int(self._example[operation]), self._attributes, None
            if attributes.is_database[row] and self._kind[operation] != SpanKind.SERVER:
                text = self._read_shape(operation) or attributes.db_operation.at(row)
                query = read_query(text or attributes.name.at(row), attributes.collection.at(row))
            self._queries[operation] = query
        return self._queries[operation]

    def name(self, operation: int) -> str:
        """Return a short label for a sentence. A query that names no table gets its database."""
        name, query = shorten(self[operation]), self.read_query(operation)
        if query and query.tables and is_sql(shape := self._read_shape(operation)):
            return summarise_statement(shape, _STATEMENT_MAX)
        system = self.systems[operation] if query and not query.tables else ""
        return f"{name} on {system}" if system not in name else name

    def _read_shape(self, operation: int) -> str:
        row = int(self._example[operation])
        return mask_statement(self._attributes.statement.template_at(row, Style.SHAPE))
