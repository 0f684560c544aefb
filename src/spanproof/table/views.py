"""Between Arrow's arrays and NumPy's, by the ways that load nothing.

`pyarrow.compute` takes half as long to import as NumPy and Arrow together, and `pyarrow.array`
imports `numpy.ma`, and pandas where that is installed. What every check runs uses these instead.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Bytes, Int64, Integers, Mask, Numbers

_FEW = 1000
_SLICES_MAX = 200  # more of them, a few dozen times, take longer than to load Arrow's `take`


def valid(array: pa.Array) -> Mask:
    """bool[n]: where the array is not null."""
    packed = array.buffers()[0]
    if packed is None or not array.null_count:
        return np.ones(len(array), np.bool_)
    return _unpack(packed, array.offset, len(array))


def _unpack(packed: pa.Buffer | bytes, offset: int, n: int) -> Mask:
    own = np.frombuffer(packed, np.uint8)[offset >> 3 : (offset + n + 7) >> 3]
    return np.unpackbits(own, bitorder="little")[offset & 7 :][:n].view(np.bool_)


def values(array: pa.Array, null: float = 0) -> npt.NDArray[Any]:
    """The numbers or booleans of an array, nulls replaced; a view where there is no null."""
    buffer, window = array.buffers()[1], slice(array.offset, array.offset + len(array))
    numbers: npt.NDArray[Any]
    if pa.types.is_boolean(array.type):
        numbers = _unpack(buffer or b"", array.offset, len(array))
    else:
        dtype = array.type.to_pandas_dtype()
        numbers = np.frombuffer(buffer, dtype)[window] if buffer else np.zeros(0, dtype)
    if not array.null_count:
        return numbers
    return np.where(valid(array), numbers, numbers.dtype.type(null))


def id_bytes(array: pa.Array) -> Bytes:
    """uint8[n, width] of an id column, a view; zeros or anything where an id is null."""
    width = array.type.byte_width
    if not len(array):
        return np.zeros((0, width), np.uint8)
    data = np.frombuffer(array.buffers()[1], np.uint8)
    return data[array.offset * width :][: len(array) * width].reshape(-1, width)


def column(numbers: Numbers, present: Mask | None = None) -> pa.Array:
    """Numbers or booleans as an array, null where not `present`. Numbers are not copied."""
    data = np.packbits(numbers, bitorder="little") if numbers.dtype == np.bool_ else numbers
    buffers = [bitmap(present), pa.py_buffer(np.ascontiguousarray(data))]
    return pa.Array.from_buffers(pa.from_numpy_dtype(numbers.dtype), numbers.size, buffers)


def strings(texts: Iterable[str]) -> pa.StringArray:
    """Texts as an array."""
    encoded = [text.encode() for text in texts]
    ends = np.cumsum([0, *map(len, encoded)])
    if ends[-1] >= 2**31:
        raise pa.ArrowCapacityError("an array of texts holds less than 2 GiB")
    offsets, data = pa.py_buffer(ends.astype(np.int32)), pa.py_buffer(b"".join(encoded))
    return pa.StringArray.from_buffers(len(encoded), offsets, data)


def bitmap(present: Mask | None) -> pa.Buffer | None:
    """The buffer that says which values of an array are not null."""
    if present is None or present.all():
        return None
    return pa.py_buffer(np.packbits(present, bitorder="little"))


def taken(whole: pa.RecordBatch | pa.Array, rows: Integers) -> Any:
    """The rows chosen, in their order."""
    if not rows.size:
        return whole.slice(0, 0)
    if rows.size * getattr(whole, "num_columns", 1) > _SLICES_MAX:
        return computed("take", whole, column(rows))
    parts = [whole.slice(row, 1) for row in rows.tolist()]
    if isinstance(whole, pa.Array):
        return pa.concat_arrays(parts)
    return pa.Table.from_batches(parts).combine_chunks().to_batches()[0]


def computed(function: str, *arguments: Any) -> Any:
    """`pyarrow.compute.call_function`, without the three hundred wrappers made beside it."""
    from pyarrow._compute import call_function

    return call_function(function, arguments)


def listed(array: pa.Array) -> list[Any]:
    """`to_pylist`; a text of a dictionary becomes a string once, however often it stands."""
    if not pa.types.is_dictionary(array.type) or len(array.dictionary) > len(array):
        return array.to_pylist()
    texts = [*array.dictionary.to_pylist(), None]
    return [texts[code] for code in values(array.indices, null=-1).tolist()]


def code_of(texts: pa.StringArray, text: str) -> int:
    """Where a text stands in a dictionary, or −1."""
    if len(texts) <= _FEW:
        if text.encode(errors="ignore") not in bytes(texts.buffers()[2] or b""):
            return -1
        every = texts.to_pylist()
        return every.index(text) if text in every else -1
    import pyarrow.compute as pc

    return int(pc.index(texts, text).as_py())


def find_text(codes: Integers, texts: pa.StringArray, text: str) -> Int64:
    """Return the rows at which a column of codes and their dictionary has this text."""
    code = code_of(texts, text)
    return np.flatnonzero(codes == code) if code >= 0 else np.zeros(0, np.int64)
