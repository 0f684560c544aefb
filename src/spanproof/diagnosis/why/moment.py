"""When did it begin? The interval in which some place differs most from the time before it.

Every operation gives several series: its own time, its failures and refusals, its unanswered
calls, the wait of its messages, its error logs, and its number of calls and log records. Requests
are put into bins by their start. The best intervals by a two-sample z statistic are only proposals:
the full comparison decides, and pays for all intervals.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Integers
from spanproof.diagnosis.why.backlogs import measure_waits
from spanproof.diagnosis.why.changes import Change
from spanproof.diagnosis.why.statuses import read_statuses
from spanproof.diagnosis.why.telemetry import LATEST, Interval, Telemetry
from spanproof.table.grouping import mask_of, number_keys, rows_where

_N_BINS: Final = 40
N_INTERVALS: Final = _N_BINS**2 // 2
_BASELINE_MIN: Final = 8  # requests
_SPANS_MIN: Final = 5  # of a series; an interval needs two before it and three in it
_JITTER_NS: Final = 1e6
_PAUSE_FACTOR: Final = 5  # times the usual length of a bin
_VARIANCE_MIN: Final = 0.01


def propose_intervals(telemetry: Telemetry) -> list[Interval]:
    """The best interval of each sort of series, and the time after the last long pause."""
    scene = telemetry.scene
    starts = np.sort(telemetry.start_ns[scene.root >= 0])
    if starts.size < 2 * _BASELINE_MIN:
        return []
    edges = np.unique(starts[np.arange(_N_BINS) * starts.size // _N_BINS])
    if edges.size == 1:
        return []
    bin_of = (np.searchsorted(edges, telemetry.start_ns, "right") - 1).clip(0)
    first = max(int(np.searchsorted(edges, starts[_BASELINE_MIN])), edges.size // 10, 1)
    bounds = [*edges.tolist(), LATEST]
    found = (_find_interval(*sums, first) for sums in _sum_series(telemetry, bin_of, edges.size))
    intervals = [(bounds[low], bounds[high]) for low, high in filter(None, found)]
    messages = telemetry.messages
    if (loose := messages.time_ns[messages.is_error & (messages.row < 0)]).size:
        counts = np.bincount((np.searchsorted(edges, loose, "right") - 1).clip(0), None, edges.size)
        sizes = np.bincount(bin_of[scene.root >= 0], None, edges.size)
        sums = [
            each[None].astype(np.float64)
            for each in (sizes, counts, counts + counts**2 / sizes.clip(1))
        ]
        if bins := _find_interval(sums[0], sums[1], sums[2], first):
            intervals.append((bounds[bins[0]], bounds[bins[1]]))
    pauses = np.flatnonzero(np.diff(starts) > _PAUSE_FACTOR * np.median(np.diff(edges))) + 1
    return [*intervals, *((int(starts[i]), LATEST) for i in pauses[pauses >= _BASELINE_MIN][-1:])]


def _sum_series(
    telemetry: Telemetry, bin_of: Int64, n_bins: int
) -> Iterator[tuple[Float64, Float64, Float64]]:
    """For each sort: float64[series, bins] of sizes, of sums and of sums of squares."""
    scene = telemetry.scene
    rows = rows_where(scene.is_work)
    bins, operation = bin_of[scene.trace[rows]], scene.operation[rows]
    far_end = scene.instance[np.where(scene.answer[rows] >= 0, scene.answer[rows], rows)]

    def add_up(series: Integers, values: Float64) -> tuple[Float64, Float64, Float64]:
        is_used = (np.bincount(series) >= _SPANS_MIN) & (np.bincount(series, values != 0) > 0)
        used = np.flatnonzero(is_used)
        rank = np.full(is_used.size, used.size)
        rank[used] = np.arange(used.size)
        cell, shape = rank[series] * n_bins + bins, (used.size + 1, n_bins)
        n, total, squares = (
            np.bincount(cell, each, shape[0] * shape[1])
            .reshape(shape)[: used.size]
            .astype(np.float64)
            for each in (None, values, values * values)
        )
        return n, total, squares

    yield add_up(number_keys(operation, far_end), np.log(scene.own_ns[rows] + _JITTER_NS))
    # One series has all requests, each against the mean of its kind.
    is_root = scene.root[scene.trace[rows]] == rows
    times = np.log(scene.request_ns[scene.trace[rows]] + _JITTER_NS) * is_root
    kinds = np.where(is_root, scene.request[scene.trace[rows]] + 1, 0)
    times -= (np.bincount(kinds, times) / np.bincount(kinds).clip(1))[kinds]
    yield add_up(is_root.astype(np.int32), times)
    if scene.failed.any():
        yield add_up(operation, scene.failed[rows].astype(np.float64))
    if (refused := read_statuses(scene)[rows] > 0).any():
        # The spans that are no entries share the series of service 0, and dilute its refusals.
        series = np.where(scene.is_entry[rows], scene.service[rows], 0)
        yield add_up(series, refused.astype(np.float64))
    if scene.is_missed.any():
        yield add_up(operation, scene.is_missed[rows].astype(np.float64))
    if (waits := measure_waits(scene)[rows]).any():
        yield add_up(operation, np.log(waits + _JITTER_NS))
    messages = telemetry.messages
    n_records = np.bincount(messages.row + 1, minlength=len(scene) + 1)[1:]
    calls = np.where(scene.answer[rows] < 0, scene.n_children[rows] + n_records[rows], 0)
    n, total, squares = add_up(number_keys(operation, scene.instance[rows]), np.log1p(calls))
    # Only rises are searched for, so each series is repeated with the other sign to find a fall.
    yield np.concatenate([n, n]), np.concatenate([total, -total]), np.concatenate([squares] * 2)
    if (errors := messages.row[messages.is_error & (messages.row >= 0)]).size:
        yield add_up(operation, mask_of(errors, len(scene))[rows].astype(np.float64))


def _find_interval(
    n: Float64, total: Float64, squares: Float64, first: int
) -> tuple[int, int] | None:
    """The bins [low, high) whose mean is furthest above that of the bins before them."""
    n, total, squares = (
        np.pad(each.cumsum(axis=1), ((0, 0), (1, 0))) for each in (n, total, squares)
    )
    best, found = 0.0, None
    with np.errstate(divide="ignore", invalid="ignore"):
        variance = squares[:, -1:] / n[:, -1:] - (total[:, -1:] / n[:, -1:]) ** 2
        for low in range(first, n.shape[1] - 1):
            # The sums are cumulative, so `n1` and `sum1` cover every end at once: [series, end].
            n0, sum0 = n[:, low : low + 1], total[:, low : low + 1]
            n1, sum1 = n[:, low + 1 :] - n0, total[:, low + 1 :] - sum0
            rise = sum1 / n1 - sum0 / n0
            z = rise / np.sqrt((variance + _VARIANCE_MIN) * (1 / n0 + 1 / n1))
            z = np.where((n0 > 1) & (n1 > 2), z, 0).max(axis=0, initial=0)
            # An incident is taken to go on, unless the data after it is clearly different.
            last = z.size - 1 if z[-1] >= 0.9 * z.max() else int(z.argmax())
            if z.max() > best:
                best, found = float(z.max()), (low, low + 1 + last)
    return found


def sharpen_start(telemetry: Telemetry, change: Change, interval: Interval) -> int:
    """The start of the request from which on the change's spans are most often bad."""
    scene = telemetry.scene
    if not change.rows.size:
        return interval[0] if change.since_ns is None else change.since_ns
    peers: Int32 = change.peers[telemetry.start_ns[scene.trace[change.peers]] < interval[1]]
    is_bad = np.isin(peers, change.rows)
    if change.excess_ns.size and change.surprise is not None:  # those before it were not graded
        values = scene.duration if change.target >= 0 or change.fails else scene.own_ns
        if not change.is_off_path and not change.fails:
            is_bad |= values[peers] >= np.quantile(values[change.rows], 0.1)
    if change.fails:
        is_bad |= scene.failed[peers]
    starts = telemetry.start_ns[scene.trace[peers]]
    order = np.argsort(starts, kind="stable")
    # Each span is tried as the first of the incident: from it on, `k1` of `n1` are bad. The best
    # cut is the one that two separate rates fit best. It must be at a bad span, and be a rise.
    k1 = np.cumsum(is_bad[order][::-1].astype(np.int64))[::-1]
    n1 = np.arange(peers.size, 0, -1)
    fit = _log_likelihood(k1, n1) + _log_likelihood(k1[0] - k1, n1[0] - n1)
    is_rise = k1 * n1[0] > k1[0] * n1
    fit[~(is_bad[order] & is_rise)] = -np.inf
    return int(starts[order[fit.argmax()]]) if np.isfinite(fit.max()) else interval[0]


def _log_likelihood(k: Integers, n: Integers) -> Float64:
    return np.asarray(sum(each * np.log(each.clip(1) / n.clip(1)) for each in (k, n - k)))
