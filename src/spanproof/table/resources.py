"""Which rows of `resources` are one and the same resource: same attributes, same schema.

Exporters repeat the resource with every batch; what happened on one resource is what
happened under equal attributes, in the order they stand.
"""

from __future__ import annotations

import numpy as np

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
    columns = np.zeros((n, 6), np.int64)
    columns[:, 0] = table.codes(name, "key")[0]
    columns[:, 1] = table.numbers(name, "type")
    columns[:, 2] = table.codes(name, "str")[0]
    # A row has one of these at most, and its type says which.
    columns[:, 3] = values(batch.column("int"))
    columns[:, 3] |= values(batch.column("double")).view(np.int64)
    columns[:, 3] |= values(batch.column("bool"))
    for k, column in ((4, "bytes"), (5, "ser")):
        if batch.column(column).null_count < n:
            encoded = computed("dictionary_encode", batch.column(column))
            columns[:, k] = values(encoded.indices, null=-1)
    width = np.int32(columns.shape[1] * 8)
    at = np.arange(n, dtype=np.int32) * width
    size = np.full(n, width, np.int32)
    return Interner(text=False).codes(columns.reshape(-1).view(np.uint8), at, size)
