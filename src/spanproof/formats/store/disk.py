"""Making files private, and them and their names durable.

A failed fsync may have dropped the data and marked it clean, so a second call proves nothing
(Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). Callers give
up the file and write a new one.
"""

from __future__ import annotations

import errno
import os
import shutil
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, Final

from spanproof.formats.store.directory import PARTIAL
from spanproof.formats.store.retention import DiskSpace

_PIECES_MAX: Final = 1024  # IOV_MAX of Linux, macOS and the BSDs
FILE_MODE, FOLDER_MODE = 0o600, 0o700  # telemetry often holds tokens and personal data


def open_private(path: str | os.PathLike[str], flags: int) -> int:
    """An `opener` for `open`, by which a new file is only its owner's."""
    return os.open(path, flags, FILE_MODE)


def write_all(descriptor: int, pieces: Sequence[bytes]) -> None:
    """Write the pieces in few calls and, where the system can, without copying them."""
    for start in range(0, len(pieces), _PIECES_MAX):
        some = pieces[start : start + _PIECES_MAX]
        written = 0
        if sys.platform != "win32":
            written = os.writev(descriptor, some)
        if written < sum(map(len, some)):
            rest = memoryview(b"".join(some))[written:]
            while rest:
                rest = rest[os.write(descriptor, rest) :]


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
        with open(partial, "wb", opener=open_private) as file:
            yield file
            file.flush()
            sync_file(file.fileno())
        partial.replace(path)
    except BaseException:
        with suppress(OSError):
            partial.unlink()
        raise
    sync_directory(path.parent)


def replace_name(directory: Path, kind: str, name: str) -> None:
    """Renaming needs no room. Among several names of a kind, readers take the furthest."""
    if old := [path for path in directory.glob(f"{kind}-[0-9]*") if path.name != name]:
        old.pop().replace(directory / name)
    else:
        (directory / name).touch(FILE_MODE)
    for path in old:
        path.unlink()


def measure_space(directory: Path) -> DiskSpace:
    """What is used and free on the directory's file system. Raises OSError."""
    usage = shutil.disk_usage(directory)
    return DiskSpace(usage.used, usage.free)


def describe_error(error: BaseException) -> str:
    """The system's words for an error, without its number."""
    return getattr(error, "strerror", None) or f"{type(error).__name__}: {error}"
