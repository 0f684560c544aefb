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

from spanproof.arrays import Integers, Mask, Nanoseconds
from spanproof.order import recorded
from spanproof.table import Table, views
from spanproof.table.facts import started
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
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
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    begun = started(table) & (start < TIME_MAX)
    service = identity.service.astype(np.int64) + 1
    resource = same_resource(table)[identity.resource]
    found = np.ones(start.size, np.int64)

    micro = (start % MICROSECOND_NS == 0) & ((end % MICROSECOND_NS == 0) | (end >= TIME_MAX))
    if int(begun.sum()) >= _TELLING_MICRO and micro[begun].all():
        found[:] = MICROSECOND_NS
    milli = start % MILLISECOND_NS == 0
    coarse = _all_of(service, milli, begun, _TELLING) | _all_of(resource, milli, begun, _TELLING)
    found[coarse | from_script(identity) | _from_skywalking(table)] = MILLISECOND_NS
    dialect = table.numbers("spans", "dialect")
    for bit, unit_ns in _UNITS.items():
        found[(dialect & bit) != 0] = np.maximum(found[(dialect & bit) != 0], unit_ns)
    return found


def suspected_ns(identity: Identity, known: Nanoseconds) -> Nanoseconds:
    """int64[n]: `known` (itself, if that is all), with what few spans make likely.

    A millisecond or a second where all starts of a service or a resource are whole ones, though
    not all times of the table are (those are written by hand); a microsecond where their ends
    are too. A second where all times of a trace, or of the table, are whole seconds of a real
    date, as CI services report them. A time of 0 suggests nothing.
    """
    table, found = identity.table, known
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    begun = started(table) & (start > 0) & (start < TIME_MAX)
    rows = np.flatnonzero(begun & (start % MICROSECOND_NS == 0))
    if (seconds := _in_whole_seconds(identity, begun)).any():
        found = np.where(seconds, SECOND_NS, found)
    resource = same_resource(table)[identity.resource]
    for group in (identity.service + 1, resource):
        size = np.bincount(group if begun.all() else group[begun], minlength=group.max() + 1)
        for unit_ns in (MICROSECOND_NS, MILLISECOND_NS, SECOND_NS):
            telling = _TELLING_SECONDS if unit_ns == SECOND_NS else 1
            whole = start[rows] % unit_ns == 0
            if unit_ns == MICROSECOND_NS:
                whole &= end[rows] % unit_ns == 0
            coarse = (np.bincount(group[rows[whole]], minlength=size.size) == size) & (
                size >= telling
            )
            if not coarse.any() or not (finer := coarse[group] & (found < unit_ns)).any():
                continue
            if (start[begun] % unit_ns).any() or (end[begun & (end < TIME_MAX)] % unit_ns).any():
                found = np.where(finer, unit_ns, found)
    return found


def _in_whole_seconds(identity: Identity, begun: Mask) -> Mask:
    """bool[n]: spans of a trace, or of a table, whose times are all whole seconds after 2001."""
    start = identity.table.numbers("spans", "start_time_unix_nano")
    end = identity.table.numbers("spans", "end_time_unix_nano")
    whole = (start >= _DATED_NS) & (start % SECOND_NS == 0)
    if not whole.any():
        return whole
    whole &= (end % SECOND_NS == 0) | (end >= TIME_MAX)
    group = np.zeros_like(identity.trace) if whole[begun].all() else identity.trace + 1
    return _all_of(group, whole, begun, _TELLING_SECONDS)


def _all_of(
    group: Integers,
    trait: Mask,
    among: Mask,
    telling: int,
) -> Mask:
    """bool[n]: rows of a group of `telling` members and more, all of which have the trait."""
    size = np.bincount(group[among], minlength=int(group.max(initial=0)) + 1)
    have = np.bincount(group[among & trait], minlength=size.size)
    return ((size >= telling) & (have == size))[group]


def from_script(identity: Identity) -> Mask:
    """bool[n]: spans of the JavaScript SDKs, as their resources or (Zipkin) they themselves say."""
    table = identity.table
    languages = table.attribute("resources", SDK_LANGUAGE)
    script = np.array([language in _MILLISECOND_SDKS for language in languages], np.bool_)
    own, texts = recorded.texts(table, SDK_LANGUAGE)
    of_span = np.array([text in _MILLISECOND_SDKS for text in texts] + [False], np.bool_)
    return script[identity.resource] | of_span[own]


def _from_skywalking(table: Table) -> Mask:
    """bool[n]: spans with the id that SkyWalking gave them."""
    marked = np.zeros(len(table), np.bool_)
    codes, texts = table.codes("span_attributes", "key")
    code = views.code_of(texts, SKYWALKING_TRACE_ID)
    if code >= 0:
        marked[table.numbers("span_attributes", "parent_id")[codes == code]] = True
    return marked


def start_units_ns(identity: Identity, rows: Integers) -> Nanoseconds:
    """int64[rows]: the millisecond or second that each one's start was rounded to, else 0."""
    whole = identity.table.numbers("spans", "start_time_unix_nano")[rows] % MILLISECOND_NS == 0
    if not whole.any():
        return np.zeros(rows.size, np.int64)
    unit_ns = suspected_ns(identity, resolution_ns(identity))[rows]
    return np.where(whole & (unit_ns >= MILLISECOND_NS), unit_ns, 0)
