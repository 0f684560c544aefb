"""Making files and their names durable.

A failed fsync may have dropped the data and marked it clean, so a second call proves nothing
(Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). Callers give
up the file and write a new one.
"""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from spanproof.formats.store.directory import PARTIAL


def sync_file(descriptor: int) -> None:
    """Return when the file's content is on the disk."""
    os.fsync(descriptor)
    if sys.platform == "darwin":  # there, fsync leaves the data in the drive's cache
        import fcntl

        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):
                raise


def sync_directory(directory: Path) -> None:
    """Return when the directory's names are on the disk, where the system can do that."""
    if sys.platform == "win32":
        return
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        sync_file(descriptor)
    except OSError as error:
        if error.errno != errno.EINVAL:  # some file systems cannot sync a directory
            raise
    finally:
        os.close(descriptor)


@contextmanager
def write_atomically(directory: Path, name: str) -> Iterator[BinaryIO]:
    """A file that appears under its name whole and durable, or not at all. One at a time."""
    partial, path = directory / PARTIAL, directory / name
    try:
        with partial.open("wb") as file:
            yield file
            file.flush()
            sync_file(file.fileno())
        partial.replace(path)
    except BaseException:
        with suppress(OSError):
            partial.unlink()
        raise
    sync_directory(path.parent)


def describe_error(error: BaseException) -> str:
    """The system's words for an error, without its number."""
    return getattr(error, "strerror", None) or f"{type(error).__name__}: {error}"
