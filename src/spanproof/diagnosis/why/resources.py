"""Instances whose CPU, memory, disk or pool is near its limit, and was not before.

Only the share of a limit counts: an idle service can use ten times its usual CPU for no reason.
A full CPU delays every request of its instance. Anything else does harm only if requests show it.
Source: OpenTelemetry semantic conventions, "Instrument naming": `*.utilization` is a fraction of
a limit, and `*.usage` or `*.used` goes with a `*.limit`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Int64
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change, Sides, Split
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.places import Places
from spanproof.diagnosis.why.statistics import find_quantiles
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.metrics import Metrics
from spanproof.table.series import series_of
from spanproof.table.texts import Texts

_SHARE: Final = re.compile(r"utili[sz]ation")
# A container may exceed its request, and the Collector's kubeletstats gave the other three in cores
# (opentelemetry.io/blog/2025/kubeletstats-receiver-metrics-deprecation).
_NO_SHARE: Final = re.compile(r"request[._]utili|^(?:k8s\.node|k8s\.pod|container)\.cpu\.utili")
_USAGE: Final = re.compile(r"(.*)[._](?:usage|used)")
COMPARED_METRICS: Final = re.compile(rf"{_SHARE.pattern}|[._](?:usage|used|limit)$")
"""Finds every name that `read_usage` may use."""
_STATE_KEYS: Final = (
    *("state", "cpu.mode", "system.memory.state", "system.filesystem.state"),
    *("system.paging.state", "db.client.connection.state"),
)
_UNUSED: Final = frozenset({"idle", "free", "cached", "buffers", "buffered", "reserved"})
_HIGH: Final = 0.5
_FULL: Final = 0.85
_RISE_MIN: Final = 0.3
_SLOWER_MIN: Final = 1.2
_ONSET_NS: Final = 150 * 10**9


class Usage(NamedTuple):
    """By point of the metrics that are, or give, a share of a limit."""

    series: Int32
    instance: Int32
    time_ns: Int64
    share: Float64
    names: Texts
    point: Int32  # its row of the metrics' number points


class _Rise(NamedTuple):
    level: float
    usual: float
    metric: str


def read_usage(places: Places, metrics: Metrics) -> Usage:
    metric = metrics.numbers("number_points", "parent_id")
    resource = metrics.numbers("scopes", "resource")[metrics.numbers("metrics", "scope")][metric]
    instance = places.register(metrics)[resource]
    names, values = Texts(*metrics.codes("metrics", "name")).take(metric), metrics.values()
    in_percent = Texts(*metrics.codes("metrics", "unit")).take(metric).matches("%".__eq__)
    is_share = names.matches(lambda name: _SHARE.search(name) and not _NO_SHARE.search(name))
    share = np.where(is_share, np.where(in_percent, values / 100, values), np.nan)
    series = series_of(metrics) if metric.size else metric
    _divide_by_limits(metrics, names, instance, values, share)
    for key in _STATE_KEYS:
        states = metrics.attribute("number_points", key)
        share[np.array([state in _UNUSED for state in states], np.bool_)] = np.nan
    rows = rows_where(np.isfinite(share))
    times = metrics.numbers("number_points", "time_unix_nano")[rows]
    return Usage(series[rows], instance[rows], times, share[rows], names.take(rows), rows)


def _divide_by_limits(
    metrics: Metrics, names: Texts, instance: Int32, values: Float64, share: Float64
) -> None:
    """Fill in `share` for `X.usage`, where the instance has a single value of `X.limit`."""
    codes = {name: code for code, name in enumerate(names.dictionary.to_pylist())}
    is_counter = metrics.numbers("metrics", "is_monotonic")[
        metrics.numbers("number_points", "parent_id")
    ]
    for name, code in codes.items():
        if (found := _USAGE.fullmatch(name)) and (
            limit := codes.get(f"{found[1]}.limit")
        ) is not None:
            limits = (names.codes == limit) & (values > 0)
            n = int(instance.max(initial=-1)) + 1
            low, high = np.full(n, np.inf), np.zeros(n)
            np.minimum.at(low, instance[limits], values[limits])
            np.maximum.at(high, instance[limits], values[limits])
            rows = (names.codes == code) & (low == high)[instance] & ~is_counter
            share[rows] = values[rows] / high[instance[rows]]


def find_saturation(split: Split, usage: Usage, side: Sides) -> Iterator[Change]:
    """`side` is by point. A new instance is compared with the others of its service."""
    scene = split.scene
    service = scene.places.service_of(usage.instance)
    points = rows_where(side >= 0)
    groups = Groups.by(points, usage.series[points]).sort(*[usage.time_ns] * 3)
    rises: dict[tuple[int, str], dict[int, _Rise]] = {}
    for number in np.flatnonzero(groups.max(usage.share[groups.rows]) > _HIGH).tolist():
        own = groups.members(number)
        before, during = _separate(usage, own, side[own])
        if not before.size:
            same = (service == service[own[0]]) & (usage.names.codes == usage.names.codes[own[0]])
            before = usage.share[same & (side == BEFORE)]
        if not before.size or not during.size or np.median(before) > 1:  # above 1 it is no share
            continue
        # What had risen when the first period ended is not new.
        usual, level = max(np.quantile(before, 0.75), before[-1]), float(np.median(during))
        if level > max(_HIGH, usual + _RISE_MIN):
            name, instance = usage.names.at(int(own[0])), int(usage.instance[own[0]])
            what = next((w for w in ("CPU", "memory", "disk") if w.lower() in name), "usage")
            rise = _Rise(level, float(np.median(before)), name)
            known = rises.setdefault((int(service[own[0]]), what), {})
            known[instance] = max(rise, known.get(instance, rise))
    for (one, what), by_instance in rises.items():
        yield _describe(split, one, what, by_instance)


def _describe(split: Split, service: int, what: str, rises: dict[int, _Rise]) -> Change:
    scene, (level, usual, name) = split.scene, max(rises.values())
    peers = rows_where(split.is_compared & scene.is_entry & (scene.service == service))
    rows = peers[(split.side[peers] == DURING) & np.isin(scene.instance[peers], list(rises))]
    state = "is at its limit" if level >= _FULL else "is nearing its limit"
    where = f" in {len(rises)} instances" if len(rises) > 1 else ""
    condition = f"{what} {state}{where}"
    figures = f"{name} rose from {100 * usual:.0f} % to {100 * level:.0f} %"
    does_harm = what == "CPU" and (level >= _FULL or _may_be_slower(split, rows, peers))
    return Change(
        kind=Kind.RESOURCE,
        service=service,
        instance=next(iter(rises)) if len(rises) == 1 else -1,
        text=f"its {condition}: {figures}",
        condition=condition,
        rows=rows,
        peers=peers,
        weight=min(level, 1.0) / 2 if does_harm else 0.0,
        is_reason=True,
    )


def _may_be_slower(split: Split, rows: Int32, peers: Int32) -> bool:
    """Whether callers wait longer for these spans than they did, significantly or not."""
    scene, before = split.scene, peers[split.side[peers] == BEFORE]

    def wait_for(entries: Int32) -> Int64:
        parent = scene.parent[entries]
        is_called = (parent >= 0) & (scene.answer[parent] == entries)
        return scene.duration[np.where(is_called, parent, entries)]

    n = len(scene.operations)
    sizes, (usual,) = find_quantiles(scene.operation[before], wait_for(before), n, (0.5,))
    rows = rows[sizes[scene.operation[rows]] > 0]
    ratios = wait_for(rows) / usual[scene.operation[rows]].clip(1)
    return bool(rows.size and np.median(ratios) >= _SLOWER_MIN)


def _separate(usage: Usage, points: Int32, side: Sides) -> tuple[Float64, Float64]:
    """The shares of a series in both periods, without those just before the second one.

    A resource fills up before requests suffer, and people give the moment roughly.
    """
    before, during = points[side == BEFORE], points[side == DURING]
    if during.size:
        is_near = np.abs(usage.time_ns[during[0]] - usage.time_ns[before]) <= _ONSET_NS
        before = before[: max(before.size - int(is_near.sum()), (before.size + 1) // 2)]
    return usage.share[before], usage.share[during]
