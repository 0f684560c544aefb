"""Forks, and the messages between them. A test may have replaced `socket`, `open` or the clock."""

from __future__ import annotations

import _socket
import os
import pickle
import re
import select
import signal
import threading
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from ..system import Held, read_clock

_HEADER_BYTES: Final = 8
_NOTE_BYTES_MAX: Final = 2**16
_SILENCE: Final = "ignore", re.compile(".* is multi-threaded"), DeprecationWarning, None, 0


class Channel:
    """One end of a pair of sockets. It raises EOFError once the other end is closed."""

    def __init__(self, socket: _socket.socket) -> None:
        socket.settimeout(None)
        self.socket, self.descriptor = socket, socket.fileno()

    @classmethod
    def make_pair(cls) -> tuple[Channel, Channel]:
        one, other = _socket.socketpair()
        return cls(one), cls(other)

    def send(self, message: object) -> None:
        data = pickle.dumps(message)
        try:
            self.socket.sendall(len(data).to_bytes(_HEADER_BYTES, "big") + data)
        except ConnectionError:
            raise EOFError from None

    def receive(self) -> Any:
        return self._decode(self._read(int.from_bytes(self._read(_HEADER_BYTES), "big")))

    def ask(self, *message: object) -> Any:
        """Send a message and return the reply, or raise it if it is an exception."""
        self.send(message)
        if isinstance(reply := self.receive(), Exception):
            raise reply
        return reply

    def wait_until_closed(self, seconds: float) -> None:
        """Drop what the other end has still sent. Give up after so long a silence."""
        with suppress(ConnectionError):
            while wait_for_input([self.descriptor], seconds) and self.socket.recv(2**16):
                pass

    def close(self) -> None:
        self.socket.close()

    def _decode(self, data: bytearray) -> Any:
        return pickle.loads(data)  # noqa: S301 - from a fork of this process

    def _read(self, n_bytes: int) -> bytearray:
        data = bytearray()
        with suppress(ConnectionError):
            while len(data) < n_bytes and (part := self.socket.recv(n_bytes - len(data))):
                data += part
        if len(data) < n_bytes:
            raise EOFError
        return data


class Mailbox:
    """One end of a pair of sockets, for messages that wake nobody. No call waits.

    A message arrives whole or not at all. Source: unix(7), SOCK_SEQPACKET.
    """

    def __init__(self, socket: _socket.socket) -> None:
        socket.settimeout(0)
        self._socket, self.descriptor = socket, socket.fileno()

    @classmethod
    def make_pair(cls) -> tuple[Mailbox, Mailbox]:
        one, other = _socket.socketpair(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
        return cls(one), cls(other)

    def offer(self, *message: object) -> bool:
        """Return False if it is too large, if too many are unread, or if nobody listens."""
        data = pickle.dumps(message)
        try:
            return len(data) <= _NOTE_BYTES_MAX and bool(self._socket.send(data))
        except OSError:
            return False

    def take(self) -> list[Any]:
        """Return those that have come since the last call."""
        messages = []
        with suppress(OSError):  # there is no further one
            while data := self._socket.recv(_NOTE_BYTES_MAX):
                messages.append(pickle.loads(data))  # noqa: S301 - from a fork of this process
        return messages

    def close(self) -> None:
        self._socket.close()


def fork(main: Callable[[], object]) -> int:
    """Run it in a child, which ends without the program's exit handlers. Return the child's id.

    Exporters of telemetry restart their threads after a fork. Here those must stay dead.
    """
    parent, start = os.getpid(), threading.Thread.start
    filters: Any = warnings.filters

    def start_in_parent(self: threading.Thread) -> None:
        if os.getpid() == parent:
            start(self)

    try:
        threading.Thread.start = start_in_parent  # type: ignore[method-assign] # undone below
        filters.insert(0, _SILENCE)  # `catch_warnings` would affect the program's other threads
        try:
            child = os.fork()
        finally:
            with suppress(ValueError):
                filters.remove(_SILENCE)
            threading.Thread.start = start  # type: ignore[method-assign] # the original
        if not child:
            main()
        return child
    finally:
        if os.getpid() != parent:  # whatever happened, it must not return into the program
            os._exit(0)


def kill(child: int) -> int:
    """End a child, and return its exit status, which is negative for a signal."""
    os.kill(child, signal.SIGKILL)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def wait_for_input(descriptors: list[int], seconds: float) -> list[int]:
    """Return those that can be read. Without any descriptors, it sleeps."""
    poll = select.poll()
    for descriptor in descriptors:
        poll.register(descriptor, select.POLLIN)
    return [own for own, events in poll.poll(max(seconds, 0) * 1000) if events & select.POLLIN]


def read_seconds() -> float:
    return read_clock() / 1e9


def read_file(path: str) -> bytes:
    file = Held.open(path, os.O_RDONLY)
    try:
        return b"".join(iter(lambda: Held.read(file, 2**16), b""))
    finally:
        Held.close(file)


def write_file(path: str, data: bytes, mode: int = os.O_TRUNC) -> None:
    file, rest = Held.open(path, os.O_WRONLY | os.O_CREAT | mode, 0o600), memoryview(data)
    try:
        while rest:
            rest = rest[Held.write(file, rest) :]
    finally:
        Held.close(file)
