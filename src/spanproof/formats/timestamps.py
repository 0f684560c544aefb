"""Times and durations as other formats write them, in whole nanoseconds and exactly.

Decides what is a time: microseconds as a number, RFC 3339, Go's durations. Refuses to
round: what is finer than a nanosecond is an error, not a nearby number.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from fractions import Fraction
from typing import Final

from spanproof.errors import TraceError
from spanproof.formats.json_values import whole, wrong

ZONE: Final = r"[+-]\d\d:?[0-5]\d"  # `fromisoformat` would take 99 minutes
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_SECOND: Final = timedelta(seconds=1)
_DATED: Final = re.compile(
    r"(?P<time>\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d)(?:\.(?P<fraction>\d{1,9})0{0,21})?"
    rf" ?(?:[Zz]|UTC|(?P<zone>{ZONE}|[+-]\d\d))?",
    re.ASCII,
)
_RFC_3339: Final = re.compile(r"\S+(?:[Zz]|[+-]\d\d:\d\d)")  # of those: no space, and a whole zone
_GO_STEP: Final = re.compile(r"(\d+\.?\d*|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)", re.ASCII)
_UNITS_NS: Final = {
    "ns": 1,
    "us": 10**3,
    "\u00b5s": 10**3,  # the micro sign, and the Greek letter that looks the same
    "\u03bcs": 10**3,
    "ms": 10**6,
    "s": 10**9,
    "m": 60 * 10**9,
    "h": 3600 * 10**9,
}
_TEXT_MAX: Final = 100  # characters; no time is longer
_DIGITS_MAX: Final = 40  # digits of a number that is taken for a time
_ZERO_IN_GO: Final = -62_135_596_800 * 10**9  # 0001-01-01T00:00:00Z, Go's "no time"


def micros_ns(value: object, place: str) -> int:
    """Nanoseconds of a number of microseconds: an int, an exact decimal, or digits in a string.

    Raises TraceError for another type, a fraction of a nanosecond, or over 40 digits.
    """
    if type(value) is int and abs(value) < 2**64:
        return value * 1000
    if type(value) is str and type(micros := whole(value)) is int:
        return micros * 1000
    if type(value) is Decimal and (exact := _fraction(value)) is not None:
        ns = exact * 1000
        if ns.denominator == 1:
            return ns.numerator
    raise wrong(value, "a number of microseconds", place)


def _fraction(value: Decimal) -> Fraction | None:
    """The number exactly, unless writing it out would take more than a line."""
    if not value:
        return Fraction(0)
    exponent = value.as_tuple().exponent
    if not isinstance(exponent, int) or exponent < -_DIGITS_MAX or value.adjusted() > _DIGITS_MAX:
        return None
    return Fraction(value)


def iso_ns(time: str, fraction: str | None, zone: str | None) -> int | None:
    """Nanoseconds since 1970 of "2026-01-31T09:30:00", or None if there is no such time.

    `fraction` has up to nine digits, of which `datetime` would keep six. No zone is UTC.
    """
    if time[11:13] == "24":  # the next midnight, but only since Python 3.14
        return None
    try:
        moment = datetime.fromisoformat(time + (zone or "Z"))
    except ValueError:
        return None
    return (moment - _EPOCH) // _SECOND * 10**9 + int((fraction or "").ljust(9, "0"))


def dated_ns(text: str, place: str) -> int:
    """Nanoseconds since 1970 of a time as databases write it; Go's zero time is 0.

    That is RFC 3339, but a space may stand for the T, and no zone is UTC.
    """
    found = _DATED.fullmatch(text)
    if not found or (ns := iso_ns(*found.groups())) is None:
        raise wrong(text, "a date and time (RFC 3339)", place)
    return 0 if ns == _ZERO_IN_GO else ns


def rfc3339_ns(value: object, place: str) -> int:
    """The same of RFC 3339 alone."""
    if type(value) is str and _RFC_3339.fullmatch(value):
        return dated_ns(value, place)
    raise wrong(value, "a date and time (RFC 3339)", place)


def go_duration_ns(value: object, place: str) -> int:
    """Nanoseconds of a Go duration ("5000ns", "1.5ms", "2h3m") or of a number of nanoseconds."""
    if type(value) is int and abs(value) < 2**64:
        return value
    if type(value) is str and len(value) <= _TEXT_MAX:
        sign, steps = (-1, value[1:]) if value[:1] == "-" else (1, value.removeprefix("+"))
        if steps == "0":
            return 0
        found = _GO_STEP.findall(steps)
        ns = sum(Fraction(n.rstrip(".")) * _UNITS_NS[unit] for n, unit in found)
        if found and "".join(map("".join, found)) == steps and Fraction(ns).denominator == 1:
            return sign * int(ns)
    raise wrong(value, 'a duration ("5000ns")', place)


def unix_ns(value: int, place: str) -> int:
    """The time itself, if OTLP can say it: from 1970 on, below 2⁶⁴ nanoseconds."""
    if 0 <= value < 2**64:
        return value
    raise TraceError(f"{value} ns is outside OTLP's range of times", place)
