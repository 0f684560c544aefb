"""One body posted over HTTP until it has arrived, or cannot.

Decides what is tried again and which redirects are followed: always as a POST with its body,
never from HTTPS to HTTP, and to another origin without the caller's headers and certificates. An
error repeats nothing that a server wrote, which could be a key. Refuses to know what the body
holds.

Source: OTLP specification 1.12, "OTLP/HTTP"; RFC 9110, sections 15.4 (redirects) and 15.5.
"""

from __future__ import annotations

import random
import time
from collections.abc import Iterator, Mapping
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from http.client import HTTPException
from typing import Final
from urllib.parse import SplitResult, urljoin

from spanproof.errors import UsageError
from spanproof.guards.text import decode
from spanproof.runtime.recorder.connection import Answer, Connection, origin
from spanproof.runtime.recorder.settings import Route, address
from spanproof.runtime.recorder.sinks import RefusedError

RETRIED: Final = (408, 429, 502, 503, 504)
MOVED: Final = (301, 302, 307, 308)  # not 303, which asks for a GET
REDIRECTS_MAX: Final = 5
PAUSE_S, PAUSE_MAX_S = 0.5, 5.0
ASKED_MAX_S: Final = 300.0  # one wrong Retry-After must not end all sending


class Poster:
    """Of one route. It remembers until when the receiver asked to be left alone."""

    def __init__(self, route: Route, connection: Connection) -> None:
        self._route, self._connection = route, connection
        self._not_before, self._failure = 0.0, ""

    def post(self, body: bytes, about: Mapping[str, str]) -> Answer:
        """The first answer that is final. `about`: headers that describe the body.

        Tries for the route's time-out, with pauses that double, or longer ones if the receiver asks
        for them. Raises OSError when that time is up, RefusedError where a redirect cannot be
        followed or a web page answers.
        """
        deadline = time.monotonic() + self._route.timeout_s
        pauses, pause_s = _pauses(), 0.0
        while True:
            if (pause_s := max(pause_s, self._not_before - time.monotonic())) > 0:
                if time.monotonic() + pause_s >= deadline:
                    raise ConnectionError(self._failure)
                time.sleep(pause_s)
            pause_s = next(pauses)
            try:
                answer = self._follow(body, about, deadline)
            except RefusedError:
                raise
            except HTTPException:  # as a broken connection
                self._failure = "the answer is not HTTP, or is cut short"
            except OSError as error:
                self._failure = str(error)
            else:
                if answer.status not in RETRIED:
                    return answer
                self._failure = answer.meaning
                self._not_before = time.monotonic() + min(_asked_for(answer), ASKED_MAX_S)

    def _follow(self, body: bytes, about: Mapping[str, str], deadline: float) -> Answer:
        url, private, tls = self._route.url, self._route.headers, self._route.tls
        for n_redirects in range(REDIRECTS_MAX + 1):
            timeout_s = max(deadline - time.monotonic(), 0.1)
            answer = self._connection.exchange(url, tls, body, {**private, **about}, timeout_s)
            if answer.status in MOVED and "Location" in answer.headers:
                url = _moved(url, answer.headers["Location"])
                if origin(url) != origin(self._route.url):
                    private, tls = {}, None
            elif answer.status < HTTPStatus.MULTIPLE_CHOICES and _is_page(answer):
                raise RefusedError(
                    "it redirects to a web page, not to an OTLP receiver"
                    if n_redirects
                    else "it answers with a web page; help: use the OTLP/HTTP port, often 4318"
                )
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


def _is_page(answer: Answer) -> bool:
    """Such as one to log in on, or Jaeger's, which say OK to anything."""
    is_html = answer.headers.get_content_type() == "text/html"
    text = decode(answer.body).lstrip().lower()
    return text.startswith(("<!doctype", "<html", "<?xml")) or (is_html and bool(text))


def _pauses() -> Iterator[float]:
    """Seconds to wait, the longer the later, and not the same for everybody."""
    pause_s = PAUSE_S
    while True:
        yield pause_s * random.SystemRandom().uniform(0.8, 1.2)
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def _asked_for(answer: Answer) -> float:
    """How long Retry-After says to wait, as seconds or as a date; else 0."""
    asked = answer.headers.get("Retry-After", "").strip()
    if asked.isascii() and asked.isdigit():
        return float(asked)
    try:
        return parsedate_to_datetime(asked).timestamp() - time.time()
    except (OverflowError, ValueError):
        return 0.0
