"""Who may reach the server: its addresses, credentials, and the guards against web pages.

A page in the user's browser can reach loopback. The Host guard stops DNS rebinding, and the
Origin guard stops requests from other sites. Exporters send no Origin.
"""

from __future__ import annotations

import hashlib
import hmac
import re
import ssl
from base64 import b64decode
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from spanproof.errors import UsageError

LOOPBACK: Final = ("127.0.0.1", "::1")
_AUTHORITY: Final = r"(?:\[(?P<v6>[0-9a-f:.]+)\]|(?P<name>[a-z0-9._-]+))(?::(?P<port>[0-9]{1,5}))?"
_HOST: Final = re.compile(_AUTHORITY)
_ORIGIN: Final = re.compile(r"[a-z][a-z0-9+.-]*://" + _AUTHORITY)


@dataclass(frozen=True, slots=True)
class Address:
    """IP addresses that share one port. Port 0 is a free one."""

    hosts: tuple[str, ...]
    port: int

    @property
    def is_loopback(self) -> bool:
        return all(ip_address(host).is_loopback for host in self.hosts)

    @property
    def is_everywhere(self) -> bool:
        """Whether it stands for all addresses of the machine, as 0.0.0.0 does."""
        return any(ip_address(host).is_unspecified for host in self.hosts)

    def __str__(self) -> str:
        return join_host_port(self.hosts[0], self.port)


def join_host_port(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def parse_address(text: str) -> Address:
    """Read "HOST:PORT". Without a host, or with `localhost`, it means 127.0.0.1 and ::1."""
    host, _, port = text.lower().rpartition(":")
    match = _HOST.fullmatch(f"{host or 'localhost'}:{port}")
    if match and int(port) < 2**16:
        host = match["v6"] or match["name"]
        if host == "localhost":
            return Address(LOOPBACK, int(port))
        if _is_ip_address(host):
            return Address((host,), int(port))
    raise UsageError(
        f"{text!r} is not an address to listen on",
        "give a port, or an IP address and a port: 4318, 127.0.0.1:4318, [::1]:4318",
    )


def _is_ip_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


@dataclass(frozen=True, slots=True)
class Tls:
    """PEM files. With `client_ca`, each client needs a certificate that it has signed."""

    cert: Path
    key: Path
    client_ca: Path | None = None

    def create_context(self) -> ssl.SSLContext:
        """Raise UsageError if a file cannot be used."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        files = f"{self.cert} and {self.key}"
        try:
            context.load_cert_chain(self.cert, self.key, password="")  # never ask the terminal
            if self.client_ca is not None:
                files = str(self.client_ca)
                context.load_verify_locations(self.client_ca)
                context.verify_mode = ssl.CERT_REQUIRED
        except OSError as error:
            raise UsageError(
                f"cannot use {files} for TLS: {error.strerror or error}",
                "give PEM files; the key must match the certificate and have no password",
            ) from None
        return context


@dataclass(frozen=True, slots=True)
class Access:
    """What a request must show. `insecure` allows any address without credentials."""

    token: str | None = field(default=None, repr=False)
    allowed_hosts: Collection[str] = ()
    allowed_origins: Collection[str] = ()
    tls: Tls | None = None
    insecure: bool = False

    def __post_init__(self) -> None:
        if self.token is not None and not re.fullmatch(r"[!-~]+", self.token):
            raise UsageError(
                "the token is empty, or has characters that a header cannot carry",
                "use ASCII without spaces, such as the output of `openssl rand -hex 32`",
            )
        for host in self.allowed_hosts:
            if not _host_name(host):
                raise UsageError(f"{host!r} is not a host name", "an example: traces.example.com")
        for origin in self.allowed_origins:
            if not _ORIGIN.fullmatch(_normalize_origin(origin)):
                raise UsageError(
                    f"{origin!r} is not an origin", "an example: http://localhost:3000"
                )

    def check_address(self, address: Address) -> None:
        """Raise UsageError if other machines could reach the address without credentials."""
        has_credentials = self.token or (self.tls and self.tls.client_ca)
        if not (address.is_loopback or has_credentials or self.insecure):
            raise UsageError(
                f"anyone who can reach {address} could read and write traces",
                "require a token or client certificates, or accept the risk with --insecure",
            )

    def accepts_authorization(self, header: str) -> bool:
        """Compare digests, so that the time shows neither the token's content nor its length."""
        if self.token is None:
            return True
        scheme, _, token = header.partition(" ")
        if scheme.lower() == "basic":  # a browser's: the token is the password (RFC 7617)
            with suppress(ValueError):
                scheme, token = "bearer", b64decode(token).decode().partition(":")[2]
        given, wanted = (
            hashlib.sha256(text.encode(errors="replace")).digest()
            for text in (token.strip(" "), self.token)
        )
        return hmac.compare_digest(given, wanted) and scheme.lower() == "bearer"

    def accepts_host(self, header: str) -> bool:
        """Whether a Host header has a name that no stranger's DNS can point here."""
        name = _host_name(header)
        return (
            name == "localhost"
            or _is_ip_address(name)
            or name in map(_host_name, self.allowed_hosts)
        )

    def list_origins(self) -> list[str]:
        """The allowed ones, as a browser sends them."""
        return [_normalize_origin(origin) for origin in self.allowed_origins]

    def shares_with(self, origin: str) -> bool:
        """Whether the user has allowed pages of this origin."""
        return origin.lower() in self.list_origins()

    def accepts_origin(self, origin: str, host: str) -> bool:
        """Whether the origin is allowed or is the server's own, perhaps behind a TLS proxy."""
        schemes = ("https",) if self.tls else ("http", "https")
        is_own = any(origin.lower() == f"{scheme}://{host.lower()}" for scheme in schemes)
        return (is_own and self.accepts_host(host)) or self.shares_with(origin)


def _host_name(authority: str) -> str:
    """The name or IP address without the port; empty if it is malformed."""
    match = _HOST.fullmatch(authority.lower())
    return (match["v6"] or match["name"]) if match else ""


def _normalize_origin(origin: str) -> str:
    """As a browser sends it: in lower case, without a slash or the scheme's default port."""
    origin = origin.lower().removesuffix("/")
    return origin.removesuffix(":443" if origin.startswith("https:") else ":80")
