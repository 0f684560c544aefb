"""CPython's table of signal handlers: seeing a pending signal in it, and changing it without loss.

A signal takes two steps (`Modules/signalmodule.c`). At once, in any thread, a C handler marks the
signal's row as tripped. Later, the main thread clears the mark and calls the Python handler that
the row has by then.

The table is private, but both public ways to learn of the first step harm the program.
`signal.set_wakeup_fd` has one slot, which event loops need. `faulthandler.register` drops signals
while it is switched on or off, and can crash on a frame that is half built (`faulthandler_user` in
`Modules/faulthandler.c`).
"""

from __future__ import annotations

import ctypes
import os
import re
import signal
import sys
from collections.abc import Generator
from contextlib import closing, suppress
from signal import signal as set_handler  # the plain one, whoever replaces it later
from struct import Struct
from typing import Any, Final

from spanproof.runtime import system

_ROW: Final = Struct("iP")  # tripped, handler: `_signals_runtime_state` in `pycore_signal.h`
_POINTER: Final = Struct("P")
_PAGE_BYTES: Final = 4096  # an empty pipe has room for it
_SEARCH_BYTES: Final = 2**22

_get_stored: Final = sys.modules["_signal"].getsignal  # the very object, not made into an enum

# Sets what the kernel does with a signal, from any thread, and leaves the table alone.
set_action: Final = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int, ctypes.c_void_p)(
    ("PyOS_setsig", ctypes.pythonapi)
)


def replace_handler(number: int, handler: Any) -> Any:
    """Do as `signal.signal`, but let the old handler have a signal that comes meanwhile.

    `signal.signal` runs pending handlers, then tells the kernel, then changes the row. A signal
    just after the first step is dropped if the row gets no function (bpo-43406). So the kernel is
    told beforehand.
    """
    is_action = handler is signal.SIG_DFL or handler is signal.SIG_IGN
    if is_action and _is_main_thread():
        set_action(number, handler)
    return set_handler(number, handler)


def _is_main_thread() -> bool:
    """Ask the interpreter, since `threading` may have been loaded by another thread or patched."""
    no_handler: Any = None
    try:
        with suppress(TypeError):  # it checks the thread first, and then refuses the handler
            set_handler(signal.SIGTERM, no_handler)
    except ValueError:
        return False
    return True


class Row:
    """A view of one signal's row. It only reads."""

    def __init__(self, address: int) -> None:
        self._memory = (ctypes.c_char * _ROW.size).from_address(address)

    def is_pending_for(self, handler: object) -> bool:
        """Return whether the signal has come, and the main thread has yet to call this handler."""
        return _ROW.unpack(self._memory) == (1, id(handler))


def find_row(number: int) -> Row | None:
    """Find the row of a signal that has a handler of its own. Return None if that fails.

    Since Python 3.12 the table is part of `_PyRuntime`; in 3.11 it is among the static variables
    that follow. The row is recognised by the addresses of its handler and of the one before it,
    since a single address may be left over in one of the interpreter's caches.
    """
    if os.name != "posix":
        return None
    previous, own = (re.escape(_POINTER.pack(id(_get_stored(n)))) for n in (number - 1, number))
    pattern = re.compile(b"%b(.{%d}%b)" % (previous, _ROW.size - _POINTER.size, own), re.DOTALL)
    with suppress(OSError, ValueError):  # no descriptor is free, or there is no such symbol
        start = ctypes.addressof(ctypes.c_char.in_dll(ctypes.pythonapi, "_PyRuntime"))
        with closing(_read_pages(start)) as pages:
            tail = b""  # the two rows may lie on two pages
            for address, page in pages:
                if found := pattern.search(tail + page):
                    return Row(address - len(tail) + found.start(1))
                tail = page[-2 * _ROW.size :]
    return None


def _read_pages(start: int) -> Generator[tuple[int, bytes], None, None]:
    """Copy memory through a pipe, so that its end is an OSError and not a crash."""
    read, write = system.pipe()
    try:
        for address in range(start - start % _PAGE_BYTES, start + _SEARCH_BYTES, _PAGE_BYTES):
            system.write(write, (ctypes.c_char * _PAGE_BYTES).from_address(address))
            yield address, system.read(read, _PAGE_BYTES)
    finally:
        system.close(read)
        system.close(write)
