"""Asks a URL or a backend within limits of time and size, and words failures without secrets."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from io import BytesIO
from threading import Event
from time import monotonic
from typing import IO, Final, Self
from urllib.parse import parse_qsl, quote, unquote, urlencode

from urllib3 import BaseHTTPResponse

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.guards.transport import (
    Answer,
    Cause,
    Request,
    RequestError,
    Transport,
    parse_address,
    repeat,
)
from spanproof.guards.urls import Remote, encode_login

PAUSES_S: Final = (0.5, 1.0, 2.0)  # before each further attempt
RETRY_AFTER_MAX_S: Final = 60
_RETRIED: Final = (408, 429, 500, 502, 503, 504)
_SLOWEST: Final = 10_000  # bytes a second, once the time-out has passed
_CHUNK: Final = 2**18
_ERROR_BYTES: Final = 2**14
_SECRET_MIN: Final = 4  # characters; hiding a shorter text would garble messages
_LOGIN: Final = "give credentials with --token-env, --token-file, --header-env or --header-file"
_HINTS: Final = {
    Cause.CONNECTION: "check the host and the port",
    Cause.TIMEOUT: "--http-timeout SECONDS waits longer",
    Cause.TLS: "SSL_CERT_FILE names a file of trusted certificates; or is the server plain http?",
    Cause.PROXY: "check HTTP(S)_PROXY and NO_PROXY",
    Cause.BROKEN: "check that this port speaks HTTP, not gRPC or https",
    Cause.LOOP: _LOGIN,
}

Parameters = Mapping[str, object]


class Client:
    """Asks one server, from any number of threads. Each answer may have `max_bytes`."""

    def __init__(self, remote: Remote, max_bytes: int, *, follows_redirects: bool = True) -> None:
        redirects = BaseHTTPResponse.REDIRECT_STATUSES if follows_redirects else ()
        self._transport = Transport(redirects, is_query=True)
        self.name, self.url, self.max_bytes = str(remote), remote.url, max_bytes
        self._credentials = dict(self.url.headers)
        if self.url.login and "authorization" not in map(str.lower, self._credentials):
            self._credentials["Authorization"] = encode_login(self.url.login)
        self.address_hint = "check the URL"
        self._closed = Event()
        try:
            parse_address(self.url.origin)
        except ValueError:
            raise UsageError(f"{self.name} is not a valid URL", "check its host and port") from None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._closed.set()
        self._transport.close()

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

        The answer's body is empty if it goes `into` a file, and cut short unless its status is 200.
        Raises TraceError, unless the status is 200 or `accept` takes the answer; and LimitError.
        """
        added = urlencode(parameters or {}, quote_via=quote, errors="surrogateescape")
        query = "&".join(filter(None, (self.url.query, added)))
        address = self.url.origin + (self.url.path.rstrip("/") + path if path else self.url.path)
        request = Request(
            f"{address}?{query}" if query else address,
            body,
            {"Accept-Encoding": "gzip"},
            self._credentials,
            self.url.timeout_s,
            partial(self._receive, into=into),
        )
        try:
            return repeat(partial(self._attempt, request, accept), PAUSES_S, self._wait)
        except RequestError as error:
            tried = f" ({error.n_attempts} attempts)" if error.n_attempts > 1 else ""
            raise self.refuse(f"{error}{tried}", _HINTS.get(error.cause, "")) from None

    def _wait(self, error: RequestError, seconds: float) -> bool:
        if not self._is_transient(error):
            return False
        if seconds > RETRY_AFTER_MAX_S:
            found = f"{error}; it asks to wait {seconds:,.0f} s"
            raise self.refuse(found, "try again later") from None
        self.report(f"{self.hide_secrets(str(error))}; trying again in {seconds:g} s")
        return not self._pause(seconds)

    def _is_transient(self, error: RequestError) -> bool:
        if error.cause is Cause.CONNECTION:
            return self._transport.has_answered  # it may be restarting; else the address is wrong
        if error.cause is Cause.TIMEOUT:
            return error.n_attempts == 1  # each attempt is slow
        return error.cause in (Cause.BUSY, Cause.BROKEN)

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

    def _attempt(self, request: Request, accept: Callable[[Answer], bool]) -> Answer:
        answer = self._transport.send(request)
        if answer.status == 200 or accept(answer):
            return answer
        found = self.describe(answer)
        if answer.has_left and self._credentials:
            found += ", after a redirect to another host, which was not sent the credentials"
        if answer.status in _RETRIED:
            raise RequestError(Cause.BUSY, found, answer.retry_after_s)
        hints = {401: _LOGIN, 403: _LOGIN, 404: self.address_hint, 405: self.address_hint}
        raise self.refuse(found, hints.get(answer.status, ""))

    def _receive(self, response: BaseHTTPResponse, into: IO[bytes] | None) -> bytes:
        is_error, kept = response.status != 200, BytesIO()
        out = kept if into is None or is_error else into
        out.seek(0)
        out.truncate()
        begun, size = monotonic(), 0
        declared = 0 if is_error else response.length_remaining or 0
        while declared <= self.max_bytes and (chunk := response.read1(_CHUNK, decode_content=True)):
            size += out.write(chunk)
            if is_error and size > _ERROR_BYTES:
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


def download(remote: Remote, max_bytes: int, into: IO[bytes]) -> None:
    """Write the file at a URL. Raises TraceError, LimitError and UsageError."""
    with Client(remote, max_bytes) as client:
        client.request(into=into)
