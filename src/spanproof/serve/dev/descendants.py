"""Finds the processes that the supervisor's command has started, even after their parent has ended.

On Linux the supervisor is a subreaper, so all of them remain its descendants. On macOS and under
emulation, an orphan goes to the system's first process. It is then known from an earlier look, or
by a variable in its environment. macOS does not show that of its own programs, such as sh.

Source: XNU, bsd/kern/kern_sysctl.c, sysctl_procargsx.
"""

from __future__ import annotations

import os
from collections.abc import Container, Hashable, Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple


class Process(NamedTuple):
    """Its `identity` tells it from a later one with its id."""

    pid: int
    parent: int
    identity: Hashable = None
    name: str = ""
    is_marked: bool = False


class Descendants:
    def __init__(self, *, is_subreaper: bool) -> None:
        self._is_subreaper = is_subreaper
        self.mark: tuple[str, str] | None = (
            None  # a variable that only the command and what it starts have
        )
        self._known: set[Hashable] = set()

    def find(self, spared: str = "") -> list[int]:
        """Return their ids, without the processes that are named `spared` and their descendants."""
        found = select(_read_table(self.mark), os.getpid(), self._known, spared)
        if not self._is_subreaper:
            self._known = {one.identity for one in found} or self._known
        return [one.pid for one in found]


def select(
    table: Iterable[Process], root: int, known: Container[Hashable], spared: str = ""
) -> list[Process]:
    """Parents come first, so that none sees its child end and starts another."""
    children: dict[int, list[Process]] = {}
    ours: dict[int, Process] = {}
    for one in table:
        if not spared or one.name != spared:
            children.setdefault(one.parent, []).append(one)
            if one.parent == root or one.is_marked or one.identity in known:
                ours[one.pid] = one
    found = [one for one in ours.values() if one.parent not in ours]
    for one in found:  # it grows while it is walked
        found += children.pop(one.pid, ())
    return [*reversed(dict.fromkeys(reversed(found)))]  # each at its last place


def _read_table(mark: tuple[str, str] | None) -> Iterator[Process]:
    """With a mark, it leaves out zombies, since it is not for us to collect an orphan's."""
    import psutil  # late, so that the command does not wait for it

    for pid in psutil.pids():
        with suppress(psutil.Error, OSError), (process := psutil.Process(pid)).oneshot():
            is_marked = False
            if mark:
                if process.status() == psutil.STATUS_ZOMBIE:
                    continue
                with suppress(psutil.AccessDenied, OSError):  # it runs as another user
                    is_marked = mark in process.environ().items()
            yield Process(pid, process.ppid(), process, process.name(), is_marked)
