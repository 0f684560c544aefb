"""Describes a request for `dev`, and tells `dev` of those that have no fork to do so."""

from __future__ import annotations

import _socket
import os
from collections import deque
from collections.abc import Iterable
from contextlib import closing, suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ... import otlp, spool
from ...spans import Span
from ...system import Held
from ...tables import find_tables
from .messages import DevChannel, Visit

if TYPE_CHECKING:
    from .recordings import Recording

_READERS_MAX: Final = 5000  # that are remembered between two requests that write
_SENDING_SECONDS_MAX: Final = 1

_last_writer: Final[deque[str]] = deque([""], maxlen=1)  # the id of its span
_readers: Final[set[tuple[str, str]]] = set()  # the paths and queries that were sent since then


def describe_request(recording: Recording, span: Span, status: int) -> Visit:
    assert span.work
    written = list_tables(text[:200] for text in recording.writes)
    return Visit(
        recording.request._replace(body=bytes(recording.body.data)),
        span.name,
        status,
        tuple(recording.writes),
        tuple({**written, **list_tables(recording.reads)}),
        len(written),
        recording.protocol,
        str(otlp.Service.attributes["service.name"]),
        os.path.basename(spool.name_file()).removesuffix(".jsonl"),
        span.start,
        span.trace_id,
        span.span_id,
        recording.test,
        span.work.handler[1:3],
        recording.time_ns,
        _last_writer[0],
        tuple(recording.keys),
        recording.exchanges.list_all(),
        unforked_jobs=tuple(recording.unforked_jobs),
    )


def list_tables(statements: Iterable[str]) -> dict[str, None]:
    return dict.fromkeys(name for text in statements for name in _name_tables(text))


@lru_cache(512)  # every request asks
def _name_tables(statement: str) -> tuple[str, ...]:
    return tuple(table.name for table in find_tables(statement))


def note_writer(visit: Visit) -> None:
    _last_writer.append(visit.span_id)
    _readers.clear()


def send_reader(recording: Recording, span: Span, status: int) -> None:
    """Tell `dev` of a GET that has written no row, unless nothing was written since its last."""
    page = recording.request.path, recording.request.query
    if page in _readers:
        return
    if len(_readers) >= _READERS_MAX:
        _readers.clear()
    _readers.add(page)
    with suppress(OSError, EOFError), closing(connect_to_dev()) as dev:
        dev.socket.settimeout(_SENDING_SECONDS_MAX)
        dev.send(describe_request(recording, span, status)._replace(has_fork=False, keys=()))


def connect_to_dev() -> DevChannel:
    path, name = os.path.split(spool.races)
    folder = Held.open(path, os.O_PATH)  # the path may be too long for an address
    try:
        channel = DevChannel(_socket.socket(_socket.AF_UNIX))
        try:
            channel.socket.connect(f"/proc/self/fd/{folder}/{name}")
        except OSError:
            channel.close()
            raise
    finally:
        Held.close(folder)
    return channel
