"""`Endpoint`: spans as requests to an OTLP/HTTP receiver.

Decides how a request is encoded, how large it may be, and what an answer means for its spans.
Refuses to know how a body gets there (`posting`), and how spans are divided (`outbox`).

Source: OTLP specification 1.11, "OTLP/HTTP". The Collector takes 20 MiB over HTTP, before and
after decompression, and 4 MiB over gRPC, by which it may pass a request on.
"""

from __future__ import annotations

import gzip
import json
from collections.abc import Sequence
from dataclasses import replace
from http import HTTPStatus
from io import BytesIO
from platform import python_version
from typing import Any, Final

from opentelemetry.context import attach, detach, set_value

from spanproof.errors import TraceError
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.otlp.start_records_writer import encode_starts, starts_as_json
from spanproof.guards.transport import Answer, Transport
from spanproof.runtime.recorder.columns import table_of
from spanproof.runtime.recorder.operations import Recorded
from spanproof.runtime.recorder.posting import MOVED, Poster, describe_status
from spanproof.runtime.recorder.settings import Route
from spanproof.runtime.recorder.sinks import RefusedError, TooLargeError
from spanproof.runtime.recorder.spans import Span
from spanproof.runtime.recording import here
from spanproof.table import Table
from spanproof.table.values import fields
from spanproof.version import VERSION
from spanproof.vocabulary.protobuf import read_varint

REQUEST_MAX: Final = 4 * 2**20
"""Bytes of a request before compression; a single span that is larger is sent alone."""

REMEMBERED_MIN: Final = 2**16
"""A 413 lowers that size for later requests too, but not below this."""

_AGENT: Final = f"spanproof/{VERSION} Python/{python_version()}"
_OF_THE_BODY: Final = ("content-encoding", "content-length", "content-type", "transfer-encoding")


class Endpoint:
    """Posts ended spans as traces, and open ones as logs where these have a route."""

    at_once = 2**13
    is_prompt = False

    def __init__(self, traces: Route, logs: Route | None) -> None:
        self._transport = Transport(MOVED)
        self._traces = _Requests(traces, self._transport)
        self._logs = _Requests(logs, self._transport) if logs else None

    def close(self) -> None:
        """Give up the socket."""
        self._transport.close()

    def write(self, resource: dict[str, Any], spans: Sequence[Recorded]) -> int:
        ended = table_of(resource, spans)
        as_json = self._traces.route.json
        answer = self._traces.send(_json(ended) if as_json else encode(ended), len(ended))
        return _rejected_in_json(answer, "rejectedSpans") if as_json else _rejected(answer)

    def announce(self, resource: dict[str, Any], spans: Sequence[Span]) -> int:
        if self._logs is None:
            raise OSError("open spans are sent as logs: set OTEL_EXPORTER_OTLP_LOGS_ENDPOINT")
        as_json = self._logs.route.json
        message = (starts_as_json if as_json else encode_starts)(table_of(resource, spans))
        answer = self._logs.send(message, len(spans))
        return _rejected_in_json(answer, "rejectedLogRecords") if as_json else _rejected(answer)

    def __str__(self) -> str:
        return self._traces.route.url._replace(query="").geturl().removesuffix("/v1/traces")


class _Requests:
    """Those of one signal, and what their receiver is known to take."""

    def __init__(self, route: Route, transport: Transport) -> None:
        headers = {name: v for name, v in route.headers.items() if name not in _OF_THE_BODY}
        self.route = replace(route, headers=headers)
        self._bytes_max, self._gzip = REQUEST_MAX, route.gzip
        self._poster = Poster(self.route, transport)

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
            raise RefusedError(describe_status(answer))
        return answer.body

    def _post(self, message: bytes, *, packed: bool) -> Answer:
        kind = "json" if self.route.json else "x-protobuf"
        headers = {"User-Agent": _AGENT, "Content-Type": f"application/{kind}"}
        if packed:
            message, headers["Content-Encoding"] = gzip.compress(message, 1, mtime=0), "gzip"
        # Spans of the request, or of urllib3's locks, would cause requests without end.
        token = attach(set_value("suppress_instrumentation", True))
        was_writing, here.writing = here.writing, True
        try:
            return self._poster.post(message, headers)
        finally:
            here.writing = was_writing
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
    """The count in an export's `partial_success`; what is no such answer refuses none."""
    try:
        partial = {number: content for number, _kind, content in fields(answer)}.get(1, b"")
        count = {number: content for number, _kind, content in fields(partial)}.get(1, b"")
    except TraceError:
        return 0
    return read_varint(count, 0, 10)[0]


def _rejected_in_json(answer: bytes, key: str) -> int:
    try:
        return max(int(json.loads(answer)["partialSuccess"][key]), 0)
    except (ArithmeticError, LookupError, RecursionError, TypeError, ValueError):
        return 0
