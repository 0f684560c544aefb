"""Ports that the system chooses, for servers that can neither take a socket nor tell their port.

A socket stays bound to the port without listening, so the system gives the port to nobody else,
also while the server restarts. Linux still lets a server with SO_REUSEADDR listen there, and
refuses connections until one does (socket(7)).
"""

import atexit
import socket
from contextlib import suppress


def reserve_port(port=0):
    """It stays reserved until this process ends."""
    holder = socket.socket()
    atexit.register(holder.close)
    holder.bind(("127.0.0.1", port))  # before SO_REUSEADDR, so that it fails if the port is held
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return holder.getsockname()[1]


def reserve_two_ports():
    """The first of two in a row."""
    while True:
        with suppress(OSError):
            return reserve_port(reserve_port() + 1) - 1
