"""Which recurring work (calls/recurring.py) has a leaked context, and is no job that will end.

A job that polls until it is done looks like a timer while it runs. But it stops while its process
goes on, so the first pass finds the processes with a series, and the second their last spans.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from operator import add, or_
from typing import Final

import numpy as np

from spanproof.arrays import Int64, is_in
from spanproof.calls.operation import Operation
from spanproof.calls.recurring import Series, find_series
from spanproof.findings import ROWS_MAX
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.tallies import Example, Tally, merge_tallies, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold

RUNS: Final = Threshold("leaked-runs", 10, "runs of a timer or consumer after their request", 2)
CLEAR_NS: Final = 300_000 * MS  # a shorter series is minor, and needs more runs
_MORE_RUNS: Final = 3  # times as many
_ENDLESS_NS: Final = 24 * 3600_000 * MS  # so long a series counts even if it has stopped
_MISSED_MAX: Final = 2  # of its longest pauses, after which a series has stopped
_EXPORT_NS: Final = 10_000 * MS  # for which its last runs may be on their way

_Key = tuple[str, ...]


def search_timers() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service and kind of run. A case is a series that goes on."""
    processes = yield from collect(_find_processes, or_)
    if not processes:
        return {}, {}
    # The union of two counters has the greater value of each key.
    last_ns = yield from collect(partial(_find_last_starts, processes), or_)
    found = yield from collect(partial(_tally_series, last_ns), merge_tallies)
    n_stopped = yield from collect(partial(_count_stopped, last_ns), add)
    # Where each request starts a job that ends, the newest jobs are always still running.
    return {
        name: total
        for name, total in found.items()
        if total.n_cases > n_stopped[total.worst.key] or total.rank[0] >= _ENDLESS_NS
    }, {}


def has_stopped(starts: Int64, last_ns: int) -> bool:
    """Whether runs with these ascending starts have ended for good by the time `last_ns`."""
    is_endless = starts[-1] - starts[0] >= _ENDLESS_NS
    silence_ns = last_ns - int(starts[-1])
    return not is_endless and silence_ns > _MISSED_MAX * int(np.diff(starts).max()) + _EXPORT_NS


def _list_series(part: Recording) -> list[Series]:
    n_min, start = part.thresholds[RUNS], part.requests.start

    def is_enough(series: Series) -> bool:
        is_clear = start[series.runs[-1]] - start[series.runs[0]] >= CLEAR_NS
        return is_clear or series.runs.size >= _MORE_RUNS * n_min

    return [*filter(is_enough, part.requests.remember(find_series, n_min))]


def _hash_process(part: Recording, series: Series) -> int:
    return int(part.requests.hashes.of_processes(series.runs[-1:])[0])


def _find_processes(part: Recording) -> frozenset[int]:
    return frozenset(_hash_process(part, one) for one in _list_series(part))


def _find_last_starts(processes: frozenset[int], part: Recording) -> Counter[int]:
    requests = part.requests
    process = requests.hashes.of_processes(np.arange(len(requests)))
    rows = rows_where(is_in(process, np.array([*processes], np.int64)) & requests.timed)
    alike = Groups.by(rows, requests.process[rows])
    latest = alike.max(requests.start[alike.rows])
    return Counter(dict(zip(process[alike.first].tolist(), latest.tolist(), strict=True)))


def _select_series(last_ns: Counter[int], part: Recording, *, stopped: bool) -> list[Series]:
    start = part.requests.start
    return [
        one
        for one in _list_series(part)
        if has_stopped(start[one.runs], last_ns[_hash_process(part, one)]) == stopped
    ]


def _name_series(part: Recording, series: Series) -> _Key:
    run = Operation(part.requests, series.runs[0])
    return run.service, "timer", run.key


def _count_stopped(last_ns: Counter[int], part: Recording) -> Counter[_Key]:
    return Counter(_name_series(part, one) for one in _select_series(last_ns, part, stopped=True))


def _tally_series(last_ns: Counter[int], part: Recording) -> Tally:
    if not (series := _select_series(last_ns, part, stopped=False)):
        return {}
    requests = part.requests
    columns = [(one.top, one.runs[0], one.runs[-1], one.runs.size) for one in series]
    tops, first, last, sizes = np.array(columns, np.int32).T.copy()
    lasts_ns = requests.start[last] - requests.start[first]

    def describe(case: int) -> Example:
        top, runs = series[case]
        run = Operation(requests, runs[0])
        facts = {
            "service": run.service,
            "parent": Operation(requests, top).request,
            "operation": run.label,
            "in_one_trace": int(runs.size),
            "lasts_ns": int(lasts_ns[case]),
            "is_requeued": bool(requests.of_kind(SpanKind.PRODUCER)[requests.parent[run.row]]),
        }
        if tracer := requests.attributes.spellings.tracer_at(top):
            facts["library"] = str(tracer)
        return Example(_name_series(part, series[case]), [top, *runs[:ROWS_MAX]], facts)

    return tally(
        requests,
        tops,
        (np.arange(tops.size),),  # groups of one name are added up
        describe,
        marked=(last, tops),
        sizes=(lasts_ns,),
        n_spans=sizes,
    )
