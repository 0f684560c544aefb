"""Tables without their credentials, for a page and for the download that is embedded in it."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from typing import Final, TypeVar

import numpy as np
import pyarrow as pa

from spanproof.errors import TraceError
from spanproof.findings.credentials import (
    hide_credentials,
    hide_in_message,
    hide_value,
    is_parameter,
    may_be_secret,
)
from spanproof.table import views
from spanproof.table.batches import Batches, with_column
from spanproof.table.schema import ATTRIBUTES
from spanproof.table.texts import Texts
from spanproof.table.values import python_value
from spanproof.vocabulary.calls import STATEMENT
from spanproof.vocabulary.otlp import ValueType

B = TypeVar("B", bound=Batches)
_MESSAGES: Final = {("spans", "status_message"), ("events", "name")}


def hide_in_table(table: B) -> B:
    hidden = {}
    for name, batch in table.batches.items():
        hidden[name] = hide_in_attributes(batch) if batch.schema == ATTRIBUTES else batch
        if name == "bodies":
            hidden[name] = hide_in_bodies(batch)
        for field in batch.schema:
            if pa.types.is_dictionary(field.type):
                hide = hide_in_message if (name, field.name) in _MESSAGES else hide_credentials
                column = _hide_in_texts(hidden[name].column(field.name), hide)
                hidden[name] = with_column(hidden[name], field.name, column)
    return table.replacing(**hidden)


def hide_in_bodies(bodies: pa.RecordBatch) -> pa.RecordBatch:
    """The body of a log record is hidden as an attribute of that name would be."""
    codes = views.column(np.zeros(bodies.num_rows, np.int32))
    keys = pa.DictionaryArray.from_arrays(codes, views.strings(["body"]))
    place = ATTRIBUTES.get_field_index("key")
    keyed = bodies.add_column(place, ATTRIBUTES.field(place), keys)
    return hide_in_attributes(keyed).remove_column(place)


def hide_in_attributes(batch: pa.RecordBatch) -> pa.RecordBatch:
    """Values that are secret by their key, and lists and maps with a credential, become text."""
    key = _read_texts(batch.column("key"))
    rows = np.flatnonzero(key.matches(may_be_secret) | views.valid(batch.column("ser")))
    suspects, hide = views.taken(batch, rows), cache(_hide_any_value)
    owners, keys, strings, numbers, wires = (
        suspects.column(name).to_pylist() for name in ("parent_id", "key", "str", "int", "ser")
    )
    statements = {owners[nth]: text for nth, text in enumerate(strings) if keys[nth] in STATEMENT}
    texts = {}
    for row, owner, name, text, number, wire in zip(
        rows, owners, keys, strings, numbers, wires, strict=True
    ):
        statement, own = "", text
        if is_parameter(name):  # a PIN may be a number
            statement, own = statements.get(owner) or "", text if number is None else str(number)
        if hidden := hide(name, own, wire, statement):
            texts[row] = hidden
    if not texts:
        return batch
    old, changed = _read_texts(batch.column("str")), [*texts]
    codes, types = old.codes.copy(), views.values(batch.column("type")).copy()
    codes[changed], types[changed] = len(old.dictionary) + np.arange(len(texts)), ValueType.STR
    dictionary = pa.concat_arrays([old.dictionary, views.strings(texts.values())])
    wire = [None if row in texts else own for row, own in enumerate(batch["ser"].to_pylist())]
    is_kept = np.ones(batch.num_rows, np.bool_)
    is_kept[changed] = False
    new = {
        "str": pa.DictionaryArray.from_arrays(views.column(codes, codes >= 0), dictionary),
        "type": views.column(types),
        "ser": pa.array(wire, pa.binary()),
        "int": views.column(views.values(batch["int"], 0), views.valid(batch["int"]) & is_kept),
    }
    for name, column in new.items():
        batch = with_column(batch, name, column)
    return batch


def spell_nested(wire: bytes) -> str:
    try:
        return json.dumps(python_value(wire), ensure_ascii=False, default=bytes.hex)
    except (RecursionError, TraceError):
        return "… (nested too deeply to show)"


def _hide_any_value(key: str, text: str | None, wire: bytes | None, statement: str) -> str:
    """Or "" if it has nothing to hide."""
    shown = spell_nested(wire) if wire else text or ""
    return hidden if (hidden := hide_value(key, shown, statement)) != shown else ""


def _hide_in_texts(column: pa.DictionaryArray, hide: Callable[[str], str]) -> pa.DictionaryArray:
    used = _read_texts(column).used()
    old = views.taken(column.dictionary, used).to_pylist()
    if (new := [*map(hide, old)]) == old:
        return column
    codes = _read_texts(column).codes
    indices = views.column(np.searchsorted(used, codes).astype(np.int32), codes >= 0)
    return pa.DictionaryArray.from_arrays(indices, views.strings(new))


def _read_texts(column: pa.DictionaryArray) -> Texts:
    return Texts(views.values(column.indices, -1), column.dictionary)
