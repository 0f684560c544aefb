"""Reads a request from its environ or scope, and copies its body as the application reads that.

Nothing is read ahead, since a client may hold its body back. Source: PEP 3333; ASGI's HTTP format.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from io import BytesIO
from typing import Any, Final

from ...guard import Call, Steps, attach
from ...objects import is_a, peek, peek_item, read_number, read_text
from .messages import ASGI, DJANGO_ASGI, DJANGO_WSGI, WSGI, Request

BYTES_MAX: Final = 10**7
_UNREAD_BYTES_MAX: Final = 2**14  # clients send so much without waiting for an answer
_OF_BODY: Final = ("CONTENT_TYPE", "CONTENT_LENGTH")


def read_head(head: dict[str, Any], protocol: str) -> Request:
    """It has no body yet. `head` is an environ or a scope."""
    if protocol in (ASGI, DJANGO_ASGI):
        pairs: Any = head.get("headers")
        headers = [
            (bytes(name).decode("latin-1").lower(), bytes(value).decode("latin-1"))
            for name, value in (pairs if is_a(pairs, (list, tuple)) else ())
        ]
        method, path, query = (read_text(head.get(k)) for k in ("method", "path", "query_string"))
        return Request(method, path, query, tuple(headers))
    headers = [
        (key.removeprefix("HTTP_").replace("_", "-").lower(), read_text(value))
        for key, value in head.items()
        if is_header(key)
    ]
    keys = "REQUEST_METHOD", "PATH_INFO", "QUERY_STRING"
    method, path, query = (read_text(head.get(key)) for key in keys)
    path = path.encode("latin-1", "replace").decode(errors="surrogateescape")
    return Request(method, path, query, tuple(headers))


def is_header(key: object) -> bool:
    return type(key) is str and (key.startswith("HTTP_") or key in _OF_BODY)


class Body:
    """It stops growing just beyond the limit."""

    def __init__(self) -> None:
        self.data = bytearray()
        self._environ: dict[str, Any] = {}
        self._tee: _Tee | None = None

    def add(self, part: Any) -> None:
        if is_a(part, (bytes, bytearray, memoryview)) and len(self.data) <= BYTES_MAX:
            self.data += part[: BYTES_MAX + 1]

    def follow(self, call: Call, head: dict[str, Any], protocol: str) -> None:
        if protocol in (DJANGO_WSGI, DJANGO_ASGI):
            payload = head.get("wsgi.input" if protocol == DJANGO_WSGI else "_body_file")
            if type(content := peek(payload, "_FakePayload__content")) is BytesIO:
                self.add(content.getvalue())
        elif protocol == ASGI:
            call.put(1, "receive", attach(call.get(1, "receive"), self._receive, is_async=True))
        elif protocol == WSGI and (stream := head.get("wsgi.input")) is not None:
            self._environ = head
            head["wsgi.input"] = self._tee = _Tee(stream, self)

    def end(self, request: Request, *, is_needed: bool) -> None:
        """A request is often refused before its body is read, which its replay will need.

        A short body is then fetched, and kept for whatever may still read it.
        """
        tee, environ = self._tee, self._environ
        self._tee, self._environ = None, {}
        if tee is None:
            return
        n_missing = read_number(request.find_header("content-length")) - len(self.data)
        if is_needed and 0 < n_missing <= _UNREAD_BYTES_MAX and not request.find_header("expect"):
            with suppress(OSError):
                tee._stream, tee._body = BytesIO(tee.read(n_missing)), Body()
        elif type(environ.get("wsgi.input")) is _Tee:  # else the application has put in its own
            environ["wsgi.input"] = tee._stream

    def _receive(self, call: Call) -> Steps:
        yield
        self.add(peek_item(call.result, "body"))


class _Tee:
    """It has only the methods that the stream has, since frameworks choose by that."""

    def __init__(self, stream: Any, body: Body) -> None:
        self._stream, self._body = stream, body

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._stream, name)
        if not name.startswith("read") or name == "readable":
            return found

        def read(*args: Any, **kwargs: Any) -> Any:
            result = found(*args, **kwargs)
            if name.startswith("readinto"):
                self._body.add(memoryview(args[0])[: result or 0])
            else:
                self._body.add(b"".join(result) if name == "readlines" else result)
            return result

        return read

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.readline, b"")
