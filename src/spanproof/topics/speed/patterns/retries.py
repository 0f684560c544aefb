"""Retries: runs of attempts, and storms of them.

*Attempts* are two or more children of one span, equal in process, name, kind and target, each of
which starts after the one before it has failed. A storm is *nested* if attempts at one target lie
below several attempts of a run, and *tight* if a run at one URL has no pauses.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Mask, is_among
from spanproof.findings import ROWS_MAX
from spanproof.order.requests import Requests, find_tops
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

_LAYERS_MAX: Final = 8  # above an attempt that are looked at
_RETRYABLE: Final = (408, 425, 429)
_CHALLENGES: Final = (401, 407)
LONG_POLL_NS: Final = 10**10  # attempts that last as long are long polls, which need no pause


class _Nesting(NamedTuple):
    """Attempts below other runs, grouped by that run and by their target."""

    inner: Groups
    worst: Int32  # by run: its largest group in `inner`, if that is a storm; else −1


def find_attempts(requests: Requests) -> Groups:
    """Each run of attempts, in their order."""
    attributes = requests.attributes
    failures = rows_where(attributes.failed & (requests.parent >= 0))
    rows = rows_where(requests.under(mask_of(requests.parent[failures], len(requests))))
    rows = rows[requests.ordinary[rows]]
    kind = requests.identity.table.numbers("spans", "kind")[rows].clip(0, 6)
    keys = requests.parent[rows], requests.process[rows], attributes.name.codes[rows], kind
    alike = requests.by_start(Groups.by(rows, *keys, requests.targets(rows)))
    before, after = alike.rows[:-1], alike.rows[1:]
    follows = attributes.failed[before] & (requests.start[after] >= requests.end[before])
    runs = alike.split(follows & ~_are_final(requests, before))
    return runs.keep(runs.sizes >= 2)


def _are_final(requests: Requests, rows: Int32) -> Mask:
    """Answers after which an equal call is no retry: a challenge, or a write's client error."""
    status = requests.attributes.http_status[rows]
    refused = (status // 100 == 4) & ~is_among(status, _RETRYABLE)
    writes = requests.attributes.method.take(rows).matches(lambda verb: verb.upper() != "GET")
    return is_among(status, _CHALLENGES) | (refused & writes)


def tally_storms(scene: Scene, runs: Groups) -> Tally:
    """By outermost service and name. A case is a run; its cost, the time after the first try."""
    if not len(runs):
        return {}
    requests, limits = scene.requests, scene.limits
    layers = _layers_above(requests, runs)
    nesting = _find_nesting(scene, runs, layers)
    nested, pause = nesting.worst >= 0, _median_pauses(requests, runs)
    tight = (runs.sizes >= limits.retry_tight) & (pause < limits.retry_pause_ms * MS)
    tight &= requests.attributes.url.present[runs.first]
    tight &= runs.median(requests.duration[runs.rows]) < LONG_POLL_NS
    inner = np.zeros(len(runs), np.bool_)
    for above in layers:
        inner |= np.append(nested[runs.number], False)[above[runs.bounds[:-1]]]
    storms = rows_where((nested | tight) & ~inner)
    first, last = runs.first[storms], runs.last[storms]
    sizes = np.where(nested, np.append(nesting.inner.sizes, 0)[nesting.worst], runs.sizes)[storms]

    def describe(storm: int) -> Example:
        run = int(storms[storm])
        outer = runs.members(run)
        facts: dict[str, Any] = {
            "how": "nested" if nested[run] else "tight",
            "service": requests.service(int(outer[0])),
            "operation": requests.label(int(outer[0])),
            "attempts": int(sizes[storm]),
        }
        rows = [int(requests.parent[outer[0]]), *outer[:ROWS_MAX]]
        if nested[run]:
            below = nesting.inner.members(int(nesting.worst[run]))
            facts["outer_attempts"], facts["inner"] = int(outer.size), requests.title(int(below[0]))
            facts["inner_is_served"] = bool(requests.of_kind(SpanKind.SERVER)[below[0]])
            rows = [*outer[: ROWS_MAX // 4], *below[:ROWS_MAX]]
        else:
            facts["pause_ns"] = int(pause[run])
        return Example((facts["service"], requests.template(int(outer[0]))), rows, facts)

    return tally(
        requests,
        first,
        (requests.identity.service[first], requests.operation.codes[first]),
        describe,
        marked=(first, last),
        sizes=(nested[storms], sizes),
        n_spans=sizes,
        cost_ns=(requests.end[last] - requests.end[first]) * scene.on_critical_path(last),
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


def _find_nesting(scene: Scene, runs: Groups, layers: list[Int32]) -> _Nesting:
    requests, rows = scene.requests, runs.rows
    target, kind = requests.targets(rows), requests.identity.table.numbers("spans", "kind")[rows]
    name = np.where(target >= 0, -1, requests.attributes.name.codes[rows])
    aim = number_keys(requests.identity.service[rows], kind.clip(0, 6), target, name)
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
    pairs = pairs.keep(spread & (pairs.sizes >= scene.limits.retry_nested))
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
    pauses: Int64 = requests.start[runs.rows] - requests.end[np.roll(runs.rows, 1)]
    pauses[runs.bounds[:-1]] = -1
    return runs.median(pauses, skip=1)
