"""When freed memory is kept for the next task, and when it is returned to the system."""

from __future__ import annotations

import ctypes
import gc
from functools import cache
from typing import Any, Final

import pyarrow as pa

from spanproof.scale.machine import measure_resident_memory

_SLACK_BYTES: Final = 8 * 10**6  # not worth a collection
_TRIM_THRESHOLD, _MMAP_THRESHOLD = -1, -3  # parameters of mallopt(3)


class Tidier:
    """Knows how much memory the process had when it last returned what it could."""

    def __init__(self) -> None:
        self._resident = measure_resident_memory() or 0

    def release(self, kept_bytes: int = 0) -> None:
        """Return freed memory to the system if the process has grown by more than this."""
        resident = measure_resident_memory()
        if resident is not None and resident <= self._resident + _SLACK_BYTES:
            self._resident = min(self._resident, resident)
            return
        gc.collect()
        if resident is None or resident > self._resident + kept_bytes:
            pa.default_memory_pool().release_unused()
            if glibc := _load_glibc():
                glibc.malloc_trim(0)
            self._resident = measure_resident_memory() or 0


def use_one_heap() -> None:
    """Let NumPy and Arrow reuse each other's memory, and keep it until `Tidier.release`.

    Otherwise each has its own peak, and page faults take a fifth of a worker's time.
    """
    pa.set_memory_pool(pa.system_memory_pool())
    if glibc := _load_glibc():
        glibc.mallopt(_MMAP_THRESHOLD, 32 << 20)  # the most that it accepts
        glibc.mallopt(_TRIM_THRESHOLD, 1 << 30)


@cache
def _load_glibc() -> Any:
    library = ctypes.CDLL(None)
    return library if hasattr(library, "malloc_trim") else None
