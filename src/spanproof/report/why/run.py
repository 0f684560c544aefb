"""`why`: inputs and a question → the two periods → a report."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields, replace
from datetime import datetime, timedelta
from functools import partial
from time import time_ns
from typing import Any, Final, Unpack

import numpy as np

from spanproof.diagnosis.why.changes import BEFORE, DURING, Change
from spanproof.diagnosis.why.comparison import choose_division, find_changes, find_moment
from spanproof.diagnosis.why.gate import compare_counts
from spanproof.diagnosis.why.groups import divide_by_attribute
from spanproof.diagnosis.why.model import Diagnosis
from spanproof.diagnosis.why.summary import diagnose
from spanproof.diagnosis.why.telemetry import EARLIEST, LATEST, Division, Interval, Telemetry
from spanproof.errors import UsageError
from spanproof.findings.durations import moment
from spanproof.formats.filter import Filter
from spanproof.formats.moments import DAY_NS, find_latest_real_ns, parse_duration, parse_moment
from spanproof.page.trace.selection import find_spans, select_traces
from spanproof.recording import Options, Recording, Source
from spanproof.recording.files import expand, is_backend, plainly_paths
from spanproof.report.plan import Plan
from spanproof.report.why.checks import add_findings, find_new, read_plan
from spanproof.report.why.opening import Config, run_opened
from spanproof.report.why.result import WhyReport
from spanproof.table.mixed import Mixed
from spanproof.table.time_units import is_date

_AROUND: Final = "10m"


def why(
    source: Source | None = None,
    *,
    before: Source | None = None,
    during: Source | None = None,
    at: str | int | datetime | None = None,
    window: str | timedelta | None = None,
    by: str | None = None,
    counts: bool = False,
    config: Config = None,
    memory: int | str | None = None,
    **options: Unpack[Options],
) -> WhyReport:
    """Find what changed between a good period and a bad one, as `spanproof why` does.

    Each input is one or more paths, or anything else that a `Recording` accepts. Give `before` and
    `during`, or a `source` that has both periods. It is divided by one of these, or else at the
    moment where it changes most:

    - `at`: when the bad period began, such as "14:05", a `datetime` or a Unix time. A time without
      a zone is in UTC. `window`, such as "10m", limits both periods. Of a backend, ten minutes
      are fetched on each side by default.
    - `by`: "KEY=VALUE" compares the requests with that attribute value against the rest. "KEY"
      tries each value, except the oldest of numbered versions, and reports the worst.

    With `counts`, it compares only how many queries and calls each route makes for a request.
    `changed` is then true if any of those rose, whatever the times.

    `config` is the settings file to use instead of the project's.

    If input that is given as paths does not fit in memory, whole traces are sampled, and the
    report's `sample` says how many. `memory` sets the bound, in bytes or as a text such as "600MB".
    By default, or with "auto", input that exceeds the free memory gets the bound of `check`.

    Raises UsageError for arguments that do not fit together or do not fit the data, TraceError for
    unreadable input, and LimitError for input that neither fits in memory nor can be sampled.
    """
    _validate(source, before, during, at, window, by)
    if counts and source is not None and at is None and by is None:
        hint = "give --before FILES --during FILES, or --at or --by"
        raise UsageError("--counts does not search for the moment of a change", hint)
    plan = read_plan(config)
    if at is not None and plainly_paths(source) and any(map(is_backend, expand(source))):
        at, options["where"] = _fetch_around(at, window, options.get("where") or Filter())
    narrow = None
    if at is not None and window is not None and not options.get("where"):
        narrow = partial(_select_window, at, window)
    compare = partial(_compare, plan, at=at, window=window, by=by, counts=counts)
    sources = [before, during] if source is None else [source]
    return run_opened(compare, sources, config, options, memory, narrow)


def _compare(
    plan: Plan,
    recordings: list[Recording],
    share: float,
    *,
    at: str | int | datetime | None,
    window: str | timedelta | None,
    by: str | None,
    counts: bool,
) -> WhyReport:
    if len(recordings) == 2:
        first, second = recordings
        return (_count_inputs if counts else _compare_inputs)(plan, first, second, share)
    (recording,) = recordings
    telemetry = _prepare(recording, share=share)
    if by is not None:
        divisions = [*divide_by_attribute(telemetry, by)]
    elif at is not None:
        divisions = [telemetry.divide_by_time(*_place_moment(telemetry, at, window))]
    else:
        return _compare_parts(plan, recording, telemetry, *find_moment(telemetry))
    if counts:
        return _count_parts(plan, recording, telemetry, divisions)
    return _compare_parts(plan, recording, telemetry, *choose_division(telemetry, divisions))


def compare_intervals(
    recording: Recording,
    before: Interval,
    during: Interval,
    config: Config = None,
    *,
    counts: bool = False,
    states_moment: bool = True,
) -> WhyReport:
    """Internal: the requests that start in two intervals, which do not overlap.

    With `states_moment`, the headline dates the change at the start of the second.
    """
    telemetry = _prepare(recording)
    division = replace(telemetry.divide_by_time(before, during), states_moment=states_moment)
    if counts:
        return _count_parts(read_plan(config), recording, telemetry, [division])
    changes = find_changes(telemetry, division)
    return _compare_parts(read_plan(config), recording, telemetry, division, changes)


def count_if_too_few(compare: Callable[..., WhyReport]) -> WhyReport:
    """Internal: a developer sends too few requests for statistics, but one is enough to count.

    `compare` takes `counts`. That ignores failed requests, so it is not used if more of them fail.
    """
    timed = compare(counts=False)
    before, during = timed.before, timed.during
    fails_more = during.failed * before.requests > before.failed * during.requests
    if (
        timed.changed
        or not timed.too_few
        or fails_more
        or not (before.requests and during.requests)
    ):
        return timed
    if (counted := compare(counts=True)).too_few:
        return timed
    note = f"only queries and calls were counted; for times and failures, {timed.too_few}"
    return replace(counted, operations=timed.operations, notes=(note, *counted.notes))


def _validate(source: Any, before: Any, during: Any, at: Any, window: Any, by: Any) -> None:
    both = "give --before FILES --during FILES, or one recording that has both periods"
    if source is not None and (before is not None or during is not None):
        raise UsageError("a recording cannot be combined with --before or --during", both)
    if source is None and (before is None or during is None):
        missing = "--during" if before is not None else "--before" if during is not None else ""
        raise UsageError(f"{missing} is missing" if missing else "no input", both)
    if source is None and (at is not None or by is not None):
        raise UsageError("--at and --by divide one recording", "remove --before and --during")
    if at is not None and by is not None:
        raise UsageError("--at cannot be combined with --by", "remove one of them")
    if window is not None and at is None:
        raise UsageError("--window needs --at", "add --at TIME")
    if window is not None:
        parse_duration(window)
    if at is not None:
        parse_moment(at, 0, 0)


def _fetch_around(
    at: str | int | datetime, window: str | timedelta | None, where: Filter
) -> tuple[str, Filter]:
    """For a backend: (the moment, counted from now; the filter, with a range around it)."""
    now_ns = time_ns()
    at_ns, length_ns = parse_moment(at, now_ns - DAY_NS, now_ns), parse_duration(window or _AROUND)
    since = moment(max(at_ns - length_ns, 0)) if where.since is None else where.since
    until = moment(at_ns + length_ns) if where.until is None else where.until
    return moment(at_ns), replace(where, since=since, until=until)


def _select_window(
    at: str | int | datetime, window: str | timedelta, first_ns: int, last_ns: int
) -> Filter:
    """For input that does not fit: the rest of it would only thin the sample of both periods."""
    at_ns, length_ns = parse_moment(at, first_ns, last_ns), parse_duration(window)
    until_ns = min(at_ns + length_ns, LATEST)
    return Filter(since=moment(max(at_ns - length_ns, 0)), until=moment(until_ns))


def _prepare(first: Recording, second: Recording | None = None, share: float = 1) -> Telemetry:
    n_spans = sum(len(each.spans) for each in (first, second) if each is not None)
    first.how.announce(f"comparing {n_spans:,} spans")
    return Telemetry(first, second, share)


def _place_moment(
    telemetry: Telemetry, at: str | int | datetime, window: str | timedelta | None
) -> tuple[Interval, Interval]:
    starts = telemetry.start_ns[telemetry.scene.root >= 0]
    if not starts.size:
        return (EARLIEST, EARLIEST), (EARLIEST, LATEST)
    real = starts[is_date(starts) & (starts <= find_latest_real_ns())]
    first, last = int(starts.min()), int(starts.max())
    at_ns = parse_moment(at, first, int(real.max()) if real.size else last)
    if not first < at_ns <= last:
        raise UsageError(
            f"{moment(at_ns)} does not divide the requests, "
            f"which start from {moment(first)[:19]}Z to {moment(last)[:19]}Z",
            "a time without an offset is in UTC; for local time, write for example 14:05+02:00",
        )
    length = LATEST if window is None else parse_duration(window)
    return (max(at_ns - length, EARLIEST), at_ns), (at_ns, min(at_ns + length, LATEST))


def _compare_inputs(plan: Plan, first: Recording, second: Recording, share: float) -> WhyReport:
    pool = ThreadPoolExecutor(1)  # kernels and most of NumPy release the interpreter's lock
    try:
        reading = pool.submit(lambda: first.spans)
        _ = second.spans
        offset = len(reading.result())
        checking = pool.submit(find_new, plan, second, lambda: first, offset)
        telemetry = _prepare(first, second, share)
        division = telemetry.divide_by_input()
        changes = find_changes(telemetry, division)
        diagnosis = diagnose(telemetry, division, changes, *checking.result())
    finally:
        pool.shutdown(wait=False)
    if _compares_findings(diagnosis):
        diagnosis = add_findings(
            plan, diagnosis, first, second, of_requests_only=True, is_sample=share < 1
        )
    return _report(diagnosis, first, second)


def _compare_parts(
    plan: Plan,
    recording: Recording,
    telemetry: Telemetry,
    division: Division,
    changes: list[Change],
) -> WhyReport:
    """The whole recording is checked, because a part of a run can look wrong by itself."""
    new = find_new(plan, recording, partial(_open_side, recording, division, BEFORE))
    diagnosis = diagnose(telemetry, division, changes, *new)
    if _compares_findings(diagnosis):
        diagnosis = _add_findings_of_parts(plan, diagnosis, recording, division)
    return _report(diagnosis, recording)


def _compares_findings(diagnosis: Diagnosis) -> bool:
    """An incident can hide a finding, as when requests fail before they reach it."""
    return bool(
        diagnosis.routes or diagnosis.repairs or not (diagnosis.suspects or diagnosis.too_few)
    )


def _count_inputs(plan: Plan, first: Recording, second: Recording, share: float) -> WhyReport:
    telemetry = _prepare(first, second, share)
    diagnosis = compare_counts(telemetry, telemetry.divide_by_input())
    diagnosis = add_findings(plan, diagnosis, first, second, is_sample=share < 1)
    return _report(diagnosis, first, second)


def _count_parts(
    plan: Plan, recording: Recording, telemetry: Telemetry, divisions: list[Division]
) -> WhyReport:
    """Of several divisions, the first whose counts rose."""
    pairs = [(compare_counts(telemetry, division), division) for division in divisions]
    diagnosis, division = max(pairs, key=lambda pair: pair[0].changed)
    return _report(_add_findings_of_parts(plan, diagnosis, recording, division), recording)


def _add_findings_of_parts(
    plan: Plan, diagnosis: Diagnosis, recording: Recording, division: Division
) -> Diagnosis:
    before, during = (_open_side(recording, division, side) for side in (BEFORE, DURING))
    is_sample = division.split.share < 1
    return add_findings(plan, diagnosis, before, during, of_requests_only=True, is_sample=is_sample)


def _open_side(recording: Recording, division: Division, side: int) -> Recording:
    return recording.with_spans(recording.spans.keep(division.split.side == side))


def _report(diagnosis: Diagnosis, *recordings: Recording) -> WhyReport:
    """It keeps the traces of its examples, but no recording."""
    bad = {each.bad.trace_id for each in diagnosis.suspects if each.bad}
    good = {each.good.trace_id for each in diagnosis.suspects if each.good}
    chosen = [np.zeros(len(each.spans), np.bool_) for each in recordings]
    for trace_id in bad | good:  # two inputs may both have an id, as seeded runs do
        for side in (-1, 0) if trace_id in bad else (0, -1):
            if (spans := find_spans(recordings[side].spans, "trace_id", [trace_id])).any():
                chosen[side] |= spans
                break
    tables = map(select_traces, recordings, chosen) if bad | good else ()
    examples = Mixed.concat(Mixed(traces=spans, logs=logs) for spans, logs in tables)
    values = {each.name: getattr(diagnosis, each.name) for each in fields(diagnosis)}
    return WhyReport(**values, _examples=examples)
