"""Which processes of the command serve or use a database, and since when. Only Linux shows that.

Source: proc(5), proc_pid_net(5), proc_pid_stat(5), and the states in include/net/tcp_states.h.
"""

from __future__ import annotations

import os
import re
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

_ESTABLISHED, _LISTENING, _ACCEPTING = "01", "0A", "00010000"  # the last is a Unix socket's flag
# PostgreSQL, PgBouncer, MySQL, SQL Server, Oracle, MongoDB, Redis, Cassandra, CockroachDB.
_DATABASE_PORTS: Final = frozenset({5432, 6432, 3306, 1433, 1521, 27017, 6379, 9042, 26257})
_DATABASE_URL: Final = r"(?:postgres|mysql|mariadb|mongodb|redis|sqlserver)\w*://[^/?]*:(\d{1,5})\b"
_DATABASE_FILE: Final = r"\.(?:db|sqlite3?)$"
_OWN_MODULE: Final = b"\0-m\0spanproof."  # the live checks have a database too
_INSPECTOR_PORT: Final = 9229
_START_FIELD: Final = 19  # counted from the state, which follows the name


def list_servers(root: int) -> dict[tuple[str, int], int]:
    """Return when each process below this one started that serves or uses a database.

    The keys are its id and its start in clock ticks. The values are in ns since the epoch.
    """
    starts = {}
    for process in list_descendants(Path("/proc", str(root))):
        with suppress(OSError, IndexError):  # it has ended, or belongs to another user
            is_own = _OWN_MODULE in (process / "cmdline").read_bytes()
            if not is_own and describe_activity(process, os.environ):
                fields = (process / "stat").read_bytes().rpartition(b")")[2].split()
                ticks = int(fields[_START_FIELD])
                starts[process.name, ticks] = _find_boot() + ticks * 10**9 // os.sysconf(
                    "SC_CLK_TCK"
                )
    return starts


def _find_boot() -> int:
    if sys.platform != "linux":
        return 0
    return time.time_ns() - time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def list_descendants(process: Path) -> Iterator[Path]:
    if sys.platform != "linux":
        return
    pids: list[str] = []
    with suppress(OSError):
        for thread in (process / "task").iterdir():
            with suppress(OSError):
                pids += (thread / "children").read_text("ascii").split()
    for pid in pids:
        yield (child := process.with_name(pid))
        yield from list_descendants(child)


def describe_activity(process: Path, environment: Mapping[str, str]) -> str:
    """Return why it matters, or ""."""
    files = set()
    for descriptor in (process / "fd").iterdir():
        with suppress(OSError):
            files.add(str(descriptor.readlink()))
    ports = _DATABASE_PORTS | {*map(int, re.findall(_DATABASE_URL, " ".join(environment.values())))}
    sockets = [
        (row[3], *(int(address.rpartition(":")[2], 16) for address in row[1:3]))
        for table in ("tcp", "tcp6")
        for row in _read_table(process / "net" / table)
        if f"socket:[{row[9]}]" in files
    ]
    if any(state == _LISTENING and own != _INSPECTOR_PORT for state, own, _ in sockets) or any(
        row[3] == _ACCEPTING and f"socket:[{row[6]}]" in files
        for row in _read_table(process / "net" / "unix")
    ):
        return "listens for requests"
    is_connected = any(state == _ESTABLISHED and other in ports for state, _, other in sockets)
    has_file = any(re.search(_DATABASE_FILE, file) for file in files)
    return "uses a database" if is_connected or has_file else ""


def _read_table(file: Path) -> list[list[str]]:
    with suppress(FileNotFoundError):  # without IPv6
        rows = (line.split() for line in file.read_bytes().decode("latin-1").split("\n")[1:])
        return [row for row in rows if len(row) > 6]
    return []
