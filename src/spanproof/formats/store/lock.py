"""Creating a private store, and the lock that lets only one process write to it."""

from __future__ import annotations

import errno
import os
import re
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final

from spanproof.errors import TraceError, UsageError
from spanproof.formats.store import disk
from spanproof.formats.store.directory import (
    FINDINGS,
    FORMAT,
    INDEX,
    LOCK,
    PARTIAL,
    VERSION,
    is_store,
    list_names,
    require_readable,
)

_NAMES_IN_NEW_STORE: Final = {
    LOCK,
    PARTIAL,
    FINDINGS,
    INDEX,
    "decisions.json",
    "catalog",
    "lost+found",
}
_OWN_NAME: Final = (
    r"FORMAT|LOCK|damaged|findings|index|decisions\.\w+|[0-9]{10}-[0-9a-f]{16}\.(?:log|segment)"
    r"|(?:deleted|evicted|hidden|limits|written)(?:-[0-9]+)+"
)
_IGNORE_ALL: Final = b"# Written by spanproof. Telemetry often holds tokens and personal data.\n*\n"
_ATTEMPTS: Final = 10
_PAUSE_SECONDS: Final = 0.03
_held: Final[set[BinaryIO]] = set()


class StoreLock:
    """The right to write to a directory, which is made a store if it is empty or missing.

    The kernel holds the lock, so it ends with the process, however that ends. No child inherits it.
    Raises UsageError; a directory that is foreign or newer is left untouched.
    """

    def __init__(self, directory: Path) -> None:
        try:
            _make_directory(directory)
            _require_usable(directory)
            self._path = directory.absolute() / LOCK
            self._file = open(self._path, "ab", buffering=0, opener=disk.open_private)  # noqa: SIM115 - `release`
            _held.add(self._file)
            try:
                _lock(self._file, directory)
                if not is_store(directory):
                    with disk.write_atomically(directory, FORMAT) as file:
                        file.write(b"%d\n" % VERSION)
                _make_private(directory)
            except BaseException:
                self.release()
                raise
        except OSError as error:
            message = f"cannot keep a store in {directory}: {disk.describe_error(error)}"
            raise UsageError(message, "choose another directory") from None

    def require_held(self) -> None:
        """Raise OSError if the directory was deleted or replaced: positions would be used again."""
        try:
            is_held = os.path.samestat(os.fstat(self._file.fileno()), self._path.stat())
        except FileNotFoundError:
            is_held = self._path.with_name(FORMAT).exists()  # if only the lock's file is gone
        if not is_held:
            raise OSError(errno.ENOENT, "its directory was deleted or replaced; restart the server")

    def release(self) -> None:
        """Let another process write."""
        _held.discard(self._file)
        self._file.close()


def _make_directory(directory: Path) -> None:
    missing = [path for path in (directory, *directory.parents) if not path.exists()]
    directory.mkdir(disk.FOLDER_MODE, parents=True, exist_ok=True)
    for path in missing:
        disk.sync_directory(path.parent)


def _make_private(directory: Path) -> None:
    """Also a store of an earlier release. A full disk or another owner must not stop the start."""
    with suppress(OSError):
        if not os.path.lexists(directory / ".gitignore"):  # or else it may be the user's
            with disk.write_atomically(directory, ".gitignore") as file:
                file.write(_IGNORE_ALL)
    for own in (
        directory / name for name in list_names(directory) if re.fullmatch(_OWN_NAME, name)
    ):
        for path in (own, *own.glob("*")):
            with suppress(OSError):
                path.chmod(disk.FOLDER_MODE if path.is_dir() else disk.FILE_MODE)


def _require_usable(directory: Path) -> None:
    if is_store(directory):
        try:
            require_readable(directory)
        except TraceError as error:
            raise UsageError(f"{directory}: {error.found}", error.hint) from None
        return
    names = {name for name in list_names(directory) if not name.startswith(".")}
    if FORMAT in names and not (directory / FORMAT).stat().st_size:
        names.remove(FORMAT)
    if names - _NAMES_IN_NEW_STORE:
        hint = "choose a new or empty directory"
        if LOCK in names:
            hint += f"; if this release wrote it, restore the file {FORMAT} with the line {VERSION}"
        raise UsageError(f"{directory} is not empty and is not a store", hint)


def _lock(file: BinaryIO, directory: Path) -> None:
    """Try for a moment: a reader holds a free lock briefly to see whether a server runs."""
    for _ in range(_ATTEMPTS):
        try:
            if sys.platform == "win32":
                import msvcrt

                msvcrt.locking(file.fileno(), msvcrt.LK_NBLCK, 1)
            else:
                import fcntl

                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError):
            time.sleep(_PAUSE_SECONDS)
        else:
            return
    message = f"another server is writing to {directory}"
    raise UsageError(message, "stop it, or choose another directory")


def _close_inherited_locks() -> None:
    """A forked child shares its parent's lock and would keep it after the parent's death."""
    while _held:
        _held.pop().close()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_close_inherited_locks)
