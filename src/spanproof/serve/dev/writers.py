"""What the system says of a *writer*, the process behind a file `PID-RUN.jsonl` of the spool."""

from __future__ import annotations

import sys
from pathlib import Path


def read_pid(writer: str) -> int:
    return int(writer.partition("-")[0])


def has_ended(writer: str) -> bool:
    import psutil  # late, so that the command does not wait for it

    return not psutil.pid_exists(read_pid(writer))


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
