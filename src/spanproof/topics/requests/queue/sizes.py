"""What the times of a line support: that it is a queue at all, and how many it serves at a time."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.requests import Requests
from spanproof.recording.steps import Columns
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

CORRELATION: Final = Threshold(
    "queue-correlation",
    0.5,
    "correlation of a span's duration with those open at its start",
    most=1,
)
_SIGMAS: Final = 3.72  # a normal variable exceeds so many once in 10,000 times
_ROUNDS_MIN, _STEPS_MIN, _EVENNESS = 4, 16, 0.25
_WORK_SHARE: Final = 0.5  # of the spans that have work, and of the service time that it takes


def depends_on_load(start: Int64, end: Int64, limits: Thresholds) -> bool:
    """In a queue, a span takes longer the more of its kind it finds there.

    A few spans correlate by chance, so Fisher's z must be significant as well.
    """
    n_open = np.searchsorted(np.sort(start), start) - np.searchsorted(np.sort(end), start, "right")
    duration = end - start
    if np.ptp(n_open) == 0 or np.ptp(duration) == 0 or start.size <= 3:
        return False
    by_chance = np.tanh(_SIGMAS / np.sqrt(start.size - 3))
    return bool(np.corrcoef(n_open, duration)[0, 1] >= max(limits[CORRELATION], by_chance))


def ends_in_step(start: Int64, end: Int64, k: int) -> bool:
    """Whether spans end k at a time, more evenly than independent ones could. `end` ascends.

    This shows a queue where the load cannot: all start at once, or a fixed number is always open.
    Between independent ends, the time to the k-th next varies by one part in the root of k.
    """
    served = (end[k:] - end[:-k])[start[k:] < end[:-k]]
    if served.size < max(_ROUNDS_MIN * k, _STEPS_MIN):
        return False
    usual = np.median(served)
    return bool(np.percentile(abs(served - usual), 90) < _EVENNESS * usual / np.sqrt(k))


def count_overlap(start: Int64, end: Int64) -> int:
    """The most spans at once. A start that was rounded down may lie up to 1 ms later."""
    start = np.minimum(start + MS * (not (start % MS).any()), np.maximum(end - 1, start))
    start, end = np.sort(start), np.sort(end)
    running = np.searchsorted(start, start, "right") - np.searchsorted(end, start, "right")
    return max(int(running.max(initial=1)), 1)


def describe_work(requests: Requests, rows: Int32) -> Columns:
    """For each of these spans, the times of its longest query, or else of its answer; or zeros."""
    is_query = requests.of_kind(SpanKind.CLIENT) & requests.attributes.statement.present
    queries = rows_where(is_query & (requests.parent >= 0))
    queries = queries[np.lexsort((requests.tiebreak[queries], requests.duration[queries]))]
    rank = np.zeros(len(requests), np.int64)
    np.maximum.at(rank, requests.parent[queries], np.arange(1, queries.size + 1))
    longest = np.append(-1, queries)[subtree_maxima(requests.parent, rank)[rows]]
    work = np.where(longest >= 0, longest, requests.answer[rows])
    has_work = (work >= 0) & requests.timed[work]
    return {
        "work_start": requests.start[work] * has_work,
        "work_end": requests.end[work] * has_work,
        "work_process": requests.hashes.of_processes(np.where(has_work, work, rows)) * has_work,
    }


def measure_servers(line: Columns) -> int | None:
    """The highest overlap of the work below a line, if its spans wait for that work.

    They do if the work fills half of the time between an end and the k-th before it. `line` is
    ordered by end.
    """
    has_work = line["work_end"] > 0
    start, end = line["work_start"][has_work], line["work_end"][has_work]
    if start.size < _WORK_SHARE * has_work.size or np.ptp(line["work_process"][has_work]):
        return None  # the clocks of several processes may differ
    k = count_overlap(start, end)
    if k >= count_overlap(line["start"], line["end"]):
        return None
    served = line["end"][k:] - np.maximum(line["end"][:-k], line["start"][k:])
    return k if np.median(end - start) >= _WORK_SHARE * np.median(served) else None


def excludes_other_sizes(servers: int, served_ns: Int64, unhindered_ns: Int64) -> bool:
    """Whether the spans that did not wait take as long as the others do with just so many servers.

    With one server more or less, the service times would differ by one part in `servers`.
    """
    if not unhindered_ns.size:
        return False
    usual = np.median(unhindered_ns)
    quartiles = np.percentile(np.append(served_ns, unhindered_ns), [25, 75])
    return bool(
        (abs(np.append(quartiles, np.median(served_ns)) - usual) <= usual / (3 * servers)).all()
    )
