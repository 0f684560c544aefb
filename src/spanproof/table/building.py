"""Python values → the table's columns, many rows at a time.

Decides how an attribute's value is typed and a nested one encoded; the columns that a caller
leaves out are zero or null. Refuses to know where the values come from, and expects them as
they can be sent: `None`, `str`, `bool`, `int`, `float`, `bytes`, and tuples and dicts of these.

Source: OpenTelemetry specification, "Mapping Arbitrary Data to OTLP AnyValue".
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import chain, compress
from types import NoneType
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Mask, Numbers
from spanproof.table import views
from spanproof.table.schema import SCHEMAS, TEXT
from spanproof.vocabulary.otlp import ValueType
from spanproof.vocabulary.protobuf import encoded, utf8

TYPES: Final = {  # plain numbers: they are looked up for every value
    NoneType: int(ValueType.EMPTY),
    str: int(ValueType.STR),
    bool: int(ValueType.BOOL),
    int: int(ValueType.INT),
    float: int(ValueType.DOUBLE),
    bytes: int(ValueType.BYTES),
    tuple: int(ValueType.SLICE),
    dict: int(ValueType.MAP),
}
"""Every type that a value may have, and what it becomes."""


def batch(name: str, n: int, /, **columns: Any) -> pa.RecordBatch:
    """n rows of the batch of that name.

    A column is an array, a sequence of n values, or one value for all rows; in a text, half of
    a surrogate pair becomes a question mark. O(rows).
    """
    schema = SCHEMAS[name]
    arrays = [_column(field.type, columns.get(field.name, _nothing(field)), n) for field in schema]
    return pa.RecordBatch.from_arrays(arrays, schema=schema)


def attributes(name: str, owners: Sequence[dict[str, Any]]) -> pa.RecordBatch:
    """The rows of an attribute batch: those of owner i have `parent_id` i. O(attributes)."""
    counts = np.fromiter(map(len, owners), np.int64, len(owners))
    parents = np.repeat(np.arange(len(owners), dtype=np.int32), counts)
    keys = list(chain.from_iterable(owners))
    return _attributes(name, parents, keys, list(chain.from_iterable(map(dict.values, owners))))


def make_span_ids(rows: Numbers) -> pa.Array:
    """The id of each span row, counted from 1; none for −1."""
    buffers = [views.bitmap(rows >= 0), pa.py_buffer((rows + 1).astype(">u8"))]
    return pa.Array.from_buffers(pa.binary(8), rows.size, buffers)


def repeat_id(id_: bytes, n: int) -> pa.Array:
    data = np.tile(np.frombuffer(id_, np.uint8), n)
    return pa.Array.from_buffers(pa.binary(len(id_)), n, [None, pa.py_buffer(data)])


def _attributes(name: str, parents: Int32, keys: list[str], values: list[Any]) -> pa.RecordBatch:
    types = np.fromiter(map(TYPES.__getitem__, map(type, values)), np.uint8, len(values))

    def chosen(of: ValueType) -> tuple[Mask, Iterable[Any]]:
        mask = types == of
        return mask, compress(values, mask)

    try:
        integers = _numbers(np.int64, *chosen(ValueType.INT))
    except OverflowError:  # beyond 64 bits: a text, as the specification has it
        return _attributes(name, parents, keys, [_sendable(value) for value in values])
    nested = (types == ValueType.SLICE) | (types == ValueType.MAP)
    return batch(
        name,
        len(values),
        parent_id=parents,
        key=keys,
        type=types,
        str=_some_texts(*chosen(ValueType.STR)),
        int=integers,
        double=_numbers(np.float64, *chosen(ValueType.DOUBLE)),
        bool=_numbers(np.bool_, *chosen(ValueType.BOOL)),
        bytes=_binaries(*chosen(ValueType.BYTES)),
        ser=_binaries(nested, map(encoded, compress(values, nested))),
    )


def _column(kind: pa.DataType, values: Any, n: int) -> pa.Array:
    if isinstance(values, pa.Array):
        return values
    if kind.equals(TEXT):
        if isinstance(values, str):
            return pa.DictionaryArray.from_arrays(
                np.zeros(n, np.int32), _texts([values], pa.string())
            )
        return _texts(values, TEXT)
    if pa.types.is_fixed_size_binary(kind) or values is None:
        return pa.nulls(n, kind) if values is None else pa.array(values, kind)
    if not isinstance(values, np.ndarray | Sequence):
        values = np.full(n, values)
    return pa.array(values, kind)


def _nothing(field: pa.Field) -> Any:
    if field.nullable:
        return None
    return "" if field.type.equals(TEXT) else False if pa.types.is_boolean(field.type) else 0


def _texts(values: Sequence[str], kind: pa.DataType) -> pa.Array:
    try:
        return pa.array(values, kind)
    except (UnicodeEncodeError, TypeError):  # where a caller did not keep to the types
        return pa.array([utf8(value).decode() for value in values], kind)


def _some_texts(mask: Mask, values: Iterable[str]) -> pa.Array:
    """A text where the mask is True, else null."""
    texts = _texts(list(values), TEXT)
    codes = np.zeros(mask.size, np.int32)
    codes[mask] = texts.indices.to_numpy()
    return pa.DictionaryArray.from_arrays(pa.array(codes, mask=~mask), texts.dictionary)


def _numbers(dtype: Any, mask: Mask, values: Iterable[Any]) -> pa.Array | None:
    if not mask.any():
        return None
    numbers = np.zeros(mask.size, dtype)
    numbers[mask] = np.fromiter(values, dtype, int(mask.sum()))
    return pa.array(numbers, mask=~mask)


def _binaries(mask: Mask, values: Iterable[bytes]) -> pa.Array | None:
    if not mask.any():
        return None
    column = np.full(mask.size, None, object)
    column[mask] = list(values)
    return pa.array(column, pa.binary())


def _sendable(value: Any) -> Any:
    whole = type(value) is not int or -(2**63) <= value < 2**63
    return value if whole else str(value)
