"""One body posted to an OTLP receiver until it has arrived, or cannot.

Decides what is tried again, and for how long. An error repeats nothing that a server wrote, which
could be a key. Refuses to know what the body holds.

Source: OTLP specification 1.12, "OTLP/HTTP".
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping
from functools import partial
from http import HTTPStatus
from http.client import responses
from typing import Final

from spanproof.guards.text import decode
from spanproof.guards.transport import Answer, Cause, Request, RequestError, Transport, repeat
from spanproof.runtime.recorder.settings import Route
from spanproof.runtime.recorder.sinks import RefusedError
from spanproof.runtime.system import monotonic, sleep

RETRIED: Final = (408, 429, 502, 503, 504)
MOVED: Final = (301, 302, 307, 308)  # not 303, which asks for a GET
PAUSE_S, PAUSE_MAX_S = 0.5, 5.0
ASKED_MAX_S: Final = 300.0  # one wrong Retry-After must not end all sending
ANSWER_MAX: Final = 2**20


class Poster:
    """Of one route. It remembers until when the receiver asked to be left alone."""

    def __init__(self, route: Route, transport: Transport) -> None:
        self._route, self._transport = route, transport
        self._not_before, self._busy = 0.0, ""

    def post(self, body: bytes, headers: Mapping[str, str]) -> Answer:
        """The first answer that is final, within the route's time-out.

        Raises OSError when that time is up, RefusedError where a redirect cannot be followed or a
        web page answers.
        """
        deadline = monotonic() + self._route.timeout_s
        left_s = self._not_before - monotonic()
        if left_s > 0 and not _sleep_before(deadline, left_s):
            raise ConnectionError(self._busy)
        attempt = partial(self._attempt, body, headers, deadline)
        return repeat(attempt, _pauses(), lambda _error, seconds: _sleep_before(deadline, seconds))

    def _attempt(self, body: bytes, headers: Mapping[str, str], deadline: float) -> Answer:
        route, timeout_s = self._route, max(deadline - monotonic(), 0.1)
        request = Request(
            route.url.geturl(),
            body,
            headers,
            {name.title(): value for name, value in route.headers.items()},
            timeout_s,
            lambda response: response.read(ANSWER_MAX),
            route.tls,
        )
        try:
            answer = self._transport.send(request)
        except RequestError as error:
            if error.cause in (Cause.INVALID, Cause.LOOP):
                raise RefusedError(str(error)) from None
            if error.cause is Cause.TIMEOUT:  # without the seconds, so that it is reported once
                raise RequestError(error.cause, "timed out") from None
            raise
        if answer.status in RETRIED:
            asked_s = min(answer.retry_after_s, ASKED_MAX_S)
            self._not_before, self._busy = monotonic() + asked_s, describe_status(answer)
            raise RequestError(Cause.BUSY, self._busy, asked_s)
        if answer.status < HTTPStatus.MULTIPLE_CHOICES and _is_page(answer):
            raise RefusedError(
                "it redirects to a web page, not to an OTLP receiver"
                if answer.is_redirected
                else "it answers with a web page; help: use the OTLP/HTTP port, often 4318"
            )
        return answer


def describe_status(answer: Answer) -> str:
    """In the standard's words, not the server's."""
    return f"HTTP Error {answer.status}: {responses.get(answer.status, 'unknown status')}"


def _is_page(answer: Answer) -> bool:
    """Such as one to log in on, or Jaeger's, which say OK to anything."""
    is_html = answer.headers.get("Content-Type", "").lower().startswith("text/html")
    text = decode(answer.body).lstrip().lower()
    return text.startswith(("<!doctype", "<html", "<?xml")) or (is_html and bool(text))


def _pauses() -> Iterator[float]:
    """Seconds to wait, the longer the later, and not the same for everybody."""
    pause_s = PAUSE_S
    while True:
        yield pause_s * random.SystemRandom().uniform(0.8, 1.2)
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def _sleep_before(deadline: float, seconds: float) -> bool:
    """Returns False at once if that would leave no time for another attempt."""
    if has_time := monotonic() + seconds < deadline:
        sleep(seconds)
    return has_time
