"""Where recorded spans go: a file that grows, or an OTLP/HTTP receiver.

Decides the form of what is written, and when sending is tried again. A file is appended to, a
whole batch in one write, so that a crash tears at most the last one, and processes can share
it. Refuses to know when it is time to write.

Source: OTLP specification 1.11, "OTLP/HTTP"; the Collector's file exporter for the framing.
"""

from __future__ import annotations

import os
import random
import time
from collections.abc import Callable, Iterator, Mapping
from email.utils import parsedate_to_datetime
from http.client import HTTPException
from io import BytesIO
from pathlib import Path
from typing import BinaryIO, Final, Protocol
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from opentelemetry.context import attach, detach, set_value

from spanproof.errors import TraceError, UsageError
from spanproof.formats.otlp.json_writer import write_json_lines
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.otlp.start_records_writer import encode_starts, starts_as_json
from spanproof.table import Table
from spanproof.table.values import fields

JSON: Final = (".json", ".jsonl", ".ndjson")
PROTOBUF: Final = (".pb", ".otlp", ".bin", ".binpb")
RETRIED: Final = (429, 502, 503, 504)
PAUSE_S, PAUSE_MAX_S = 0.5, 5.0
ANSWER_MAX: Final = 2**20


class Sink(Protocol):
    """Raises OSError where nothing of what it was given arrived.

    `at_once`: spans of one request. `is_prompt`: a program may wait for it.
    """

    at_once: int
    is_prompt: bool

    def write(self, ended: Table) -> int:
        """Write these spans; returns how many were refused."""

    def announce(self, still_open: Table) -> int:
        """Tell that these have started; returns 0."""


def as_json_lines(ended: Table, still_open: Table) -> bytes:
    """OTLP/JSON, a request a line: traces, then logs that announce the open spans."""
    text = BytesIO()
    if len(ended):
        write_json_lines(ended, text)
    if len(still_open):
        text.write(starts_as_json(still_open) + b"\n")
    return text.getvalue()


def as_messages(ended: Table, still_open: Table) -> bytes:
    """The same in protobuf, each message behind its length in four bytes, the highest first."""
    messages = []
    if len(ended):
        messages.append(encode(ended))
    if len(still_open):
        messages.append(encode_starts(still_open))
    return b"".join(len(message).to_bytes(4) + message for message in messages)


def form_of(path: Path) -> Callable[[Table, Table], bytes]:
    """How a file of that name is written. Raises UsageError where the name does not say it."""
    if path.suffix in JSON:
        return as_json_lines
    if path.suffix in PROTOBUF:
        return as_messages
    raise UsageError(f"{path}: unknown file extension", f"end it in {', '.join(JSON + PROTOBUF)}")


class File:
    """Appends to a file, which is made if need be."""

    at_once = 2**16
    is_prompt = True

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._path = Path(path).absolute()  # the program may go elsewhere
        self._form = form_of(self._path)
        self._path.open("ab").close()  # fail now, not when there is something to lose

    def write(self, ended: Table) -> int:
        return self._append(self._form(ended, Table.empty()))

    def announce(self, still_open: Table) -> int:
        return self._append(self._form(Table.empty(), still_open))

    def _append(self, data: bytes) -> int:
        with self._path.open("ab", buffering=0) as file:
            write_whole(file, data)
        return 0

    def __str__(self) -> str:
        return str(self._path)


def write_whole(file: BinaryIO, data: bytes) -> None:
    """All of it, also where a file takes only a part at a time."""
    rest = memoryview(data)
    while rest:
        rest = rest[file.write(rest) :]


class Endpoint:
    """Posts to an OTLP/HTTP receiver such as http://localhost:4318.

    What the protocol lets a client try again is tried again for `timeout_s`, with pauses that
    double, or as long as the receiver asks for.
    """

    at_once = 2**13  # a receiver may take no more than 4 MiB
    is_prompt = False

    def __init__(self, url: str, headers: Mapping[str, str] | None, timeout_s: float) -> None:
        if not url.startswith(("http://", "https://")):
            raise UsageError(f"{url!r} is not an address", "write http://localhost:4318")
        self._url = url.rstrip("/").removesuffix("/v1/traces")
        self._headers = {**(headers or {}), "Content-Type": "application/x-protobuf"}
        self._timeout_s = timeout_s

    def write(self, ended: Table) -> int:
        return _refused(self._post("traces", encode(ended)))

    def announce(self, still_open: Table) -> int:
        self._post("logs", encode_starts(still_open))
        return 0

    def __str__(self) -> str:
        return self._url

    def _post(self, signal: str, body: bytes) -> bytes:
        """The receiver's answer. Raises OSError where it did not take the request."""
        url = f"{self._url}/v1/{signal}"
        request = Request(url, body, self._headers)  # noqa: S310 - the scheme was looked at
        deadline = time.monotonic() + self._timeout_s
        token = attach(set_value("suppress_instrumentation", True))  # it would have no end
        try:
            return self._tried(request, deadline)
        finally:
            detach(token)

    def _tried(self, request: Request, deadline: float) -> bytes:
        for pause_s in _pauses():
            left_s = max(deadline - time.monotonic(), 0.1)
            try:
                with urlopen(request, timeout=left_s) as answer:  # noqa: S310
                    return bytes(answer.read(ANSWER_MAX))
            except HTTPError as error:
                error.close()
                if error.code not in RETRIED:
                    raise
                pause_s = _asked_for(error, pause_s)  # noqa: PLW2901
                failure: OSError = error
            except HTTPException as error:  # an answer that is none: as a broken connection
                failure = ConnectionError(str(error) or type(error).__name__)
            except OSError as error:
                failure = error
            if time.monotonic() + pause_s >= deadline:
                raise failure
            time.sleep(pause_s)
        raise AssertionError("pauses do not end")


def _pauses() -> Iterator[float]:
    """Seconds to wait, the longer the later, and not the same for everybody."""
    pause_s = PAUSE_S
    while True:
        yield pause_s * random.SystemRandom().uniform(0.8, 1.2)
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def _asked_for(error: HTTPError, pause_s: float) -> float:
    """How long Retry-After says to wait, as seconds or as a date; else `pause_s`."""
    asked = error.headers.get("Retry-After", "")
    if asked.isascii() and asked.isdigit():
        return float(asked)
    try:
        return max(parsedate_to_datetime(asked).timestamp() - time.time(), 0.0)
    except ValueError:
        return pause_s


def _refused(answer: bytes) -> int:
    """`rejected_spans` of an ExportTraceServiceResponse; what is no such answer refuses none."""
    try:
        partial = {number: content for number, _kind, content in fields(answer)}.get(1, b"")
        count = {number: content for number, _kind, content in fields(partial)}.get(1, b"")
    except TraceError:
        return 0
    return sum((byte & 0x7F) << 7 * i for i, byte in enumerate(count))
