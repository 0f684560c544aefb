"""Node addresses: HOST:PORT, or only a port for the loopback interface."""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.errors import UsageError

LOOPBACK: Final = "127.0.0.1"
"""The default host, used if an address has only a port."""
ID_MAX: Final = 99  # a ballot of Paxos has two digits for its node


class Address(NamedTuple):
    """The host and port on which a node listens. It prints as HOST:PORT."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def address(text: str) -> Address:
    """Raises UsageError."""
    host, _colon, port = text.strip().removeprefix("tcp://").rpartition(":")
    labels = host.removesuffix(".").split(".") if host else []
    is_name = all(0 < len(label) < 64 and label.isascii() and "/" not in label for label in labels)
    if not (is_name and _is_number(port, 65535)):
        raise UsageError(f"{text!r:.60} is not an address", "use HOST:PORT or PORT")
    return Address(host.strip("[]") or LOOPBACK, int(port))


def peers(text: str) -> dict[int, Address]:
    """Of "1=HOST:PORT,2=…"; without ids, they count from 1. Raises UsageError."""
    found: dict[int, Address] = {}
    for nth, word in enumerate(filter(None, text.replace(",", " ").split()), 1):
        name, equals, place = word.rpartition("=")
        if not _is_number(name := name if equals else str(nth), ID_MAX) or int(name) in found:
            raise UsageError(
                f"--peers {word!r:.60}: each node needs its own id, from 1 to {ID_MAX}"
            )
        if (parsed := address(place)) in found.values():
            raise UsageError(f"--peers names {parsed} twice", "give each node its own port")
        found[int(name)] = parsed
    if not found:
        raise UsageError("--peers names no node", "for example, --peers 7101,7102,7103")
    return dict(sorted(found.items()))


def _is_number(text: str, most: int) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < 6 and 0 < int(text) <= most
