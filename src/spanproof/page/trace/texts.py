"""The texts of a document of traces: each once, safe to show, and cut if they are too many."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from typing import Any, Final, TypeAlias

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32
from spanproof.findings.credentials import hide_credentials, hide_in_message
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.order.names import spelt
from spanproof.page.documents.trace import Attributes, Scopes
from spanproof.page.trace.hiding import hide_in_attributes, hide_in_bodies, spell_nested
from spanproof.table import Table, views
from spanproof.table.batches import Batches, offsets
from spanproof.table.identity import raw_ids
from spanproof.table.logs import Logs

CHARACTERS_MAX: Final = 12_000_000
_LIMITS: Final = (20_000, 2000, 200, 64)  # of one text: the first with which all of them fit
_Spelling: TypeAlias = Callable[[Any], str | tuple[str]]


class Texts:
    """Numbers texts as they come. The empty one is 0. The number 7 and the text "7" differ."""

    def __init__(self) -> None:
        self._numbers: dict[str | tuple[str], int] = {"": 0}  # a tuple if it is encoded

    def add(self, texts: Iterable[str | tuple[str]]) -> Int32:
        numbers = self._numbers
        return np.array([numbers.setdefault(text, len(numbers)) for text in texts], np.int32)

    def add_column(self, table: Batches, batch: str, column: str) -> list[int]:
        return self._add_array(getattr(table, batch).column(column), str).tolist()

    def add_messages(self, table: Batches, batch: str, column: str) -> list[int]:
        return self._add_array(getattr(table, batch).column(column), hide_in_message).tolist()

    def add_bodies(self, logs: Logs) -> Int32:
        return self.add_values(hide_in_bodies(logs.bodies))

    def add_ids(self, table: Batches, batch: str, column: str) -> list[int]:
        numbers = self._add_array(getattr(table, batch).column(column), bytes.hex)
        if isinstance(table, Table) and (odd := raw_ids(table, batch, column)):
            numbers[list(odd)] = self.add(printable(spelt(raw)) for raw in odd.values())
        return numbers.tolist()

    def add_values(self, batch: pa.RecordBatch) -> Int32:
        """Text as it is, bytes in hex, and anything else as JSON writes it."""
        numbers = np.zeros(batch.num_rows, np.int32)
        for column, spell in _SPELLINGS.items():
            rows = np.flatnonzero(views.valid(batch.column(column)))
            numbers[rows] = self._add_array(views.taken(batch.column(column), rows), spell)
        return numbers

    def add_attributes(self, table: Batches, owner: str) -> Attributes:
        """Those of each "span", "event", "link", "scope", "resource" or "log"."""
        batch = f"{owner}_attributes"
        n_owners = getattr(table, f"{owner}s").num_rows
        return Attributes(
            offsets(table.numbers(batch, "parent_id"), n_owners).tolist(),
            self.add_column(table, batch, "key"),
            self.add_values(hide_in_attributes(getattr(table, batch))).tolist(),
        )

    def add_scopes(self, table: Batches) -> Scopes:
        return Scopes(
            self.add_column(table, "scopes", "name"),
            self.add_column(table, "scopes", "version"),
            table.numbers("scopes", "resource").tolist(),
            self.add_attributes(table, "scope"),
        )

    def list_encoded(self) -> list[int]:
        """Those that spell a number, a boolean, bytes, a list or a map."""
        return [number for text, number in self._numbers.items() if isinstance(text, tuple)]

    def to_list(self) -> list[str]:
        texts = [text if isinstance(text, str) else text[0] for text in self._numbers]
        sizes = np.fromiter(map(len, texts), np.int64)
        fitting = (n for n in _LIMITS if np.minimum(sizes, n).sum() <= CHARACTERS_MAX)
        limit = next(fitting, _LIMITS[-1])
        return [  # most texts of a large trace are ids
            text if len(text) <= limit and text.isalnum() else _show(hide_credentials(text), limit)
            for text in texts
        ]

    def _add_array(self, array: pa.Array, spell: _Spelling) -> Int32:
        if not pa.types.is_dictionary(array.type):
            array = views.computed("dictionary_encode", array)
        codes = views.values(array.indices, -1)
        numbers = np.zeros(len(array.dictionary) + 1, np.int32)  # the last is for null
        numbers[codes] = 1
        numbers[-1], used = 0, np.flatnonzero(numbers[:-1])
        numbers[used] = self.add(map(spell, views.taken(array.dictionary, used).to_pylist()))
        return numbers[codes]


def _show(text: str, limit: int) -> str:
    """With its lines and their indentation, as a stack trace or a query needs them."""
    if len(text) <= limit and text.isprintable():
        return text
    lines = text[:limit].replace("\r\n", "\n").replace("\t", "  ").split("\n")
    rest = f"… ({plural(len(text) - limit, 'more character')})" if len(text) > limit else ""
    return "\n".join(printable(line, 2 * limit) for line in lines) + rest


_SPELLINGS: Final[dict[str, _Spelling]] = {
    "ser": lambda wire: (spell_nested(wire),),  # first, because a scalar may have it too
    "str": str,
    "int": lambda value: (str(value),),
    "double": lambda value: (repr(value),),
    "bool": lambda value: (json.dumps(value),),
    "bytes": lambda value: (value.hex(),),
}
