"""Which processes of the command serve or use a database, and since when."""

from __future__ import annotations

import os
import re
import socket
import sys
import time
from collections.abc import Hashable, Mapping
from contextlib import suppress
from typing import Final

import psutil

# PostgreSQL, PgBouncer, MySQL, SQL Server, Oracle, MongoDB, Redis, Cassandra, CockroachDB.
_DATABASE_PORTS: Final = frozenset({5432, 6432, 3306, 1433, 1521, 27017, 6379, 9042, 26257})
_DATABASE_URL: Final = r"(?:postgres|mysql|mariadb|mongodb|redis|sqlserver)\w*://[^/?]*:(\d{1,5})\b"
_DATABASE_FILE: Final = r"\.(?:db|sqlite3?)$"
_OWN_MODULE: Final = " -m spanproof."  # the live checks have a database too
_INSPECTOR_PORT: Final = 9229


def list_servers(root: int) -> dict[Hashable, int]:
    """Return when each process below this one started that serves or uses a database.

    The values are in ns since the epoch.
    """
    starts: dict[Hashable, int] = {}
    for process in list_descendants(root):
        with suppress(psutil.Error, OSError):  # it has ended, or belongs to another user
            is_own = _OWN_MODULE in " ".join(process.cmdline())
            if not is_own and describe_activity(process, os.environ):
                starts[process] = _find_start_ns(process)
    return starts


def _find_start_ns(process: psutil.Process) -> int:
    start_s = process.create_time()
    if sys.platform == "linux":
        # psutil counts from the boot in whole seconds, and a restart follows an edit sooner.
        start_s += time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) - psutil.boot_time()
    return round(start_s * 10**9)


def list_descendants(root: int) -> list[psutil.Process]:
    """O(the machine's processes)."""
    with suppress(psutil.Error, OSError):  # it has ended, or the system hides others' processes
        return psutil.Process(root).children(recursive=True)
    return []


def describe_activity(process: psutil.Process, environment: Mapping[str, str]) -> str:
    """Return why it matters, or ""."""
    ports = _DATABASE_PORTS | {*map(int, re.findall(_DATABASE_URL, " ".join(environment.values())))}
    is_connected = False
    for end in process.net_connections("all"):
        if isinstance(end.laddr, str):  # a Unix socket, of which only the server's end has a path
            if end.laddr and end.type == socket.SOCK_STREAM:  # type: ignore[unreachable]  # the stubs lack them
                return "listens for requests"
        elif end.status == psutil.CONN_LISTEN and end.laddr.port != _INSPECTOR_PORT:
            return "listens for requests"
        elif end.status == psutil.CONN_ESTABLISHED and end.raddr and end.raddr.port in ports:
            is_connected = True
    if is_connected or any(re.search(_DATABASE_FILE, file.path) for file in process.open_files()):
        return "uses a database"
    return ""
