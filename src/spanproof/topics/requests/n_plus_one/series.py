"""Finds series: the calls of one key in one request, if they are made for each item."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.calls import statements
from spanproof.calls.keys import Basis, Keys, find_keys
from spanproof.calls.outgoing import LONG_POLL_NS, group_calls
from spanproof.calls.pages import vary_like_pages
from spanproof.calls.pauses import have_origins, measure_pauses
from spanproof.calls.prepared import FETCHES
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.calls.transactions import find_control
from spanproof.calls.workers import are_bookkeeping
from spanproof.recording import Recording
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.topics.requests.n_plus_one.designs import fan_out_by_design
from spanproof.topics.requests.n_plus_one.limits import (
    AT_ONCE,
    CALLS,
    IN_TESTS,
    MANY,
    PAUSE,
    POLL,
    SHARE,
    TIME,
)
from spanproof.topics.requests.n_plus_one.mappers import are_at_start, are_batched
from spanproof.topics.requests.n_plus_one.operations import find_operations
from spanproof.topics.requests.n_plus_one.relations import are_of_test_code
from spanproof.vocabulary.thresholds import MS, Thresholds

_HTTP_AT_ONCE: Final = 24
_REVISION: Final = 6
_COMPARED_MAX: Final = 20  # different statements of a series, which suffice to refuse an excuse
_BULK: Final = (  # a word at the start or the end of an operation
    r"(?i:^(?:batch|bulk|scan)|getMore|(?:insert|update|delete)Many|^Transact\w+Items$"
    r"|^(?:M[GS]ET|msearch|scroll|pipelined?|UploadPart)$)|(?<!^Get)(?:Batch|Bulk|Scan)$"
)


def find_series(part: Recording, limits: Thresholds | None = None) -> tuple[Groups, Keys]:
    """Return the calls of each series, by their start, and its key."""
    requests, limits = part.requests, limits or part.thresholds
    least = min(limits[CALLS], limits[MANY], limits[AT_ONCE])
    series, keys = group_calls(requests, least)
    is_vague = keys.basis == Basis.NONE
    operations = find_operations(requests, series.keep(is_vague).rows, limits)
    series, keys = series.keep(~is_vague), keys.take(rows_where(~is_vague))
    if len(operations):
        series = series.plus(operations)
        keys = find_keys(requests, series.first, as_calls=True)
    for test in (_are_long, _repeat_in_one_database, _are_per_item, _are_unpaused):
        chosen = test(requests, series, keys, limits) if len(series) else np.zeros(0, np.bool_)
        series, keys = series.keep(chosen), keys.take(rows_where(chosen))
    if requests.attributes.has_tests:
        from spanproof.topics.requests.n_plus_one.fixtures import revise_series

        series = revise_series(requests, series, least, limits[IN_TESTS])
        keys = find_keys(requests, series.first, as_calls=True)
    return series, keys


def find_revisions(part: Recording, series: Groups) -> Int64:
    """Mark the series in Brave's spans, in Spring's runners, and in the small fixtures of tests."""
    attributes = part.requests.attributes
    if attributes.has_tests:
        long_ones, _keys = find_series(part, part.thresholds.with_default(IN_TESTS, 0))
        is_added = series.sum(mask_of(long_ones.rows, len(part.requests))[series.rows]) == 0
    else:
        is_added = attributes.are_of_extension(part.requests.entry[series.first])
    return np.where(is_added | attributes.is_of_brave[series.first], _REVISION, 1)


def _are_many_or_slow(requests: Requests, series: Groups, limits: Thresholds) -> Mask:
    n_in_turn = _count_in_turn(requests, series)
    own_start, _ = requests.cover(series)
    covered = series.sum(
        requests.delays.time_spans(series.rows, requests.end[series.rows] - own_start).least
    )
    covered += series.sum(requests.attributes.prepared.preparing_ns[series.rows])
    share = limits[SHARE] * requests.delays.time_spans(requests.entry[series.first]).least
    slow = covered >= np.maximum(limits[TIME] * MS, share)
    return np.asarray((n_in_turn >= limits[MANY]) | (slow & (n_in_turn >= limits[CALLS])))


def _are_long(requests: Requests, series: Groups, keys: Keys, limits: Thresholds) -> Mask:
    arguments = requests, series, keys, limits
    return _are_long_anywhere(*arguments) | _are_at_once_from_one_line(*arguments)


def _are_at_once_from_one_line(
    requests: Requests, series: Groups, keys: Keys, limits: Thresholds
) -> Mask:
    """One line starts queries together, to one database, and most of them are for another item.

    Only a probe shows this. Queries that a library makes by itself have no line, and count as one.
    """
    attributes = requests.attributes
    chosen = attributes.values_hash.present[series.first]
    chosen = keys.text.only(chosen).matches(statements.is_for_one_item)
    if not chosen.any():
        return chosen
    own = series.keep(chosen)
    line = attributes.source_file.codes[own.rows], attributes.source_line[own.rows]
    lines = requests.by_start(
        Groups.by(own.rows, own.number, *line, *attributes.identify_databases(own.rows))
    )
    # They need no more than slow calls do, unless the number of fast calls is set.
    is_loop = lines.sizes >= limits.with_default(MANY, limits[CALLS])[MANY]
    is_loop &= 2 * lines.count_distinct(attributes.values_hash.codes[lines.rows]) > lines.sizes
    is_loop &= requests.cover(lines)[1] < lines.sizes  # some overlap
    return series.sum(mask_of(lines.first[is_loop], len(requests))[series.rows]) > 0


def _are_long_anywhere(requests: Requests, series: Groups, keys: Keys, limits: Thresholds) -> Mask:
    """Whichever lines make their calls."""
    chosen = _are_many_or_slow(requests, series, limits)
    # Some queries at once may go to as many shards. Those for one item each do not.
    queries = ~chosen & (keys.basis >= Basis.OPERATION) & (series.sizes >= limits[MANY])
    items = keys.text.only(queries & (series.sizes >= MANY.default)).matches(
        statements.is_for_one_item
    )
    dozens = series.sizes >= max(limits.with_default(AT_ONCE, _HTTP_AT_ONCE)[AT_ONCE], limits[MANY])
    if (http := ~chosen & dozens & (keys.basis == Basis.URL)).any():
        calls = series.keep(http), keys.take(rows_where(http))
        chosen[http] = ~fan_out_by_design(requests, *calls, CALLS.default)
    return np.asarray(chosen | items | (queries & (series.sizes >= limits[AT_ONCE])))


def _repeat_in_one_database(
    requests: Requests, series: Groups, _keys: Keys, limits: Thresholds
) -> Mask:
    """Not one query to each of several databases, which no JOIN or batch could replace."""
    attributes = requests.attributes
    place = number_keys(series.number, *attributes.identify_databases(series.rows))
    n_in_busiest = series.max(np.bincount(place)[place])
    is_enough = n_in_busiest >= min(limits[CALLS], limits[MANY], limits[AT_ONCE])
    return np.asarray(is_enough | ~attributes.is_database[series.first])


def _count_in_turn(requests: Requests, series: Groups) -> Int64:
    """How many calls do not overlap. Node.js rounds starts down, so its fast calls only seem to."""
    start, end = requests.start[series.rows], requests.end[series.rows]
    is_rounded = series.sum(start % MS) == 0
    end = np.maximum(end - MS * is_rounded[series.number], start)
    return Timeline(start, end, start).cover(series.places)[1]


def _are_per_item(requests: Requests, series: Groups, keys: Keys, limits: Thresholds) -> Mask:
    """Not bookkeeping, batches and pages, which repeat by design."""
    attributes, basis, text = requests.attributes, keys.basis, keys.text
    chosen: Mask = basis != Basis.BROKER_OR_MODEL
    if (marked := _are_marked_as_batches(requests, series)).any():
        chosen &= ~marked | _are_small_inserts(requests, series, keys, limits)
    for rows in (series.first, requests.local_parent[series.first]):  # or an ORM's span above it
        chosen &= ~attributes.db_operation.take(rows).matches(_is_bulk)
    chosen &= ~attributes.name.take(series.first).matches("PIPELINED".__eq__)  # Ruby's Redis
    chosen &= ~text.only((basis != Basis.STATEMENT) & (basis != Basis.URL)).matches(_is_bulk)
    chosen &= ~text.only(basis >= Basis.OPERATION).matches(statements.is_bookkeeping)
    chosen &= ~are_bookkeeping(requests, series.first, text.only(basis == Basis.STATEMENT))
    chosen &= ~are_batched(requests, series, keys) & ~are_at_start(requests, series)
    chosen &= ~are_of_test_code(requests, series)
    doubtful = text.only(chosen & (basis == Basis.STATEMENT)).matches(statements.may_be_bulk)
    chosen[doubtful] = ~_test_statements(requests, series, keys, doubtful, statements.are_batches)
    doubtful &= chosen
    chosen[doubtful] = ~_are_pages(requests, series, keys, doubtful, limits)
    if (http := chosen & (basis == Basis.URL)).any():
        calls = series.keep(http)
        n_paths = calls.count_distinct(attributes.read_paths(calls.rows).codes)
        are_pages = keys.are_pages[http] & (n_paths < CALLS.default)
        chosen[http] = _ask_for_items(requests, calls, limits) & ~are_pages
    return chosen


def _are_marked_as_batches(requests: Requests, series: Groups) -> Mask:
    return 2 * series.sum(requests.attributes.is_batch[series.rows]) >= series.sizes


def _are_small_inserts(requests: Requests, series: Groups, keys: Keys, limits: Thresholds) -> Mask:
    """Batches of two or three rows. An ORM's batch may have a span for each of its rows."""
    n_rows = series.max(requests.attributes.batch_size[series.rows])
    is_small = (n_rows > 1) & (n_rows <= statements.FEW_ROWS_MAX)
    is_small &= series.sizes >= n_rows * limits[CALLS]
    return keys.text.only(is_small).matches(statements.is_insert)


def _is_bulk(operation: str) -> bool:
    return bool(re.search(_BULK, re.split("[/.]", operation.partition(" ")[0])[-1]))


def _are_pages(
    requests: Requests, series: Groups, keys: Keys, chosen: Mask, limits: Thresholds
) -> Mask:
    """For the chosen series. What a probe saw vary counts for more than their text."""
    attributes, own = requests.attributes, series.keep(chosen)
    are_pages = _test_statements(requests, series, keys, chosen, statements.are_pages)
    for nth in rows_where(attributes.placeholder_hashes.present[own.first]).tolist():
        rows = own.members(nth)
        columns = attributes.statement, attributes.placeholder_hashes
        calls = zip(*(column.take(rows).to_list() for column in columns), strict=True)
        answer = vary_like_pages(calls, int(attributes.returned_rows[rows].max()), limits[CALLS])
        are_pages[nth] = are_pages[nth] if answer is None else answer
    return are_pages


def _test_statements(
    requests: Requests,
    series: Groups,
    keys: Keys,
    chosen: Mask,
    test: Callable[[str, Sequence[str]], bool],
) -> Mask:
    """For the chosen series: whether `test` excuses their shape and their different statements."""
    statement = requests.attributes.statement

    @cache
    def run(shape: int, codes: tuple[int, ...]) -> bool:
        texts = [statement.dictionary[code].as_py() for code in codes if code >= 0]
        return test(keys.text.dictionary[shape].as_py(), texts)

    own = (statement.codes[series.members(nth)].tolist() for nth in rows_where(chosen).tolist())
    distinct = (tuple(dict.fromkeys(codes)) for codes in own)
    pairs = zip(keys.text.codes[chosen].tolist(), distinct, strict=True)
    excused = [run(shape, codes[:_COMPARED_MAX]) and run(shape, codes) for shape, codes in pairs]
    return np.array(excused, np.bool_)


def _ask_for_items(requests: Requests, series: Groups, limits: Thresholds) -> Mask:
    """Series with many URLs, or that GET a few again and again because their items share them.

    Retries, and pages at one URL, never return to a URL after another one. Polls and heartbeats
    do, but they pause between rounds or wait in the call. Pauses in fewer than half of the rounds
    are put down to chance, such as garbage collection.
    """
    rows, later = series.rows, series.position > 0
    urls = requests.attributes.read_urls(rows).codes
    n_urls, n_changes = series.count_distinct(urls), series.sum(later & (urls != np.roll(urls, 1)))
    pauses = measure_pauses(requests, np.roll(rows, 1), rows)
    n_pauses = series.sum(later & (pauses >= limits[PAUSE] * MS))
    # There are sizes / n_urls rounds, and a poller pauses before each one but the first.
    unpaused = 2 * n_pauses * n_urls < series.sizes - n_urls
    brief = series.max(requests.delays.time_spans(rows).most) < LONG_POLL_NS
    lookups = requests.attributes.are_gets(series.first) & (n_changes >= n_urls) & unpaused & brief
    return np.asarray((n_urls >= min(limits[CALLS], limits[MANY])) | lookups)


def _are_unpaused(requests: Requests, series: Groups, keys: Keys, limits: Thresholds) -> Mask:
    """Not polls: half of their calls follow a pause in which the request made no other call."""
    rows, before = series.rows, np.roll(series.rows, 1)
    paused = (series.position > 0) & (measure_pauses(requests, before, rows) >= limits[POLL] * MS)
    polls = (keys.basis != Basis.URL) & (2 * series.sum(paused) >= series.sizes)
    polls &= 2 * series.sum(have_origins(requests, rows)) < series.sizes
    if not polls.any():
        return ~polls
    asked = mask_of(requests.entry[series.first[polls]], len(requests))
    prepared = requests.attributes.prepared  # the other spans of a query end no pause
    is_call = requests.is_call & ~prepared.is_step & ~requests.under(prepared.borrows)
    is_call &= ~requests.attributes.name.matches(FETCHES.match)
    calls = rows_where((is_call | mask_of(rows, len(requests))) & asked[requests.entry])
    # A poll that returns its connection for each pause begins and ends a transaction each time.
    resets = requests.attributes.db_operation.take(calls).matches("RESET".__eq__)
    is_control = resets | (find_control(requests, calls) > 0)
    is_long = 2 * requests.delays.doubt_calls(calls).least >= limits[POLL] * MS
    calls = calls[~is_control | is_long]
    calls = requests.by_start(Groups.by(calls, requests.entry[calls])).rows
    place = np.zeros(len(requests), np.int32)
    place[calls] = np.arange(calls.size)
    # Calls that start while the one before is still running are its steps, or its twins.
    quiet = requests.start[calls[place[rows] - 1]] <= requests.end[before]
    polls &= 2 * series.sum(paused & quiet) >= series.sizes
    polls[polls] = ~_test_statements(
        requests, series, keys, polls, lambda _, texts: statements.have_different_values(texts)
    )
    return ~polls
