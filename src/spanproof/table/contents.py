"""Which spans say the same: a number for the content of each, equal numbers exactly then.

A span's content is every column but `dialect` (how it was spelt), its attributes, events
and links in their order with all of theirs, its scope and resource, and the unknown fields
of each. Row numbers, dictionary codes, and the message it came in are no content.

Sequences are told apart byte by byte (an Interner compares what it finds), so two
different spans never count as one, whatever an adversary puts into them.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32, Int64
from spanproof.table import Table, views
from spanproof.table.interning import Interner
from spanproof.table.schema import OWNERS, PARENTS
from spanproof.table.table import offsets
from spanproof.table.views import id_bytes

_NO_CONTENT: Final = frozenset({"request", "dialect", *(column for column, _ in PARENTS.values())})
_OFFSET_MAX: Final = 2**31 - 1

Words = list[Int32]


def span_contents(table: Table) -> Int32:
    """int32[n]: equal for two spans exactly if they are equal in every field.

    O(bytes of the table) expected.
    """
    scope = scope_contents(table)[1][table.numbers("spans", "scope")]
    return _slices([_contents(table, "spans", _residue(table)), scope])


def scope_contents(table: Table) -> tuple[Int32, Int32]:
    """Dense numbers that are equal for equal resources, and for equal scopes of equal resources."""
    residue = _residue(table)
    resource = _contents(table, "resources", residue)
    scope = _contents(table, "scopes", residue)
    return resource, _slices([scope, resource[table.numbers("scopes", "resource")]])


def _contents(table: Table, name: str, residue: dict[str, tuple[Int32, Int32]]) -> Int32:
    """A number for each row of a batch, with all below it but scopes and spans."""
    if not (n := getattr(table, name).num_rows):
        return np.zeros(0, np.int32)
    words = _words(table, name)
    for child, (column, parent) in PARENTS.items():
        if parent == name and child not in ("scopes", "spans") and getattr(table, child).num_rows:
            ends = offsets(table.numbers(child, column), n)
            words.append(_sequences(_contents(table, child, residue), ends))
    if name in residue:
        rows, wires = residue[name]
        words.append(_sequences(wires, offsets(rows, n)))
    return _slices(words)


def _words(table: Table, name: str) -> Words:
    """A batch's own content, in columns of 32 bits; at least one column."""
    batch = getattr(table, name)
    words: Words = [np.zeros(batch.num_rows, np.int32)]
    for field in batch.schema:
        if field.name not in _NO_CONTENT:
            words += _column(batch.column(field.name), nullable=field.nullable)
    return words


def _column(array: pa.Array, *, nullable: bool) -> Words:
    kind = array.type
    if pa.types.is_dictionary(kind):
        return [_texts(array)]
    if pa.types.is_binary(kind):
        return [_binaries(array)]
    valid = views.valid(array)
    if pa.types.is_fixed_size_binary(kind):
        content = np.where(valid[:, None], id_bytes(array), np.uint8(0))
    else:
        numbers = views.values(array)
        if numbers.itemsize < 4:
            numbers = numbers.astype(np.int32)
        content = numbers.copy().view(np.uint8).reshape(valid.size, numbers.itemsize)
    halves = np.ascontiguousarray(content).view(np.int32)
    columns = [np.ascontiguousarray(halves[:, i]) for i in range(halves.shape[1])]
    return [valid.astype(np.int32), *columns] if nullable else columns


def _texts(array: pa.DictionaryArray) -> Int32:
    """Codes by content: a dictionary may hold one text twice."""
    codes = views.values(array.indices, null=-1)
    once = views.values(views.computed("dictionary_encode", array.dictionary).indices, null=-1)
    return np.where(codes < 0, -1, np.append(once, np.int32(-1))[codes]).astype(np.int32)


def _binaries(array: pa.Array) -> Int32:
    """A number for each slice of bytes; −1 for null."""
    if array.null_count == len(array):
        return np.full(len(array), -1, np.int32)
    _bitmap, ends, data = array.buffers()
    at = np.frombuffer(ends, np.int32)[array.offset : array.offset + len(array) + 1]
    content = np.frombuffer(data, np.uint8) if data is not None else np.zeros(0, np.uint8)
    codes = Interner(text=False).codes(content, at[:-1], np.diff(at))
    codes[~views.valid(array)] = -1
    return codes


def _residue(table: Table) -> dict[str, tuple[Int32, Int32]]:
    """By batch: rows, ascending, and the content of what fits none of their columns."""
    if not table.residue.num_rows:
        return {}
    owner, row = table.numbers("residue", "owner"), table.numbers("residue", "row")
    wires = _slices(
        [
            owner.astype(np.int32),
            table.numbers("residue", "field"),
            _binaries(table.residue.column("wire")),
        ]
    )
    found = {}
    for name in {name for name in OWNERS.values() if name is not None}:
        owners = [kind for kind, batch in OWNERS.items() if batch == name]
        at = np.flatnonzero(np.isin(owner, owners))
        at = at[np.argsort(row[at], kind="stable")]
        if at.size:
            found[name] = (row[at], wires[at])
    return found


def _slices(words: Words) -> Int32:
    """A number for each row of some columns, by their content."""
    matrix: npt.NDArray[Any] = np.stack(words, axis=1)
    n, width = matrix.shape[0], 4 * matrix.shape[1]
    data = matrix.reshape(-1).view(np.uint8)
    interner = Interner(text=False)
    numbers = np.empty(n, np.int32)
    step = _OFFSET_MAX // width
    for low in range(0, n, step):
        part = data[low * width : (low + step) * width]
        count = part.size // width
        at = np.arange(count, dtype=np.int32) * np.int32(width)
        numbers[low : low + count] = interner.codes(part, at, np.full(count, width, np.int32))
    return numbers


def _sequences(numbers: Int32, ends: Int64) -> Int32:
    """A number for each parent, by the sequence of its children's numbers."""
    data = np.ascontiguousarray(numbers).view(np.uint8)
    interner = Interner(text=False)
    sequences = np.empty(ends.size - 1, np.int32)
    low = 0
    while low < sequences.size:
        # As many parents as fit: offsets count bytes in 31 bits.
        high = int(np.searchsorted(ends, ends[low] + _OFFSET_MAX // 4, side="right")) - 1
        high = max(high, low + 1)
        part = data[4 * ends[low] : 4 * ends[high]]
        at = (4 * (ends[low:high] - ends[low])).astype(np.int32)
        size = (4 * np.diff(ends[low : high + 1])).astype(np.int32)
        sequences[low:high] = interner.codes(part, at, size)
        low = high
    return sequences
