"""Retry storms: retries multiply across layers, or follow each other without a pause.

    nested   try ✗━━━━━━━━━  try ✗━━━━━━━━━        tight   GET ✗━ ✗━ ✗━ ✗━ ✗━
               GET ✗━ ✗━ ✗━    GET ✗━ ✗━ ✗━

A storm is *nested* if attempts at one target lie below several attempts of a run, and *tight* if a
run at one URL has no pauses.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32
from spanproof.calls.accounts import ON_EXPIRED, describe_expired
from spanproof.calls.costs import are_on_critical_path
from spanproof.calls.endings import count_expired
from spanproof.calls.forests import find_tops
from spanproof.calls.keys import (
    number_targets,
)
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import LONG_POLL_NS, find_attempts
from spanproof.calls.pauses import measure_pauses
from spanproof.calls.requests import Requests
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, number_operations, tally
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import advise, describe_cost, name_place
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

NESTED: Final = Threshold("retry-nested", 6, "attempts, if two layers retry", 2)
TIGHT: Final = Threshold("retry-tight", 5, "attempts, if there is no pause between them", 2)
PAUSE: Final = Threshold(
    "retry-pause-ms", 10.0, "median time between attempts that counts as a pause"
)

_LAYERS_MAX: Final = 8  # above an attempt that are looked at
_BACKOFF: Final = {
    "python": "Retry(total=3, backoff_factor=0.5, status_forcelist=[503]) (urllib3), or "
    "wait_random_exponential (tenacity)",
    "dotnet": "Polly's DelayBackoffType.Exponential with UseJitter",
    "nodejs": "p-retry with randomize: true",
}


class _Nesting(NamedTuple):
    """Attempts below other runs, grouped by that run and by their target."""

    inner: Groups
    worst: Int32  # by run: its largest group in `inner`, if that is a storm; else −1


def tally_storms(part: Recording) -> Tally:
    """By service, keys and route. A case is a run; its cost, the time after the first try."""
    requests, limits = part.requests, part.thresholds
    runs = requests.remember(find_attempts)
    if not len(runs):
        return {}
    layers = _layers_above(requests, runs)
    nesting = _find_nesting(requests, limits, runs, layers)
    nested, pause = nesting.worst >= 0, _median_pauses(requests, runs)
    tight = (runs.sizes >= limits[TIGHT]) & (pause < limits[PAUSE] * MS)
    tight &= requests.attributes.url.present[runs.first]
    tight &= runs.median(requests.duration[runs.rows]) < LONG_POLL_NS
    inner = np.zeros(len(runs), np.bool_)
    for above in layers:
        inner |= np.append(nested[runs.number], False)[above[runs.bounds[:-1]]]
    storms = rows_where((nested | tight) & ~inner)
    first, last = runs.first[storms], runs.last[storms]
    sizes = np.where(nested, np.append(nesting.inner.sizes, 0)[nesting.worst], runs.sizes)[storms]

    innermost = np.append(nesting.inner.first, 0)[nesting.worst[storms]]
    innermost = np.where(nested[storms], innermost, first)

    def show(attempts: Int32) -> Int32:
        """Wrappers that failed are attempts themselves."""
        wrappers = requests.wrapper[attempts]
        return wrappers if requests.attributes.failed[wrappers].any() else attempts

    def describe(storm: int) -> Example:
        run = int(storms[storm])
        outer, call = show(runs.members(run)), Operation(requests, first[storm])
        facts: dict[str, Any] = {
            "how": "nested" if nested[run] else "tight",
            "service": call.service,
            "operation": call.label,
            "attempts": int(sizes[storm]),
        }
        rows = [int(requests.parent[requests.wrapper[call.row]]), *outer[:ROWS_MAX]]
        key: tuple[str, ...] = call.service, call.key
        if nested[run]:
            below = Operation(requests, innermost[storm])
            facts["outer_attempts"], facts["inner"] = int(outer.size), below.title
            facts["inner_is_served"] = bool(requests.of_kind(SpanKind.SERVER)[below.row])
            attempts = show(nesting.inner.members(int(nesting.worst[run])))
            rows, key = [*outer[: ROWS_MAX // 4], *attempts[:ROWS_MAX]], (*key, below.key)
        else:
            facts["pause_ns"] = int(pause[run])
        if n_expired := count_expired(requests, attempts if nested[run] else runs.members(run)):
            facts["expired_attempts"] = n_expired
        operations = frozenset({call.in_route, Operation(requests, innermost[storm]).in_route})
        return Example(key, rows, facts, call.request, call.source, operations=operations)

    return tally(
        requests,
        first,
        (
            number_operations(requests, first),
            number_operations(requests, innermost),
            nested[storms].view(np.int8),
        ),
        describe,
        marked=(first, last),
        sizes=(nested[storms], sizes),
        n_spans=sizes,
        cost_ns=(requests.end[last] - requests.end[first]) * are_on_critical_path(requests, last),
        located=first,
    )


def _layers_above(requests: Requests, runs: Groups) -> list[Int32]:
    """For each attempt, by place: that of the nearest attempt above it, of the next, …; or −1."""
    place = np.full(len(requests) + 1, -1, np.int32)
    place[runs.rows] = np.arange(runs.rows.size)
    nearest = find_tops(np.where(place[:-1] >= 0, np.int32(-1), requests.parent))[0]
    step = np.append(place[nearest[requests.parent[runs.rows]]], np.int32(-1))
    layers = [step[:-1]]
    while len(layers) < _LAYERS_MAX and (above := step[layers[-1]]).max() >= 0:
        layers.append(above)
    return layers


def _find_nesting(
    requests: Requests, limits: Thresholds, runs: Groups, layers: list[Int32]
) -> _Nesting:
    rows = runs.rows
    target, kind = number_targets(requests, rows), requests.kind[rows]
    name = np.where(target >= 0, -1, requests.attributes.name.codes[rows])
    aim = number_keys(requests.service.codes[rows], kind.clip(0, 6), target, name)
    above = np.concatenate(layers)
    below = np.tile(np.arange(rows.size), len(layers))[above >= 0]
    above = above[above >= 0]
    # The steps of a call or of its callee repeat after an error too: connects, ASGI's `http send`.
    is_call = ((target >= 0) | ~requests.of_kind(SpanKind.INTERNAL)[rows])[below]
    own = requests.entry[rows[below]] == requests.entry[rows[above]]
    is_call |= own & ~requests.of_kind(SpanKind.CLIENT)[rows[above]]
    above, below = above[is_call], below[is_call]
    pairs = Groups.by(np.arange(above.size), runs.number[above], aim[below])
    spread = pairs.count_distinct(above[pairs.rows]) >= 2
    pairs = pairs.keep(spread & (pairs.sizes >= limits[NESTED]))
    inner = _sort_by_process(requests, Groups(rows[below[pairs.rows]], pairs.bounds))
    order = np.lexsort((inner.first, inner.max(requests.tiebreak[inner.rows]), inner.sizes))
    worst = np.full(len(runs), -1, np.int32)
    worst[runs.number[above[pairs.first]][order]] = order  # the last one written stays
    return _Nesting(inner, worst)


def _sort_by_process(requests: Requests, groups: Groups) -> Groups:
    """Then by start. Processes are in the order of their spans' ids, which parts agree on."""
    rows, tiebreak = groups.rows, requests.tiebreak[groups.rows]
    alike = Groups.by(np.arange(rows.size), groups.number, requests.process[rows])
    process = np.empty(rows.size, np.int64)
    process[alike.rows] = alike.max(tiebreak[alike.rows])[alike.number]
    order = np.lexsort((rows, tiebreak, requests.start[rows], process, groups.number))
    return Groups(rows[order], groups.bounds)


def _median_pauses(requests: Requests, runs: Groups) -> Float64:
    pauses = measure_pauses(requests, np.roll(runs.rows, 1), runs.rows)
    pauses[runs.bounds[:-1]] = -1
    return runs.median(pauses, skip=1)


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    if facts["how"] == "nested":
        inner = "is retried within each"
        advice = "retry in one of these layers only, and let the other fail at once"
        if facts["inner_is_served"]:
            inner = "is called several times for each"
            advice = "the client library or a proxy retries as well: retry in one layer only"
        what = (
            f"{name_place(total)} is tried {facts['outer_attempts']:,} times, and {facts['inner']} "
            f"{inner}"
        )
    else:
        what = f"{name_place(total)} is retried with {roughly(facts['pause_ns'])} between attempts"
        advice = advise("retry a few times at most, with exponential backoff", _BACKOFF, total)
    message = (
        f"{facts['attempts']:,} attempts for one call: {what}{describe_cost(total, 'such storm')}"
    )
    evidence, culprit = {"storms": total.n_cases}, int(facts["how"] == "tight")
    details: tuple[str, ...] = ()
    if n_expired := facts.get("expired_attempts"):
        details = (f"{describe_expired(n_expired)}.",)
        advice = advice if facts["how"] == "nested" else ON_EXPIRED
    finding = total.finding(
        CODES, "pattern.retry_storm", message, evidence, details=details, advice=advice
    )
    return replace(finding, culprit=culprit, is_of_worst_case=True)


RULE: Final = Rule({"storms": tally_storms}, describe_each(_describe), (NESTED, TIGHT, PAUSE))
