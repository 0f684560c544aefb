"""Asks a table of routes through the server's application, without a socket."""

import asyncio
from contextlib import closing
from typing import NamedTuple
from urllib.parse import urlencode

from starlette.datastructures import Headers

from spanproof.serve.access import Access
from spanproof.serve.asgi import OVER_LIMIT, Application
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.routing import build_router
from spanproof.serve.web import FILE_TYPE


class Received(NamedTuple):
    status: int
    headers: Headers
    body: bytes


class _Strict(Receiver):
    def report_failure(self, error):
        raise error


class Site:
    """An exception that a server would turn into an internal error fails the test."""

    def __init__(self, routes):
        self._router = build_router(routes)

    def ask(self, method, path, query=(), body=b"", **headers):
        """`query` is what `urlencode` takes; a list repeats a parameter."""
        headers = {"content_type": FILE_TYPE} | headers
        scope = {
            "type": "http",
            "method": method,
            "raw_path": path.encode(),
            "query_string": urlencode(query, doseq=True).encode(),
            "headers": [(k.replace("_", "-").encode(), v.encode()) for k, v in headers.items()],
            "state": {OVER_LIMIT: False},
        }
        sent = []

        async def receive():
            return {"type": "http.request", "body": body, "more_body": False}

        async def send(message):
            sent.append(message)

        with closing(Application(_Strict(None, Limits()), self._router, Access())) as application:
            asyncio.run(application(scope, receive, send))
        start, end = sent
        return Received(start["status"], Headers(raw=start["headers"]), end["body"])
