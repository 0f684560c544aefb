"""The HTTP client behind URLs, backends, the recorder and the webhook.

Credentials and certificates go only to the request's own origin, and no redirect leads from HTTPS
to HTTP. Its errors and its logging repeat no path, query, header or body, since each may be secret.
docs/decisions.md says why urllib3 does not follow redirects and retry by itself here.

Source: RFC 9110, sections 10.2.3 (Retry-After) and 15.4 (redirects); urllib3, which bounds what a
compressed answer unpacks to since version 2.6.
"""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Callable, Container, Iterable, Mapping
from contextlib import suppress
from contextvars import ContextVar
from enum import Enum, auto
from ssl import SSLContext, SSLEOFError
from time import monotonic
from typing import Any, Final, NamedTuple, TypeVar
from urllib.parse import urljoin
from urllib.request import getproxies, proxy_bypass

from urllib3 import BaseHTTPResponse, PoolManager, ProxyManager, Retry, exceptions
from urllib3.connection import HTTPSConnection
from urllib3.connectionpool import HTTPConnectionPool, HTTPSConnectionPool
from urllib3.util import Url, parse_url

from spanproof.findings.printable import printable
from spanproof.guards.urls import encode_login
from spanproof.version import VERSION

T = TypeVar("T")

CONNECTIONS: Final = 4
_REDIRECTS_MAX: Final = 5
_LAST_WAIT_S: Final = 0.1  # for a redirect that comes when the time is nearly up
_AGENT: Final = {"User-Agent": f"spanproof/{VERSION}"}
_LOOPBACK: Final = re.compile(r"localhost|127(\.\d+){3}|\[::1\]")

# urllib3 logs each URL. The program's own requests are still logged.
_may_log: Final = ContextVar("may_log", default=True)
for _module in ("connection", "connectionpool", "response", "util.retry"):
    logging.getLogger(f"urllib3.{_module}").addFilter(lambda _record: _may_log.get())


class Request(NamedTuple):
    """A POST if it has a body, else a GET. `read` takes as much of an answer as it wants.

    `credentials` are the headers that the user gave.
    """

    url: str
    body: bytes | None
    headers: Mapping[str, str]
    credentials: Mapping[str, str]
    timeout_s: float
    read: Callable[[BaseHTTPResponse], bytes]
    tls: SSLContext | None = None


class Answer(NamedTuple):
    """`has_left` says that a redirect has led to another origin."""

    status: int
    headers: Mapping[str, str]
    body: bytes
    is_redirected: bool = False
    has_left: bool = False

    @property
    def retry_after_s(self) -> float:
        with suppress(exceptions.InvalidHeader, OverflowError, ValueError):
            return Retry().parse_retry_after(self.headers.get("Retry-After", "0"))
        return 0


class Cause(Enum):
    CONNECTION = auto()
    TIMEOUT = auto()
    TLS = auto()
    PROXY = auto()
    BROKEN = auto()
    BUSY = auto()  # a status that the caller wants to try again
    LOOP = auto()  # of redirects
    INVALID = auto()  # a request or a redirect that is not sent


class RequestError(OSError):
    """An attempt has failed. `retry_after_s` is the pause that the server asks for."""

    def __init__(self, cause: Cause, found: str, retry_after_s: float = 0) -> None:
        super().__init__(found)
        self.cause, self.retry_after_s, self.n_attempts = cause, retry_after_s, 1


def repeat(
    attempt: Callable[[], T], pauses_s: Iterable[float], wait: Callable[[RequestError, float], bool]
) -> T:
    """Try again after each pause, which Retry-After can lengthen. Raises the last RequestError.

    `wait` makes the pause, or returns False to give up.
    """
    pauses, n_attempts = iter(pauses_s), 0
    while True:
        try:
            return attempt()
        except RequestError as error:
            error.n_attempts = n_attempts = n_attempts + 1
            pause_s = next(pauses, None)
            if pause_s is None or not wait(error, max(pause_s, error.retry_after_s)):
                raise


class Transport:
    """Keeps connections for any number of threads, and follows the statuses in `redirects`.

    With `is_query`, a body is as private as the credentials, and loopback needs no proxy.
    """

    def __init__(self, redirects: Container[int] = (), *, is_query: bool = False) -> None:
        self._redirects, self._is_query = redirects, is_query
        self._pools: dict[tuple[str, SSLContext | None, int], PoolManager] = {}
        self.has_answered = False

    def close(self) -> None:
        """urllib3 closes the sockets of a pool once no request uses it."""
        self._pools.clear()

    def send(self, request: Request) -> Answer:
        """One attempt, with its redirects. Raises RequestError."""
        token = _may_log.set(False)
        try:
            return self._follow(request)
        except (exceptions.HTTPError, TimeoutError, ValueError) as error:
            raise _explain(error, request.timeout_s) from None
        finally:
            _may_log.reset(token)

    def _follow(self, request: Request) -> Answer:
        url, has_left = parse_address(request.url), False
        deadline = monotonic() + request.timeout_s
        for n_redirects in range(_REDIRECTS_MAX + 1):
            response = self._open(url, request)
            try:
                if response.status not in self._redirects or "Location" not in response.headers:
                    body = request.read(response)
                    return Answer(
                        response.status, response.headers, body, n_redirects > 0, has_left
                    )
            finally:
                response.close()  # with its connection, if a part of the body is unread
                response.release_conn()
            before, url = url, resolve_redirect(url, response.headers["Location"])
            request = request._replace(timeout_s=max(deadline - monotonic(), _LAST_WAIT_S))
            if _find_origin(url) != _find_origin(before):
                if self._is_query and request.body is not None:
                    found = "the server redirects the query to another host; name that one"
                    raise RequestError(Cause.INVALID, found)
                request, has_left = request._replace(credentials={}, tls=None), True
        raise RequestError(Cause.LOOP, f"more than {_REDIRECTS_MAX} redirects")

    def _open(self, url: Url, request: Request) -> BaseHTTPResponse:
        response = self._find_pools(url, request.tls).urlopen(
            "GET" if request.body is None else "POST",
            url.url,
            body=request.body,
            headers={**_AGENT, **request.headers, **request.credentials},
            timeout=request.timeout_s,
            retries=False,
            redirect=False,
            preload_content=False,
        )
        self.has_answered = True
        return response

    def _find_pools(self, url: Url, tls: SSLContext | None) -> PoolManager:
        is_local = self._is_query and _LOOPBACK.fullmatch(url.host or "")
        is_direct = is_local or proxy_bypass(url.netloc or "")
        proxy = "" if is_direct else getproxies().get(url.scheme or "", "")
        key = proxy, tls, os.getpid()  # a forked child needs sockets of its own
        try:
            return self._pools.get(key) or self._pools.setdefault(key, _make_pools(proxy, tls))
        except ValueError:
            raise RequestError(Cause.INVALID, "HTTP(S)_PROXY is not an HTTP address") from None


class _TlsConnection(HTTPSConnection):
    def request(self, *arguments: Any, **options: Any) -> None:
        """A server may answer 413 and hang up. urllib3 reads that answer only without TLS."""
        with suppress(SSLEOFError):
            super().request(*arguments, **options)


class _TlsPool(HTTPSConnectionPool):
    ConnectionCls = _TlsConnection


def _make_pools(proxy: str, tls: SSLContext | None) -> PoolManager:
    """Raises ValueError if the proxy is no HTTP address."""
    if proxy:
        url = parse_url(proxy if "://" in proxy else f"http://{proxy}")
        login = {"Proxy-Authorization": encode_login(url.auth)} if url.auth else {}
        pools: PoolManager = ProxyManager(url.url, proxy_headers=login)
    else:
        pools = PoolManager()
    pools.connection_pool_kw.update(maxsize=CONNECTIONS, ssl_context=tls)
    pools.pool_classes_by_scheme = {"http": HTTPConnectionPool, "https": _TlsPool}
    return pools


def parse_address(text: str) -> Url:
    """Without its user and password. Raises ValueError unless it is of HTTP or HTTPS."""
    url = parse_url(text)
    if url.scheme not in ("http", "https") or not url.host:
        raise exceptions.LocationValueError
    return url._replace(auth=None)


def resolve_redirect(url: Url, location: str) -> Url:
    """Raises RequestError if it must not be followed."""
    try:
        target = parse_address(urljoin(url.url, location))
    except ValueError:
        raise RequestError(Cause.INVALID, "the server redirects to an invalid address") from None
    if url.scheme == "https" and target.scheme == "http":
        raise RequestError(Cause.INVALID, "the server redirects from https to http")
    return target


def _find_origin(url: Url) -> tuple[str | None, str | None, int]:
    return url.scheme, url.host, url.port or (443 if url.scheme == "https" else 80)


def _explain(error: Exception, timeout_s: float) -> RequestError:
    match error:
        case exceptions.NewConnectionError(__cause__=cause):  # it is a TimeoutError too
            reason = getattr(cause, "strerror", None) or cause
            return RequestError(Cause.CONNECTION, f"cannot connect: {reason}")
        case exceptions.TimeoutError() | TimeoutError():
            return RequestError(Cause.TIMEOUT, f"no answer within {timeout_s:g} s")
        case exceptions.SSLError():
            return RequestError(Cause.TLS, f"TLS failed: {printable(str(error), 200)}")
        case exceptions.ProxyError():
            return RequestError(Cause.PROXY, "the proxy failed")
        case exceptions.ProtocolError() | exceptions.DecodeError():
            return RequestError(Cause.BROKEN, "the answer broke off")
    # Its text may quote a header.
    return RequestError(Cause.INVALID, f"the request failed with {type(error).__name__}")
