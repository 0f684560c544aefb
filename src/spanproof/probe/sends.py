"""Tells a worker which span sent its job, without adding anything to the message.

The processes under `dev` share a folder. A sender appends a line to one of 256 files there, which
the hash of the job's id chooses, and the worker looks for the last line with that hash. The pytest
plugin has no folder, and sees only its own process.
"""

from __future__ import annotations

import os
import sys
from _blake2 import blake2s  # `hashlib` would load OpenSSL
from typing import Final, NamedTuple

from . import spool
from .system import Held, is_from_signal_handler

_FILE_BYTES_MAX: Final = 2**22  # enough for ten million jobs
_KEPT_MAX: Final = 100_000


class Send(NamedTuple):
    """A job is delayed if it waits on purpose: for a time, a limit or another job."""

    traceparent: str = ""
    is_delayed: bool = False


_kept: Final[dict[str, Send]] = {}


def hash_shared(text: str) -> str:
    """Return a hash that all processes agree on. The folder's random name keeps it from guesses."""
    return blake2s(f"{spool.folder}\0{text}".encode(errors="replace"), digest_size=8).hexdigest()


def note_send(job: str, send: Send) -> None:
    """Call it before the job is sent, since a worker may take it at once."""
    if spool.folder:
        key = hash_shared(job)
        spool.append(f"{key}={send.traceparent} {send.is_delayed:d}\n", _name_file(key))
        return
    if len(_kept) >= _KEPT_MAX:
        _kept.clear()
    _kept[job] = send


def find_send(job: str) -> Send:
    """Return the last send of this job, or an empty one."""
    if not spool.folder:
        return _kept.get(job, Send())
    key = hash_shared(job)
    try:
        file = Held.open(_name_file(key), os.O_RDONLY)
        try:
            lines = Held.read(file, _FILE_BYTES_MAX).decode()
        finally:
            Held.close(file)
    except OSError as error:
        if is_from_signal_handler(error):
            raise
        return Send()
    _before, found, rest = lines.rpartition(f"{key}=")
    traceparent, _space, flag = rest.partition(" ")
    return Send(traceparent, flag.startswith("1")) if found else Send()


def _name_file(key: str) -> str:
    """On Windows each job has a file, since two processes cannot safely append to one."""
    return f"{spool.folder}{os.sep}sent-{key if sys.platform == 'win32' else key[:2]}"
