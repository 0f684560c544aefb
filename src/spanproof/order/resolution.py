"""How finely clocks were read: a recorded time t stands for [t, t + resolution].

A resolution that is too coarse only weakens the result, while one that is too fine makes it false.
What the SDK, the format or 20 round start times show is always used (`resolution_ns`). Weaker
evidence is used only once some times are in the wrong order (`suspected_ns`): one round start is
then enough, or three for whole seconds, unless all times in the file are equally round. A start on
a whole millisecond, less than 1 ms before its parent's start, is then taken to be rounded down.
For users: docs/clocks.md, "Rounded timestamps".
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, Nanoseconds
from spanproof.order import recorded
from spanproof.order.roundness import count_in_whole, make_survey
from spanproof.table import Table, views
from spanproof.table.facts import from_zero
from spanproof.table.identity import Identity, find_resources
from spanproof.table.indexing import take
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import SDK_LANGUAGE, SKYWALKING_TRACE_ID
from spanproof.vocabulary.dialects import Dialect

SECOND_NS: Final = 10**9
MILLISECOND_NS: Final = 10**6
MICROSECOND_NS: Final = 1_000
_UNITS: Final = {  # what a span's times were counted in, where that is known
    Dialect.MICROSECONDS: MICROSECOND_NS,
    Dialect.MILLISECONDS: MILLISECOND_NS,
    Dialect.SECONDS: SECOND_NS,
}
_MILLISECOND_SDKS: Final = ("nodejs", "webjs")
# Of an exact clock, 20 starts are all whole milliseconds once in 10^120 times. Fewer would
# do, but traces written by hand have round times.
_TELLING: Final = 20
# Whole microseconds throughout: an exact clock shows that for 2 spans (4 times) once in
# 10^12, and whoever is wrong about it is wrong by a microsecond.
_TELLING_MICRO: Final = 2
_TELLING_SECONDS: Final = 3
_SUSPECTED_UNITS: Final = (MICROSECOND_NS, MILLISECOND_NS, SECOND_NS)
_DATED_NS: Final = 1_009_843_200 * SECOND_NS  # 2002; whole seconds before that are made up


def resolution_ns(identity: Identity) -> Nanoseconds:
    """int64[n]: how coarse the times of each span are.

    The unit in which a format (Zipkin, Jaeger) or a mistaken exporter counted them. A
    millisecond for the JavaScript SDKs (a start is cut to it, and the end is that start plus an
    exact duration: both may be early), for spans that came from SkyWalking, and where 20 spans
    and more of one service, or of one resource, all start on whole milliseconds. A microsecond
    where every start and end of the table, of 2 spans and more, is a whole one. Else 1: times
    are exact. O(spans).
    """
    table = identity.table
    counts = count_in_whole(identity, _count_starts, ROUND_STARTS)
    zero_counts = from_zero(table)
    dated, zero, _finer, uneven, uneven_zero = counts.in_all
    micro = dated + zero * zero_counts >= _TELLING_MICRO and not uneven + uneven_zero * zero_counts
    found = np.full(len(table), MICROSECOND_NS if micro else 1, np.int64)
    coarse = np.zeros(table.resources.num_rows, np.bool_)
    for dated, zero, finer, *_rest in (counts.service, counts.resource):
        coarse |= (dated + zero * zero_counts >= _TELLING) & (finer == 0)
    scripted = from_script(identity) | _from_skywalking(table)
    found[take(coarse, identity.resource) | scripted] = MILLISECOND_NS
    dialect = table.numbers("spans", "dialect")
    for bit, unit_ns in _UNITS.items() if dialect.any() else ():
        found[(dialect & bit) != 0] = np.maximum(found[(dialect & bit) != 0], unit_ns)
    return found


def suspected_ns(identity: Identity, known: Nanoseconds) -> Nanoseconds:
    """int64[n]: `known` (itself, if that is all), with what few spans make likely.

    A millisecond or a second where all starts of a service or a resource are whole ones, though
    not all times of the table are (those are written by hand); a microsecond where their ends
    are too. A second where all times of a trace, or of the table, are whole seconds of a real
    date, as CI services report them; so this needs whole traces. A time of 0 suggests nothing.
    """
    counts, found = count_in_whole(identity, _count_times, ROUND_TIMES), known
    n, n_undated = counts.in_all[:2]
    if (seconds := _in_whole_seconds(identity, int(n), everywhere=not n_undated)).any():
        found = np.where(seconds, SECOND_NS, found)
    for group in (counts.service, counts.resource):
        for unit_ns, finer, uneven in zip(
            _SUSPECTED_UNITS, group[2:5], counts.in_all[5:], strict=True
        ):
            coarse = (finer == 0) & (group[0] >= (_TELLING_SECONDS if unit_ns == SECOND_NS else 1))
            if uneven and coarse.any():
                rows = take(coarse, identity.resource) & (found < unit_ns)
                found = np.where(rows, unit_ns, found) if rows.any() else found
    return found


def _in_whole_seconds(identity: Identity, n: int, *, everywhere: bool) -> Mask:
    """bool[n]: spans of a trace, or of an input of n spans, with only whole seconds after 2001."""
    start, end = _times(identity.table)
    if everywhere:
        return np.full(start.size, n >= _TELLING_SECONDS)
    whole = _dated_seconds(start, end)
    if not whole.any():
        return whole
    trace, begun = identity.trace + 1, (start > 0) & (start < TIME_MAX)
    size = np.bincount(trace[begun], minlength=int(trace.max()) + 1)
    have = np.bincount(trace[begun & whole], minlength=size.size)
    return ((size >= _TELLING_SECONDS) & (have == size))[trace]


def _dated_seconds(start: Nanoseconds, end: Nanoseconds) -> Mask:
    whole = (start >= _DATED_NS) & _are_whole(start, SECOND_NS)
    return whole & (_are_whole(end, SECOND_NS) | (end >= TIME_MAX)) if whole.any() else whole


def _are_whole(times: Nanoseconds, unit_ns: int) -> Mask:
    """NumPy divides by one number several times faster than it takes the remainder."""
    whole = times // unit_ns
    whole *= unit_ns
    return np.asarray(whole == times)


def _times(table: Table) -> tuple[Nanoseconds, Nanoseconds]:
    numbers = table.numbers
    return numbers("spans", "start_time_unix_nano"), numbers("spans", "end_time_unix_nano")


def _count_starts(table: Table) -> Int64:
    """Spans that start after 0, at 0, and within a millisecond; then, of the first two, those with
    a time within a microsecond."""
    start, end = _times(table)
    n, resource = table.resources.num_rows, find_resources(table)
    zero, dated = start == 0, (start != 0) & (start < TIME_MAX)
    micro = _are_whole(start, MICROSECOND_NS)
    micro &= _are_whole(end, MICROSECOND_NS) | (end >= TIME_MAX)
    traits = (dated, zero, dated & _are_whole(start, MILLISECOND_NS), dated & micro, zero & ~micro)
    counts = np.array([np.bincount(resource[trait], minlength=n) for trait in traits])
    counts[2:4] = counts[0] - counts[2:4]
    return counts


def _count_times(table: Table) -> Int64:
    """Spans that start after 0, and those of them that are not dated in whole seconds; then, for
    each unit, those that rule it out; then, for each unit, those with a time within it."""
    start, end = _times(table)
    n, resource = table.resources.num_rows, find_resources(table)
    begun = (start > 0) & (start < TIME_MAX)
    size = np.bincount(resource[begun], minlength=n)
    rows = np.flatnonzero(begun & _are_whole(start, MICROSECOND_NS))
    start, end, resource = start[rows], end[rows], resource[rows]
    starts = [_are_whole(start, unit_ns) for unit_ns in _SUSPECTED_UNITS]
    ends = [_are_whole(end, unit_ns) for unit_ns in _SUSPECTED_UNITS]
    both = (one & (other | (end >= TIME_MAX)) for one, other in zip(starts, ends, strict=True))
    whole = (_dated_seconds(start, end), starts[0] & ends[0], *starts[1:], *both)
    return np.array([size, *(size - np.bincount(resource[one], minlength=n) for one in whole)])


ROUND_STARTS: Final = make_survey("round starts", _count_starts)
ROUND_TIMES: Final = make_survey("round times", _count_times)


def from_script(identity: Identity) -> Mask:
    """bool[n]: spans of the JavaScript SDKs, as their resources or (Zipkin) they themselves say."""
    table = identity.table
    own, texts = recorded.texts(table, SDK_LANGUAGE)
    of_span = np.array([text in _MILLISECOND_SDKS for text in texts] + [False], np.bool_)
    found = take(table.remember(_find_script_resources), identity.resource)
    return found | take(of_span, own) if of_span.any() else found


def _find_script_resources(table: Table) -> Mask:
    languages = table.attribute("resources", SDK_LANGUAGE)
    return np.array([language in _MILLISECOND_SDKS for language in languages], np.bool_)


def _from_skywalking(table: Table) -> Mask:
    """bool[n]: spans with the id that SkyWalking gave them."""
    marked = np.zeros(len(table), np.bool_)
    rows = views.find_text(*table.codes("span_attributes", "key"), SKYWALKING_TRACE_ID)
    marked[table.numbers("span_attributes", "parent_id")[rows]] = True
    return marked


def start_units_ns(identity: Identity, rows: Integers) -> Nanoseconds:
    """int64[rows]: the millisecond or second that each one's start was rounded to, else 0."""
    whole = identity.table.numbers("spans", "start_time_unix_nano")[rows] % MILLISECOND_NS == 0
    if not whole.any():
        return np.zeros(rows.size, np.int64)
    unit_ns = suspected_ns(identity, resolution_ns(identity))[rows]
    return np.where(whole & (unit_ns >= MILLISECOND_NS), unit_ns, 0)
