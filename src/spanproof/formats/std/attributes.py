"""Attributes written a column at a time: what an execution's spans and events are given.

Decides how names, places and words share one list of texts. Refuses to know what they say.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Numbers
from spanproof.execution.events import Execution, Operand
from spanproof.execution.numbering import joined
from spanproof.formats.std.counts import NONE
from spanproof.table.building import batch
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.otlp import ValueType

_PLACE: Final = re.compile(r"(?:(.+):)?(0|[1-9][0-9]{0,17})", re.DOTALL)
_OPERANDS: Final = (Operand.THREAD, Operand.VARIABLE, Operand.LOCK, Operand.SIGNAL)
_WORDS: Final = (
    "", "mutex", "rlock", "rwlock", "event", "read", "write", names.SHARED, names.TIMEOUT,
)  # fmt: skip


class Text(NamedTuple):
    """Texts, by their numbers in `Texts`; −1 for none."""

    codes: Numbers


class Texts:
    """Every text of an execution's spans, each once.

    path, line   of each place: the file, or −1; the line's number, or −1
    """

    def __init__(self, x: Execution) -> None:
        split = [_PLACE.fullmatch(place) for place in x.places.to_pylist()]
        paths = [
            (found[1] if found else place)
            for found, place in zip(split, x.places.to_pylist(), strict=True)
        ]
        parts = [x.names(operand) for operand in _OPERANDS]
        parts += [x.places, pa.array([path or "" for path in paths], pa.string())]
        *codes, self.array = joined([*parts, pa.array(_WORDS)])
        self._of = dict(zip(_OPERANDS, codes, strict=False))
        self.place, path, words = codes[len(_OPERANDS) :]
        self.path = np.where([bool(told) for told in paths], path, NONE).astype(np.int64)
        self.line = np.array([int(found[2]) if found else NONE for found in split], np.int64)
        self._words = dict(zip(_WORDS, words.tolist(), strict=True))

    def of(self, operand: Operand, rows: Numbers) -> Text:
        """The names in these rows."""
        return Text(np.append(self._of[operand], NONE)[rows])

    def word(self, word: str) -> int:
        """The number of one of `_WORDS`."""
        return int(self._words[word])


class Attributes:
    """Attributes of spans or events, collected key by key."""

    def __init__(self, texts: Texts) -> None:
        self._texts = texts
        self._parts: list[tuple[str, ValueType, Numbers, Numbers]] = []

    def add(self, key: str, owner: Numbers, value: Numbers | Text | str) -> None:
        """One for each owner, none where a number is below 0; a `str` is one for all."""
        kind = ValueType.STR
        if isinstance(value, str):
            value = np.full(owner.size, self._texts.word(value))
        elif isinstance(value, Text):
            value = value.codes
        else:
            kind = ValueType.BOOL if value.dtype == np.bool_ else ValueType.INT
        there = value >= 0
        self._parts.append(
            (key, kind, owner[there].astype(np.int32), value[there].astype(np.int64))
        )

    def add_places(self, owner: Numbers, asked: Numbers, had: Numbers) -> None:
        """Rows of `places`: where it was done, and where it was asked for if that is elsewhere."""
        texts = self._texts
        self.add(names.CODE_PATH, owner, Text(np.append(texts.path, NONE)[had]))
        self.add(names.CODE_LINE, owner, np.append(texts.line, NONE)[had])
        elsewhere = asked != had
        asked = np.append(texts.place, texts.word(""))[asked[elsewhere]]
        self.add(names.ASKED_AT, owner[elsewhere], Text(asked))

    def batch(self, name: str) -> pa.RecordBatch:
        """All of them, by owner; none are left."""
        keys, kinds, owners, values = zip(*self._parts, strict=True)
        self._parts = []
        sizes = [owner.size for owner in owners]
        owner = np.concatenate(owners)
        order = np.argsort(owner, kind="stable")
        distinct = list(dict.fromkeys(keys))
        key = np.repeat(np.array([distinct.index(key) for key in keys], np.int32), sizes)[order]
        kind = np.repeat(np.array(kinds, np.uint8), sizes)[order]
        value = np.concatenate(values)[order]
        codes = pa.array(value.astype(np.int32), mask=kind != ValueType.STR)
        return batch(
            name,
            owner.size,
            parent_id=owner[order],
            key=pa.DictionaryArray.from_arrays(key, pa.array(distinct)),
            type=kind,
            str=pa.DictionaryArray.from_arrays(codes, self._texts.array),
            int=pa.array(value, mask=kind != ValueType.INT),
            bool=pa.array(value != 0, mask=kind != ValueType.BOOL),
        )
