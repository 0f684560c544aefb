"""The ASGI application of the HTTP door: guards, then OTLP or the site.

The event loop only validates small protobuf requests; all other work runs in threads.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final, TypeAlias
from urllib.parse import parse_qs

from spanproof.serve.access import Access
from spanproof.serve.encoding import encode_response
from spanproof.serve.limits import Reservation
from spanproof.serve.protocol import Receiver, Reply
from spanproof.serve.replies import JSON, MEDIA_TYPES, PROTOBUF, RETRY_SECONDS, Reason, RefusalError
from spanproof.serve.routing import (
    Route,
    Site,
)
from spanproof.serve.unpacking import COMPRESSIONS
from spanproof.serve.web import Request, Response, error_response
from spanproof.serve.wrong_paths import explain_http_path, is_http_export

Message: TypeAlias = Mapping[str, Any]
Receive: TypeAlias = Callable[[], Awaitable[Message]]
Send: TypeAlias = Callable[[Message], Awaitable[None]]
Headers: TypeAlias = tuple[tuple[str, str], ...]

OVER_LIMIT: Final = "over_limit"  # in a connection's state: it is one too many
_SIGNALS: Final = {"/v1/traces": "traces", "/v1/metrics": "metrics", "/v1/logs": "logs"}
_INLINE_BYTES_MAX: Final = 1 << 20  # about 2 ms; a thread would cost a small request more
# Each kind of work has its own threads, so that it never waits behind a slower kind.
_THREADS: Final = {
    "export": 2,
    "probe": 1,
    "page": 4,
    "search": 2,
    "child": 8,  # these only wait for a process
    "import": 1,  # which bounds the memory of converted files
    "query": 4,
}
_QUERIES_MAX: Final = 64  # running or waiting, in each pool
_CLOSE: Final = ("connection", "close")
_PASSWORD_PROMPT: Final = ("www-authenticate", 'Basic realm="spanproof", charset="UTF-8"')
_POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'"
)
_SAFETY_HEADERS: Final = (
    ("content-security-policy", _POLICY),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
)
_REFUSAL_HEADERS: Final[dict[int, Headers]] = {
    401: (("www-authenticate", "Bearer"),),
    405: (("allow", "POST"),),
    408: (_CLOSE,),
    503: (("retry-after", str(RETRY_SECONDS)),),
}


class _DisconnectError(Exception):
    """The client left before its body was complete."""


class _Replies:
    """As `asyncio.wrap_future`, but all the replies of one fsync wake the event loop once."""

    def __init__(self) -> None:
        self._ready: deque[tuple[asyncio.Future[Reply], Reply]] = deque()
        self._is_waking = False

    def wait_for(self, reply: Future[Reply]) -> asyncio.Future[Reply]:
        loop = asyncio.get_running_loop()
        waiter = loop.create_future()

        def hand_over(done: Future[Reply]) -> None:
            self._ready.append((waiter, done.result()))
            if not self._is_waking:
                self._is_waking = True
                with suppress(RuntimeError):  # the door has stopped
                    loop.call_soon_threadsafe(self._deliver)

        reply.add_done_callback(hand_over)
        return waiter

    def _deliver(self) -> None:
        self._is_waking = False  # first, so that no reply is left behind
        while self._ready:
            waiter, reply = self._ready.popleft()
            if not waiter.cancelled():
                waiter.set_result(reply)


class Application:
    """Answers one request a call."""

    def __init__(self, receiver: Receiver, site: Site, access: Access) -> None:
        self._receiver, self._site, self._access = receiver, site, access
        self._threads = {pool: ThreadPoolExecutor(n, pool) for pool, n in _THREADS.items()}
        self._queries: Counter[str] = Counter()
        self._replies = _Replies()

    def close(self) -> None:
        for threads in self._threads.values():
            threads.shutdown(wait=False, cancel_futures=True)

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        headers = _read_headers(scope)
        try:
            response = await self._answer(scope, headers, receive)
        except _DisconnectError:
            return
        except Exception as error:  # noqa: BLE001 - one request must not end the server
            response = error_response(500, self._receiver.report_failure(error))
        added = [] if response.status == 304 else [("content-length", str(len(response.body)))]
        if response.status != 200 or scope["path"] not in _SIGNALS:  # not on the hot path
            own = dict(response.headers)  # a browser would enforce both of two policies
            added += [header for header in _SAFETY_HEADERS if header[0] not in own]
        if response.content_type:
            added.append(("content-type", response.content_type))
        if self._access.allowed_origins:
            added.append(("vary", "Origin"))
            if self._access.shares_with(origin := headers.get("origin", "")):
                added.append(("access-control-allow-origin", origin))
                added.append(("access-control-expose-headers", "Retry-After"))
        # A client that waits for "100 Continue" may or may not send its body after a refusal.
        if scope["state"][OVER_LIMIT] or ("expect" in headers and response.status != 200):
            added.append(_CLOSE)
        encoded = [(k.encode(), v.encode("latin-1")) for k, v in (*added, *response.headers)]
        await send({"type": "http.response.start", "status": response.status, "headers": encoded})
        await send({"type": "http.response.body", "body": response.body})

    async def _answer(self, scope: Message, headers: dict[str, str], receive: Receive) -> Response:
        path = scope["raw_path"].decode("latin-1")
        signal = _SIGNALS.get(path)
        media_type = headers.get("content-type", "").partition(";")[0].strip().lower()
        route = None if signal else self._site.find(scope["method"], path)
        is_open = route is not None and route.pool == "probe"
        writes = route is not None and route.method == "POST"
        is_export = signal is not None or (
            not (is_open or writes) and is_http_export(scope["method"], path, media_type)
        )
        reply: Reply
        try:
            self._check_browser(headers, is_export=is_export)
            if scope["method"] == "OPTIONS" and self._access.shares_with(headers.get("origin", "")):
                return _answer_preflight(headers)
            if not is_open:
                self._admit(scope, headers)
            if route and writes and scope["method"] == "POST":
                self._check_write(route, media_type, headers)
                return await self._write(scope, path, route, headers, receive)
            if not is_export:
                return await self._query(scope, path, route)
            if signal is None:
                return await self._refuse_path(scope, path, route, media_type)
            _check_export(scope["method"], media_type)
            reply = await self._export(signal, media_type, headers, receive)
        except RefusalError as error:
            if not is_export:
                status = error.reason.http_status
                response = error_response(status, error.message)
                is_page = route is not None and route.answer.can_be_html
                prompt = (_PASSWORD_PROMPT,) if status == 401 and is_page else ()
                return replace(response, headers=_REFUSAL_HEADERS.get(status, ()) + prompt)
            is_probe = scope["method"] in ("GET", "HEAD")  # no telemetry was lost
            reply = error if is_probe else self._receiver.refuse(error.reason, error.message)
        return _encode_reply(reply, media_type)

    async def _refuse_path(
        self, scope: Message, path: str, route: Route | None, media_type: str
    ) -> Response:
        """A path that takes only GET keeps its status, and one of the API its whole answer."""
        own = await self._query(scope, path, route)
        response = _encode_reply(self._receiver.refuse(*explain_http_path(path)), media_type)
        if own.status != 405:
            return response
        return (
            own if path.startswith("/api/") else replace(response, status=405, headers=own.headers)
        )

    def _check_browser(self, headers: dict[str, str], *, is_export: bool) -> None:
        """Exporters may use any Host, as they do from containers. Browsers always send one."""
        host, origin = headers.get("host"), headers.get("origin")
        if not is_export and host is not None and not self._access.accepts_host(host):
            raise RefusalError(Reason.FORBIDDEN, "this Host is not allowed; see --allow-host")
        if origin is not None and not self._access.accepts_origin(origin, host or ""):
            raise RefusalError(Reason.FORBIDDEN, "this Origin is not allowed; see --allow-origin")

    def _admit(self, scope: Message, headers: dict[str, str]) -> None:
        if not self._access.accepts_authorization(headers.get("authorization", "")):
            raise RefusalError(Reason.UNAUTHENTICATED, "the bearer token is missing or wrong")
        if scope["state"][OVER_LIMIT]:
            raise RefusalError(Reason.OVERLOADED, "too many connections are open")

    async def _export(
        self, signal: str, media_type: str, headers: dict[str, str], receive: Receive
    ) -> Reply:
        compression = headers.get("content-encoding", "").lower() or "identity"
        if compression != "identity" and compression not in COMPRESSIONS:
            message = f"Content-Encoding must be {', '.join(COMPRESSIONS)} or absent"
            raise RefusalError(Reason.UNSUPPORTED, message)
        with self._receiver.reserve() as reservation:
            body = await self._read_body(headers, receive, reservation)
            request = (signal, body, reservation, media_type, compression)
            is_plain = media_type == PROTOBUF and compression == "identity"
            if is_plain and len(body) <= _INLINE_BYTES_MAX:
                reply = self._receiver.receive(*request, repairing=self._threads["export"])
            else:
                work = self._threads["export"].submit(self._receiver.receive, *request)
                reply = await asyncio.wrap_future(work)
            return reply.result() if reply.done() else await self._replies.wait_for(reply)

    def _check_write(self, route: Route, media_type: str, headers: dict[str, str]) -> None:
        """A browser says where a request comes from, even if a proxy has dropped its Origin.

        Source: W3C, Fetch Metadata Request Headers, "The Sec-Fetch-Site HTTP Request Header".
        """
        site = headers.get("sec-fetch-site", "")
        is_foreign = "cross-site" in site or "same-site" in site  # unknown values are ignored
        if is_foreign and not self._access.shares_with(headers.get("origin", "")):
            message = "requests from other sites are not allowed; see --allow-origin"
            raise RefusalError(Reason.FORBIDDEN, message)
        if media_type not in route.media_types:
            message = f"Content-Type must be {' or '.join(route.media_types)}"
            raise RefusalError(Reason.UNSUPPORTED, message)

    async def _write(
        self, scope: Message, path: str, route: Route, headers: dict[str, str], receive: Receive
    ) -> Response:
        with self._receiver.reserve() as reservation:
            try:
                body = await self._read_body(headers, receive, reservation)
            except RefusalError as error:
                if error.reason is not Reason.TOO_LARGE or not route.takes_file:
                    raise
                raise RefusalError(
                    error.reason,
                    f"the file has more than {self._receiver.limits.max_request_bytes:,} bytes; "
                    "compress it, or run `spanproof check` on it",
                ) from None
            return await self._query(scope, path, route, body)

    async def _read_body(
        self, headers: dict[str, str], receive: Receive, reservation: Reservation
    ) -> bytes:
        limits = self._receiver.limits
        with suppress(ValueError):  # the body is measured as it arrives, too
            limits.check_size(int(headers.get("content-length", 0)))
        body = bytearray()
        try:
            async with asyncio.timeout(limits.body_seconds):
                while (message := await receive())["type"] == "http.request":
                    piece: bytes = message["body"]
                    limits.check_size(len(body) + len(piece))
                    reservation.grow(len(piece))
                    if not message["more_body"]:
                        return b"".join((body, piece)) if body else piece
                    body += piece
        except TimeoutError:
            raise RefusalError(
                Reason.TOO_SLOW, f"the body did not arrive within {limits.body_seconds:g} s"
            ) from None
        raise _DisconnectError

    async def _query(
        self, scope: Message, path: str, route: Route | None, body: bytes = b""
    ) -> Response:
        pool = route.pool if route else "query"
        if self._queries[pool] >= _QUERIES_MAX:
            raise RefusalError(Reason.OVERLOADED, "too many queries are waiting")
        self._queries[pool] += 1
        try:
            work = self._threads[pool].submit(self._call_site, scope, path, body)
            return await asyncio.wrap_future(work)
        finally:
            self._queries[pool] -= 1

    def _call_site(self, scope: Message, path: str, body: bytes) -> Response:
        """The server leaves out the body of an answer to HEAD."""
        method = "GET" if scope["method"] == "HEAD" else scope["method"]
        query = parse_qs(scope["query_string"].decode(errors="replace"), keep_blank_values=True)
        response = self._site.answer(Request(method, path, query, body))
        return encode_response(response, _read_headers(scope))


def _check_export(method: str, media_type: str) -> None:
    if method != "POST":
        raise RefusalError(Reason.WRONG_METHOD, "OTLP is sent by POST")
    if media_type not in MEDIA_TYPES:
        raise RefusalError(Reason.UNSUPPORTED, f"Content-Type must be {PROTOBUF} or {JSON}")


def _encode_reply(reply: Reply, media_type: str) -> Response:
    status = reply.reason.http_status if isinstance(reply, RefusalError) else 200
    media_type = media_type if media_type in MEDIA_TYPES else PROTOBUF
    return Response(status, media_type, reply.encode(media_type), _REFUSAL_HEADERS.get(status, ()))


def _read_headers(scope: Message) -> dict[str, str]:
    """Repeated headers are joined, so that a guard never judges only one of two."""
    headers: dict[str, str] = {}
    for raw_name, raw_value in scope["headers"]:
        name, value = raw_name.decode("latin-1"), raw_value.decode("latin-1").strip(" \t")
        headers[name] = f"{headers[name]}, {value}" if name in headers else value
    return headers


def _answer_preflight(headers: dict[str, str]) -> Response:
    """A browser sends no credentials with it (Fetch Standard, "CORS-preflight fetch")."""
    allowed = (
        ("access-control-allow-methods", "GET, POST"),
        ("access-control-allow-headers", headers.get("access-control-request-headers", "")),
        ("access-control-max-age", "600"),
    )
    return Response(200, "", b"", allowed)
