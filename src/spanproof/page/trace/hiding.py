"""Tables without their credentials, for a page and for the download that is embedded in it."""

from __future__ import annotations

import json
from functools import cache
from typing import TypeVar

import numpy as np
import pyarrow as pa

from spanproof.errors import TraceError
from spanproof.findings.credentials import hide_credentials, hide_value, may_be_secret
from spanproof.table import views
from spanproof.table.batches import Batches, with_column
from spanproof.table.schema import ATTRIBUTES
from spanproof.table.texts import Texts
from spanproof.table.values import python_value
from spanproof.vocabulary.otlp import ValueType

B = TypeVar("B", bound=Batches)


def hide_in_table(table: B) -> B:
    hidden = {}
    for name, batch in table.batches.items():
        hidden[name] = hide_in_attributes(batch) if batch.schema == ATTRIBUTES else batch
        for field in batch.schema:
            if pa.types.is_dictionary(field.type):
                column = _hide_in_texts(hidden[name].column(field.name))
                hidden[name] = with_column(hidden[name], field.name, column)
    return table.replacing(**hidden)


def hide_in_attributes(batch: pa.RecordBatch) -> pa.RecordBatch:
    """Values that are secret by their key, and lists and maps with a credential, become text."""
    key = _read_texts(batch.column("key"))
    rows = np.flatnonzero(key.matches(may_be_secret) | views.valid(batch.column("ser")))
    suspects, hide = views.taken(batch, rows), cache(_hide_any_value)
    columns = (suspects.column(name).to_pylist() for name in ("key", "str", "ser"))
    texts = {row: text for row, text in zip(rows, map(hide, *columns), strict=True) if text}
    if not texts:
        return batch
    old, changed = _read_texts(batch.column("str")), [*texts]
    codes, types = old.codes.copy(), views.values(batch.column("type")).copy()
    codes[changed], types[changed] = len(old.dictionary) + np.arange(len(texts)), ValueType.STR
    dictionary = pa.concat_arrays([old.dictionary, views.strings(texts.values())])
    wire = [None if row in texts else own for row, own in enumerate(batch["ser"].to_pylist())]
    new = {
        "str": pa.DictionaryArray.from_arrays(views.column(codes, codes >= 0), dictionary),
        "type": views.column(types),
        "ser": pa.array(wire, pa.binary()),
    }
    for name, column in new.items():
        batch = with_column(batch, name, column)
    return batch


def spell_nested(wire: bytes) -> str:
    try:
        return json.dumps(python_value(wire), ensure_ascii=False, default=bytes.hex)
    except (RecursionError, TraceError):
        return "… (nested too deeply to show)"


def _hide_any_value(key: str, text: str | None, wire: bytes | None) -> str:
    """Or "" if it has nothing to hide."""
    shown = spell_nested(wire) if wire else text or ""
    return hidden if (hidden := hide_value(key, shown)) != shown else ""


def _hide_in_texts(column: pa.DictionaryArray) -> pa.DictionaryArray:
    used = _read_texts(column).used()
    old = views.taken(column.dictionary, used).to_pylist()
    if (new := [*map(hide_credentials, old)]) == old:
        return column
    codes = _read_texts(column).codes
    indices = views.column(np.searchsorted(used, codes).astype(np.int32), codes >= 0)
    return pa.DictionaryArray.from_arrays(indices, views.strings(new))


def _read_texts(column: pa.DictionaryArray) -> Texts:
    return Texts(views.values(column.indices, -1), column.dictionary)
