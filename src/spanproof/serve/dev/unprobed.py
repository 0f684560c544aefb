"""Names the Node processes of the command that serve or use a database, but have no probe.

The probe follows most ways to start Node (`probe/node/children.cjs`), but not `env -i`, for
example. Only Linux shows the rest. Source: proc(5), proc_pid_net(5), and the states in
include/net/tcp_states.h.
"""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from typing import Final

from spanproof.serve.dev.node import has_probe

REMEDY: Final = 'pass NODE_OPTIONS on to it, and add options as in NODE_OPTIONS="$NODE_OPTIONS …"'
_CAUSE: Final = "is not traced: what started it has dropped or replaced NODE_OPTIONS"
_PERIOD_S: Final = 0.5
_ESTABLISHED, _LISTENING, _ACCEPTING = "01", "0A", "00010000"  # the last is a Unix socket's flag
# PostgreSQL, PgBouncer, MySQL, SQL Server, Oracle, MongoDB, Redis, Cassandra, CockroachDB.
_DATABASE_PORTS: Final = frozenset({5432, 6432, 3306, 1433, 1521, 27017, 6379, 9042, 26257})
_DATABASE_URL: Final = r"(?:postgres|mysql|mariadb|mongodb|redis|sqlserver)\w*://[^/?]*:(\d{1,5})\b"
_DATABASE_FILE: Final = r"\.(?:db|sqlite3?)$"
# These listen only for their own processes, or serve no code of the application.
_TOOL: Final = (
    r"/node_modules/(?:@(?:playwright|storybook|vitest)/[^/]+|browser-sync|concurrently|corepack"
    r"|eslint_d|http-server|nodemon|npm|nx|playwright(?:-core)?|pm2|pnpm|prisma|drizzle-kit|serve"
    r"|storybook|tsx|turbo|typescript|webpack(?:-cli|-dev-server)?|yarn)/"
)
_INSPECTOR_PORT: Final = 9229
_VALUED: Final = frozenset({"-r", "--require", "--import", "--loader", "--env-file", "-C"})


@contextmanager
def watch_processes(report: Callable[[str], None]) -> Iterator[None]:
    """Within `with`, a thread calls `report` with a sentence for each such process."""
    stopping = threading.Event()

    def watch() -> None:
        while not stopping.wait(_PERIOD_S):
            for sentence in describe_unprobed(os.getpid()):
                report(sentence)

    thread = threading.Thread(target=watch, name="unprobed", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()


def names_process(loss: str) -> bool:
    """Return whether this is one of those sentences."""
    return loss.endswith(_CAUSE)


def describe_unprobed(root: int) -> list[str]:
    """Return a sentence for each script that runs so below this process."""
    sentences = []
    for process in _list_descendants(Path("/proc", str(root))):
        with suppress(OSError):  # it has ended, or belongs to another user
            sentences.append(_describe(process))
    return [*filter(None, sentences)]


def _list_descendants(process: Path) -> Iterator[Path]:
    pids: list[str] = []
    with suppress(OSError):
        for thread in (process / "task").iterdir():
            with suppress(OSError):
                pids += (thread / "children").read_text("ascii").split()
    for pid in pids:
        yield (child := process.with_name(pid))
        yield from _list_descendants(child)


def _describe(process: Path) -> str:
    if not re.fullmatch(r"node(?:js|-?\d+)?", (process / "exe").readlink().name):
        return ""
    pairs = (pair.partition("=") for pair in _read_words(process / "environ"))
    environment = {name: value for name, _, value in pairs}
    words = _read_words(process / "cmdline")
    # Both are empty while a process starts or ends.
    if not words or has_probe(" ".join([environment.get("NODE_OPTIONS", ""), *words])):
        return ""
    script = _find_script(words)
    if re.search(_TOOL, os.path.realpath(process / "cwd" / script)):
        return ""
    if not (activity := _describe_activity(process, {**os.environ, **environment})):
        return ""
    return f"the Node process of {script} {activity}, but {_CAUSE}"


def _read_words(file: Path) -> list[str]:
    return [*filter(None, os.fsdecode(file.read_bytes()).split("\0"))]


def _find_script(words: list[str]) -> str:
    """Only a file is named, since other arguments may be secret. A title replaces all words."""
    if len(words) == 1:
        return words[0].partition(" ")[0]
    for before, word in pairwise(words):
        if before in ("-e", "--eval", "-p", "--print"):
            return f"`node {before}`"
        if not word.startswith("-") and before not in _VALUED:
            return word
    return "`node`"


def _describe_activity(process: Path, environment: Mapping[str, str]) -> str:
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
