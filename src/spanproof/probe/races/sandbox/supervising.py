"""Decides on the system calls that the kernel holds for a worker. Source: seccomp_unotify(2)."""

from __future__ import annotations

import _socket
import errno
import fcntl
import os
import re
import struct
from contextlib import suppress
from typing import Final, NamedTuple, Union

from ..processes import read_file
from .datagrams import DNS_PORT, find_datagram_socket, open_sink
from .system_calls import CALLS, SystemCall
from .waiting import find_receiver

Address = Union[str, tuple[str, int]]  # the path of a Unix socket, or an IP address and a port

_RECEIVE, _SEND, _ADD_DESCRIPTOR = 0xC0502100, 0xC0182101, 0x40182103  # SECCOMP_IOCTL_NOTIF_…
_AT_THIS_NUMBER: Final = 1  # SECCOMP_ADDFD_FLAG_SETFD
_PARTS_MAX: Final = 1024  # of one message; IOV_MAX
_NOTIFICATION: Final = struct.Struct("QIIiIQ6Q")
_BY_NUMBER: Final = {call.number: call for call in CALLS.values()}
_CURRENT_FOLDER: Final = 2**32 - 100  # AT_FDCWD
_PATH_BYTES_MAX: Final = 4096
_FAMILIES: Final = (_socket.AF_UNIX, _socket.AF_INET, _socket.AF_INET6)
# The system's libraries try these for users, hosts and UUIDs, and do without them.
_OPTIONAL: Final = r"(/var)?/run/(nscd|systemd/(userdb|resolve)|uuidd)/|/var/lib/(sss|libuuid)/"


class HeldCall(NamedTuple):
    """Its thread waits until it is answered."""

    id: int
    thread: int
    call: SystemCall
    arguments: list[int]


class ForbiddenError(Exception):
    """Says what the call would do, as in "starts a process", and to which file, if any."""

    def __init__(self, deed: str, path: str = "") -> None:
        super().__init__(deed)
        self.path = path


class Guard:
    """Allows changes in one folder, and connections to the addresses in `permits`."""

    def __init__(self, listener: int, process: int, folder: str) -> None:
        self.listener, self._process, self._folder = listener, process, folder
        self._memory = os.open(f"/proc/{process}/mem", os.O_RDONLY)
        self.permits: list[Address] = []

    def close(self) -> None:
        os.close(self.listener)
        os.close(self._memory)

    def receive(self) -> HeldCall | None:
        """Return None if a signal has interrupted the call meanwhile."""
        data = bytearray(_NOTIFICATION.size)
        try:
            fcntl.ioctl(self.listener, _RECEIVE, data)
        except FileNotFoundError:
            return None
        number, thread, _, call, _, _, *arguments = _NOTIFICATION.unpack(data)
        return HeldCall(number, thread, _BY_NUMBER[call], arguments)

    def answer(self, held: HeldCall) -> None:
        """Let the call go on or end harmlessly, or else raise ForbiddenError and leave it held."""
        result = self._drop_datagram(held) if held.call.kind in ("send", "bind") else None
        error = self._judge(held) if result is None else 0
        goes_on = result is None and not error
        reply = struct.pack("QqiI", held.id, result or 0, -error, goes_on)
        with suppress(FileNotFoundError):
            fcntl.ioctl(self.listener, _SEND, reply)

    def find_receiver(self) -> int:
        """Return a thread that waits for a datagram, or 0."""
        return find_receiver(self._process, self._memory)

    def _drop_datagram(self, held: HeldCall) -> int | None:
        """Return what the call returns without being made, or None if it is to be judged."""
        name, descriptor = held.call.name, held.arguments[0] % 2**32
        if not (socket := find_datagram_socket(self._process, descriptor)):
            return None
        if (address := self._read_address(held)) is None:  # it is a sink, or one of a pair
            return None
        if isinstance(address, tuple) and address[1] == DNS_PORT:
            return None
        if name == "sendto":
            return held.arguments[2]
        if name == "sendmsg":
            return self._measure_message(held.arguments[1])
        try:
            self._put_sink(held, descriptor, socket.family)
        except FileNotFoundError:  # a signal has interrupted the call, and it will come again
            return 0
        except OSError:  # such as before Linux 5.9
            return None
        return 0

    def _measure_message(self, header: int) -> int:
        parts, n_parts = struct.unpack("16xQI", os.pread(self._memory, 28, header))
        data = os.pread(self._memory, 16 * min(n_parts, _PARTS_MAX), parts)
        return sum(size for _start, size in struct.iter_unpack("QQ", data))

    def _put_sink(self, held: HeldCall, descriptor: int, family: int) -> None:
        info = read_file(f"/proc/{self._process}/fdinfo/{descriptor}")
        flags = int(re.findall(rb"flags:\s+(\d+)", info)[0], 8)
        is_connected, is_blocking = held.call.name == "connect", not flags & os.O_NONBLOCK
        sink = open_sink(family, is_connected=is_connected, is_blocking=is_blocking)
        try:
            order = held.id, _AT_THIS_NUMBER, sink, descriptor, flags & os.O_CLOEXEC
            fcntl.ioctl(self.listener, _ADD_DESCRIPTOR, struct.pack("Q4I", *order))
        finally:
            os.close(sink)

    def _judge(self, held: HeldCall) -> int:
        (name, _, kind, files), arguments = held.call, held.arguments
        if files:
            return max(self._judge_file(kind, self._read_path(held, file)) for file in files)
        if kind == "send":
            return self._judge_address(self._read_address(held))
        if kind == "bind":  # libraries try it, and then do without
            return errno.ENOSYS
        if kind == "socket":
            return 0 if arguments[0] in _FAMILIES else errno.EAFNOSUPPORT
        if kind == "process":
            raise ForbiddenError("starts a process")
        if kind == "signal" and arguments[0] != self._process and arguments[1]:
            raise ForbiddenError("sends a signal to another process")
        if kind == "other":
            raise ForbiddenError(f"makes the system call {name}")
        return 0

    def _judge_file(self, kind: str, path: str) -> int:
        folder, name = os.path.split(path.rstrip("/"))
        entry = os.path.normpath(os.path.join(os.path.realpath(folder), name))
        target = os.path.realpath(path)
        if kind == "create" and os.path.lexists(entry):
            return errno.EEXIST
        if kind == "write" and target == os.devnull:
            return 0
        if re.match(_OPTIONAL, target):
            return errno.ENOENT
        # Calls that alter a file differ in whether they follow a link.
        for own in {"write": [target], "alter": [entry, target]}.get(kind, [entry]):
            if not self._is_private(own):
                deed = f"changes the file {own} in a way that cannot be redirected"
                raise ForbiddenError(deed, own)
        return 0

    def _judge_address(self, address: Address | None) -> int:
        if address is None or address in self.permits:
            return 0
        if isinstance(address, str):
            if re.match(_OPTIONAL, address):
                return errno.ENOENT
            raise ForbiddenError(f"connects to the socket {address}")
        host, port = address
        if port == DNS_PORT:
            raise ForbiddenError("looks up a host")
        raise ForbiddenError(f"connects to {host}:{port}")

    def _is_private(self, path: str) -> bool:
        return path.startswith(self._folder + "/")

    def _read_path(self, held: HeldCall, file: str) -> str:
        """Return a path that means to us what the arguments mean to the worker."""
        at, _, text = file.partition("/")
        descriptor = held.arguments[int(at)] % 2**32 if at else _CURRENT_FOLDER
        own = f"/proc/{self._process}"
        start = f"{own}/cwd" if descriptor == _CURRENT_FOLDER else f"{own}/fd/{descriptor}"
        pointer = held.arguments[int(text)] if text else 0
        data = os.pread(self._memory, _PATH_BYTES_MAX, pointer) if pointer else b""
        path = os.fsdecode(data.partition(b"\0")[0])
        path = re.sub(r"^/proc/(thread-)?self(?=/)|^/dev(?=/fd/)", own, path)
        return os.path.join(os.path.realpath(start), path)

    def _read_address(self, held: HeldCall) -> Address | None:
        name, arguments = held.call.name, held.arguments
        pointer, size = arguments[4:6] if name == "sendto" else arguments[1:3]
        if name == "sendmsg":
            pointer, size = struct.unpack("QI", os.pread(self._memory, 12, pointer))
        if not pointer or not size % 2**32:  # the socket is connected already
            return None
        data = os.pread(self._memory, min(size % 2**32, 128), pointer)
        family = int.from_bytes(data[:2], "little")
        if family in (_socket.AF_INET, _socket.AF_INET6):
            host = _socket.inet_ntop(family, data[4:8] if family == _socket.AF_INET else data[8:24])
            return host, int.from_bytes(data[2:4], "big")
        return os.fsdecode(re.sub(b"^\0", b"@", data[2:]).partition(b"\0")[0])
