"""Times as logs write them, in whole nanoseconds.

Decides which texts are times: Unix times told apart by their magnitude, and dates with
a time of day. Refuses to guess: a day never stands before its month between slashes, and what fits
no shape, or lies outside 1970 to 2262, is no time. Where no zone is written, UTC is assumed,
and the caller is told.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.formats.timestamps import ZONE, iso_ns

_SECOND_NS: Final = 10**9
_TIME_MAX: Final = 2**63 - 1
_FROM_NS: Final = 946_684_800 * _SECOND_NS  # 2000-01-01
_TO_NS: Final = 4_102_444_800 * _SECOND_NS  # 2100-01-01

_DATE: Final = re.compile(
    r"(?:(?P<iso>\d{4}-\d\d-\d\d[Tt ]|\d{4}/\d\d/\d\d )"  # 2014-10-13T, 2014/10/13
    r"|(?P<month>\d\d?)/(?P<day>\d\d?)/(?P<year>\d{4}) )"  # 5/27/2013
    r"(?P<hour>\d\d?)(?P<rest>:\d\d:\d\d)(?:[.,](?P<fraction>\d{1,9}))?"
    rf"(?: ?(?:(?P<utc>Z|z|UTC|GMT)|(?P<offset>{ZONE}))| (?P<half>[AaPp][Mm]))?",
    re.ASCII,
)
_UNIX: Final = re.compile(r"(\d{1,19})(?:\.(\d{1,9}))?", re.ASCII)
_UNITS_NS: Final = (_SECOND_NS, 10**6, 10**3, 1)


class LogTime(NamedTuple):
    """A time, and whether its zone was written (else UTC is assumed)."""

    unix_ns: int
    zoned: bool


def log_time(text: str) -> LogTime | None:
    """The time that a log's text tells, or None where it tells none. O(text)."""
    told = text.strip()
    if number := _UNIX.fullmatch(told):
        return _unix(number[1], number[2] or "")
    found = _DATE.fullmatch(told)
    return _date(found) if found else None


def _unix(digits: str, fraction: str) -> LogTime | None:
    """A count of seconds, ms, µs or ns since 1970: whichever lies in 2000 to 2100."""
    for unit_ns in _UNITS_NS:
        scaled = int(digits) * unit_ns
        if _FROM_NS <= scaled < _TO_NS:
            ns, rest = divmod(int(fraction.ljust(9, "0")) * unit_ns, _SECOND_NS)
            return None if rest else LogTime(scaled + ns, zoned=True)
    return None


def _date(part: re.Match[str]) -> LogTime | None:
    hour = int(part["hour"])
    if half := part["half"]:
        if part["iso"] or not 1 <= hour <= 12:
            return None
        hour = hour % 12 + (12 if half[0] in "Pp" else 0)
    day = part["iso"] or "{year}-{month:0>2}-{day:0>2}T".format_map(part)
    ns = iso_ns(f"{day.replace('/', '-')}{hour:02}{part['rest']}", part["fraction"], part["offset"])
    if ns is None or not 0 < ns < _TIME_MAX:
        return None
    return LogTime(ns, zoned=bool(part["utc"] or part["offset"]))
