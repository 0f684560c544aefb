"""Which machines a replay may copy from: this one, and those that the user has allowed by name.

A copy of PostgreSQL is made on the original's server, so a forgotten setting must not lead to
production. Nothing here contacts a host. A worker never runs it: it gets the copy's address.
Sources: libpq, "Connection Strings" and "Environment Variables"; asyncpg 0.31, `connect_utils.py`.
"""

from __future__ import annotations

import _socket
import os
import re
from contextlib import closing
from typing import Any, Final
from urllib.parse import parse_qs, unquote

from ..model import NotReplayedError

VARIABLE: Final = "SPANPROOF_RACE_HOSTS"


def check_host(system: str, host: str) -> None:
    """Raise NotReplayedError, unless the host is this machine or is allowed."""
    name = name_machine(host)
    allowed = [*map(_normalize, os.environ.get(VARIABLE, "").replace(",", " ").split())]
    if not name or name in allowed:
        return
    # A driver may have looked up an allowed name already. Any other name stays another host.
    if addresses := _resolve(name, _socket.AI_NUMERICHOST):
        known = (address for one in allowed for address in _resolve(one))
        if addresses[0] in known:
            return
    raise NotReplayedError(
        f"{system} at {host} is on another machine",
        f"if that server is only for development, set {VARIABLE}={','.join([*allowed, name])}",
    )


def name_machine(host: str) -> str:
    """Return "" if all addresses of the host are this machine's, or if it is a socket's folder."""
    if not host or host.startswith(("/", "@")):
        return ""
    addresses = _resolve(host.strip("[]"))
    return "" if addresses and all(map(_is_own, addresses)) else _normalize(host)


def list_hosts(parameters: dict[str, Any]) -> list[str]:
    """Return the hosts that a driver for PostgreSQL may try. "" is its default."""
    return _split(parameters.get("host") or _read_url(parameters) or os.environ.get("PGHOST", ""))


def list_contacted(parameters: dict[str, Any]) -> list[str]:
    """The same for libpq, where `hostaddr` takes the place of a name."""
    given = parameters.get("hostaddr") or os.environ.get("PGHOSTADDR")
    return _split(given) if given else list_hosts(parameters)


def _split(hosts: Any) -> list[str]:
    return hosts.split(",") if isinstance(hosts, str) else [*hosts]


def _read_url(parameters: dict[str, Any]) -> list[str]:
    """Only asyncpg's come unparsed. `urlsplit` refuses several hosts of IPv6."""
    parts = re.match(r"\w+://(?:[^/?]*@)?([^/?]*)[^?]*\??(.*)", parameters.get("dsn") or "")
    listed = parts and (parts[1] or parse_qs(parts[2]).get("host", [""])[-1])
    return [unquote(re.sub(r":\d*$", "", one)) for one in listed.split(",")] if listed else []


def _normalize(host: str) -> str:
    return host.strip("[]").lower().removesuffix(".")


def _resolve(host: str, flags: int = 0) -> list[tuple[int, Any]]:
    """Return each family and address."""
    try:
        found = _socket.getaddrinfo(host, 0, 0, _socket.SOCK_STREAM, 0, flags)
    except (OSError, UnicodeError):
        return []
    return [(family, address) for family, _, _, _, address in found]


def _is_own(found: tuple[int, Any]) -> bool:
    family, address = found
    if address[0] == "::1":  # localhost has it even where IPv6 is off
        return True
    try:
        with closing(_socket.socket(family, _socket.SOCK_STREAM)) as socket:
            socket.bind(address)
    except OSError:
        return False
    return True
