"""The private folder of a replay. A lock on it shows that its owner still runs."""

from __future__ import annotations

import errno
import fcntl
import os
import re
import shutil
import sqlite3
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from ... import spool
from ...system import make_id
from ..model import NotReplayedError

_PREFIX: Final = "spanproof-race-"
_PARENT_BYTES_MAX: Final = 60  # the path of a socket in the folder may have 107
_CAUSES_MAX: Final = 5


@contextmanager
def make_folder() -> Iterator[str]:
    """It first removes the folders that killed runs have left."""
    parent = _choose_parent()
    for name in os.listdir(parent):
        if re.fullmatch(_PREFIX + "[0-9a-f]{16}", name) and (lock := _lock(f"{parent}/{name}")):
            remove_tree(f"{parent}/{name}")
            os.close(lock)
    for _ in range(3):  # another start can take it for a killed run's, until it is locked
        os.mkdir(folder := f"{parent}/{_PREFIX}{make_id(8)}", 0o700)
        if _lock(folder):  # until this process ends
            break
    try:
        yield folder
    finally:
        remove_tree(folder)


def remove_tree(folder: str) -> None:
    """Also if the application has made a part of it read-only."""
    for parent, names, _files in os.walk(folder):
        for path in (f"{parent}/{name}" for name in names):
            if not os.path.islink(path):
                os.chmod(path, 0o700)
    shutil.rmtree(folder, ignore_errors=True)


def describe_full_disk(error: BaseException | None) -> NotReplayedError | None:
    """Return None unless that is the cause of this error. SQLite reports it without a number."""
    for _ in range(_CAUSES_MAX):
        is_full = isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT)
        if is_full or (isinstance(error, sqlite3.Error) and "disk is full" in str(error)):
            reason = f"the disk of {_find_fullest()} is full, so there is no room for the copies"
            return NotReplayedError(reason, "free some space there, or set TMPDIR to another disk")
        error = error and (error.__cause__ or error.__context__)
    return None


def _find_fullest() -> str:
    """`dev` keeps snapshots in a folder of its own, which may be on another disk than the copies.

    That is so if TMPDIR is too long for us, or was full already when `tempfile` tried it.
    """
    folders = [_choose_parent(), spool.races.rpartition("/spanproof-")[0]]
    return min(filter(None, folders), key=_count_free_bytes)


def _count_free_bytes(folder: str) -> float:
    try:
        return shutil.disk_usage(folder).free
    except OSError:
        return float("inf")


def _choose_parent() -> str:
    """A worker's own temporary folder lies in the private one."""
    parent = os.path.realpath(tempfile.gettempdir()).partition(f"/{_PREFIX}")[0]
    if len(os.fsencode(parent)) > _PARENT_BYTES_MAX:
        return os.path.realpath("/tmp")  # noqa: S108 - the folder in it is private
    return parent


def _lock(folder: str) -> int | None:
    """Return a descriptor, or None if the folder is in use, gone or another user's."""
    with suppress(OSError):
        lock = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        with suppress(OSError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if os.stat(folder).st_uid == os.geteuid():
                return lock
        os.close(lock)
    return None
