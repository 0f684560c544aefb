"""`/api/view/logs`: log records in steps, the last to arrive first.

A cursor is a record's position, and how many of its log records were passed, newest first. So the
server keeps nothing between steps. Of exact copies, the first to arrive is listed.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple, get_args

import numpy as np
from msgspec.structs import astuple
from starlette.datastructures import QueryParams
from starlette.requests import Request
from starlette.responses import Response

from spanproof.arrays import Int64, Mask
from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.formats.store.records import Record
from spanproof.page.documents.logs import LogEntry, LogLevel, LogPage
from spanproof.page.signals import LEVELS, find_level, read_levels, read_services
from spanproof.page.trace.texts import Texts
from spanproof.serve.api import parameters
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.schemas import DIGITS, INTEGER, PERIOD, TEXT, TRACE_ID, one_of
from spanproof.serve.query.comparing import may_match
from spanproof.serve.query.language import Term, parse_query
from spanproof.serve.query.signals import Batch, SignalReader, hash_logs, read_logs
from spanproof.serve.query.terms import match_logs, match_service
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.web import json_response
from spanproof.table.copies import find_repeats
from spanproof.table.grouping import mask_of
from spanproof.table.logs import Logs

STEP_SECONDS: Final = 0.4
LIMIT_DEFAULT: Final = 100
LIMIT_MAX: Final = 1000
_CURSOR: Final = r"([0-9]{1,18})-([0-9]{1,10})"
_LEVELS: Final[tuple[LogLevel | None, ...]] = (None, *get_args(LogLevel))


class _Search(NamedTuple):
    period: tuple[int, int]
    service: str
    terms: list[Term]
    trace_ids: list[bytes] | None
    after: int
    limit: int


class _Cursor(NamedTuple):
    position: int
    n_passed: int


class _Matches(NamedTuple):
    """Without copies. The arrays have an entry for each row of `logs`."""

    logs: Logs
    positions: Int64
    ranks: Int64  # among all log records of the same request, newest first
    times: Int64
    hashes: Int64


class LogsRoute:
    """Thread-safe."""

    def __init__(self, signals: SignalReader, clock: Callable[[], float] = time.monotonic) -> None:
        self._signals, self._clock = signals, clock

    def list_routes(self) -> list[Route]:
        limit = INTEGER | {"minimum": 1, "maximum": LIMIT_MAX, "default": LIMIT_DEFAULT}
        route = Route(
            "/api/view/logs",
            self._answer,
            "Log records, the last to arrive first",
            Answer("One step of the search.", LogPage),
            parameters=[
                *PERIOD,
                Parameter("service", TEXT, "The service's whole name."),
                Parameter("level", one_of(*LEVELS), "The least level."),
                Parameter("trace", TRACE_ID, "The id of their trace."),
                Parameter("q", TEXT, "Words and comparisons, such as `timeout level>=warn`."),
                Parameter("limit", limit, "The most records in one step."),
                Parameter("cursor", TEXT | {"pattern": f"^{_CURSOR}$"}, "From the last step."),
                Parameter("after", DIGITS, "Only what arrived after this `latest` was given."),
            ],
            errors=describe_errors(400, 500),
            pool="search",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        parameters.refuse_repeats(request.query_params)
        search, text = (
            _read_search(request.query_params),
            parameters.read_text(request.query_params, "cursor"),
        )
        if not text:
            end = self._signals.store.usage().end
            return json_response(self._take_step(search, _Cursor(end - 1, 0), str(end)))
        if not (parts := re.fullmatch(_CURSOR, text)):
            raise UsageError("malformed parameter cursor: expected that of an earlier answer")
        return json_response(self._take_step(search, _Cursor(int(parts[1]), int(parts[2])), None))

    def _take_step(self, search: _Search, start: _Cursor, latest: str | None) -> LogPage:
        deadline = Deadline(STEP_SECONDS, self._clock)
        entries: dict[int, tuple[int, LogEntry]] = {}  # by hash, with their positions
        cursor = None
        for records, rest in self._read(search, search.after, start.position + 1):
            cursor = None if rest is None else _Cursor(rest - 1, 0)
            if matches := _find_matches(search, records):
                is_new = (matches.positions < start.position) | (matches.ranks >= start.n_passed)
                is_new &= ~np.isin(matches.hashes, list(entries))
                rows = np.flatnonzero(is_new)
                rows = rows[np.lexsort((matches.ranks[rows], -matches.positions[rows]))]
                if rows.size > (room := search.limit - len(entries)):
                    cursor = _Cursor(
                        int(matches.positions[rows[room]]), int(matches.ranks[rows[room]])
                    )
                entries |= _describe(matches, rows[:room])
            if len(entries) == search.limit or deadline.has_passed():
                break
        if entries:
            self._drop_copies(search, entries, cursor.position + 1 if cursor else search.after)
        listed = sorted((entry for _, entry in entries.values()), key=lambda one: -one.time_us)
        if cursor is None:
            notes = [] if search.after else self._signals.describe_losses(search.period[0])
            return LogPage(listed, None, latest, 1.0, notes)
        progress = self._signals.estimate_progress(search.after, cursor.position)
        return LogPage(listed, f"{cursor.position}-{cursor.n_passed}", latest, progress, [])

    def _read(self, search: _Search, start: int, stop: int) -> Iterator[Batch]:
        return self._signals.read_newest(
            "logs", start=start, stop=stop, period=search.period, trace_ids=search.trace_ids
        )

    def _drop_copies(
        self, search: _Search, entries: dict[int, tuple[int, LogEntry]], stop: int
    ) -> None:
        """Drop those whose original is in the next older batch, which another step lists."""
        if older := _find_matches(search, next(self._read(search, 0, stop)).records):
            for row in np.flatnonzero(np.isin(older.hashes, list(entries))).tolist():
                if older.positions[row] < entries[int(older.hashes[row])][0]:
                    del entries[int(older.hashes[row])]


def _read_search(given: QueryParams) -> _Search:
    terms, trace_ids = parse_query(parameters.read_text(given, "q"), "logs"), None
    if level := parameters.read_text(given, "level"):
        if not find_level(level):
            raise UsageError(f"malformed parameter level: expected one of {', '.join(LEVELS)}")
        terms.append(Term(level, ">=", "level", number=find_level(level)))
    if trace := parameters.read_text(given, "trace"):
        trace_ids = [parameters.parse_trace_id(trace)]
    return _Search(
        parameters.read_period(given),
        parameters.read_text(given, "service"),
        terms,
        trace_ids,
        parameters.read_count(given, "after", 0),
        parameters.read_count(given, "limit", LIMIT_DEFAULT, range(1, LIMIT_MAX + 1)),
    )


def _find_matches(search: _Search, records: list[Record]) -> _Matches | None:
    if not records or not may_match(search.terms, b"".join(record.data for record in records)):
        return None
    logs = read_logs(records)
    resources = logs.numbers("scopes", "resource")[logs.numbers("logs", "scope")]
    requests = logs.numbers("resources", "request")[resources]
    times = np.array([record.arrival for record in records], np.int64)[requests]
    for column in ("observed_time_unix_nano", "time_unix_nano"):
        times = np.where(logs.numbers("logs", column), logs.numbers("logs", column), times)
    keep = (times >= search.period[0]) & (times < search.period[1])
    keep &= match_logs(search.terms, logs) & match_service(search.service, logs)
    if search.trace_ids:
        keep &= np.array(_read_ids(logs, "trace_id")) == search.trace_ids[0].hex()
    if not keep.any():
        return None
    order = np.lexsort((-np.arange(len(logs)), -times, requests))
    ranks = np.empty(len(logs), np.int64)
    ranks[order] = np.arange(len(logs)) - np.searchsorted(requests, requests)
    logs = logs.keep(keep)
    hashes = hash_logs(logs)
    is_first: Mask = ~find_repeats(hashes)
    rows = np.flatnonzero(keep)[is_first]
    positions = np.array([record.position for record in records], np.int64)[requests[rows]]
    return _Matches(logs.keep(is_first), positions, ranks[rows], times[rows], hashes[is_first])


def _describe(matches: _Matches, rows: Int64) -> dict[int, tuple[int, LogEntry]]:
    """By their hashes, in the order of the rows, each with its position."""
    if not rows.size:
        return {}
    ordered = np.sort(rows)
    logs = matches.logs.keep(mask_of(rows, len(matches.logs)))
    entries = describe_entries(logs, matches.times[ordered], matches.hashes[ordered])
    return {
        int(matches.hashes[row]): (int(matches.positions[row]), entries[at])
        for row, at in zip(rows.tolist(), np.searchsorted(ordered, rows).tolist(), strict=True)
    }


def describe_entries(logs: Logs, times: Int64, ids: Int64) -> list[LogEntry]:
    """An entry for each log record, safe to show."""
    texts = Texts()
    bodies = np.array(texts.add_column(logs, "logs", "event_name"), np.int32)
    bodies[logs.numbers("bodies", "parent_id")] = texts.add_bodies(logs)
    severities = texts.add_column(logs, "logs", "severity_text")
    scopes = np.array(texts.add_column(logs, "scopes", "name"))[logs.numbers("logs", "scope")]
    edges, keys, values = astuple(texts.add_attributes(logs, "log"))
    shown, levels, (numbers, services) = texts.to_list(), read_levels(logs), read_services(logs)
    trace_ids, span_ids = _read_ids(logs, "trace_id"), _read_ids(logs, "span_id")
    return [
        LogEntry(
            id=f"{int(ids[at]) % 2**64:016x}",
            time_us=int(times[at]) // 1000,
            service=printable(services[numbers[at]]),
            level=_LEVELS[levels[at]],
            severity=shown[severities[at]],
            text=shown[bodies[at]],
            trace_id=trace_ids[at] or None,
            span_id=span_ids[at] or None,
            scope=shown[scopes[at]],
            attributes=[(shown[keys[i]], shown[values[i]]) for i in range(*edges[at : at + 2])],
        )
        for at in range(len(logs))
    ]


def _read_ids(logs: Logs, column: str) -> list[str]:
    """In hex; empty where there is none, or it is all zero."""
    return [one.hex() if one and any(one) else "" for one in logs.logs[column].to_pylist()]
