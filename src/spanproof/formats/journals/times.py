"""The time of a log's line, good for differences within one log."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.formats.timestamps import iso_ns

_MONTHS: Final = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec"
_ANY_YEAR: Final = 2000  # a leap year, for lines that name none
_TIME: Final = re.compile(
    r"(?:(?P<date>\d{4}[-/]\d\d[-/]\d\d)[T ]"
    rf"|(?P<name>{_MONTHS.replace(' ', '|')}) {{1,2}}(?P<of_name>\d\d?) "  # syslog
    r"|\b[IWEF](?:\d\d)?(?P<klog>\d{4}) |(?<![\w:.]))"
    r"(?P<minute>[012]\d:[0-5]\d):(?P<second>[0-6]\d)(?:[.,](?P<part>\d{1,9}))?"
    r"(?: ?(?P<zone>[+-][01]\d:?[0-5]\d)\b)?"
    r'|(?:"ts": ?|^)(?P<epoch>\d{10}(?:\.\d{1,9})?|\d\.\d{1,20}e\+09)(?![\w.])'  # zap
    r'|"__REALTIME_TIMESTAMP" ?: ?"(?P<journald>\d{16})"'
)


class Time(NamedTuple):
    """Only times of one `style` can be compared: "date", "day" (no year), or "clock"."""

    ns: int
    style: str


def time_of(line: str) -> Time | None:
    """The first in the line, which is its prefix's if that has one."""
    found = _TIME.search(line)
    if found is None:
        return None
    if found["epoch"] or found["journald"]:
        micros = round(float(found["epoch"]) * 1e6) if found["epoch"] else int(found["journald"])
        return Time(micros * 1000, "date")
    style, day = "clock", f"{_ANY_YEAR}-01-01"
    if found["date"]:
        style, day = "date", found["date"].replace("/", "-")
    elif found["name"]:
        month = _MONTHS.index(found["name"]) // 4 + 1
        style, day = "day", f"{_ANY_YEAR}-{month:02}-{found['of_name']:0>2}"
    elif klog := found["klog"]:
        style, day = "day", f"{_ANY_YEAR}-{klog[:2]}-{klog[2:]}"
    if (ns := iso_ns(f"{day}T{found['minute']}:00", found["part"], found["zone"])) is None:
        return None
    ns += int(found["second"]) * 10**9  # apart, since `datetime` refuses a leap second
    return Time(ns, style) if ns > 0 else None
