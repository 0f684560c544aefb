"""A scheduler in each process: several processes of a service run one job, with the same effect.

    process 1   send_outbox ━━━━━━━━          ━         ━
                  SELECT ━  POST ━━  UPDATE ━
    process 2    send_outbox ━━━━━━━━          ━         ━
                   SELECT ━  POST ━━  UPDATE ━

A *run* is a root span that the probe marks as scheduled. Without that mark, it is an INTERNAL root
that begins by looking for work, and that its process starts at a regular interval. calls/effects.py
says what an effect is. The key is the service and the job's name.
"""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.effects import find_effects, looks_for_work
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.statements import is_bookkeeping, mask_statement
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    sort_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, merge_tallies
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import Style
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Thresholds

_RUNS_MIN: Final = 3  # of one process, which show its interval
_INTERVAL_MIN_NS: Final = 400 * MS
_INTERVAL_MAX_MS: Final = 10**12
_RESTART_NS: Final = 250 * MS  # no process replaces another one faster


def search_schedules() -> Steps[tuple[Tally, dict[str, int]]]:
    """By job. A case is a time at which it is due; its cost, the time of all runs but the first."""
    stretches = yield from survey_groups(_find_members, _have_several_processes)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_runs, stretches))
    found = yield from reduce_groups(rows, _tally_copies, merge_tallies)
    return (yield from describe_cases(found, _describe_run, (1, _describe_effect))), {}


def _find_members(requests: Requests) -> Members:
    def survey(some: Int32) -> Columns:
        name = hashes.of_texts(attributes.name.take(some))
        group = hash_columns(hashes.of_services(some), name)
        return {"group": group, "process": hashes.of_processes(some)}

    attributes, hashes = requests.attributes, requests.hashes
    rows = rows_where(requests.roots)
    may_run = requests.of_kind(SpanKind.INTERNAL)[rows] & ~requests.is_served[rows]
    rows = rows[(may_run | attributes.schedules.library.present[rows]) & requests.ordinary[rows]]
    rows = rows[requests.n_children[rows] > 0]
    keys = requests.service.codes, attributes.name.codes, requests.process
    return Members.of(rows, number_keys(*(key[rows] for key in keys)), requests.start, survey)


def _have_several_processes(jobs: Groups, classes: Columns, _limits: Thresholds) -> Mask:
    return jobs.count_distinct(number_rows(classes["process"])[jobs.rows]) >= 2


def _group_calls(requests: Requests, roots: Int32) -> Groups:
    """The calls and sends of those roots that may be runs, by start."""
    attributes = requests.attributes
    acts = requests.of_kind(SpanKind.CLIENT) | requests.of_kind(SpanKind.PRODUCER)
    rows = rows_where(acts & mask_of(roots, len(requests))[requests.entry])
    calls = requests.by_start(Groups.by(rows, requests.entry[rows]))
    texts = attributes.statement.take(calls.rows).templates(Style.STATEMENT)
    queries = calls.places.only(
        texts.matches(lambda text: not is_bookkeeping(mask_statement(text)))
    )
    first = queries.keep(queries.sizes > 0).first
    looking = calls.rows[first[texts.take(first).matches(looks_for_work)]]
    is_run = attributes.schedules.library.present | mask_of(requests.entry[looking], len(requests))
    return calls.keep(is_run[requests.entry[calls.first]])


def _send_runs(stretches: Stretches, part: Recording) -> Sent:
    requests, attributes, hashes = part.requests, part.requests.attributes, part.requests.hashes
    members, stretch = stretches.select(requests.remember(_find_members))
    calls = _group_calls(requests, members.rows)
    rows, effects = requests.entry[calls.first], find_effects(requests, calls)
    place = np.searchsorted(members.rows, rows)
    columns = identify_spans(requests, rows) | {
        "stretch": stretch[place],
        "group": members.classes["group"][members.number[place]],
        "process": hashes.of_processes(rows),
        "job": hashes.of_texts(attributes.schedules.key.take(rows)),
        "due": hashes.of_texts(attributes.schedules.due.take(rows)),
        "interval": attributes.schedules.interval_ms[rows].clip(0, _INTERVAL_MAX_MS) * MS,
        "start": requests.start[rows],
        "end": requests.end[rows],
        "calls_from": requests.start[calls.first],
        "calls_until": requests.end[calls.last],
        "effect": hashes.of_texts(effects.text),
        "call": requests.positions[effects.call],
        "keeps_track": effects.keeps_track,
    }
    return Sent(stretch[place], columns)


def _tally_copies(rows: Columns) -> Tally:
    if not (rows["effect"] >= 0).any():
        return {}
    rows = sort_rows(rows)
    spans = Timeline(rows["start"], rows["end"], rows["id"])
    copies = _group_copies(spans, rows | _describe_processes(spans, rows))
    copies = copies.keep(copies.sizes > 1)

    def describe(case: int) -> tuple[Int64, Facts]:
        own = copies.members(case)
        shown = np.stack([rows["position"][own], rows["call"][own]], axis=1).ravel()
        return shown[:ROWS_MAX], {"how": "processes", "deliveries": int(own.size)}

    cases = take_rows(rows, copies.first)
    columns = CaseColumns(cases["start"], cases["position"], rows["position"][copies.last])
    return tally_rows(
        cases,
        describe,
        lambda members: Cases.of(columns.take(members)),
        sizes=(copies.sizes,),
        n_spans=copies.sizes,
        cost_ns=copies.sum(spans.duration[copies.rows] * (copies.position > 0)),
    )


def _describe_processes(spans: Timeline, rows: Columns) -> Columns:
    """By run: when its process first and last ran the job, and the job's interval there, or 0.

    An interval that is not recorded is the median time between two starts, if two thirds of those
    times are within a fifth of it. The runs must also pause, unlike those of a busy worker.
    """
    runs = spans.by_start(group_rows(rows["stretch"], rows["job"], rows["process"]))
    born, died, interval = (np.zeros(len(spans), np.int64) for _ in range(3))
    born[runs.rows] = spans.start[runs.first][runs.number]
    died[runs.rows] = spans.end[runs.last][runs.number]
    if len(runs := runs.keep(runs.sizes >= _RUNS_MIN)):
        start = spans.start[runs.rows]
        gap = (start - np.roll(start, 1)) * (runs.position > 0)
        usual = runs.median(gap, skip=1)
        n_near = runs.sum(5 * abs(gap - usual[runs.number]) <= usual[runs.number])
        is_regular = (3 * n_near >= 2 * (runs.sizes - 1)) & (usual >= _INTERVAL_MIN_NS)
        is_regular &= 2 * runs.median(spans.duration[runs.rows]) < usual
        interval[runs.rows] = (usual * is_regular)[runs.number]
    interval = np.where(rows["interval"] > 0, rows["interval"], interval)
    return {"born": born, "died": died, "interval": interval}


def _group_copies(spans: Timeline, rows: Columns) -> Groups:
    """The runs that have one effect for one due time, each in another process."""
    chosen = rows_where((rows["effect"] >= 0) & ((rows["due"] >= 0) | (rows["interval"] > 0)))
    alike = group_rows(*(rows[name][chosen] for name in ("stretch", "job", "due", "effect")))
    alike = spans.by_start(Groups(chosen[alike.rows], alike.bounds))
    one, other = take_rows(rows, alike.rows[:-1]), take_rows(rows, alike.rows[1:])
    # Each process counts an interval from its own start, so the nearest run of another process is
    # at most half of it away. A process that only follows another one is its restart.
    repeats = 2 * (other["start"] - one["start"]) <= np.minimum(one["interval"], other["interval"])
    repeats &= other["born"] < one["died"] + _RESTART_NS
    repeats |= one["due"] >= 0
    repeats &= ~one["keeps_track"] | (other["calls_from"] < one["calls_until"])
    repeats &= alike.position[1:] > 0
    # The next due time begins where a process comes again.
    seen: set[int] = set()
    for pair in rows_where(repeats).tolist():
        if pair == 0 or not repeats[pair - 1]:
            seen.clear()
        seen.add(one["process"][pair])
        repeats[pair] = other["process"][pair] not in seen
    return alike.split(repeats)


def _describe_run(requests: Requests, span: Operation, facts: Facts) -> Description:
    library = requests.attributes.schedules.library.at(span.row)
    facts = {"service": span.service, "operation": span.label, **facts, "library": library}
    return Description(facts, (span.service, span.name, "in several processes"))


def _describe_effect(_requests: Requests, call: Operation, _facts: Facts) -> Description:
    return Description({"call": call.label, "called_at": str(call.source or "")})
