"""Reduces what a function returns or raises to an answer that two runs can have in common.

Bodies, ids and other values are left out, since they differ harmlessly between interleavings.
"""

from __future__ import annotations

import linecache
import re
from contextlib import suppress
from http import HTTPStatus
from traceback import walk_tb
from typing import Any, Final

from ..files import APPLICATION, DISPATCHER, find_installed
from ..masks import mask_message
from ..places import rank_path
from .model import Answer

_FRAMES_MAX: Final = 4
_STATUSES: Final = frozenset(status.value for status in HTTPStatus if status >= 200)
_REFUSALS: Final = ("StaleDataError", "ValidationError", "Http404")  # wherever they are raised
_OF_CRASHES: Final = ("builtins", "django.db", "sqlalchemy", "psycopg", "asyncpg", "sqlite3")


def read_result(result: Any, *, has_request: bool) -> Answer:
    """A bare number is a status only after a request."""
    if isinstance(result, Answer):
        return result
    if result is None or isinstance(result, bool):
        return Answer(f"returns {result}")
    if type(result) in (tuple, list):  # several responses, or the result of `get_or_create`
        parts = [read_result(part, has_request=has_request) for part in result[:8]]
        if parts := [part for part in parts if re.match("answers|returns (True|False)", part.text)]:
            worst = max(parts, key=lambda part: (part.is_failure, part.is_refusal))
            return worst._replace(text=", ".join(part.text for part in parts))
    headers = getattr(result, "headers", None)
    if headers is not None:
        status = getattr(result, "status_code", None) or getattr(result, "status", None)
    else:
        status = result if has_request and isinstance(result, int) else None
    if not isinstance(status, int) or (headers is None and status not in _STATUSES):
        is_empty = type(result) in (int, str, list, tuple, dict, set) and not result
        return Answer(f"returns {result!r}" if is_empty else "returns a value")
    target = str(headers.get("Location") or "") if headers and 300 <= status < 400 else ""
    location = re.sub(r"[^/]*\d[^/]*", "…", re.split("[?#]", target)[0])
    is_refusal = 400 <= status < 500 or bool(re.search(r"(?i)(log|sign)[_-]?in\b", location))
    method = ""
    with suppress(Exception):  # clients differ, and httpx raises an error if it has none
        request = result.request
        method = str(request["REQUEST_METHOD"] if isinstance(request, dict) else request.method)
    return Answer(f"answers {int(status)}", location, status >= 500, is_refusal, method=method)


def read_error(error: BaseException) -> Answer:
    """An exception that leaves a request is a 500. A plain function may raise one to refuse."""
    while len(inner := getattr(error, "exceptions", [])) == 1:  # a group
        error = inner[0]
    kind = type(error)
    places = [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)]
    is_request = any(rank_path(path) == DISPATCHER and find_installed(path) for path, _ in places)
    is_deliberate = kind.__name__ in _REFUSALS or (
        rank_path(places[-1][0]) <= APPLICATION
        and linecache.getline(*places[-1]).lstrip().startswith("raise ")
        and (kind is ValueError or not kind.__module__.startswith(_OF_CRASHES))
    )
    is_refusal = is_deliberate and not is_request
    own = [place for place in places if rank_path(place[0]) <= APPLICATION][-_FRAMES_MAX:]
    lines = [f"{path}:{line}: {linecache.getline(path, line).strip()}" for path, line in own]
    message = mask_message(str(error)).partition("\n")[0]
    details = "\n".join((*lines, f"{kind.__name__}: {message}"))
    return Answer(f"raises {kind.__name__}", "", not is_refusal, is_refusal, details)
