"""Times that another tool moved, put back: moved times say nothing about clocks.

Source: Jaeger's clock skew adjuster, which adds a delta to a span's start and says so in a
warning, as Go prints a duration; our own `convert --correct-skew`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, distinct
from spanproof.order import recorded
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import JAEGER_WARNINGS, SKEW_OFFSET_NS

JAEGER: Final = "Jaeger"
OURS: Final = "spanproof convert --correct-skew"
_SAYS: Final = re.compile(r"timestamps were adjusted by ?(-?)((?:[\d.]{1,24}[a-zµμ]{1,2}){0,3})")
_PART: Final = re.compile(r"(\d+(?:\.\d+)?)([a-zµμ]+)")
_UNITS: Final = {
    "ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9,
    "h": 3600 * 10**9,
}  # fmt: skip
_FAR: Final = 2**61  # no sum of a few overflows


class Moved(NamedTuple):
    """What one tool did: it added `by_ns` to the times of `rows`; 0: it does not say how much.

    The counts are those of the whole input, of which the rows may be examples.
    """

    tool: str
    rows: Integers
    by_ns: Int64
    n_spans: int
    n_unknown: int

    @staticmethod
    def of(tool: str, rows: Integers, by_ns: Int64) -> Moved:
        order, n_unknown = np.argsort(rows, kind="stable"), int(np.count_nonzero(by_ns == 0))
        return Moved(tool, rows[order], by_ns[order], distinct(rows).size, n_unknown)


def moved(table: Table) -> list[Moved]:
    """By tool. O(attributes), and O(keys) where none did."""
    offset, _there = recorded.numbers(table, SKEW_OFFSET_NS)
    ours = np.flatnonzero(offset)
    theirs = np.array([*_by_jaeger(table)], np.int64).reshape(-1, 2)
    if not ours.size and not theirs.size:
        return []
    found = Moved.of(JAEGER, *theirs.T), Moved.of(OURS, ours, -offset[ours].clip(-_FAR, _FAR))
    return [one for one in found if one.rows.size]


def _by_jaeger(table: Table) -> Iterator[tuple[int, int]]:
    keys = table.codes("span_attributes", "key")[1]
    for key in JAEGER_WARNINGS:
        if views.code_of(keys, key) < 0:
            continue
        for row, value in enumerate(table.attribute("spans", key)):
            # A list comes as its encoding, in which the texts stand as they are.
            text = value.decode(errors="replace") if isinstance(value, bytes) else value
            if isinstance(text, str):
                yield from ((row, _nanoseconds(*said)) for said in _SAYS.findall(text))


def _nanoseconds(sign: str, text: str) -> int:
    parts = _PART.findall(text)
    if any(unit not in _UNITS for _number, unit in parts):
        return 0
    ns = min(round(sum(Fraction(number) * _UNITS[unit] for number, unit in parts)), _FAR)
    return -ns if sign else ns


def restored(identity: Identity, by: list[Moved]) -> Identity:
    """With the times as they were; spans that were moved by an unknown amount have none."""
    if not by:
        return identity
    table = identity.table
    delta, known = np.zeros(len(table), np.int64), np.ones(len(table), np.bool_)
    for one in by:
        np.add.at(delta, one.rows, one.by_ns)
        known[one.rows[one.by_ns == 0]] = False
    columns = {}
    for name in ("start_time_unix_nano", "end_time_unix_nano"):
        time = table.numbers("spans", name)
        back = np.where((time > 0) & (time < TIME_MAX), time - delta, time)
        columns[name] = views.column(np.where(known & (back >= 0), back, TIME_MAX))
    return replace(identity, table=table.with_columns("spans", columns))
