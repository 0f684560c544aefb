"""Serial calls: slow GET requests with different keys, one after another.

    GET /start     ━━━━━━━━━━━━━━━━━━━━━━━━
      GET /news    ━━━━━━━
      GET /weather        ━━━━━━━━
      GET /stocks                 ━━━━━━━━

They are the children of one span, or else the calls of one request, whatever their parents.
The spans cannot show whether a call needs the answer of the one before it.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Float64, Int32
from spanproof.calls.costs import are_on_critical_path, measure_calls
from spanproof.calls.keys import (
    Basis,
    find_keys,
)
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.pauses import measure_pauses
from spanproof.calls.requests import Requests
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, number_operations, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import advise, name_place
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

# The defaults of Sentry's detector (its documentation, "Consecutive HTTP").
CALLS: Final = Threshold("serial-calls", 3, "consecutive slow reads", 2)
TIME: Final = Threshold("serial-call-ms", 500.0, "duration of each read")
PAUSE: Final = Threshold("serial-pause-ms", 500.0, "maximum time between two reads")
SAVING: Final = Threshold(
    "serial-saving-ms", 2000.0, "time that running the reads concurrently would save"
)

_CONCURRENCY: Final = {
    "python": "asyncio.gather, or a ThreadPoolExecutor",
    "java": "CompletableFuture.allOf",
    "dotnet": "Task.WhenAll",
    "nodejs": "Promise.all",
    "webjs": "Promise.all",
    "go": "goroutines and a sync.WaitGroup",
}


def tally_serial(part: Recording) -> Tally:
    """By the parent's service, key and route. The cost is the calls' sum less the longest."""
    requests, limits, attributes = part.requests, part.thresholds, part.requests.attributes
    calls = requests.is_call & (requests.local_parent >= 0) & requests.ordinary
    reads = rows_where(calls & (requests.duration >= limits[TIME] * MS))
    reads = reads[measure_calls(requests, reads) >= limits[TIME] * MS]
    reads = reads[~attributes.failed[reads] & attributes.are_gets(reads)]
    if reads.size < limits[CALLS]:
        return {}
    keys, shape = find_keys(requests, reads), np.full(len(requests), -1, np.int32)
    is_read = (
        (keys.basis == Basis.URL) | (keys.basis == Basis.RPC) | (keys.basis == Basis.STATEMENT)
    )
    shape[reads] = np.where(is_read & ~keys.are_pages, keys.number, -1)
    parent, entry = requests.caller, requests.entry
    rows = rows_where(calls & mask_of(entry[reads], len(requests))[entry] & ~requests.connects)
    siblings = _find_runs(requests, Groups.by(rows, parent[rows]), shape, limits)
    rows = find_calls(requests, reads)[0]
    rows = rows[calls[rows] & ~requests.connects[rows]]
    others = _find_runs(requests, Groups.by(rows, entry[rows]), shape, limits)
    others = others.keep(others.sum(mask_of(siblings.rows, len(requests))[others.rows]) == 0)
    bounds = np.append(siblings.bounds, others.bounds[1:] + siblings.rows.size)
    runs = Groups(np.append(siblings.rows, others.rows), bounds.astype(np.int32))
    parents, saving = (
        np.append(parent[siblings.first], entry[others.first]),
        _measure_saving(requests, runs),
    )

    def describe(run: int) -> Example:
        span = Operation(requests, parents[run])
        facts = {
            "service": span.service,
            "operation": span.label,
            "calls": int(runs.sizes[run]),
            "saving_ns": int(saving[run]),
        }
        rows = [span.row, *runs.members(run)[:ROWS_MAX]]
        roles = ["", *(f"read {nth}" for nth in range(1, len(rows)))]
        return Example((span.service, span.key), rows, facts, span.request, culprit=1, roles=roles)

    cost = saving * are_on_critical_path(requests, runs.last)
    return tally(
        requests,
        parents,
        (number_operations(requests, parents),),
        describe,
        marked=(runs.first, parents),
        sizes=(saving,),
        cost_ns=cost,
    )


def _find_runs(requests: Requests, calls: Groups, shape: Int32, limits: Thresholds) -> Groups:
    """Among each group of calls. `shape` is by row, and −1 for a call that is no slow read."""
    calls = requests.by_start(calls)
    before, after = calls.rows[:-1], calls.rows[1:]
    pause = measure_pauses(requests, before, after)
    unlike = (shape[before] >= 0) & (shape[after] >= 0) & (shape[before] != shape[after])
    runs = calls.split(unlike & (pause >= 0) & (pause <= limits[PAUSE] * MS))
    runs = runs.keep(runs.count_distinct(shape[runs.rows]) >= limits[CALLS])
    return runs.keep(_measure_saving(requests, runs) >= limits[SAVING] * MS)


def _measure_saving(requests: Requests, runs: Groups) -> Float64:
    duration = measure_calls(requests, runs.rows)
    return runs.sum(duration) - runs.max(duration)


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{facts['calls']:,} slow reads in {name_place(total)} run one after another; if they are "
        f"independent, running them concurrently saves up to {roughly(facts['saving_ns'])}"
    )
    if total.n_cases > 1:
        message += f" (seen in {total.n_cases:,} requests)"
    advice = advise("make independent calls at the same time", _CONCURRENCY, total)
    return total.finding(
        CODES,
        "pattern.serial_calls",
        message,
        {"requests": total.n_cases},
        advice=advice,
        is_of_worst_case=True,
    )


RULE: Final = Rule({"runs": tally_serial}, describe_each(_describe), (CALLS, TIME, PAUSE, SAVING))
