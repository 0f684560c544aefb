"""`Endpoint`: spans as requests to an OTLP/HTTP receiver.

Decides how a request is encoded, how large it may be, and what an answer means for its spans.
Refuses to know how a body gets there (`posting`), and how spans are divided (`outbox`).

Source: OTLP specification 1.11, "OTLP/HTTP". The Collector takes 20 MiB over HTTP, before and
after decompression, and 4 MiB over gRPC, by which it may pass a request on.
"""

from __future__ import annotations

import gzip
import json
from dataclasses import replace
from http import HTTPStatus
from importlib.metadata import version
from io import BytesIO
from typing import Final

from opentelemetry.context import attach, detach, set_value

from spanproof.errors import TraceError
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.otlp.start_records_writer import encode_starts, starts_as_json
from spanproof.runtime.recorder.posting import Answer, post
from spanproof.runtime.recorder.settings import Route
from spanproof.runtime.recorder.sinks import RefusedError, TooLargeError
from spanproof.table import Table
from spanproof.table.values import fields

REQUEST_MAX: Final = 4 * 2**20
"""Bytes of a request before compression; a single span that is larger is sent alone."""

REMEMBERED_MIN: Final = 2**16
"""A 413 lowers that size for later requests too, but not below this."""

_OF_THE_BODY: Final = ("content-encoding", "content-length", "content-type", "transfer-encoding")


class Endpoint:
    """Posts ended spans as traces, and open ones as logs where these have a route."""

    at_once = 2**13
    is_prompt = False

    def __init__(self, traces: Route, logs: Route | None) -> None:
        self._traces, self._logs = _Requests(traces), _Requests(logs) if logs else None

    def write(self, ended: Table) -> int:
        as_json = self._traces.route.json
        answer = self._traces.send(_json(ended) if as_json else encode(ended), len(ended))
        return _rejected_in_json(answer) if as_json else _rejected(answer)

    def announce(self, still_open: Table) -> int:
        if self._logs is None:
            raise OSError("open spans are sent as logs: set OTEL_EXPORTER_OTLP_LOGS_ENDPOINT")
        encoded = starts_as_json if self._logs.route.json else encode_starts
        self._logs.send(encoded(still_open), len(still_open))
        return 0

    def __str__(self) -> str:
        return self._traces.route.url._replace(query="").geturl().removesuffix("/v1/traces")


class _Requests:
    """Those of one signal, and what their receiver is known to take."""

    def __init__(self, route: Route) -> None:
        headers = {"user-agent": f"spanproof/{version('spanproof')}", **route.headers}
        self.route = replace(
            route, headers={name: v for name, v in headers.items() if name not in _OF_THE_BODY}
        )
        self._bytes_max, self._gzip = REQUEST_MAX, route.gzip

    def send(self, message: bytes, n_spans: int) -> bytes:
        """The receiver's answer. Raises OSError where it did not take the request."""
        size = len(message)
        if size > self._bytes_max and n_spans > 1:
            raise TooLargeError(size, self._bytes_max)
        answer = self._post(message, packed=self._gzip)
        if answer.status == HTTPStatus.UNSUPPORTED_MEDIA_TYPE and self._gzip:
            answer = self._post(message, packed=False)
            self._gzip = answer.status == HTTPStatus.UNSUPPORTED_MEDIA_TYPE
        if _says_too_large(answer):
            if n_spans > 1:
                self._bytes_max = max(size // 2, REMEMBERED_MIN)
            raise TooLargeError(size, size)
        if not HTTPStatus.OK <= answer.status < HTTPStatus.MULTIPLE_CHOICES:
            raise RefusedError(answer.meaning)
        return answer.body

    def _post(self, message: bytes, *, packed: bool) -> Answer:
        about = {"content-type": f"application/{'json' if self.route.json else 'x-protobuf'}"}
        if packed:
            message, about["content-encoding"] = gzip.compress(message, 1, mtime=0), "gzip"
        token = attach(set_value("suppress_instrumentation", True))  # it would have no end
        try:
            return post(self.route, message, about)
        finally:
            detach(token)


def _says_too_large(answer: Answer) -> bool:
    """The Collector says it by 400 and Go's words (`readAndCloseBody` in its otlpreceiver)."""
    if answer.status == HTTPStatus.BAD_REQUEST:
        return b"request body too large" in answer.body
    return answer.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE


def _json(table: Table) -> bytes:
    text = BytesIO()
    write_json(table, text)
    return text.getvalue()


def _rejected(answer: bytes) -> int:
    """`rejected_spans` of an ExportTraceServiceResponse; what is no such answer refuses none."""
    try:
        partial = {number: content for number, _kind, content in fields(answer)}.get(1, b"")
        count = {number: content for number, _kind, content in fields(partial)}.get(1, b"")
    except TraceError:
        return 0
    return sum((byte & 0x7F) << 7 * i for i, byte in enumerate(count[:10]))


def _rejected_in_json(answer: bytes) -> int:
    try:
        return max(int(json.loads(answer)["partialSuccess"]["rejectedSpans"]), 0)
    except (ArithmeticError, LookupError, RecursionError, TypeError, ValueError):
        return 0
