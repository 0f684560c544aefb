"""One step of a search for log records."""

from __future__ import annotations

from typing import Literal, TypeAlias

from msgspec import Struct

LogLevel: TypeAlias = Literal["trace", "debug", "info", "warn", "error", "fatal"]


class LogEntry(Struct, frozen=True):
    """A log record. Without a time of its own, it has that of its arrival."""

    id: str  # the same for exact copies
    time_us: int
    service: str
    level: LogLevel | None
    severity: str  # the sender's own word for the level
    text: str  # may have several lines
    trace_id: str | None
    span_id: str | None
    scope: str  # usually the name of the logger
    attributes: list[tuple[str, str]]


class LogPage(Struct, frozen=True):
    """The last log records to arrive, newest first. For more, ask again with `cursor`.

    A step that runs out of time has fewer entries than the limit, or none, and still a cursor.
    `progress` is from 0 to 1. The first step has `latest`: give it as `after` to get only what
    arrives later. A copy that arrived long after its original may be listed, with the same `id`.
    """

    entries: list[LogEntry]
    cursor: str | None
    latest: str | None
    progress: float
    notes: list[str]
