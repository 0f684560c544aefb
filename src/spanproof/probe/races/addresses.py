"""Finds objects by the addresses that they have in another fork of the same process.

An address may have been freed since, or used for something else. So it counts only if the garbage
collector tracks an object of the expected class there. The memory is read through a file, which
gives an error where a pointer would crash. In a build with another layout, nothing is found.
Sources: CPython 3.9 to 3.14, `object.h` and `PyGC_Head`; proc_pid_mem(5).
"""

from __future__ import annotations

import ctypes
import os
import struct
from contextlib import suppress
from typing import Any, Final

from ..system import Held

_LINKS: Final = struct.Struct("PP")  # to the next and the previous tracked object's links
_START: Final = struct.Struct("PP")  # of an object, after its links: its references and its class
_FLAGS: Final = 3  # the lowest bits of a link


def find_objects(classes: dict[int, int]) -> list[Any]:
    """Return those that are alive. `classes` has the id of the class for each address.

    No other thread may run meanwhile.
    """
    try:
        memory = Held.open("/proc/self/mem", os.O_RDONLY)
    except OSError:  # a process that has changed its user may not
        return []
    try:
        return [
            ctypes.cast(address, ctypes.py_object).value
            for address, kind in classes.items()
            if _is_tracked(memory, address, kind)
        ]
    finally:
        Held.close(memory)


def _is_tracked(memory: int, address: int, kind: int) -> bool:
    """A tracked object is in a doubly linked list, so the next one there leads back to it."""

    def read(layout: struct.Struct, start: int) -> tuple[int, ...]:
        return layout.unpack(os.pread(memory, layout.size, start))

    with suppress(OSError, OverflowError, struct.error):
        n_references, own_kind = read(_START, address)
        if not n_references or own_kind != kind:
            return False
        following, _ = read(_LINKS, address - _LINKS.size)
        _, back = read(_LINKS, following & ~_FLAGS)
        return back & ~_FLAGS == address - _LINKS.size
    return False
