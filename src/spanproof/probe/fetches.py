"""Counts the rows that the program fetches from SQLite's cursors, which do not count them."""

from __future__ import annotations

from collections import deque
from typing import Any, Final

from .guard import after, guarded
from .import_hooks import hide_frame
from .objects import Notes, count_items, peek
from .otlp import RETURNED_ROWS, is_fetched_later
from .spans import Span

_queries: Final[Notes[Span]] = Notes()  # the last one of each cursor
_skipped: Final[Notes[bool]] = Notes()


def count_fetches(cursor_class: Any) -> None:
    after(cursor_class, "fetchall", "fetchmany")(_count_many)
    after(cursor_class, "fetchone")(_count_one)
    fetch, find, finish = cursor_class.__next__, _queries.entries.get, guarded(_add_rows)

    def __next__(cursor: object) -> object:  # noqa: N807 - it becomes that method
        """It runs for each row, so it calls none of our functions before the last one."""
        try:
            row = fetch(cursor)
        except BaseException as error:
            hide_frame(error)
            if span := _queries.pop(cursor):
                finish(span, span.attributes.pop(RETURNED_ROWS, 0))
            raise
        if entry := find(id(cursor)):
            attributes = entry[0].attributes
            attributes[RETURNED_ROWS] = attributes.get(RETURNED_ROWS, 0) + 1
        return row

    cursor_class.__next__ = __next__


def skip_cursor(cursor: object) -> None:
    """An ORM reads it in chunks. As with a server-side cursor, its rows are then not counted."""
    _skipped.put(cursor, value=True)


def watch_cursor(cursor: object, span: Span | None) -> None:
    """Its next rows are those of this query, if any. It may be Django's wrapper of a cursor."""
    own = cursor if (inner := peek(cursor, "cursor")) is None else inner
    if span is None:
        _queries.pop(own)
        return
    # SQLAlchemy's adapter for aiosqlite has fetched them already.
    rows = peek(own, "_rows") if inner is None else None
    if type(rows) is list or type(rows) is deque:
        _add_rows(span, len(rows))
    elif span.work and is_fetched_later(span) and not _skipped.get(cursor):
        try:  # noqa: SIM105 - `suppress` is slower
            _queries.put(own, span)
        except TypeError:  # None, or an adapter without weak references
            pass
    else:
        _queries.pop(own)


def count_result(cursor: object, method: str, result: object) -> None:
    (_count_one if method == "fetchone" else _count_many)(cursor, result, None)


def _add_rows(span: Span, n_rows: int, *, is_in_loop: bool = False) -> None:
    if n_rows:
        total = span.attributes[RETURNED_ROWS] = span.attributes.get(RETURNED_ROWS, 0) + n_rows
        if span.is_finished and span.work:
            span.work.note_fetched(span, total, is_in_loop=is_in_loop)


def _count_many(cursor: object, rows: object, _keywords: object) -> None:
    if (n_rows := count_items(rows)) and (span := _queries.get(cursor)):
        _add_rows(span, n_rows)


def _count_one(cursor: object, row: object, _keywords: object) -> None:
    if row is not None and (span := _queries.get(cursor)):
        _add_rows(span, 1, is_in_loop=span.attributes.get(RETURNED_ROWS, 0) > 1)
