"""Reads what Linux shows of a process. Without /proc, every answer is empty.

Source: the formats of proc(5), and the numbers in the kernel's `asm/unistd_64.h` and
`asm-generic/unistd.h`.
"""

# ruff: noqa: PTH115, PTH116, PTH208 - `Path` would call the functions that a program has mocked
from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from io import FileIO
from os import listdir, readlink, stat
from typing import Final, NamedTuple

from spanproof.vocabulary.interprocess import Resource

_X86_64: Final = {
    0: "read", 19: "read", 45: "read", 1: "write", 20: "write", 7: "poll", 271: "ppoll",
    23: "select", 270: "select", 232: "epoll", 281: "epoll", 35: "sleep", 230: "sleep",
    43: "accept", 288: "accept", 61: "wait4", 247: "waitid", 72: "fcntl", 73: "flock", 202: "futex",
}  # fmt: skip
_GENERIC: Final = {
    63: "read", 65: "read", 207: "read", 64: "write", 66: "write", 73: "ppoll", 72: "select",
    22: "epoll", 101: "sleep", 115: "sleep", 202: "accept", 242: "accept", 260: "wait4",
    95: "waitid", 25: "fcntl", 32: "flock", 98: "futex",
}  # fmt: skip
_MACHINE: Final = os.uname().machine if sys.platform == "linux" and sys.maxsize > 2**32 else ""
_CALLS: Final = {"x86_64": _X86_64, "aarch64": _GENERIC, "riscv64": _GENERIC}.get(_MACHINE, {})
_TIMEOUT_POINTER: Final = {"futex": 3, "ppoll": 2, "select": 4}  # the argument's position
_TIMEOUT_MS: Final = {"poll": 2, "epoll": 3}
_STAT_FIELDS: Final = 50  # after the name
_ACCESS_MODE: Final = 0o3


class Status(NamedTuple):
    """A part of /proc/PID/stat."""

    name: str
    state: str
    parent: int
    group: int
    session: int
    started: int
    caught_signals: int
    wait_status: int


class Call(NamedTuple):
    """The system call that a thread sleeps in.

    `sleep` is empty if the call has a time-out. Otherwise it stays the same exactly as long as the
    thread does not run, because a thread cannot fall asleep again without a context switch.
    """

    name: str = ""
    arguments: tuple[int, ...] = ()
    sleep: str = ""

    def read_int(self, position: int) -> int:
        """Return an argument whose type is `int`."""
        return (self.arguments[position] + 2**31) % 2**32 - 2**31


class FileLock(NamedTuple):
    """A granted lock. That of `lockf` or SQLite belongs to a process, not to an open file."""

    is_exclusive: bool
    pid: int
    inode: str
    start: int


def read(path: str) -> str:
    """Return the text of a file below /proc."""
    if sys.platform != "linux":
        return ""
    try:
        with FileIO(f"/proc/{path}") as file:
            return file.readall().decode(errors="replace")
    except OSError:
        return ""


def list_numbers(path: str) -> list[int]:
    """List the processes, threads or descriptors in a directory below /proc."""
    if sys.platform != "linux":
        return []
    try:
        return sorted(int(name) for name in listdir(f"/proc/{path}") if name.isdigit())
    except OSError:
        return []


def read_status(pid: int) -> Status | None:
    """Return None if there is no such process."""
    name, _, rest = read(f"{pid}/stat").partition("(")[2].rpartition(")")
    if len(fields := rest.split()) < _STAT_FIELDS:
        return None
    return Status(name, fields[0], *(int(fields[i]) for i in (1, 2, 3, 19, 31, 49)))


def list_children(pid: int) -> list[int]:
    """List the children of all threads of a process."""
    texts = (read(f"{pid}/task/{tid}/children") for tid in list_numbers(f"{pid}/task"))
    return sorted(int(child) for text in texts for child in text.split())


def read_sleep(pid: int, tid: int) -> str:
    """Identify a thread's current sleep; empty if it is awake."""
    status = read(f"{pid}/task/{tid}/status")
    count = _find_field(status, "voluntary_ctxt_switches")
    return f"{tid}:{count}" if count and _find_field(status, "State").startswith("S") else ""


def read_call(pid: int, tid: int) -> Call:
    """The caller has to read the sleep again before it relies on it."""
    sleep = read_sleep(pid, tid)
    number, *words = read(f"{pid}/task/{tid}/syscall").split() or [""]
    if not number.isdigit() or not (name := _CALLS.get(int(number))):
        return Call()
    call = Call(name, tuple(int(word, 16) for word in words))
    if name in _TIMEOUT_MS:
        is_timed = call.read_int(_TIMEOUT_MS[name]) >= 0
    elif name in _TIMEOUT_POINTER:
        is_timed = call.arguments[_TIMEOUT_POINTER[name]] != 0
    else:
        is_timed = name == "sleep"
    return call if is_timed else call._replace(sleep=sleep)


def read_target(pid: int, fd: int) -> str:
    """Return a descriptor's path, or a text such as `pipe:[8812]`."""
    try:
        return readlink(f"/proc/{pid}/fd/{fd}")
    except OSError:
        return ""


def identify_file(file: int | str) -> str:
    """Never opens it: to close any descriptor of a file drops the process's `lockf` locks."""
    try:
        found = stat(file)
    except (OSError, ValueError):
        return ""
    return f"{found.st_dev}.{found.st_ino}"


def find_other_end(pid: int, fd: int, *, writes: bool) -> str:
    """Return the resource that a wait for this descriptor needs, if it is known."""
    kind, _, inode = read_target(pid, fd).rstrip("]").partition(":[")
    if kind == "pipe":
        return (Resource.READER if writes else Resource.WRITER).of(inode)
    if "pidfd" in (kind, inode):
        return Resource.EXIT.of(_find_field(read(f"{pid}/fdinfo/{fd}"), "Pid"))
    return Resource.PEER.of(inode) if kind == "socket" else ""


def list_resources(pid: int, fd: int) -> Iterator[str]:
    """List what a process has through one descriptor."""
    kind, _, inode = read_target(pid, fd).rstrip("]").partition(":[")
    if kind == "socket":
        yield Resource.SOCKET.of(inode)
    elif kind == "pipe":
        mode = int(_find_field(read(f"{pid}/fdinfo/{fd}"), "flags") or "2", 8) & _ACCESS_MODE
        if mode != os.O_WRONLY:
            yield Resource.READER.of(inode)
        if mode != os.O_RDONLY:
            yield Resource.WRITER.of(inode)
    elif locks := list(parse_locks(read(f"{pid}/fdinfo/{fd}"))):
        file = identify_file(f"/proc/{pid}/fd/{fd}")
        yield Resource.FILE.of(file)
        if any(lock.is_exclusive for lock in locks):
            yield Resource.FILE_WRITE.of(file)


def parse_locks(text: str) -> Iterator[FileLock]:
    """Parse lines such as `1: POSIX ADVISORY WRITE 4711 08:01:8812 0 EOF`; `->` marks a waiter."""
    for line in text.splitlines():
        if "ADVISORY" in line and "->" not in line:
            with suppress(ValueError):
                mode, pid, file, start, _end = line.partition("ADVISORY")[2].split()
                yield FileLock(mode == "WRITE", int(pid), file.rpartition(":")[2], int(start))


def _find_field(text: str, name: str) -> str:
    return text.partition(f"\n{name}:")[2].partition("\n")[0].strip()
