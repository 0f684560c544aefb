"""How old the values are that reads return: measured always, judged never.

A version is replaced once a write that began after it has returned. Reads whose write cannot be
told are left out, and counted.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64
from spanproof.history.operations import NOTHING, History
from spanproof.topics.stores.sessions.reads_writes import ReadsWrites, sources

QUANTILES: Final = (0.5, 0.9, 0.99, 1.0)


def staleness(history: History, told: ReadsWrites) -> dict[str, Any]:
    """Distributions over all reads, in the history's unit of time and in versions. O(n·log n).

    `age`: how long before the read began its value had been replaced, 0 if it had not.
    `versions behind`: newer versions that were complete by then, at least: writes that overlapped
    the one that was read are not counted. Golab et al., PODC 2011, for single reads.
    """
    found = sources(told)
    invoke, returned = history.invoke[told.row], history.returned[told.row]
    reads = np.flatnonzero((told.seen != NOTHING) & (found.many + found.initial == 1))
    writes = np.flatnonzero(told.put != NOTHING)
    first = found.initial[reads]
    source = found.writes[np.where(first, 0, found.first[reads])] if writes.size else reads
    done = np.where(first, np.iinfo(np.int64).min, returned[source])  # … and then it was there
    age, behind = np.zeros((2, reads.size), np.int64)
    for read, write in _by_key(told.key[reads], told.key[writes]):
        began = np.sort(invoke[writes[write]])
        by_begin = np.argsort(invoke[writes[write]], kind="stable")
        ended = returned[writes[write]]
        least = np.append(
            np.minimum.accumulate(ended[by_begin][::-1])[::-1], np.iinfo(np.int64).max
        )
        newer = np.searchsorted(began, done[read], "right")
        now = invoke[reads[read]]
        age[read] = np.maximum(now - np.minimum(least[newer], now), 0)
        behind[read] = np.maximum(np.searchsorted(np.sort(ended), now) - newer, 0)
    behind = np.where(age > 0, np.maximum(behind, 1), 0)
    n_reads = int((told.seen != NOTHING).sum())
    return {
        "reads": n_reads,
        "whose write is known": int(reads.size),
        "stale": int((age > 0).sum()),
        "age": _distribution(age),
        "versions behind, at least": _distribution(behind),
    }


def _by_key(one: Int32, other: Int32) -> list[tuple[Int64, Int64]]:
    """Places in either column, for each key that both have."""
    parts = []
    for column in (one, other):
        order = np.argsort(column, kind="stable")
        keys, first = np.unique(column[order], return_index=True)
        parts.append(dict(zip(keys.tolist(), np.split(order, first[1:]), strict=bool(keys.size))))
    return [(parts[0][key], parts[1][key]) for key in sorted(parts[0].keys() & parts[1].keys())]


def _distribution(values: npt.NDArray[Any]) -> dict[str, int]:
    if not values.size:
        return {}
    found = np.quantile(values, QUANTILES, method="higher")
    return {f"{q:.0%}": int(value) for q, value in zip(QUANTILES, found, strict=True)}
