"""The period that a request asks for, which may end with the store's newest request."""

from __future__ import annotations

from contextlib import suppress
from typing import Final, NamedTuple

import numpy as np
from starlette.datastructures import QueryParams

from spanproof.errors import TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.formats.timestamps import go_duration_ns
from spanproof.serve.api.parameters import read_period, read_text, refuse_repeats
from spanproof.serve.api.schemas import DURATION, PERIOD, one_of
from spanproof.serve.query.columns import NO_PARENT, SpanColumns
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.spans import END
from spanproof.serve.routing import Parameter

LOOKBACK: Final = "15m"
PARAMETERS: Final = (
    *PERIOD,
    Parameter(
        "lookback",
        {"type": "string", "anyOf": [DURATION, {"const": "all"}]},
        f"Instead: this long, up to the newest request; by default {LOOKBACK}.",
    ),
)
PART: Final = Parameter(
    "part", one_of("counts"), "Only what is counted, without what needs whole traces. It is faster."
)
_AHEAD_MAX_NS: Final = 60 * 10**9  # of a span's start to its arrival
_TOGETHER_NS: Final = 5 * 10**9  # between arrivals
_CANDIDATES_MAX: Final = 64
_WRONG_CLOCK: Final = (
    "Some spans are dated well after this period, perhaps by a wrong clock. They count only if "
    "their trace began in the period."
)


class Question(NamedTuple):
    """From `since` up to `until`; or with a lookback, that long up to the newest request."""

    since_ns: int = 0
    until_ns: int = END
    lookback_ns: int = 0


def read_question(given: QueryParams) -> Question:
    """Raises UsageError."""
    lookback = read_text(given, "lookback")
    if bounds := [name for name in ("start", "end") if read_text(given, name)]:
        if lookback:
            raise UsageError("lookback cannot be combined with start or end")
        refuse_repeats(given, *(name for name in given if name not in bounds))
        since, until = read_period(given)
        if since == until:
            raise UsageError("the period is empty")
        return Question(since, until)
    if lookback == "all":
        return Question()
    with suppress(TraceError):
        if not lookback.startswith("-") and (ns := go_duration_ns(lookback or LOOKBACK, "")):
            return Question(lookback_ns=min(ns, END))
    raise UsageError(
        f'malformed parameter lookback "{printable(lookback, 80)}": '
        "expected a duration such as 15m or 24h, or all"
    )


def wants_only_counts(given: QueryParams) -> bool:
    """Raises UsageError."""
    if (part := read_text(given, PART.name)) not in ("", "counts"):
        raise UsageError(f'malformed parameter part "{printable(part, 80)}": expected counts')
    return bool(part)


def find_period(index: SpanIndex, question: Question) -> tuple[int, int, list[str]]:
    """(since, until, notes). Raises OSError."""
    since, until, lookback = question
    if not lookback or (newest := _find_newest(index, lookback // 2)) is None:
        return since, until, []
    well_after = min(newest + 1 + max(lookback // 2, _AHEAD_MAX_NS), END)
    notes = [_WRONG_CLOCK] if next(index.read_newest_first(well_after), None) else []
    return max(newest + 1 - lookback, 0), newest + 1, notes


def _find_newest(index: SpanIndex, gap_ns: int) -> int | None:
    """The start of the newest request whose time is credible; None without spans.

    Spans dated after their own arrival are passed over if there are others. That cannot expose
    a wrong clock in an old file. So among spans that arrived together, roots are preferred, and
    a minority that is more than `gap_ns` ahead of the rest is passed over too.
    """
    if not (columns := [_read_candidates(*each) for each in _choose_candidates(index)]):
        return None
    start, arrival, is_root = map(np.concatenate, zip(*columns, strict=True))
    chosen = np.ones(start.size, np.bool_)

    def prefer(better: np.ndarray) -> None:
        if (chosen & better).any():
            chosen[~better] = False

    prefer(start > 0)
    prefer(start <= arrival + _AHEAD_MAX_NS)
    prefer(abs(arrival - arrival[chosen][start[chosen].argmax()]) <= _TOGETHER_NS)
    prefer(abs(arrival - start) <= _AHEAD_MAX_NS)  # live traffic, beside an import
    prefer(is_root)
    starts = np.sort(start[chosen])
    lasts = np.append(np.flatnonzero(np.diff(starts) > gap_ns), starts.size - 1)
    sizes = np.diff(lasts, prepend=-1)
    return int(starts[lasts[2 * sizes > sizes.max()][-1]])


def _choose_candidates(index: SpanIndex) -> list[tuple[SpanColumns, list[int]]]:
    """The last records, and those with the latest times before their arrival; by their files."""
    files = [*index.read_newest_first()]
    last: list[tuple[int, int]] = []  # the place of the file, and of the record in it
    latest: list[tuple[int, int, int]] = []  # the same, after the time and the file's negated place
    for at, file in enumerate(files):
        bounds = np.append(0, file.records["end"])
        filled = np.flatnonzero(np.diff(bounds))
        last += ((at, n) for n in filled[::-1][: _CANDIDATES_MAX - len(last)].tolist())
        start = _read_starts(file)
        times = np.stack([f.reduceat(start, bounds[filled]) for f in (np.minimum, np.maximum)])
        is_credible = times <= file.records["arrival"][filled] + _AHEAD_MAX_NS
        credible = np.where(is_credible, times, 0).max(axis=0)
        best = np.argsort(credible, kind="stable")[-_CANDIDATES_MAX:].tolist()
        latest += ((int(credible[n]), -at, int(filled[n])) for n in best)
        latest = sorted(latest)[-_CANDIDATES_MAX:]
    chosen: dict[int, list[int]] = {}
    for at, record in [*last, *((-at, record) for _time, at, record in latest)]:
        chosen.setdefault(at, []).append(record)
    return [(files[at], records) for at, records in chosen.items()]


def _read_candidates(file: SpanColumns, records: list[int]) -> tuple[np.ndarray, ...]:
    """(start, arrival, whether it is a root) of the spans of these records."""
    sizes = np.diff(file.records["end"], prepend=0)
    rows = np.flatnonzero(np.repeat(np.isin(np.arange(sizes.size), records), sizes))
    arrival = file.find_records(rows)["arrival"]
    return _read_starts(file)[rows], arrival, file.read_parent()[rows] == NO_PARENT


def _read_starts(file: SpanColumns) -> np.ndarray:
    return np.minimum(file.read_start(), 2**63 - 2).view(np.int64)
