"""What the system says of a *writer*, the process behind a file `PID-RUN.jsonl` of the spool."""

from __future__ import annotations

import errno
import os
import sys
from pathlib import Path


def read_pid(writer: str) -> int:
    return int(writer.partition("-")[0])


def has_ended(writer: str) -> bool:
    try:
        if sys.platform == "win32":  # where `os.kill` would send Ctrl-C
            import _winapi

            process = _winapi.OpenProcess(_winapi.SYNCHRONIZE, False, read_pid(writer))
            state = _winapi.WaitForSingleObject(process, 0)
            _winapi.CloseHandle(process)
            return state == _winapi.WAIT_OBJECT_0
        os.kill(read_pid(writer), 0)
    except OSError as error:
        return error.errno in (errno.ESRCH, errno.EINVAL)  # Windows calls an unused id invalid
    return False


def is_open_for_writing(path: Path) -> bool:
    """A writer can be held up between opening and writing. Only Linux tells: "Leases", fcntl(2)."""
    if sys.platform == "linux":
        import fcntl

        try:
            with path.open("rb") as file:
                fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
    return False
