"""Appends to a file that other processes append to as well.

The file stays open, so writing still works after the program has changed its user or used up its
descriptors. It is opened again if the program has closed it, or if it was moved or deleted.

Source: POSIX.1-2017, write(): with O_APPEND, nothing comes between seeking to the end and writing.
Microsoft's C runtime does not keep to that, so on Windows the writers take turns by a lock.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from spanproof.runtime import system
from spanproof.runtime.recorder.descriptors import Descriptor

if sys.platform == "win32":
    import msvcrt

_READ: Final = os.O_RDONLY | getattr(os, "O_BINARY", 0)
_APPEND: Final = os.O_WRONLY | os.O_APPEND | os.O_CREAT | getattr(os, "O_BINARY", 0)
_LOCKED_BYTE: Final = 2**40  # far beyond the end, since nobody else can read a locked byte
_N_TRIES, _PAUSE_S = 2000, 0.001


class Appender:
    """For one thread at a time. Creates the file if necessary. Raises OSError."""

    def __init__(self, path: str, *, has_lines: bool) -> None:
        self._path, self._has_lines = path, has_lines
        self._file, self.follows_path = self._open(), True
        self._size = 0  # after our last write, if nobody else has written
        self._stays_open = os.name == "posix"  # Windows cannot replace or delete an open file
        if not self._stays_open:
            self.close()

    def append(self, data: bytes | memoryview) -> None:
        """Write it in one piece. A line that a killed process left unfinished is ended first."""
        size = self._reopen()
        try:
            if sys.platform == "win32":
                with _taking_turns(self._file.number):
                    self._write(data, system.fstat(self._file.number).st_size)
            else:
                self._write(data, size)
        finally:
            if not self._stays_open:
                self.close()

    def _write(self, data: bytes | memoryview, size: int) -> None:
        if self._has_lines and size not in (0, self._size) and self._is_torn(size):
            data = b"\n" + data
        rest = memoryview(data)
        while rest:
            rest = rest[system.write(self._file.number, rest) :]
        self._size = size + len(data)

    def _reopen(self) -> int:
        """Make sure that the open file is the one at the path, and return its size."""
        status = self._file.status()
        if status and not (self.follows_path and self._has_moved()):
            return status.st_size
        try:
            self._file, before = self._open(), self._file
        except OSError:
            if status and status.st_nlink:  # out of sight, as after chroot
                return status.st_size
            raise
        if status:
            before.close()
        return system.fstat(self._file.number).st_size

    def close(self) -> None:
        """Keep no descriptor from now on."""
        self._stays_open = False
        self._file.close()

    def _open(self) -> Descriptor:
        return Descriptor(system.open_descriptor(self._path, _APPEND, 0o666))

    def _has_moved(self) -> bool:
        try:
            return not self._file.refers_to(system.stat(self._path))
        except OSError:
            return True

    def _is_torn(self, size: int) -> bool:
        if self._ends_line(size):
            return False
        system.write(self._file.number, b"")  # on Linux, this waits for a write in progress
        return system.fstat(self._file.number).st_size == size

    def _ends_line(self, size: int) -> bool:
        with suppress(OSError):
            number = system.open_descriptor(self._path, _READ)
            try:
                system.lseek(number, size - 1, 0)
                return system.read(number, 1) == b"\n"
            finally:
                system.close(number)
        return True


if sys.platform == "win32":

    @contextmanager
    def _taking_turns(number: int) -> Iterator[None]:
        """Go on without the lock if it is a pipe's, or if a stopped process holds it."""
        for _ in range(_N_TRIES):
            try:
                _set_lock(number, msvcrt.LK_NBLCK)  # the mode that waits does so for whole seconds
            except PermissionError:
                system.sleep(_PAUSE_S)
                continue
            except OSError:
                pass
            break
        try:
            yield
        finally:
            with suppress(OSError):
                _set_lock(number, msvcrt.LK_UNLCK)

    def _set_lock(number: int, mode: int) -> None:
        system.lseek(number, _LOCKED_BYTE, os.SEEK_SET)
        msvcrt.locking(number, mode, 1)
