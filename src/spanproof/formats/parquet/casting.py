"""Columns as the types that a table has, whatever a query engine has made of them.

Spark and DuckDB widen unsigned numbers, drop the length of ids, decode dictionaries and make every
field nullable. Nothing is rounded or cut here: a value that does not fit is a ValueError.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64
from spanproof.table import views


def cast_column(array: pa.Array, field: pa.Field) -> pa.Array:
    """The array with the field's type, and with only the texts that it uses. O(values).

    Fields of structs are found by name. Raises ValueError and Arrow's exceptions.
    """
    kind = field.type
    if array.null_count and not field.nullable:
        raise ValueError(f"{field.name} is null in some rows")
    if array.null_count == len(array):
        return make_nulls(len(array), kind)
    if pa.types.is_struct(kind):
        return _cast_struct(array, field)
    if pa.types.is_list(kind) and is_list(array.type):
        elements = cast_column(array.flatten(), kind.value_field.with_name(field.name))
        edges = views.column(list_edges(array).astype(np.int32))
        return pa.ListArray.from_arrays(edges, elements, type=kind)
    if pa.types.is_dictionary(array.type):
        array = _without_unused(array)
    if array.type == kind:
        return array
    if _family(array.type) != _family(kind):
        raise ValueError(f"{field.name} is of type {array.type}, not {kind}")
    if pa.types.is_dictionary(array.type):
        array = array.dictionary_decode()
    if pa.types.is_dictionary(kind):
        return array.cast(kind.value_type).dictionary_encode()
    return array.cast(kind)


def make_nulls(n: int, kind: pa.DataType) -> pa.Array:
    """Arrow gives all nested fields one buffer, whose size may not suit their types: copy it."""
    return pa.concat_arrays([pa.nulls(n, kind)])


def is_list(kind: pa.DataType) -> bool:
    return pa.types.is_list(kind) or pa.types.is_large_list(kind)


def list_edges(lists: pa.Array) -> Int64:
    """int64[n + 1]: where each list begins in `lists.flatten()`."""
    lengths = views.values(views.computed("list_value_length", lists))
    return np.concatenate([[0], np.cumsum(lengths, dtype=np.int64)])


def _cast_struct(array: pa.Array, field: pa.Field) -> pa.Array:
    if not pa.types.is_struct(array.type):
        raise ValueError(f"{field.name} is of type {array.type}, not a struct")
    given = dict(zip((child.name for child in array.type), array.flatten(), strict=True))
    if missing := [child.name for child in field.type if child.name not in given]:
        raise ValueError(f"{field.name} lacks {', '.join(missing)}")
    children = [
        cast_column(given[child.name], child.with_name(f"{field.name}.{child.name}"))
        for child in field.type
    ]
    mask = views.column(~views.valid(array)) if array.null_count else None
    return pa.StructArray.from_arrays(children, fields=list(field.type), mask=mask)


def _without_unused(texts: pa.DictionaryArray) -> pa.Array:
    if not pa.types.is_int32(texts.type.index_type):
        return texts.dictionary_decode()
    codes = views.values(texts.indices, null=-1)
    used = np.zeros(len(texts.dictionary) + 1, np.bool_)
    used[codes] = True
    if used[:-1].all():
        return texts
    new = views.column((np.cumsum(used, dtype=np.int32) - 1)[codes], codes >= 0)
    return pa.DictionaryArray.from_arrays(new, texts.dictionary.filter(views.column(used[:-1])))


def _family(kind: pa.DataType) -> str:
    """Arrow would cast a text to a number or to an id, too."""
    name = str(kind.value_type if pa.types.is_dictionary(kind) else kind)
    if pa.types.is_nested(kind):
        return name
    if pa.types.is_integer(kind) or pa.types.is_decimal(kind):
        return "integer"
    return next((family for family in ("string", "binary") if family in name), name)
