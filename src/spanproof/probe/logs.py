"""Writes the log records of a request or task, each at once and with the span that is open.

Source: OpenTelemetry specification, Logs Data Model, and its appendix on severity numbers.
"""

from __future__ import annotations

import sys
from typing import Any, Final

from . import otlp
from .exceptions import describe_error
from .files import USER
from .masks import mask_message
from .objects import Notes, count_items, is_a, peek, read_number, read_text
from .places import Place
from .spans import Span, find_parent
from .statements import is_plain

_RECORDS_MAX: Final = 1000  # of one request, beside its errors, on which findings rest
_TEXT_MAX: Final = 4000
_TIMES_MAX: Final = 10_000
_WARNING: Final = 30
_ERROR: Final = 40
_OF_QUERIES: Final = """aiomysql aiosqlite asyncmy asyncpg databases django.db.backends
    mysql.connector peewee psycopg psycopg2 pymongo pymysql redis sqlalchemy tortoise.db_client"""
_OF_ACCESS: Final = """aiohttp.access django.channels.server django.server granian.access
    gunicorn.access hypercorn.access uvicorn.access werkzeug"""
_LEFT_OUT: Final = tuple(f"{name}." for name in f"{_OF_QUERIES} {_OF_ACCESS}".split())

_seen: Final[Notes[bool]] = Notes()  # several handlers get a record
written_times: Final[dict[int, None]] = {}  # of the latest records, as an SDK would stamp them


def write_record(record: Any, message: object) -> None:
    """Write a record of `logging` once. `message` is its text, as the program has formatted it."""
    span, name = find_parent(), read_text(peek(record, "name"))
    if not (span and span.work) or _seen.get(record) or f"{name}.".startswith(_LEFT_OUT):
        return
    if peek(record, "thread") not in (None, sys.modules["threading"].get_ident()):  # from a queue
        return
    _seen.put(record, value=True)
    level = read_number(peek(record, "levelno"))
    if level < _ERROR:
        span.work.n_records += 1
    if level >= _ERROR or span.work.n_records <= _RECORDS_MAX:
        text = mask_message(read_text(message) or (str(message) if is_plain(message) else ""))
        text = text if len(text) <= _TEXT_MAX else text[: _TEXT_MAX - 1] + "…"
        otlp.write_log(span, name, _rate(level), text, _describe(record, span))
        written_times[int((peek(record, "created") or 0) * 1e9)] = None
        if len(written_times) > _TIMES_MAX:
            for time in list(written_times)[: _TIMES_MAX // 10]:
                written_times.pop(time, None)
    elif span.work.n_records == _RECORDS_MAX + 1:
        text = f"this request logged over {_RECORDS_MAX:,} records; only errors follow"
        otlp.write_log(span, otlp.SCOPE, _rate(_WARNING), text, {})


def _rate(level: int) -> tuple[int, str]:
    """The severity's number and text. Python's levels are 10, 20, 30, 40 and 50."""
    nth = min(max(level // 10, 0), 5)
    return 4 * nth + 1, ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL")[nth]


def _describe(record: Any, span: Span) -> dict[str, Any]:
    path, line, function, raised = (
        peek(record, name) for name in ("pathname", "lineno", "funcName", "exc_info")
    )
    attributes = Place(USER, read_text(path), read_number(line), read_text(function)).describe()
    if count_items(raised) == 3 and is_a(raised[1], BaseException):
        span.logged_error, described = describe_error(raised[1])
        attributes.update(described)
    return attributes
