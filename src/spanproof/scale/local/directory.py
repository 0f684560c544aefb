"""The private directory of one run, which the next run finds again if this one is killed.

Results are unpickled from it, so nobody else may have written there. It must belong to this user,
have the mode 0700 and be no symbolic link. Its files are opened through the descriptor that was
checked, so exchanging the directory afterwards has no effect.
"""

from __future__ import annotations

import errno
import fcntl
import os
import re
import stat
import time
import zlib
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, Final, Literal, NamedTuple

from spanproof.errors import LimitError, UsageError
from spanproof.recording.files import SPILL_NAME
from spanproof.scale.options import format_size

STALE_DAYS: Final = 3
_LOCK: Final = "lock"
_SLOTS: Final = 16  # runs with the same key at the same time that can be resumed
FULL: Final = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
_ELSEWHERE: Final = "use --spill DIR to put the temporary files elsewhere"


class Directory(NamedTuple):
    """Locked for as long as any process has `lock` open. Workers inherit both descriptors."""

    path: str
    descriptor: int
    lock: int

    def open(self, name: str, mode: Literal["rb", "wb", "ab"]) -> BinaryIO:
        """A file in it, without a buffer if it is read."""

        def opener(name: str, flags: int) -> int:
            return os.open(name, flags, 0o600, dir_fd=self.descriptor)

        return open(name, mode, buffering=0 if mode == "rb" else 2**16, opener=opener)

    def open_to_read(self, name: str) -> int:
        """A descriptor, which the caller closes. It costs far less than a file object."""
        return os.open(name, os.O_RDONLY, dir_fd=self.descriptor)

    def write(self, name: str, data: bytes) -> None:
        """Write a file with a checksum, so that it is there whole or not at all."""
        with self.explaining_errors():
            with self.open(f"{name}.new", "wb") as file:
                file.write(zlib.crc32(data).to_bytes(4))
                file.write(data)
            os.rename(f"{name}.new", name, src_dir_fd=self.descriptor, dst_dir_fd=self.descriptor)

    def read(self, name: str) -> bytes | None:
        """What `write` wrote, or None if the file is missing or damaged."""
        with self.explaining_errors(), suppress(FileNotFoundError), self.open(name, "rb") as file:
            checksum, data = file.read(4), file.read()
            if checksum == zlib.crc32(data).to_bytes(4):
                return data
        return None

    def list_names(self) -> list[str]:
        return [name for name in os.listdir(self.descriptor) if name != _LOCK]  # noqa: PTH208 - by descriptor

    def measure(self, name: str) -> int:
        """The size of a file, or −1 if it is missing."""
        try:
            return os.stat(name, dir_fd=self.descriptor).st_size
        except FileNotFoundError:
            return -1

    def delete(self, names: Iterable[str]) -> None:
        for name in names:
            with suppress(FileNotFoundError):
                os.unlink(name, dir_fd=self.descriptor)

    def release(self) -> None:
        """Leave the files for a later run."""
        os.close(self.lock)
        os.close(self.descriptor)

    def remove(self) -> None:
        """Delete the directory with its files, and release it."""
        try:
            with suppress(OSError):
                try:
                    self.delete(self.list_names())
                finally:  # also after a second Ctrl-C
                    self.delete([*self.list_names(), _LOCK])
                    Path(self.path).rmdir()
        finally:
            self.release()

    @contextmanager
    def explaining_errors(self) -> Iterator[None]:
        """Turn an error of the file system into a LimitError or a UsageError with advice."""
        try:
            yield
        except OSError as error:
            raise self.explain(error) from None

    def explain(self, error: OSError) -> LimitError | UsageError:
        parent = Path(self.path).parent
        if error.errno not in FULL:
            return _unusable(str(parent), error)
        written = format_size(sum(map(self.measure, self.list_names())))
        return LimitError(
            f"there is no room for temporary files in {parent} after {written}: {error.strerror}",
            hint=f"free some space, or {_ELSEWHERE}",
        )

    def describe_damage(self) -> UsageError:
        return UsageError(
            f"the temporary files in {self.path} were damaged or deleted", "run the command again"
        )


def find_parent(spill: str | None) -> str:
    """Where runs make their directories."""
    return spill or os.environ.get("TMPDIR") or "/tmp"  # noqa: S108 - each of them is private


def claim_directory(parent: str, key: str) -> Directory:
    """Lock the directory of an earlier run with this key (24 hex digits), or else a new one."""
    parent = os.path.abspath(parent)  # noqa: PTH100 - symbolic links are to stay
    try:
        for slot in (*map(str, range(_SLOTS)), os.urandom(8).hex()):
            path = Path(parent, f"spanproof-{key}-{slot}")
            with suppress(FileExistsError):
                path.mkdir(0o700)
            if directory := _lock(path):
                os.utime(directory.descriptor)
                return directory
    except OSError as error:
        raise _unusable(parent, error) from None
    raise UsageError(f"the file system of {parent} cannot keep a directory private", _ELSEWHERE)


def remove_stale_directories(parent: str) -> None:
    """Delete what killed runs of this user left, if no run has used it for some days."""
    oldest = time.time() - STALE_DAYS * 86_400
    with suppress(OSError):
        for path in Path(parent).glob("spanproof-*"):
            with suppress(OSError):
                is_stale = re.fullmatch(SPILL_NAME, path.name) and path.lstat().st_mtime < oldest
                if is_stale and (directory := _lock(path)):
                    directory.remove()


def _lock(path: Path) -> Directory | None:
    """None if it is not a private directory of ours, or if another run is using it."""
    opened = []
    try:
        opened.append(descriptor := os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW))
        status = os.fstat(descriptor)
        if status.st_uid != os.geteuid() or stat.S_IMODE(status.st_mode) & 0o777 != 0o700:
            return None
        opened.append(lock := os.open(_LOCK, os.O_RDWR | os.O_CREAT, 0o600, dir_fd=descriptor))
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if not os.fstat(lock).st_nlink:  # its run has just ended
            return None
        opened.clear()
        return Directory(str(path), descriptor, lock)
    except OSError as error:
        if error.errno in (errno.EAGAIN, errno.EACCES, errno.ELOOP, errno.ENOTDIR, errno.ENOENT):
            return None
        with suppress(OSError):
            path.rmdir()
        raise
    finally:
        for each in opened:
            os.close(each)


def _unusable(parent: str, error: OSError) -> UsageError:
    return UsageError(f"cannot keep temporary files in {parent}: {error.strerror}", _ELSEWHERE)
