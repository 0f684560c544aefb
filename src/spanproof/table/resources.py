"""Which rows of `resources` are one and the same resource: same attributes, same schema.

Exporters repeat the resource with every batch; what happened on one resource is what
happened under equal attributes, in the order they stand.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32
from spanproof.table.batches import Batches, offsets
from spanproof.table.interning import Interner
from spanproof.table.views import computed, values


def same_resource(table: Batches, *, ignoring: tuple[str, ...] = ()) -> Int32:
    """int32[resources]: a dense number, equal for equal resources. O(resource attributes).

    Attributes whose keys begin with one of `ignoring` make no difference.
    """
    if table.resources.num_rows == 1:
        return np.zeros(1, np.int32)
    keys = table.codes("resource_attributes", "key")[1].to_pylist() if ignoring else ()
    ignoring = tuple(prefix for prefix in ignoring if any(key.startswith(prefix) for key in keys))
    return table.remember(_number_resources, ignoring).copy()


def _number_resources(table: Batches, ignoring: tuple[str, ...]) -> Int32:
    n = table.resources.num_rows
    rows = attribute_codes(table, "resource_attributes")
    owners = table.numbers("resource_attributes", "parent_id")
    if ignoring:
        key, keys = table.codes("resource_attributes", "key")
        counts = np.array([not name.startswith(ignoring) for name in keys.to_pylist()], bool)[key]
        rows, owners = rows[counts], owners[counts]
    bounds = offsets(owners, n)
    schema, _texts = table.codes("resources", "schema_url")
    # One slice a resource: its schema's code, then its attributes' codes.
    at = (bounds[:-1] + np.arange(n)) * 4
    size = (np.diff(bounds) + 1) * 4
    data = np.empty(rows.size + n, np.int32)
    heads = bounds[:-1] + np.arange(n)
    mask = np.ones(data.size, np.bool_)
    mask[heads] = False
    data[heads], data[mask] = schema, rows
    return Interner(text=False).codes(
        data.view(np.uint8), at.astype(np.int32), size.astype(np.int32)
    )


def attribute_codes(table: Batches, name: str) -> Int32:
    """int32[n]: a number for each row of that batch: equal for equal key, type and value."""
    batch = getattr(table, name)
    n = batch.num_rows
    words = np.empty((n, 2), np.int64)
    words[:, 0] = table.codes(name, "key")[0]
    words[:, 0] <<= 8
    words[:, 0] |= table.numbers(name, "type")
    # A row has one of these at most, and its type says which.
    value = words[:, 1]
    value[:] = values(batch.column("str").indices)
    for column in map(batch.column, ("int", "double", "bool")):
        if column.null_count < n:
            own = values(column)
            value |= own.view(np.int64) if own.itemsize == value.itemsize else own
    if batch.column("bytes").null_count < n:
        value |= _number_values(batch.column("bytes"))
    if batch.column("ser").null_count < n:  # it may stand beside one of the others
        words = np.column_stack([words, _number_values(batch.column("ser"))])
    width = np.int32(words.shape[1] * 8)
    at = np.arange(n, dtype=np.int32) * width
    size = np.full(n, width, np.int32)
    return Interner(text=False).codes(words.reshape(-1).view(np.uint8), at, size)


def _number_values(column: pa.Array) -> Int32:
    """From 1 on; 0 for a null."""
    return values(computed("dictionary_encode", column).indices, null=-1) + 1
