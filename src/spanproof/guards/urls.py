"""HTTP addresses as inputs. Their text has no secrets, so any message may show it."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Self
from urllib.parse import unquote_to_bytes

BACKENDS: Final = ("jaeger", "tempo", "zipkin", "clickhouse")
TIMEOUT_S: Final = 30.0
# People do not escape their passwords, so a login may have any character. Digits are a port.
_URL: Final = re.compile(
    rf"(?:(?P<backend>{'|'.join(BACKENDS)})=)?(?P<scheme>https?://)"
    r"(?P<login>(?:[^/@:\[]*+:(?![0-9]{1,5}[/?#])[^@]*+|[^/@?#]*+)@(?>(?:[^/@?#]*+@)*))?"
    r"(?P<host>[^/?#]*+)(?P<path>[^?#]*+)(?:\?(?P<query>[^#]*+))?(?:#(?P<fragment>.*))?",
    re.DOTALL | re.IGNORECASE,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Url:
    """Where to ask, and how.

    - `backend`: the kind of trace backend at this address, or "" for a file.
    - `origin`: the scheme, host and port.
    - `trace`: the only trace that is wanted of a backend, or the first digits of its id.
    - `timeout_s`: how long the server may be silent.
    - `alias`, `config`: its name in the settings, and their file if the user named that.
    """

    origin: str
    path: str = ""
    backend: str = ""
    trace: str = ""
    alias: str = ""
    config: str = ""
    timeout_s: float = TIMEOUT_S
    login: str = field(default="", repr=False)
    query: str = field(default="", repr=False)
    fragment: str = field(default="", repr=False)
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    progress: Callable[[str], None] | None = field(default=None, compare=False)


class Remote(str):
    """A path that is fetched over HTTP. The text lacks the login, the query and the fragment."""

    __slots__ = ("url",)
    url: Url

    def __new__(cls, url: Url) -> Self:
        kind = f"{url.backend}=" if url.backend else ""
        remote = super().__new__(cls, kind + url.origin + url.path)
        remote.url = url
        return remote

    def __eq__(self, other: object) -> bool:
        """Two files may differ in their queries alone."""
        return self.url == other.url if isinstance(other, Remote) else super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__

    def __reduce__(self) -> tuple[Any, ...]:
        """Credentials stay in the process that was given them."""
        return str, (str(self),)


def hide_logins(message: str, arguments: Iterable[str]) -> str:
    """Without the passwords and queries of arguments that were meant as URLs, but are not."""
    for argument in arguments:
        if login := re.search(r":(?!/)([^@\s]+@)", argument):
            message = message.replace(login[1], "…@")
        if query := re.search(r"(?i)https?:.*?(\?\w+=\S+)", argument):
            message = message.replace(query[1], "?…")
    return message


def encode_login(login: str) -> str:
    """The Authorization header for a URL's "user:password" (RFC 7617)."""
    user, _, password = login.partition(":")
    pair = unquote_to_bytes(f"{user}:{password}".encode(errors="replace"))
    return f"Basic {b64encode(pair).decode()}"


def parse_remote(text: str) -> Remote | None:
    """ "https://…" or "jaeger=https://…" as a `Remote`; None for any other text."""
    if isinstance(text, Remote):
        return text
    if not (parts := _URL.fullmatch(text.strip())):
        return None
    found = parts.groupdict("")
    url = Url(
        origin=(found["scheme"] + found["host"]).lower(),
        path=found["path"],
        backend=found["backend"].lower(),
        login=found["login"][:-1],
        query=found["query"],
        fragment=found["fragment"],
    )
    return Remote(url)
