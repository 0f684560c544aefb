"""Arrays as messages: each message holds one slice of every array.

Every task may send to every other, so a message must cost little beyond its bytes. It has no
schema, and no Arrow or NumPy object is made for it. It begins with the length of each slice as an
int64. The slices follow, the widest type first, which aligns them all without padding.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Integers


class Sliced(NamedTuple):
    """`values[bounds[k] : bounds[k + 1]]` belongs to message k."""

    values: npt.NDArray[Any]
    bounds: Integers


class Packing:
    """For arrays of these names and NumPy types, whose sizes are powers of two."""

    def __init__(self, types: Mapping[str, str]) -> None:
        named = [(name, np.dtype(kind)) for name, kind in types.items()]
        self._types = dict(sorted(named, key=lambda each: -each[1].itemsize))
        self._widths = np.array([kind.itemsize for kind in self._types.values()], np.int64)

    def pack(self, arrays: Mapping[str, Sliced], n_messages: int) -> Iterator[pa.Buffer]:
        """The messages in order. An array that is left out is empty in each."""
        bounds = np.zeros((n_messages + 1, len(self._types)), np.int64)
        sources, filled = [], []
        for place, (name, kind) in enumerate(self._types.items()):
            if name in arrays and arrays[name].values.size:
                values, bounds[:, place] = arrays[name]
                sources.append(np.ascontiguousarray(values, kind).view(np.uint8).data)
                filled.append(place)
        edges = (bounds * self._widths)[:, filled]
        for lengths, lows, highs in zip(np.diff(bounds, axis=0), edges, edges[1:], strict=False):
            slices = _slice_each(sources, lows, highs)
            yield pa.py_buffer(b"".join([lengths.data, *slices]))

    def unpack(self, messages: Iterable[pa.Buffer]) -> dict[str, Sliced]:
        """Each array of these messages, joined and read-only. A single message is not copied."""
        sources, head = [memoryview(message) for message in messages], self._widths.nbytes
        heads = np.frombuffer(b"".join([source[:head] for source in sources]), np.int64)
        lengths = heads.reshape(len(sources), self._widths.size)
        sizes = lengths * self._widths
        ends = head + sizes.cumsum(axis=1)
        bounds = np.zeros((self._widths.size, len(sources) + 1), np.int64)
        bounds[:, 1:] = lengths.cumsum(axis=0).T
        arrays = {}
        for place, (name, kind) in enumerate(self._types.items()):
            data: bytes | memoryview = b""
            if bounds[place, -1]:
                slices = _slice_each(sources, ends[:, place] - sizes[:, place], ends[:, place])
                data = slices[0].toreadonly() if len(slices) == 1 else b"".join(slices)
            arrays[name] = Sliced(np.frombuffer(data, kind), bounds[place])
        return arrays


def _slice_each(sources: list[memoryview], lows: Integers, highs: Integers) -> list[memoryview]:
    places = zip(sources, lows.tolist(), highs.tolist(), strict=True)
    return [source[low:high] for source, low, high in places]
