"""Finds the processes that the supervisor's command has started, even after their parent has ended.

On Linux the supervisor is a subreaper, so all of them remain its descendants. On macOS and under
emulation, an orphan goes to the system's first process. It is then known from an earlier look, or
by a variable in its environment. macOS does not show that of its own programs, such as sh.

It needs only the standard library.
Source: proc_pid_stat(5); ps(1) of macOS and procps; XNU, bsd/kern/kern_sysctl.c, sysctl_procargsx.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Container, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_COLUMNS: Final = ("pid", "ppid", "state", "lstart", "command")
_N_START_WORDS: Final = 5  # as in "Fri Jan  1 09:30:00 2027"
_START: Final = 17  # `starttime`, among the fields after the parent's id


class Process(NamedTuple):
    """Its `start` tells it from a later one with its id. Only Linux gives its `name`."""

    pid: int
    parent: int
    start: str = ""
    name: str = ""
    is_marked: bool = False


class Descendants:
    def __init__(self, *, is_subreaper: bool) -> None:
        self._is_subreaper = is_subreaper
        self.mark = ""  # a word that only the command and what it starts have in their environment
        self._known: set[tuple[int, str]] = set()

    def find(self, spared: str = "") -> list[int]:
        """Return their ids, without the processes that are named `spared` and their descendants."""
        table = _read_proc(self.mark) if sys.platform == "linux" else _ask_ps(self.mark)
        found = select(table, os.getpid(), self._known, spared)
        if not self._is_subreaper:
            self._known = {(one.pid, one.start) for one in found} or self._known
        return [one.pid for one in found]


def select(
    table: Iterable[Process], root: int, known: Container[tuple[int, str]], spared: str = ""
) -> list[Process]:
    """Parents come first, so that none sees its child end and starts another."""
    children: dict[int, list[Process]] = {}
    ours: dict[int, Process] = {}
    for one in table:
        if not spared or one.name != spared:
            children.setdefault(one.parent, []).append(one)
            if one.parent == root or one.is_marked or (one.pid, one.start) in known:
                ours[one.pid] = one
    found = [one for one in ours.values() if one.parent not in ours]
    for one in found:  # it grows while it is walked
        found += children.pop(one.pid, ())
    return [*reversed(dict.fromkeys(reversed(found)))]  # each at its last place


def read_table(text: str, mark: str) -> Iterator[Process]:
    """Read the output of `ps`, without zombies."""
    for line in text.split("\n"):
        with suppress(ValueError):
            pid, parent, state, *start, rest = line.split(maxsplit=3 + _N_START_WORDS)
            if len(start) == _N_START_WORDS and not state.startswith("Z"):
                is_marked = bool(mark) and mark in rest.split()
                yield Process(int(pid), int(parent), " ".join(start), is_marked=is_marked)


def _ask_ps(mark: str) -> list[Process]:
    """The options, in BSD's form: all processes, with their environments, at any width."""
    command = ["/bin/ps", "axeww", *(word for one in _COLUMNS for word in ("-o", f"{one}="))]
    with suppress(OSError), subprocess.Popen(command, env={}, stdout=subprocess.PIPE) as ps:  # noqa: S603 - a fixed command
        table = read_table(os.fsdecode(ps.communicate()[0]), mark)
        return [one for one in table if one.pid != ps.pid]
    return []


def _read_proc(mark: str) -> Iterator[Process]:
    """With a mark, it leaves out zombies, since it is not for us to collect an orphan's."""
    for name in filter(str.isdigit, os.listdir("/proc")):  # noqa: PTH208 - only the names
        with suppress(OSError, IndexError, ValueError):
            head, _, fields = Path("/proc", name, "stat").read_bytes().rpartition(b")")
            title = os.fsdecode(head.partition(b"(")[2])
            state, parent, *rest = fields.decode().split()
            if not (mark and state == "Z"):
                yield Process(int(name), int(parent), rest[_START], title, _has_mark(name, mark))


def _has_mark(pid: str, mark: str) -> bool:
    if mark:
        with suppress(OSError):  # it runs as another user
            return mark.encode() in Path("/proc", pid, "environ").read_bytes().split(b"\0")
    return False
