"""An address → listening sockets, all on one port."""

from __future__ import annotations

import errno
import socket
from contextlib import ExitStack
from typing import Final

from spanproof.errors import UsageError
from spanproof.serve.access import Address, join_host_port

_ATTEMPTS: Final = 20  # a port that is free in one family may be taken in the other
_NO_SUCH_ADDRESS: Final = (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL, errno.EPROTONOSUPPORT)


def listen(address: Address) -> list[socket.socket]:
    """Bind each host, or raise UsageError. Only the first must exist: IPv6 may be turned off."""
    for _ in range(_ATTEMPTS if address.port == 0 else 1):
        sockets: list[socket.socket] = []
        port = address.port
        with ExitStack() as opened:
            for host in address.hosts:
                try:
                    sockets.append(opened.enter_context(_bind(host, port)))
                except OSError as error:
                    if sockets and error.errno in _NO_SUCH_ADDRESS:
                        continue
                    failure = _explain(error, join_host_port(host, port))
                    break
                port = sockets[0].getsockname()[1]
            else:
                opened.pop_all()
                return sockets
    raise failure


def _bind(host: str, port: int) -> socket.socket:
    """`create_server` sets SO_REUSEADDR on POSIX, so old connections do not delay a restart."""
    return socket.create_server(
        (host, port),
        family=socket.AF_INET6 if ":" in host else socket.AF_INET,
        backlog=1024,
        dualstack_ipv6=host == "::" and socket.has_dualstack_ipv6(),
    )


def _explain(error: OSError, where: str) -> UsageError:
    if error.errno == errno.EADDRINUSE:
        return UsageError(
            f"{where} is already in use",
            "stop the program that listens there, or choose another port with --http or --grpc",
        )
    cause = (error.strerror or str(error)).partition(" (while")[0]
    return UsageError(
        f"cannot listen on {where}: {cause}", "choose another address with --http or --grpc"
    )
