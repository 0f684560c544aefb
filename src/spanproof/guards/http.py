"""HTTP requests within limits of time, size, attempts and redirects, which leak no credentials.

Source: RFC 9110, sections 10.2.3 (Retry-After) and 15.4 (redirects); urllib3, which bounds what a
compressed answer unpacks to since version 2.6.
"""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from io import BytesIO
from threading import Event
from time import monotonic
from typing import IO, Final, NamedTuple, Self
from urllib.parse import parse_qsl, quote, unquote, urlencode, urljoin
from urllib.request import getproxies, proxy_bypass

import urllib3
from urllib3 import exceptions

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.guards.urls import Remote
from spanproof.version import VERSION

CONNECTIONS: Final = 4
PAUSES_S: Final = (0.5, 1.0, 2.0)  # before each further attempt
RETRY_AFTER_MAX_S: Final = 60
_RETRIED: Final = (408, 429, 500, 502, 503, 504)
_REDIRECTS: Final = (301, 302, 303, 307, 308)
_REDIRECTS_MAX: Final = 5
_SLOWEST: Final = 10_000  # bytes a second, once the time-out has passed
_CHUNK: Final = 2**18
_ERROR_BYTES: Final = 2**14
_SECRET_MIN: Final = 4  # characters; hiding a shorter text would garble messages
_COMMON: Final = {"User-Agent": f"spanproof/{VERSION}", "Accept-Encoding": "gzip"}
_LOOPBACK: Final = re.compile(r"localhost|127(\.\d+){3}|\[::1\]")
_LOGIN: Final = "give credentials with --token-env, --token-file, --header-env or --header-file"

Parameters = Mapping[str, object]


class Answer(NamedTuple):
    """`body` is empty if it was written to a file, and cut short if the status is not 200."""

    status: int
    headers: Mapping[str, str]
    body: bytes


class _TransientError(Exception):
    """(what happened, a hint, the seconds that the server asks to wait, attempts that it takes)."""


class Client:
    """Asks one server, from any number of threads. Each answer may have `max_bytes`."""

    def __init__(self, remote: Remote, max_bytes: int, *, follows_redirects: bool = True) -> None:
        self._follows_redirects = follows_redirects
        self.name, self.url, self.max_bytes = str(remote), remote.url, max_bytes
        self._credentials = dict(self.url.headers)
        if self.url.login and "authorization" not in map(str.lower, self._credentials):
            self._credentials["Authorization"] = _encode_login(self.url.login)
        self._pools: dict[str, urllib3.PoolManager] = {}  # by proxy
        self.address_hint = "check the URL"
        self._closed = Event()
        self._has_answered = False
        try:
            self._origin = _find_origin(self.url.origin)
        except exceptions.LocationValueError:
            raise UsageError(f"{self.name} is not a valid URL", "check its host and port") from None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._closed.set()
        for pool in list(self._pools.values()):
            pool.clear()

    def report(self, what: str) -> None:
        if self.url.progress:
            self.url.progress(f"fetching {self.name}: {what}")

    def request(
        self,
        path: str = "",
        parameters: Parameters | None = None,
        *,
        body: bytes | None = None,
        accept: Callable[[Answer], bool] = lambda _answer: False,
        into: IO[bytes] | None = None,
    ) -> Answer:
        """GET `path` below the URL, or POST a body that changes nothing and so may be sent again.

        Raises TraceError, unless the status is 200 or `accept` takes the answer; and LimitError.
        """
        added = urlencode(parameters or {}, quote_via=quote, errors="surrogateescape")
        query = "&".join(filter(None, (self.url.query, added)))
        address = self.url.origin + (self.url.path.rstrip("/") + path if path else self.url.path)
        n_attempts = 0
        while True:
            n_attempts += 1
            try:
                return self._attempt(address + ("?" + query if query else ""), body, accept, into)
            except _TransientError as error:
                found, hint, wait_s, most = error.args
            if n_attempts >= most:
                tried = f" ({n_attempts} attempts)" if n_attempts > 1 else ""
                raise self.refuse(found + tried, hint)
            if wait_s > RETRY_AFTER_MAX_S:
                raise self.refuse(f"{found}; it asks to wait {wait_s:,.0f} s", "try again later")
            wait_s = max(wait_s, PAUSES_S[n_attempts - 1])
            self.report(f"{self.hide_secrets(found)}; trying again in {wait_s:g} s")
            if self._pause(wait_s):
                raise self.refuse(found, hint)

    def _pause(self, seconds: float) -> bool:
        """Returns whether the client was closed meanwhile."""
        return self._closed.wait(seconds)

    def refuse(self, found: str, hint: str = "") -> TraceError:
        return TraceError(self.hide_secrets(found), "", hint, self.name)

    def hide_secrets(self, text: str) -> str:
        """Servers and libraries quote requests in their errors."""
        for secret in sorted(self._list_secrets(), key=len, reverse=True):
            in_json = json.dumps(secret)[1:-1]
            for spelling in (
                secret,
                in_json,
                in_json.replace("/", "\\/"),
                quote(secret, "", errors="replace"),
            ):
                text = text.replace(spelling, "…") if len(secret) >= _SECRET_MIN else text
        return text

    def _list_secrets(self) -> Iterable[str]:
        for value in self._credentials.values():
            yield from (value, *re.split(r"[\s;]+", value)[1:], value.partition("=")[2])
        password = self.url.login.partition(":")[2] or self.url.login
        yield from (password, unquote(password), self.url.query)
        for key, value in parse_qsl(self.url.query):
            if re.search("token|key|pass|secret|sig|cred|auth", key, re.IGNORECASE):
                yield value

    def describe(self, answer: Answer) -> str:
        """The status, and the beginning of the server's message."""
        text = answer.body[:_ERROR_BYTES].decode(errors="replace")
        if text.lstrip().startswith("<"):
            text = "".join(re.findall(r"(?i)<title>([^<]*)", text)[:1])
        elif message := re.search(r'"(?:message|msg|error)" ?: ?"((?>(?:[^"\\]|\\.)+))', text):
            text = message[1]
        words = printable(" ".join(self.hide_secrets(text).split()), 300)
        return f"the server answered {answer.status}" + (f': "{words}"' if words else "")

    def _attempt(
        self,
        address: str,
        body: bytes | None,
        accept: Callable[[Answer], bool],
        into: IO[bytes] | None,
    ) -> Answer:
        has_left = False  # for another host; what that one redirects to is not trusted either
        for _ in range(_REDIRECTS_MAX + 1):
            answer = self._exchange(address, body, {} if has_left else self._credentials, into)
            is_redirect = answer.status in _REDIRECTS and "Location" in answer.headers
            if not (is_redirect and self._follows_redirects):
                break
            try:
                address = urljoin(address, answer.headers["Location"])
                origin = _find_origin(address)
            except ValueError:
                raise self.refuse("the server redirects to an invalid address") from None
            if self._origin[0] == "https" and origin[0] != "https":
                raise self.refuse("the server redirects from https to http")
            is_upgrade = self._origin[::2] == ("http", 80) and origin[::2] == ("https", 443)
            has_left |= origin[1] != self._origin[1] or not (origin == self._origin or is_upgrade)
            if has_left and body is not None:
                raise self.refuse("the server redirects the query to another host", "name that one")
        else:
            raise self.refuse(f"more than {_REDIRECTS_MAX} redirects", _LOGIN)
        if answer.status == 200 or accept(answer):
            return answer
        found = self.describe(answer)
        if has_left and self._credentials:
            found += ", after a redirect to another host, which was not sent the credentials"
        if answer.status in _RETRIED:
            raise _TransientError(found, "", _read_retry_after(answer), len(PAUSES_S) + 1)
        hints = {401: _LOGIN, 403: _LOGIN, 404: self.address_hint, 405: self.address_hint}
        raise self.refuse(found, hints.get(answer.status, ""))

    def _exchange(
        self, address: str, body: bytes | None, headers: Mapping[str, str], into: IO[bytes] | None
    ) -> Answer:
        timeout_s, n_attempts = self.url.timeout_s, len(PAUSES_S) + 1
        try:
            response = self._find_pool(address).urlopen(
                "GET" if body is None else "POST",
                address,
                body=body,
                headers={**_COMMON, **headers},
                timeout=timeout_s,
                retries=False,
                redirect=False,
                preload_content=False,
            )
            self._has_answered = True
            try:
                return Answer(response.status, response.headers, self._receive(response, into))
            except BaseException:
                response.close()
                raise
            finally:
                response.release_conn()
        except exceptions.NewConnectionError as error:
            cause = error.__cause__
            found = f"cannot connect: {getattr(cause, 'strerror', None) or cause}"
            # A server that has answered may be restarting. Otherwise the address is wrong.
            most = n_attempts if self._has_answered else 1
            raise _TransientError(found, "check the host and the port", 0, most) from None
        except (exceptions.TimeoutError, TimeoutError):
            found, hint = f"no answer within {timeout_s:g} s", "--http-timeout SECONDS waits longer"
            raise _TransientError(found, hint, 0, 2) from None
        except exceptions.SSLError as error:
            hint = (
                "SSL_CERT_FILE names a file of trusted certificates; or is the server plain http?"
            )
            raise self.refuse(f"TLS failed: {printable(str(error), 200)}", hint) from None
        except exceptions.ProxyError:
            raise self.refuse("the proxy failed", "check HTTP(S)_PROXY and NO_PROXY") from None
        except (exceptions.ProtocolError, exceptions.DecodeError):
            hint = "check that this port speaks HTTP, not gRPC or https"
            raise _TransientError("the answer broke off", hint, 0, n_attempts) from None
        except (exceptions.HTTPError, ValueError) as error:  # its text may quote a header
            raise self.refuse(f"the request failed with {type(error).__name__}") from None

    def _receive(self, response: urllib3.BaseHTTPResponse, into: IO[bytes] | None) -> bytes:
        is_error, kept = response.status != 200, BytesIO()
        out = kept if into is None or is_error else into
        out.seek(0)
        out.truncate()
        begun, size = monotonic(), 0
        declared = 0 if is_error else response.length_remaining or 0
        while declared <= self.max_bytes and (chunk := response.read1(_CHUNK, decode_content=True)):
            size += out.write(chunk)
            if is_error and size > _ERROR_BYTES:
                response.close()
                break
            if not is_error and size > self.max_bytes:
                break
            if monotonic() - begun > self.url.timeout_s + size / _SLOWEST:
                raise TimeoutError
            if into is not None:
                self.report(f"{size / 10**6:,.1f} MB")
        if not is_error and max(size, declared) > self.max_bytes:
            found = f"an answer is over the limit of {self.max_bytes:,} bytes"
            raise LimitError(found, "", "--max-bytes N raises the limit", self.name)
        return kept.getvalue()

    def _find_pool(self, address: str) -> urllib3.PoolManager:
        scheme, host, _port = _find_origin(address)
        is_direct = _LOOPBACK.fullmatch(host) or proxy_bypass(host)
        proxy = "" if is_direct else getproxies().get(scheme, "")
        if proxy not in self._pools:
            pool = urllib3.PoolManager(maxsize=CONNECTIONS)
            if proxy:
                parsed = urllib3.util.parse_url(proxy if "://" in proxy else f"http://{proxy}")
                login = {"Proxy-Authorization": _encode_login(parsed.auth)} if parsed.auth else {}
                pool = urllib3.ProxyManager(parsed.url, maxsize=CONNECTIONS, proxy_headers=login)
            self._pools.setdefault(proxy, pool)
        return self._pools[proxy]


def download(remote: Remote, max_bytes: int, into: IO[bytes]) -> None:
    """Write the file at a URL. Raises TraceError, LimitError and UsageError."""
    with Client(remote, max_bytes) as client:
        client.request(into=into)


def _find_origin(address: str) -> tuple[str, str, int]:
    """Raises LocationValueError, which is a ValueError."""
    url = urllib3.util.parse_url(address)
    if url.scheme not in ("http", "https") or not url.host:
        raise exceptions.LocationValueError
    return url.scheme, url.host, url.port or (443 if url.scheme == "https" else 80)


def _encode_login(login: str) -> str:
    user, _, password = map(unquote, login.partition(":"))
    return "Basic " + b64encode(f"{user}:{password}".encode(errors="replace")).decode()


def _read_retry_after(answer: Answer) -> float:
    with suppress(exceptions.InvalidHeader, OverflowError, ValueError):
        return urllib3.Retry().parse_retry_after(answer.headers.get("Retry-After", "0"))
    return 0
