"""Applies a filter to inputs: whole traces, with the log records and metric points that match.

It takes three steps, so that an engine can take them for input of any size: `list_traces` of each
piece, `choose_traces` of all lists, and `keep_chosen` of each piece.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import reduce
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import UsageError, suggestion
from spanproof.findings.durations import moment, plural
from spanproof.findings.lists import keep_first
from spanproof.findings.printable import printable
from spanproof.formats.filter import Condition, Filter
from spanproof.formats.reading import Reading, Unsettled, count_signals
from spanproof.sources.dating import (
    Dating,
    Measures,
    Period,
    find_period,
    find_services,
    measure,
    merge_measures,
)
from spanproof.table import views
from spanproof.table.copies import drop_items, find_repeats
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.metrics import POINTS
from spanproof.table.parts import compacted
from spanproof.vocabulary.attributes import SERVICE_NAME

TRACES: Final = {"high": "<i8", "low": "<i8", "mark": "|i1"}
"""The columns of a list of traces: the halves of an id, and where it was seen."""
# A span matches, lies outside the time range, has the right names but no time, or has neither.
_OF_LOG, _MATCHES, _OUTSIDE, _UNDATED, _OTHER = range(5)
_NAMES_MAX: Final = 1000  # kept for a suggestion

Traces = dict[str, np.ndarray]


class Survey(NamedTuple):
    """What an input holds: when its spans (or else its other records) begin, and some names."""

    times: Measures = {}  # noqa: RUF012 (never changed)
    has_spans: bool = False
    services: tuple[str, ...] = ()
    operations: tuple[str, ...] = ()

    @property
    def period(self) -> Period:
        return find_period(self.times)

    def merged(self, other: Survey) -> Survey:
        timed = [each for each in (self, other) if each.has_spans] or [self, other]
        return Survey(
            reduce(merge_measures, (each.times for each in timed)),
            self.has_spans or other.has_spans,
            _keep_first_names(self.services + other.services),
            _keep_first_names(self.operations + other.operations),
        )


class Counts(NamedTuple):
    n_traces: int = 0
    n_chosen: int = 0
    n_undated: int = 0
    """Those of the chosen traces that have no usable time."""


def select(readings: Sequence[Reading], where: Filter) -> list[Reading]:
    """The inputs with only what the filter selects of them together. Raises UsageError."""
    survey = reduce(Survey.merged, map(take_survey, readings))
    period = survey.period
    condition = where.resolve(period.first_ns, period.last_ns)
    lists = [list_traces(read, condition, period.dating) for read in readings]
    traces = {name: np.concatenate([each[name] for each in lists]) for name in TRACES}
    is_chosen, counts = choose_traces(traces)
    chosen = {name: column[is_chosen] for name, column in traces.items()}
    kept = [keep_chosen(read, condition, period.dating, chosen) for read in readings]
    return describe_selection(kept, where, survey, counts)


def take_survey(read: Reading) -> Survey:
    """Raises UsageError for an input to which no filter applies."""
    if read.has_events:
        raise refuse_input(read.path)
    held, has_spans = read.mixed, bool(len(read.table))
    kinds = ["spans"] if has_spans else ["logs", *POINTS]
    services = (n for table in held.tables for n in table.attribute("resources", SERVICE_NAME))
    return Survey(
        reduce(merge_measures, (measure(held, kind) for kind in kinds)),
        has_spans,
        _keep_first_names(name for name in services if isinstance(name, str)),
        _keep_first_names(read.table.codes("spans", "name")[1].to_pylist()),
    )


def refuse_input(path: str) -> UsageError:
    return UsageError(
        f"{path} has no traces to select from", "remove --service, --operation, --since and --until"
    )


def list_traces(read: Reading, condition: Condition, dating: Dating) -> Traces:
    """The distinct trace ids of its spans and log records, with the columns of `TRACES`."""
    of_spans = _match(read, "spans", condition, dating)
    marks = np.concatenate([of_spans, np.full(len(read.logs), _OF_LOG)]).astype(np.int8)
    ids = [id_words(read.table, "spans", "trace_id"), id_words(read.logs, "logs", "trace_id")]
    high, low = np.concatenate(ids).T
    rows = ~find_repeats(high, low, marks) & ((high | low) != 0)
    return {"high": high[rows], "low": low[rows], "mark": marks[rows]}


def choose_traces(traces: Traces) -> tuple[Mask, Counts]:
    """By row, whether a span of that trace matches, or may match but has no time to go by."""
    low, mark = traces["low"], traces["mark"]
    keys, is_cut = hash_columns(traces["high"], low), traces["high"] == 0

    def spread(rows: Mask) -> Mask:
        """To whole traces. An id cut to 64 bits goes with the whole id."""
        found = np.isin(keys, keys[rows]) | np.isin(low, low[rows & is_cut])
        return found | (is_cut & np.isin(low, low[rows]))

    is_chosen = spread(mark == _MATCHES)
    is_undated = spread(mark == _UNDATED) & ~is_chosen & ~spread(mark == _OUTSIDE)
    is_chosen |= is_undated
    has_spans = mark != _OF_LOG
    counted = (has_spans, has_spans & is_chosen, has_spans & is_undated)
    return is_chosen, Counts(*(np.unique(keys[rows]).size for rows in counted))


def keep_chosen(read: Reading, condition: Condition, dating: Dating, chosen: Traces) -> Reading:
    """The input with the records that match or belong to these traces."""
    keys = hash_columns(chosen["high"], chosen["low"])
    kinds = ("spans", "logs", *POINTS)
    kept = {kind: _match(read, kind, condition, dating) == _MATCHES for kind in kinds}
    for kind, table in (("spans", read.table), ("logs", read.logs)):
        kept[kind] |= np.isin(hash_columns(*id_words(table, kind, "trace_id").T), keys)
    held = drop_items(read.mixed, {kind: ~mask for kind, mask in kept.items()})
    spans = held.traces
    if len(spans) < len(read.table):  # the names of the others must not switch a check on
        spans = replace(compacted(spans), part=None)
    return replace(
        read, table=spans, metrics=held.metrics, logs=held.logs, signals=count_signals(held)
    )


def describe_selection(
    readings: Sequence[Reading], where: Filter, survey: Survey, counts: Counts
) -> list[Reading]:
    """Mark the inputs as a window if traces were left out. Raises UsageError if all were."""
    first, *others = readings
    condition = where.resolve(*survey.period[:2])
    has_records = any(len(read.table) or read.signals for read in readings)
    has_matches = counts.n_chosen > counts.n_undated or (has_records and not counts.n_traces)
    if survey.period.last_ns and not has_matches:
        raise UsageError(f"no trace has a span {condition.describe()}", advise(condition, survey))
    remarks = (*first.remarks, *_list_absent(condition, survey))
    remarks += tuple(
        _list_odd_times(condition, survey.period, counts, is_relative=where.is_relative)
    )
    if counts.n_chosen == counts.n_traces:
        return [replace(first, remarks=remarks), *others]
    edges = (first.unsettled or Unsettled()).widen(
        has_past=condition.has_names or condition.since_ns is not None,
        has_future=condition.has_names or condition.until_ns is not None,
    )
    if not first.backend:  # which has left out more than are counted here
        share = f"{counts.n_chosen:,} of {plural(counts.n_traces, 'trace')}"
        remarks += (
            f"the filter selects {share}, those {condition.describe()}{describe_doubt(condition)}",
        )
    return [replace(first, unsettled=edges, remarks=remarks), *others]


def _list_absent(condition: Condition, survey: Survey) -> Iterator[str]:
    """One of several names may be misspelt."""
    for wanted, known in (
        (condition.services, survey.services),
        (condition.operations, survey.operations),
    ):
        for name in wanted if len(known) < _NAMES_MAX else ():
            if name not in known and name.lower() not in known:
                yield f"nothing matches {name!r}, so it was not checked"


def _list_odd_times(
    condition: Condition, period: Period, counts: Counts, *, is_relative: bool
) -> Iterator[str]:
    if counts.n_undated:
        yield f"the filter keeps {plural(counts.n_undated, 'trace')} without a usable time"
    if period.future_ns and is_relative:
        yield (
            f"some times lie in the future, up to {moment(period.future_ns)[:19]}Z; "
            f"the filter takes {moment(period.last_ns)[:19]}Z as the end of the input"
        )
    is_tail = is_relative and condition.until_ns is None and not condition.has_names
    if is_tail and counts.n_chosen == 1 < counts.n_traces:
        yield "only the last trace lies in that range; if its clock is wrong, give --since a date"


def describe_doubt(condition: Condition) -> str:
    """What a selection of requests by their kind can hide, as the end of a sentence."""
    is_narrow = condition.has_names or condition.query
    return "; lost context and queues may not show without the others" if is_narrow else ""


def advise(condition: Condition, survey: Survey) -> str:
    """What to change if nothing matches."""
    for wanted, known, noun in (
        (condition.services, survey.services, "services"),
        (condition.operations, survey.operations, "span names"),
    ):
        if wanted and known and set(wanted).isdisjoint(known):
            listed = ", ".join(keep_first(known, 10, "…"))
            hint = suggestion(wanted[0], known, f"the {noun} are {listed}", quoted=True)
            return printable(hint, 500)
    if not condition.has_times:
        return "one span must meet all conditions"
    first, last = (moment(time_ns)[:19] for time_ns in survey.period[:2])
    return f"the input is from {first}Z to {last}Z; a time without an offset is in UTC"


def _match(read: Reading, kind: str, condition: Condition, dating: Dating) -> Int64:
    """The mark of each row of that batch. Only spans have operations."""
    condition = condition.add_lower_case() if read.backend == "zipkin" else condition
    names, rows = find_services(read.mixed, kind)
    matches = np.ones(rows.size, np.bool_)
    if condition.services:
        matches &= np.array([name in condition.services for name in names], np.bool_)[rows]
    if condition.operations and kind == "spans":
        codes, known = read.table.codes("spans", "name")
        wanted = [views.code_of(known, name) for name in condition.operations]
        matches &= np.isin(codes, [code for code in wanted if code >= 0])
    if not condition.has_times:
        return np.where(matches, _MATCHES, _OTHER)
    times, is_usable = dating.read(read.mixed, kind)
    is_within = is_usable & (times >= (condition.since_ns or 0))
    if condition.until_ns is not None:
        is_within &= times < condition.until_ns
    cases = [matches & is_within, is_usable & ~is_within, matches & ~is_usable]
    return np.select(cases, [_MATCHES, _OUTSIDE, _UNDATED], _OTHER)


def _keep_first_names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(set(names))[:_NAMES_MAX])
