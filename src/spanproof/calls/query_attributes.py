"""The part of `CallAttributes` that is about databases: statements, connections and results."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.spellings import Spellings
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.table import Table
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.instrumentations import DRIVERS

HIDDEN_VALUE: Final = re.compile(
    r"(?i)\?|\*+|[\W_]*+(?:redacted|masked|filtered|hidden|scrubbed\b.*)[\W_]*"
)

_HASHES_KEPT_MAX: Final = 2**15  # spans
_PARAMETERS_MAX: Final = 200  # keys of one column; each empty value takes a level of recursion


class QueryAttributes(AttributeColumns):
    """Columns by span. Each `has_…` says, without a pass over the spans, whether any has it."""

    table: Table

    @cached_property
    def spellings(self) -> Spellings:
        return Spellings(self.table, self)

    @cached_property
    def own_statement(self) -> Texts:
        """The statement that is recorded on the span itself."""
        return self.spellings.read_texts(names.STATEMENT)

    @property
    def is_of_brave(self) -> Mask:
        """The queries whose statement has a key of Brave, which the last release did not read."""
        return self.has(names.STATEMENT_OF_BRAVE)

    def hash_query_values(self, rows: Integers) -> Int64:
        """For these rows: equal for one process's queries with equal values; −1 if unrecorded."""
        is_worth_keeping = rows.size and self._n <= _HASHES_KEPT_MAX
        return self._all_value_hashes[rows] if is_worth_keeping else self._hash_values_of(rows)

    @cached_property
    def _all_value_hashes(self) -> Int64:
        """Hashing even a few rows takes a pass over all attributes."""
        return self._hash_values_of(np.arange(self._n))

    def _hash_values_of(self, rows: Integers) -> Int64:
        keys = self.find_keys(lambda key: key.startswith((*names.PARAMETERS, *names.VALUES_HASH)))
        is_hidden = self.texts(keys[:1]).take(rows).matches(HIDDEN_VALUE.fullmatch)
        return np.where(is_hidden, -1, self.hash_values(keys, rows))

    def read_first_parameters(self) -> Iterator[Texts]:
        """For each group of keys: a value that is recorded beside a statement, or a list of all."""
        keys = self.find_keys(lambda key: key.startswith(names.RECORDED_VALUES))
        for first in range(0, len(keys), _PARAMETERS_MAX):
            yield self.texts_or_lists(keys[first : first + _PARAMETERS_MAX])

    @property
    def values_hash(self) -> Texts:
        """The probe's hash of a query's values, which is the same in any part of the input."""
        return self.texts(names.VALUES_HASH)

    @property
    def placeholder_hashes(self) -> Texts:
        """Of a query that may be a page: the probe's hash of each value (`pages.py`)."""
        return self.texts(names.PLACEHOLDER_HASHES)

    @property
    def database(self) -> Texts:
        return self.texts(names.DATABASE)

    def identify_databases(self, rows: Integers) -> tuple[Int32, Int32, Int32]:
        """For these rows: the codes of the host, the port and the database's name, or −1."""
        port, name = (self.identifiers(keys, rows) for keys in (names.PEER_PORT, names.DATABASE))
        return self.texts(names.PEER).codes[rows], port.codes, name.codes

    def identify_connections(self, rows: Integers) -> Int32:
        """For these rows: a code for the connection within its process, or −1."""
        return self.identifiers(names.CONNECTION, rows).codes

    @property
    def transaction_mode(self) -> Texts:
        """The mode of a BEGIN that has no statement: IMMEDIATE or EXCLUSIVE."""
        return self.texts(names.TRANSACTION_MODE)

    @property
    def db_system(self) -> Texts:
        return self.texts(names.DB_SYSTEM)

    @property
    def summary(self) -> Texts:
        """The summary of a query, or its stored procedure."""
        return self.texts(names.SUMMARY)

    @property
    def db_operation(self) -> Texts:
        return self.texts(names.DB_OPERATION)

    @cached_property
    def collection(self) -> Texts:
        return self.texts_or_lists(names.COLLECTION)

    @cached_property
    def is_database(self) -> Mask:
        found = self.has_prefix(names.DATABASES)
        if self.spellings.has_any:  # the spans of an ORM are not the database's
            found = found | self.spellings.find(lambda one: one.library in DRIVERS)
        return found

    @cached_property
    def is_cache(self) -> Mask:
        return self.db_system.matches(names.CACHES.__contains__)

    @cached_property
    def is_mysql(self) -> Mask:
        return self.db_system.matches(names.MYSQL.__contains__)

    @cached_property
    def batch_size(self) -> Int64:
        return self.spellings.read_batch_sizes()

    @cached_property
    def is_batch(self) -> Mask:
        return (self.has(names.BATCH_SIZE) | (self.batch_size > 0)) & (self.batch_size != 1)

    @property
    def has_returned_rows(self) -> bool:
        return self._has_any(names.RETURNED_ROWS)

    @cached_property
    def returned_rows(self) -> Int64:
        """int64[n]: negative where it is not recorded."""
        return self.counts(names.RETURNED_ROWS)

    @cached_property
    def is_paged(self) -> Mask:
        """bool[n]: the queries that would have a LIMIT if their table had more rows."""
        return self.has(names.PAGED)

    @property
    def has_catalog(self) -> bool:
        return self._has_any(names.CATALOG)

    @property
    def catalog(self) -> Texts:
        """The JSON of `catalog.py`, on the first of a request's equal queries."""
        return self.texts(names.CATALOG)

    @property
    def has_checkouts(self) -> bool:
        return self._has_any(names.CHECKOUTS)

    @property
    def checkouts(self) -> Texts:
        """The JSON of `checkouts.py`, on the span of a request."""
        return self.texts(names.CHECKOUTS)


def lacks_plans(system: str) -> bool:
    """Whether this database system is named, and is not known to show the plan of a query."""
    return bool(system) and system.lower() not in names.PLANNERS
