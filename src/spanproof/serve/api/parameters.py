"""The parameters of all routes, read into queries. A bad one raises UsageError.

Source: jaegertracing/jaeger, jaegerquery/internal/query_parser.go (the older API) and
apiv3/query_parser.go (camel case, and snake case as deprecated aliases). As there, an empty value
is an absent one, and of a repeated parameter the first counts. Unlike there, neither a service
nor a time range is required.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple, TypeVar

import msgspec
from starlette.datastructures import QueryParams

from spanproof.errors import TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.formats.timestamps import go_duration_ns, rfc3339_ns
from spanproof.page.signals import KINDS
from spanproof.serve.query.language import (
    IS_PRESENT,
    TIME_END,
    Query,
    Term,
    parse_duration,
    parse_query,
)
from spanproof.serve.why.task import FORMATS, WINDOW_MINUTES, Periods
from spanproof.table.schema import snake_case

LIMIT_DEFAULT: Final = 100
ATTRIBUTES_MAX: Final = 100
SUMMARIES_MAX: Final = 50
_DAY_MS: Final = 86_400_000
_HEX_ID: Final = re.compile(r"[0-9a-fA-F]{1,32}")
_BASE64_ID: Final = re.compile(r"[A-Za-z0-9+/_-]{22}(==)?")
_V3_SEARCH: Final = (
    "query.serviceName", "query.operationName", "query.attributes", "query.startTimeMin",
    "query.startTimeMax", "query.durationMin", "query.durationMax", "query.searchDepth",
    "query.numTraces", "query.rawTraces",
)  # fmt: skip
_BOUNDS: Final = ("before_start", "before_end", "during_start", "during_end")
STATUSES: Final = ("error", "ok")
_MOMENT_MAX: Final = 2**63 - 1

T = TypeVar("T")


class JaegerSearch(NamedTuple):
    query: Query
    limit: int


class Search(NamedTuple):
    """A search of the page.

    If it `shows_roots`, it asks about whole traces, and only their roots are compared with the
    query. It then `needs_error` if any span of the trace must have failed.
    """

    query: Query
    finding: str
    cursor: int | None
    shows_roots: bool
    needs_error: bool


def parse_trace_id(text: str) -> bytes:
    """Up to 32 hex digits, filled with zeros on the left; or 16 bytes in base64."""
    if _HEX_ID.fullmatch(text):
        return bytes.fromhex(text.zfill(32))
    if _BASE64_ID.fullmatch(text):
        return b64decode(text[:22].replace("-", "+").replace("_", "/") + "==")
    raise UsageError(f"malformed trace id {_quote(text)}: expected up to 32 hex digits")


def read_v3_search(given: QueryParams) -> JaegerSearch:
    known = {*_V3_SEARCH, *map(snake_case, _V3_SEARCH)}
    for name, value in given.multi_items():
        if name.startswith("query.") and name not in known and value:
            # Ignoring a condition would give more traces than were asked for.
            raise UsageError(f"the parameter {_quote(name)} is not supported")
    since, until = read_v3_times(given, "query.startTimeMin", "query.startTimeMax")
    depth = _read(given, "query.searchDepth", _parse_count, 0)
    terms = _read_jaeger_terms(
        given,
        ("query.serviceName", "query.operationName", "query.durationMin", "query.durationMax"),
        _read(given, "query.attributes", _parse_attributes, {}),
    )
    limit = depth or _read(given, "query.numTraces", _parse_count, 0) or LIMIT_DEFAULT
    return JaegerSearch(Query(terms, since, until), limit)


def read_v3_times(given: QueryParams, start: str, end: str) -> tuple[int, int]:
    return _check_times(
        _read(given, start, _parse_time, 0), _read(given, end, _parse_time, TIME_END)
    )


def read_older_search(given: QueryParams) -> JaegerSearch:
    """`start` and `end` are in microseconds, and both inclusive."""
    attributes: dict[str, str] = {}
    for name, parse in (("tag", _parse_tag), ("tags", _parse_attributes)):
        for text in given.getlist(name):
            attributes |= _read(QueryParams({name: text}), name, parse, attributes)
    start, end = _read(given, "start", _parse_count, 0), _read(given, "end", _parse_count, TIME_END)
    since, until = _check_times(start * 1000, end * 1000 + 999)
    names = ("service", "operation", "minDuration", "maxDuration")
    query = Query(_read_jaeger_terms(given, names, attributes), since, min(until + 1, TIME_END))
    return JaegerSearch(query, _read(given, "limit", _parse_count, 0) or LIMIT_DEFAULT)


def _read_jaeger_terms(
    given: QueryParams, names: tuple[str, str, str, str], attributes: Mapping[str, str]
) -> list[Term]:
    """`names` are those that one version of the API has for these four parameters."""
    service, operation, least, most = names
    _check_attributes(len(attributes))
    terms = _read_names(given, {service: "service", operation: "name"})
    terms += [Term(value, "=", keys=(key,)) for key, value in attributes.items()]
    terms += _limit_duration(
        _read(given, least, _parse_duration, 0), _read(given, most, _parse_duration, 0) or TIME_END
    )
    return [term._replace(spelling="sent") for term in terms] + parse_query(read_text(given, "q"))


def read_older_times(given: QueryParams, now: int) -> tuple[int, int]:
    """`lookback` milliseconds up to `endTs`; by default the last day."""
    end = _read(given, "endTs", _parse_count, now // 10**6)
    start = end - _read(given, "lookback", _parse_count, _DAY_MS)
    return _check_times(start * 10**6, (end + 1) * 10**6)


def read_comparison(given: QueryParams, now: int) -> tuple[Periods, str]:
    """The periods and the format of `/api/why`. By default the second period ends now."""
    present = [name for name in given if read_text(given, name)]
    if not any(name in present for name in _BOUNDS):
        window = _read(given, "window", _parse_duration, WINDOW_MINUTES * 60 * 10**9)
        at = _read(given, "at", _parse_moment, now - window)
        times = [at - window, at, at, at + window]
    elif "at" in present or "window" in present:
        raise UsageError(f"at and window cannot be combined with {', '.join(_BOUNDS)}")
    elif missing := [name for name in _BOUNDS if name not in present]:
        raise UsageError(f"the periods also need {', '.join(missing)}")
    else:
        times = [_read(given, name, _parse_moment, 0) for name in _BOUNDS]
    a, b, c, d = (min(max(time, 0), _MOMENT_MAX) for time in times)
    return _check_periods(Periods((a, b), (c, d))), _read(given, "format", _parse_format, "json")


def read_view_search(given: QueryParams) -> Search:
    refuse_repeats(given, "attribute")
    since, until = read_period(given)
    durations = _limit_duration(
        _read(given, "min_duration", parse_duration, 0),
        _read(given, "max_duration", parse_duration, TIME_END),
    )
    fields = {"service": "service", "operation": _read(given, "match", _parse_match, "name")}
    terms = _read_names(given, fields)
    terms += _read_attributes([text for text in given.getlist("attribute") if text])
    terms = [term._replace(spelling="shown") for term in terms] + parse_query(read_text(given, "q"))
    status = _read(given, "status", _parse_status, "")
    # A search for errors alone shows the failed spans.
    shows_roots = not terms and (status != "error" or bool(durations))
    needs_error = shows_roots and status == "error"
    if status and not needs_error:
        terms += parse_query(f"status={status}")
    if status == "ok" and not durations:  # an unfinished span may still fail
        durations = parse_query("duration>=0")
    finding, cursor = read_text(given, "finding"), _read(given, "cursor", _parse_count, None)
    return Search(Query(terms + durations, since, until), finding, cursor, shows_roots, needs_error)


def read_trace_ids(given: QueryParams) -> list[bytes]:
    texts = given.getlist("trace")
    if len(texts) > SUMMARIES_MAX:
        raise UsageError(f"give the parameter trace at most {SUMMARIES_MAX} times")
    return [*map(parse_trace_id, texts)]


def _read_names(given: QueryParams, fields: Mapping[str, str]) -> list[Term]:
    """`fields` has the field for each parameter."""
    values = {field: read_text(given, name) for name, field in fields.items()}
    return [Term(value, "=", field) for field, value in values.items() if value]


def _read_attributes(texts: list[str]) -> list[Term]:
    _check_attributes(len(texts))
    attributes = []
    for text in texts:
        key, equals, value = text.partition("=")
        if not key:
            raise UsageError(f"malformed parameter attribute {_quote(text)}: the key is missing")
        if text == "error=false":  # whatever an attribute of that name says
            attributes += parse_query("status=ok")
        else:
            attributes.append(Term(value, equals or IS_PRESENT, keys=(key,)))
    return attributes


def read_service_and_kind(given: QueryParams) -> tuple[str, str]:
    if not (service := read_text(given, "service")):
        raise UsageError("the parameter service is required")
    return service, _read(given, "spanKind", _parse_kind, "")


def refuse_repeats(given: QueryParams, *repeatable: str) -> None:
    for name in given:
        if name not in repeatable and len(given.getlist(name)) > 1:
            raise UsageError(f"the parameter {name} is given more than once")


def read_period(given: QueryParams) -> tuple[int, int]:
    """`start` and `end` of the page's views, in nanoseconds; by default all time."""
    return _check_times(
        _read(given, "start", _parse_moment, 0), _read(given, "end", _parse_moment, TIME_END)
    )


def read_count(given: QueryParams, name: str, default: int, allowed: range = range(2**63)) -> int:
    if (count := _read(given, name, _parse_count, default)) not in allowed:
        raise UsageError(f"the parameter {name} must be from {allowed[0]} to {allowed[-1]:,}")
    return count


def read_text(given: QueryParams, name: str) -> str:
    return _read(given, name, str, "")


def _read(given: QueryParams, name: str, parse: Callable[[str], T], default: T) -> T:
    for spelling in (name, snake_case(name)):
        if text := next(filter(None, given.getlist(spelling)), ""):
            try:
                return parse(text)
            except ValueError as error:
                raise UsageError(
                    f"malformed parameter {spelling} {_quote(text)}: {error}"
                ) from None
    return default


def _limit_duration(least_ns: int, most_ns: int) -> list[Term]:
    if least_ns > most_ns:
        raise UsageError("the minimum duration is greater than the maximum")
    terms = [Term("", ">=", "duration", number=least_ns)] if least_ns else []
    return [*terms, Term("", "<=", "duration", number=most_ns)] if most_ns < TIME_END else terms


def _check_attributes(n: int) -> None:
    if n > ATTRIBUTES_MAX:
        raise UsageError(f"a search takes at most {ATTRIBUTES_MAX} attributes")


def _check_times(since: int, until: int) -> tuple[int, int]:
    if since > until:
        raise UsageError("the time range ends before it starts")
    return min(max(since, 0), TIME_END), min(max(until, 0), TIME_END)


def _check_periods(periods: Periods) -> Periods:
    for name, (start, end) in periods._asdict().items():
        if start >= end:
            fault = "is empty" if start == end else "ends before it starts"
            raise UsageError(f"the period '{name}' {fault}")
    if periods.during[1] <= periods.before[0]:
        raise UsageError("the periods are reversed: 'before' must be the earlier one")
    if periods.during[0] < periods.before[1]:
        raise UsageError("the periods overlap: before_end is later than during_start")
    return periods


def _parse_count(text: str) -> int:
    if not re.fullmatch(r"[0-9]{1,19}", text) or int(text) >= 2**63:
        raise ValueError("expected a whole number that is not negative")
    return int(text)


def _parse_time(text: str) -> int:
    try:
        return min(rfc3339_ns(text, ""), TIME_END)
    except TraceError:
        raise ValueError("expected a time such as 2026-01-31T12:00:00Z") from None


def _parse_moment(text: str) -> int:
    """As in API v3, or in microseconds as in the older API."""
    return _parse_count(text) * 1000 if text.isdecimal() else _parse_time(text)


def _parse_format(text: str) -> str:
    if text not in FORMATS:
        raise ValueError(f"expected {' or '.join(FORMATS)}")
    return text


def _parse_duration(text: str) -> int:
    try:
        if not text.startswith("-"):
            return min(go_duration_ns(text, ""), TIME_END)
    except TraceError:
        pass
    raise ValueError("expected a duration such as 250ms or 1.5s")


def _parse_match(text: str) -> str:
    if text != "label":
        raise ValueError("expected label")
    return text


def _parse_status(text: str) -> str:
    if text not in STATUSES:
        raise ValueError(f"expected {' or '.join(STATUSES)}")
    return text


def _parse_attributes(text: str) -> dict[str, str]:
    try:
        return msgspec.json.decode(text, type=dict[str, str])
    except msgspec.DecodeError:
        raise ValueError('expected a JSON object of strings, such as {"error":"true"}') from None


def _parse_tag(text: str) -> dict[str, str]:
    key, colon, value = text.partition(":")
    if not colon:
        raise ValueError("expected key:value")
    return {key: value}


def _parse_kind(text: str) -> str:
    if text not in KINDS:
        raise ValueError(f"expected one of {', '.join(KINDS)}")
    return text


def _quote(text: str) -> str:
    return f'"{printable(text, 80)}"'
