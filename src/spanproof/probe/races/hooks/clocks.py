"""Shifts the wall clock of a worker: that of `time` and `datetime`, and that of its statements.

An application keeps references to these functions, as in `default=datetime.utcnow`. So it is not
their names that are replaced, but the C functions to which all those references lead.
Sources: CPython 3.9 to 3.14, `methodobject.h`; PostgreSQL, "Current Date/Time"; SQLite, "Date And
Time Functions".
"""

from __future__ import annotations

import _datetime  # type: ignore[import-not-found] # freezegun replaces the classes in `datetime`
import ctypes
import re
import time
from collections.abc import Callable
from ctypes import c_ssize_t, c_void_p, py_object
from functools import lru_cache
from typing import Any, Final

from ...system import Held
from ..copies.base import Route
from ..gate import Gate, replace
from ..model import SQLITE

_WITHOUT_ARGUMENTS: Final = ctypes.PYFUNCTYPE(py_object, py_object, c_void_p)
_WITH_KEYWORDS: Final = ctypes.PYFUNCTYPE(py_object, py_object, c_void_p, c_ssize_t, c_void_p)

_SKIPPED: Final = r"""--[^\n]* | /\*.*?\*/ | "[^"]*" | '[^']*' | (?P<tag>\$\w*\$).*?(?P=tag)"""
_OF_POSTGRES: Final = re.compile(
    rf"""(?isx) (?<![\w.]) (?P<now> (?:now | (?:clock|statement|transaction)_timestamp) \(\)
        | (?:current_|local)timestamp\b (?:\(\d\))? | current_date\b ) | {_SKIPPED}"""
)
_OF_SQLITE: Final = re.compile(
    rf"""(?isx) (?P<now> \b(?:date|time|datetime|julianday|unixepoch|strftime) \( (?:'[^']*',\s*)?
        'now' | (?<![\w.]) current_(?:timestamp|date)\b ) | {_SKIPPED}"""
)
_OF_COLUMNS: Final = re.compile(
    rf"""(?isx) (?P<mark> [(),;] | \Z | \b(?:select(?:\s+distinct)? | returning | from | where
        | union | except | intersect | group | order | limit)\b )
        | \[[^]]*] | `[^`]*` | {_SKIPPED}"""
)
_WITHOUT_ALIAS: Final = r"(?i)(?:\)|\bcurrent_(?:timestamp|date))$"

_callbacks: Final[list[object]] = []  # C keeps only their addresses


def shift_clock(gate: Gate) -> None:
    """From now on, the clock is off by whatever `gate.shift_ns` is at the time."""
    datetime, utc = _datetime.datetime, _datetime.timezone.utc

    def read_ns(original: Callable[..., int], *arguments: object) -> int:
        return original(*arguments) + gate.shift_ns

    def read_seconds(original: Callable[..., float], *arguments: object) -> float:
        return original(*arguments) + gate.shift_ns / 1e9

    def read_now(original: Callable[..., Any], *arguments: object) -> Any:
        return original(*arguments) + _datetime.timedelta(microseconds=gate.shift_ns // 1000)

    def read_today(_original: object, kind: Any, _nothing: None) -> Any:
        return kind.fromtimestamp(time.time())

    def read_utc(_original: object, kind: Any, _nothing: None) -> Any:
        return kind.fromtimestamp(Held.wall_seconds(), utc).replace(tzinfo=None)

    _replace_c_function(Held.wall_clock, _WITHOUT_ARGUMENTS, read_ns)
    _replace_c_function(Held.wall_seconds, _WITHOUT_ARGUMENTS, read_seconds)
    _replace_c_function(datetime.now, _WITH_KEYWORDS, read_now)
    _replace_c_function(datetime.utcnow, _WITHOUT_ARGUMENTS, read_utc)
    _replace_c_function(_datetime.date.today, _WITHOUT_ARGUMENTS, read_today)

    # These can raise an error that their caller expects, which a function for C could not.
    @replace(time, "ctime", "gmtime", "localtime")
    def convert(original: Callable[..., Any], seconds: float | None = None) -> Any:
        return original(time.time() if seconds is None else seconds)

    @replace(time, "strftime")
    def write(original: Callable[..., Any], form: str, *moment: object) -> Any:
        return original(form, *(moment or [time.localtime()]))


def _replace_c_function(function: Any, signature: Any, hook: Callable[..., Any]) -> None:
    """`hook` gets the original, and then the arguments that C passes."""
    if type(function) is not type(len):  # a test's mock came before the probe
        return
    definition = c_void_p.from_address(id(function) + object.__basicsize__).value or 0  # `m_ml`
    pointer = c_void_p.from_address(definition + ctypes.sizeof(c_void_p))  # `ml_meth`
    original = signature(pointer.value)
    _callbacks.append(signature(lambda *arguments: hook(original, *arguments)))
    pointer.value = ctypes.cast(_callbacks[-1], c_void_p).value  # type: ignore[arg-type] # a callback


def shift_statement(statement: Any, route: Route | None, shift_ns: int) -> Any:
    """Return it with that shift added wherever it reads the clock of its database."""
    if not (shift_ns and route and isinstance(statement, str)):
        return statement
    if not _reads_clock(statement, route.system):
        return statement
    amount = f"'{shift_ns / 1e9:+.6f} seconds'"
    pattern, shift = _OF_POSTGRES, _shift
    if route.system == SQLITE:
        pattern, shift, statement = _OF_SQLITE, _shift_sqlite, _keep_names(statement)
    return pattern.sub(
        lambda match: shift(match[0], amount) if match["now"] else match[0], statement
    )


@lru_cache(1024)
def _reads_clock(statement: str, system: str) -> bool:
    """Most statements are long and do not, and the pattern is slow."""
    lowered = statement.lower()
    if not any(word in lowered for word in ("now", "timestamp", "current_date")):
        return False
    pattern = _OF_SQLITE if system == SQLITE else _OF_POSTGRES
    return any(match["now"] for match in pattern.finditer(statement))


def _shift(now: str, amount: str) -> str:
    """A CASE gives its column the name of its ELSE. Source: PostgreSQL, `FigureColnameInternal`."""
    shifted = f"{now} + interval {amount}"
    if now.lower() == "current_date":
        shifted = f"CAST(now() + interval {amount} AS date)"
    return f"(CASE WHEN true THEN {shifted} ELSE {now} END)"


def _keep_names(statement: str) -> str:
    """SQLite names a column by its text, so one that reads the clock gets that as its alias."""
    depth, start, aliases = 0, None, []
    for match in _OF_COLUMNS.finditer(statement):
        mark = match["mark"]
        depth += {"(": 1, ")": -1}.get(mark, 0)
        if depth or mark in (None, ")"):
            continue
        column = "" if start is None else statement[start : match.start()].strip()
        has_parameter = re.search("%[s(]", column.replace("%%", ""))  # Django would fill in two
        if re.search(_WITHOUT_ALIAS, column) and _reads_clock(column, SQLITE) and not has_parameter:
            aliases.append((match.start(), column.replace('"', '""')))
        goes_on = mark == "," and start is not None
        start = match.end() if goes_on or mark.lower().startswith(("select", "return")) else None
    for end, name in reversed(aliases):
        statement = f'{statement[:end]} AS "{name}" {statement[end:]}'
    return statement


def _shift_sqlite(now: str, amount: str) -> str:
    function = {"current_date": "date", "current_timestamp": "datetime"}.get(now.lower())
    return f"({function}('now', {amount}))" if function else f"{now}, {amount}"
