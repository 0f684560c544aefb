"""One body posted over HTTP until it has arrived, or cannot.

Decides what is tried again and which redirects are followed: always as a POST with its body,
never from HTTPS to HTTP, and to another origin without the caller's headers. An error repeats
nothing that a server wrote, which could be a key. Refuses to know what the body holds.

Source: OTLP specification 1.11, "OTLP/HTTP"; RFC 9110, sections 15.4 (redirects) and 15.5.
"""

from __future__ import annotations

import random
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from email.message import Message
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPSConnection, responses
from ssl import SSLEOFError
from typing import Any, Final, NamedTuple
from urllib.error import URLError
from urllib.parse import SplitResult, urljoin
from urllib.request import AbstractHTTPHandler, OpenerDirector, ProxyHandler, Request

from spanproof.errors import UsageError
from spanproof.runtime.recorder.settings import Route, address
from spanproof.runtime.recorder.sinks import RefusedError

RETRIED: Final = (429, 502, 503, 504)
MOVED: Final = (301, 302, 307, 308)  # not 303, which asks for a GET
REDIRECTS_MAX: Final = 5
PAUSE_S, PAUSE_MAX_S = 0.5, 5.0
ANSWER_MAX: Final = 2**20


class Answer(NamedTuple):
    """What a server said."""

    status: int
    headers: Message
    body: bytes

    @property
    def meaning(self) -> str:
        """The status in the standard's words."""
        return f"HTTP Error {self.status}: {responses.get(self.status, 'unknown status')}"


def post(route: Route, body: bytes, about: Mapping[str, str]) -> Answer:
    """The first answer that is final. `about`: headers that describe the body.

    Tries for `route.timeout_s`, with pauses that double, or as long as the receiver asks for.
    Raises OSError when that time is up, RefusedError where a redirect cannot be followed.
    """
    deadline = time.monotonic() + route.timeout_s
    pauses = _pauses()
    while True:
        pause_s = next(pauses)
        try:
            answer = _followed(route, body, about, deadline)
        except RefusedError:
            raise
        except HTTPException:  # as a broken connection
            failure = "the answer is not HTTP, or is cut short"
        except OSError as error:
            failure = str(error.reason if isinstance(error, URLError) else error)
        else:
            if answer.status not in RETRIED:
                return answer
            failure, pause_s = answer.meaning, _asked_for(answer, pause_s)
        if time.monotonic() + pause_s >= deadline:
            raise ConnectionError(failure)
        time.sleep(pause_s)


def _followed(route: Route, body: bytes, about: Mapping[str, str], deadline: float) -> Answer:
    url, private = route.url, route.headers
    for n_redirects in range(REDIRECTS_MAX + 1):
        answer = _exchange(url, body, {**private, **about}, deadline)
        if answer.status in MOVED and "Location" in answer.headers:
            url = _moved(url, answer.headers["Location"])
            private = private if _origin(url) == _origin(route.url) else {}
        elif n_redirects and answer.status == HTTPStatus.OK and _is_page(answer):
            raise RefusedError("it redirects to a web page, not to an OTLP receiver")
        else:
            return answer
    raise RefusedError(f"it redirects more than {REDIRECTS_MAX} times")


def _moved(url: SplitResult, location: str) -> SplitResult:
    try:
        new = address(urljoin(url.geturl(), location))
    except (UsageError, ValueError):
        raise RefusedError("it redirects to an address that is not HTTP") from None
    if (url.scheme, new.scheme) == ("https", "http"):
        raise RefusedError("it redirects from HTTPS to HTTP")
    return new._replace(netloc=new.netloc.rpartition("@")[2])


def _origin(url: SplitResult) -> tuple[str, str | None, int]:
    return url.scheme, url.hostname, url.port or (443 if url.scheme == "https" else 80)


def _is_page(answer: Answer) -> bool:
    """Such as one to log in on, which says OK to anything."""
    return bool(answer.body) and answer.headers.get_content_type() == "text/html"


def _exchange(url: SplitResult, body: bytes, headers: dict[str, str], deadline: float) -> Answer:
    opener = OpenerDirector()  # without the usual handlers: theirs turns a POST into a GET
    opener.add_handler(ProxyHandler())
    opener.add_handler(_Handler())
    request = Request(url.geturl(), body, headers)  # noqa: S310 - `address` has seen the scheme
    with opener.open(request, timeout=max(deadline - time.monotonic(), 0.1)) as answer:
        return Answer(answer.status, answer.headers, answer.read(ANSWER_MAX))


class _Connection(HTTPConnection):
    """Reads the answer of a server that hangs up before it has the whole body: often a 413."""

    def request(self, *args: Any, **kwargs: Any) -> None:
        self.connect()
        with suppress(ConnectionError, SSLEOFError):
            super().request(*args, **kwargs)


class _SecureConnection(_Connection, HTTPSConnection):
    """The same over TLS."""


class _Handler(AbstractHTTPHandler):
    http_request = https_request = AbstractHTTPHandler.do_request_

    def http_open(self, request: Request) -> Any:
        return self.do_open(_Connection, request)

    def https_open(self, request: Request) -> Any:
        return self.do_open(_SecureConnection, request)

    def unknown_open(self, request: Request) -> Any:
        raise RefusedError(f"a proxy of the kind {request.type} cannot be used")


def _pauses() -> Iterator[float]:
    """Seconds to wait, the longer the later, and not the same for everybody."""
    pause_s = PAUSE_S
    while True:
        yield pause_s * random.SystemRandom().uniform(0.8, 1.2)
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def _asked_for(answer: Answer, pause_s: float) -> float:
    """How long Retry-After says to wait, as seconds or as a date; else `pause_s`."""
    asked = answer.headers.get("Retry-After", "")
    if asked.isascii() and asked.isdigit():
        return float(asked)
    try:
        return max(parsedate_to_datetime(asked).timestamp() - time.time(), 0.0)
    except ValueError:
        return pause_s
