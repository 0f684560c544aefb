"""Writes the log records of a request or task, each at once and with the span that is open.

Source: OpenTelemetry specification, Logs Data Model, and its appendix on severity numbers.
"""

from __future__ import annotations

import sys
from typing import Any, Final
from weakref import WeakValueDictionary

from . import otlp
from .files import USER
from .masks import mask_message
from .places import Place
from .spans import Span, find_parent

_RECORDS_MAX: Final = 1000  # of one request
_TEXT_MAX: Final = 4000
_TIMES_MAX: Final = 10_000
_WARNING: Final = 30
_OF_QUERIES: Final = """aiomysql aiosqlite asyncmy asyncpg databases django.db.backends
    mysql.connector peewee psycopg psycopg2 pymongo pymysql redis sqlalchemy tortoise.db_client"""
_OF_ACCESS: Final = """aiohttp.access django.channels.server django.server granian.access
    gunicorn.access hypercorn.access uvicorn.access werkzeug"""
_LEFT_OUT: Final = tuple(f"{name}." for name in f"{_OF_QUERIES} {_OF_ACCESS}".split())

_seen: Final[WeakValueDictionary[int, Any]] = WeakValueDictionary()  # several handlers get a record
written_times: Final[dict[int, None]] = {}  # of the latest records, as an SDK would stamp them


def write_record(record: Any, message: object) -> None:
    """Write a record of `logging` once. `message` is its text, as the program has formatted it."""
    span, name = find_parent(), str(record.name)
    if not (span and span.work) or id(record) in _seen or f"{name}.".startswith(_LEFT_OUT):
        return
    if record.thread not in (None, sys.modules["threading"].get_ident()):  # from a queue
        return
    _seen[id(record)] = record
    span.work.n_records += 1
    if span.work.n_records <= _RECORDS_MAX:
        text = mask_message(str(message))
        text = text if len(text) <= _TEXT_MAX else text[: _TEXT_MAX - 1] + "…"
        otlp.write_log(span, name, _rate(record.levelno or 0), text, _describe(record, span))
        written_times[int(record.created * 1e9)] = None
        if len(written_times) > _TIMES_MAX:
            for time in list(written_times)[: _TIMES_MAX // 10]:
                written_times.pop(time, None)
    elif span.work.n_records == _RECORDS_MAX + 1:
        text = f"this request logged over {_RECORDS_MAX:,} records; the later ones were not kept"
        otlp.write_log(span, otlp.SCOPE, _rate(_WARNING), text, {})


def _rate(level: int) -> tuple[int, str]:
    """The severity's number and text. Python's levels are 10, 20, 30, 40 and 50."""
    nth = min(max(level // 10, 0), 5)
    return 4 * nth + 1, ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL")[nth]


def _describe(record: Any, span: Span) -> dict[str, Any]:
    attributes = Place(USER, record.pathname, record.lineno, record.funcName).describe()
    error = record.exc_info[1] if isinstance(record.exc_info, tuple) else None
    if isinstance(error, BaseException):
        described = otlp.describe_error(error)
        span.logged_error = otlp.summarise_error(error, described)
        attributes.update(described)
    return attributes
