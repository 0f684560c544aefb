"""The ASGI application of the HTTP door: guards, then OTLP or the site.

The event loop only validates small protobuf requests; all other work runs in threads.
"""

from __future__ import annotations

import asyncio
import re
from collections import Counter, deque
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from typing import Final

from starlette.datastructures import MutableHeaders
from starlette.middleware.cors import CORSMiddleware
from starlette.middleware.gzip import GZipMiddleware
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from spanproof.serve.access import Access
from spanproof.serve.limits import Reservation
from spanproof.serve.protocol import Receiver, Reply
from spanproof.serve.replies import JSON, MEDIA_TYPES, PROTOBUF, RETRY_SECONDS, Reason, RefusalError
from spanproof.serve.routing import Route, call_handler
from spanproof.serve.unpacking import COMPRESSIONS
from spanproof.serve.web import error_response
from spanproof.serve.wrong_paths import explain_http_path, is_http_export

OVER_LIMIT: Final = "over_limit"  # in a connection's state: it is one too many
_HEADERS: Final = "joined_headers"  # in a request's scope; see `_join_headers`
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
_LOGIN_PROMPT: Final = 'Basic realm="spanproof", charset="UTF-8"'
# GZipMiddleware looks only for the word, but a weight of 0 forbids it: RFC 9110, section 12.4.2.
_GZIP_FORBIDDEN: Final = re.compile(r"gzip\s*;\s*q\s*=\s*0(?![.0]*[1-9])", re.IGNORECASE)
_POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'"
)
_SAFETY_HEADERS: Final = {
    "content-security-policy": _POLICY,
    "x-content-type-options": "nosniff",
    "referrer-policy": "same-origin",
}
_REFUSAL_HEADERS: Final = {
    401: {"www-authenticate": "Bearer"},
    405: {"allow": "POST"},
    408: {"connection": "close"},
    503: {"retry-after": str(RETRY_SECONDS)},
}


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
    """Answers one request a call. `site` is from `routing.build_router`, and calls `answer`."""

    def __init__(self, receiver: Receiver, site: ASGIApp, access: Access) -> None:
        self._receiver, self._site, self._access = receiver, site, access
        self._threads = {pool: ThreadPoolExecutor(n, pool) for pool, n in _THREADS.items()}
        self._queries: Counter[str] = Counter()
        self._replies = _Replies()
        # A megabyte of a trace takes 7 ms at level 1, and 36 ms at level 6.
        self._compressing_site = GZipMiddleware(site, minimum_size=1000, compresslevel=1)
        self._dispatch_with_cors = CORSMiddleware(
            self._dispatch,
            allow_origins=access.list_origins(),
            allow_methods=("GET", "HEAD", "POST"),
            allow_headers=("*",),
            expose_headers=("Retry-After",),
        )

    def close(self) -> None:
        for threads in self._threads.values():
            threads.shutdown(wait=False, cancel_futures=True)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        scope["app"], scope[_HEADERS] = self, _join_headers(scope)
        scope["path"] = scope["raw_path"].decode("latin-1")  # a parameter may contain %2F

        async def send_safely(message: Message) -> None:
            if message["type"] == "http.response.start":
                _add_headers(scope, message)
            await send(message)

        dispatch = self._dispatch_with_cors if self._needs_cors(scope) else self._dispatch
        await dispatch(scope, receive, send_safely)

    def _needs_cors(self, scope: Scope) -> bool:
        """A foreign preflight goes to the guard instead, which counts it and tells the user."""
        if scope["method"] == "OPTIONS":
            return self._access.shares_with(scope[_HEADERS].get("origin", ""))
        return bool(self._access.allowed_origins)

    async def _dispatch(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            if scope["path"] in _SIGNALS:
                response = await self._answer_export(Request(scope, receive), {})
                await response(scope, receive, send)
            elif _GZIP_FORBIDDEN.search(scope[_HEADERS].get("accept-encoding", "")):
                await self._site(scope, receive, send)
            else:
                await self._compressing_site(scope, receive, send)
        except ClientDisconnect:
            return
        except Exception as error:  # noqa: BLE001 - one request must not end the server
            await error_response(500, self._receiver.report_failure(error))(scope, receive, send)

    async def answer(self, request: Request, by_method: Mapping[str, Route]) -> Response:
        """Guard and answer a request of the site, given the routes at its path."""
        routes = by_method.values()
        is_open = any(route.pool == "probe" for route in routes)
        is_export = is_http_export(request.method, request["path"], _read_media_type(request))
        if is_export and not is_open and "POST" not in by_method:
            return await self._answer_export(request, by_method)
        try:
            self._check_host(request)
            self._check_origin(request)
            if not is_open:
                self._admit(request)
            route = by_method.get("GET" if request.method == "HEAD" else request.method)
            if route is None:
                return _refuse_path_or_method(by_method)
            return await (self._write if route.method == "POST" else self._query)(request, route)
        except RefusalError as error:
            status = error.reason.http_status
            response = error_response(status, error.message, _REFUSAL_HEADERS.get(status))
            if status == 401 and any(route.answer.can_be_html for route in routes):
                response.headers.append("www-authenticate", _LOGIN_PROMPT)
            return response

    async def _answer_export(self, request: Request, by_method: Mapping[str, Route]) -> Response:
        """Exporters may use any Host, as they do from containers, and may miss the path."""
        path, media_type = request["path"], _read_media_type(request)
        try:
            self._check_origin(request)
            self._admit(request)
            if path not in _SIGNALS:
                return self._refuse_export(path, media_type, by_method)
            reply = await self._export(request, _SIGNALS[path], media_type)
        except RefusalError as error:
            is_probe = request.method in ("GET", "HEAD")  # no telemetry was lost
            reply = error if is_probe else self._receiver.refuse(error.reason, error.message)
        return _encode_reply(reply, media_type)

    def _refuse_export(
        self, path: str, media_type: str, by_method: Mapping[str, Route]
    ) -> Response:
        """A path that takes only GET keeps its status, and one of the API its whole answer."""
        response = _encode_reply(self._receiver.refuse(*explain_http_path(path)), media_type)
        if not by_method:
            return response
        own = _refuse_path_or_method(by_method)
        response.status_code, response.headers["allow"] = own.status_code, own.headers["allow"]
        return own if path.startswith("/api/") else response

    def _check_host(self, request: Request) -> None:
        """Browsers always send one. TrustedHostMiddleware cannot allow every IP address."""
        host = request[_HEADERS].get("host")
        if host is not None and not self._access.accepts_host(host):
            raise RefusalError(Reason.FORBIDDEN, "this Host is not allowed; see --allow-host")

    def _check_origin(self, request: Request) -> None:
        """CORS only hides an answer from a page; this stops the request."""
        origin, host = request[_HEADERS].get("origin"), request[_HEADERS].get("host", "")
        if origin is not None and not self._access.accepts_origin(origin, host):
            raise RefusalError(Reason.FORBIDDEN, "this Origin is not allowed; see --allow-origin")

    def _admit(self, request: Request) -> None:
        if not self._access.accepts_authorization(request[_HEADERS].get("authorization", "")):
            raise RefusalError(Reason.UNAUTHENTICATED, "the bearer token is missing or wrong")
        if request["state"][OVER_LIMIT]:
            raise RefusalError(Reason.OVERLOADED, "too many connections are open")

    async def _export(self, request: Request, signal: str, media_type: str) -> Reply:
        compression = request[_HEADERS].get("content-encoding", "").lower() or "identity"
        _check_export(request.method, media_type, compression)
        with self._receiver.reserve() as reservation:
            body = await self._read_body(request, reservation)
            arguments = (signal, body, reservation, media_type, compression)
            is_plain = media_type == PROTOBUF and compression == "identity"
            if is_plain and len(body) <= _INLINE_BYTES_MAX:
                reply = self._receiver.receive(*arguments, repairing=self._threads["export"])
            else:
                work = self._threads["export"].submit(self._receiver.receive, *arguments)
                reply = await asyncio.wrap_future(work)
            return reply.result() if reply.done() else await self._replies.wait_for(reply)

    def _check_write(self, request: Request, route: Route) -> None:
        """A browser says where a request comes from, even if a proxy has dropped its Origin.

        Source: W3C, Fetch Metadata Request Headers, "The Sec-Fetch-Site HTTP Request Header".
        """
        site = request[_HEADERS].get("sec-fetch-site", "")
        is_foreign = "cross-site" in site or "same-site" in site  # unknown values are ignored
        if is_foreign and not self._access.shares_with(request[_HEADERS].get("origin", "")):
            message = "requests from other sites are not allowed; see --allow-origin"
            raise RefusalError(Reason.FORBIDDEN, message)
        if _read_media_type(request) not in route.media_types:
            message = f"Content-Type must be {' or '.join(route.media_types)}"
            raise RefusalError(Reason.UNSUPPORTED, message)

    async def _write(self, request: Request, route: Route) -> Response:
        self._check_write(request, route)
        with self._receiver.reserve() as reservation:
            try:
                request.state.body = await self._read_body(request, reservation)
                return await self._query(request, route)
            except RefusalError as error:
                if error.reason is not Reason.TOO_LARGE or not route.takes_file:
                    raise
                raise RefusalError(
                    error.reason,
                    f"the file has more than {self._receiver.limits.max_request_bytes:,} bytes; "
                    "compress it, or run `spanproof check` on it",
                ) from None
            finally:
                request.state.body = b""  # uvicorn keeps the scope while the connection is idle

    async def _read_body(self, request: Request, reservation: Reservation) -> bytes:
        """Starlette's own limit on a body knows neither the shared budget nor a deadline."""
        limits = self._receiver.limits
        with suppress(ValueError):  # the body is measured as it arrives, too
            limits.check_size(int(request[_HEADERS].get("content-length", 0)))
        body = bytearray()
        try:
            async with asyncio.timeout(limits.body_seconds):
                while (message := await request.receive())["type"] == "http.request":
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
        raise ClientDisconnect

    async def _query(self, request: Request, route: Route) -> Response:
        if self._queries[route.pool] >= _QUERIES_MAX:
            raise RefusalError(Reason.OVERLOADED, "too many queries are waiting")
        self._queries[route.pool] += 1
        try:
            work = self._threads[route.pool].submit(call_handler, route, request)
            return await asyncio.wrap_future(work)
        finally:
            self._queries[route.pool] -= 1


def _check_export(method: str, media_type: str, compression: str) -> None:
    if method != "POST":
        raise RefusalError(Reason.WRONG_METHOD, "OTLP is sent by POST")
    if media_type not in MEDIA_TYPES:
        raise RefusalError(Reason.UNSUPPORTED, f"Content-Type must be {PROTOBUF} or {JSON}")
    if compression != "identity" and compression not in COMPRESSIONS:
        message = f"Content-Encoding must be {', '.join(COMPRESSIONS)} or absent"
        raise RefusalError(Reason.UNSUPPORTED, message)


def _encode_reply(reply: Reply, media_type: str) -> Response:
    status = reply.reason.http_status if isinstance(reply, RefusalError) else 200
    media_type = media_type if media_type in MEDIA_TYPES else PROTOBUF
    return Response(reply.encode(media_type), status, _REFUSAL_HEADERS.get(status), media_type)


def _refuse_path_or_method(by_method: Mapping[str, Route]) -> Response:
    if not by_method:
        return error_response(404, "there is nothing at this path")
    refuse = next(iter(by_method.values())).error_form.respond
    response = refuse(405, f"only {' or '.join(by_method)} is allowed here")
    response.headers["allow"] = ", ".join(by_method).replace("GET", "GET, HEAD")
    return response


def _read_media_type(request: Request) -> str:
    return request[_HEADERS].get("content-type", "").partition(";")[0].strip().lower()


def _join_headers(scope: Scope) -> dict[str, str]:
    """Starlette reads the first of repeated headers, but a guard must not judge one of two."""
    headers: dict[str, str] = {}
    for raw_name, raw_value in scope["headers"]:
        name, value = raw_name.decode("latin-1"), raw_value.decode("latin-1").strip(" \t")
        headers[name] = f"{headers[name]}, {value}" if name in headers else value
    return headers


def _add_headers(scope: Scope, start: Message) -> None:
    """Add what every answer needs to the message that starts it."""
    is_refused = start["status"] != 200
    if is_refused or scope["path"] not in _SIGNALS:  # not on the hot path
        headers = MutableHeaders(scope=start)
        for name, value in _SAFETY_HEADERS.items():
            headers.setdefault(name, value)  # a browser would enforce both of two policies
    # A client that waits for "100 Continue" may or may not send its body after a refusal.
    if scope["state"][OVER_LIMIT] or (is_refused and "expect" in scope[_HEADERS]):
        MutableHeaders(scope=start)["connection"] = "close"
