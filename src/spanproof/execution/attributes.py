"""Attributes of chosen spans and events as columns, whatever types they were written as.

Decides what is read and which texts are one: an id may be a number, and Zipkin has texts only.
Refuses to know what any attribute means. No loop over spans.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64
from spanproof.execution.numbering import distinct, joined
from spanproof.table import Table, views
from spanproof.table.attribute_columns import parse_count
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import THREAD_ID

NONE: Final = -1
_FEW: Final = 1000
_IDS: Final = (
    names.PROC,
    THREAD_ID,
    names.LOCK_ID,
    names.CONDITION_ID,
    names.CHANNEL_ID,
    names.CHANNEL_SUBSCRIBER,
    names.MEMORY_LOCATION,
    names.LOOP_ID,
    names.ACTOR_ID,
    names.ACTOR_ASKED,
)
"""Attributes that identify, and whose numbers therefore are read as texts."""
_READ: Final = (
    *_IDS,
    names.CODE_PATH,
    names.CODE_LINE,
    names.ASKED_AT,
    names.SEQ,
    names.SEQ_BEFORE,
    names.LOCK_NAME,
    names.LOCK_KIND,
    names.LOCK_MODE,
    names.LOCK_PERMITS,
    names.LOCK_SEQ,
    names.LOCK_OUTCOME,
    names.LOCK_HANDS_ON,
    names.TIMEOUT_MS,
    names.CONDITION_GENERATION,
    names.CONDITION_WOKEN,
    names.CONDITION_ALL,
    names.MEMORY_OP,
    names.MEMORY_SEQ,
    names.MEMORY_VALUE,
    names.MEMORY_RETURNED,
    names.LOOP_ID,
    names.LOOP_STEP,
    names.TASK_PARENT,
    names.TASK_PARENT_SEQ,
    names.TASK_ENDED_SEQ,
    names.TASK_JOINED,
    names.CHANNEL_NAME,
    names.CHANNEL_KIND,
    names.CHANNEL_CAPACITY,
    names.CHANNEL_SIZE,
    names.CHANNEL_DEPTH,
    names.CHANNEL_MAY_MISS,
    names.CHANNEL_CHOSEN,
    names.CHANNEL_OUTCOME,
    names.MESSAGE_SEQ,
    names.MESSAGE_SENDER_SEQ,
    names.MESSAGE_RECEIVE_SEQ,
    names.WAIT_TIME_US,
    names.ACTOR_SENDER,
    names.ACTOR_SENDER_SEQ,
    names.ACTOR_ANSWERED_SEQ,
    names.RESULT,
)
"""Every attribute that tells something here."""


class _Part:
    """Attributes of the chosen spans, or events."""

    def __init__(self, table: Table, batch: str, chosen: Int64, first: int) -> None:
        position = np.full(getattr(table, f"{batch}s").num_rows, NONE, np.int32)
        position[chosen] = np.arange(first, first + chosen.size, dtype=np.int32)
        name = f"{batch}_attributes"
        self._owner = position[table.numbers(name, "parent_id")]
        self._keys, names_ = table.codes(name, "key")
        self._code = dict(zip(_READ, _where(names_, _READ), strict=True))
        self._column = getattr(table, name).column
        self.codes, self.texts = table.codes(name, "str")

    def rows(self, key: str) -> tuple[Int64, Int32]:
        """(attributes with that key, positions of their records)."""
        if self._code[key] < 0:
            return np.zeros(0, np.int64), np.zeros(0, np.int32)
        rows = np.flatnonzero(self._keys == self._code[key])
        owner = self._owner[rows]
        there = owner >= 0
        return (rows, owner) if there.all() else (rows[there], owner[there])

    def numbers(self, rows: Int64) -> Int64:
        """Integers and booleans; −1 for all others."""
        number = np.full(rows.size, NONE, np.int64)
        for name in ("bool", "int"):
            column = self._column(name)
            if column.null_count < len(column):
                told = views.valid(column)[rows]
                number[told] = views.values(column)[rows[told]]
        return number


class Attributes:
    """What is read of the chosen spans and events, with one numbering of all texts."""

    def __init__(self, table: Table, spans: Int64, events: Int64, told: pa.StringArray) -> None:
        self.n = spans.size + events.size
        self._parts = [_Part(table, "span", spans, 0), _Part(table, "event", events, spans.size)]
        used = [np.zeros(len(part.texts) + 1, np.bool_) for part in self._parts]
        numbers = [np.zeros(0, np.int64)]
        for part, met in zip(self._parts, used, strict=True):
            for key in _READ:
                rows, _owner = part.rows(key)
                met[part.codes[rows]] = True
                if key in _IDS:
                    numbers.append(part.numbers(rows))
        self._written = distinct(np.concatenate(numbers))[0]
        lists = [
            views.taken(part.texts, np.flatnonzero(met[:-1]))
            for part, met in zip(self._parts, used, strict=True)
        ]
        written = views.strings(map(str, self._written.tolist()))
        *codes, self._of_number, _told, self.texts = joined([*lists, written, told])
        self._of_text = []
        for met, code in zip(used, codes, strict=True):
            of_text = np.full(met.size, NONE, np.int32)
            of_text[:-1][met[:-1]] = code
            self._of_text.append(of_text)

    def codes(self, key: str) -> Int32:
        found = np.full(self.n, NONE, np.int32)
        for part, of_text in zip(self._parts, self._of_text, strict=True):
            rows, owner = part.rows(key)
            code = of_text[part.codes[rows]]
            if key in _IDS and (code < 0).any():
                number = part.numbers(rows)
                told = number != NONE
                code[told] = self._of_number[np.searchsorted(self._written, number[told])]
            found[owner] = code  # of a key given twice, the last is read
        return found

    def numbers(self, key: str) -> Int64:
        found = np.full(self.n, NONE, np.int64)
        for part, of_text in zip(self._parts, self._of_text, strict=True):
            rows, owner = part.rows(key)
            number, text = part.numbers(rows), of_text[part.codes[rows]]
            written = np.flatnonzero((number == NONE) & (text >= 0))
            if written.size:
                different, place = distinct(text[written])
                texts = views.taken(self.texts, different).to_pylist()
                number[written] = np.array([parse_count(text) for text in texts], np.int64)[place]
            found[owner] = np.maximum(number, NONE)
        return found


def _where(texts: pa.StringArray, wanted: Sequence[str]) -> list[int]:
    """Where each of `wanted` stands in the texts; −2, which no code is, where it does not."""
    place = which(texts, wanted)
    found = np.full(len(wanted), NONE - 1)
    found[place[place >= 0]] = np.flatnonzero(place >= 0)
    return found.tolist()


def which(texts: pa.StringArray, wanted: Sequence[str]) -> Int32:
    """int32[texts]: which of `wanted` each text is, or −1."""
    if len(texts) <= _FEW:
        place = {text: i for i, text in enumerate(wanted)}
        return np.array([place.get(text, NONE) for text in texts.to_pylist()], np.int32)
    places = views.computed("index_in_meta_binary", texts, views.strings(wanted))
    return views.values(places, null=NONE)
