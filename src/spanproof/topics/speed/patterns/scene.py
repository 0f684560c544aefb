"""What every pattern is looked for in: requests, thresholds, and each request's critical path."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.order.requests import Requests, subtree_maxima
from spanproof.table.grouping import mask_of, rows_where
from spanproof.vocabulary.thresholds import Thresholds

if TYPE_CHECKING:  # critical paths are loaded only where a pattern is found
    from spanproof.topics.speed.critical.calls import Calls


class Scene:
    def __init__(self, requests: Requests, limits: Thresholds) -> None:
        self.requests, self.limits = requests, limits

    def on_critical_path(self, rows: Int32) -> Mask:
        """For these rows: whether the end of their request waited for them.

        The path stays within the request, since spans of other processes have other clocks.
        """
        if not rows.size:
            return np.zeros(0, np.bool_)
        from spanproof.topics.speed.critical.paths import paths_below

        calls = self.requests.remember(_find_local_calls)
        entry, parent = self.requests.entry, calls.parent
        is_asked = mask_of(entry[rows], entry.size)
        charged = paths_below(calls, rows_where(is_asked)).on_path
        spans = rows_where(is_asked[entry])  # of these requests, which are few as a rule
        above = np.where(parent[spans] >= 0, np.searchsorted(spans, parent[spans]), -1)
        waited_for = subtree_maxima(above.astype(np.int32), charged[spans])
        return np.asarray(waited_for[np.searchsorted(spans, rows)] > 0)

    def are_idle(self, rows: Int32) -> Mask:
        """For these rows: whether they only wait for a client, a message or a stream."""
        return self.requests.remember(_find_idle)[rows] if rows.size else np.zeros(0, np.bool_)


def _find_local_calls(requests: Requests) -> Calls:
    from spanproof.topics.speed.critical.calls import calls_of

    calls = calls_of(requests.identity)
    return replace(calls, parent=np.where(requests.local_parent >= 0, calls.parent, -1))


def _find_idle(requests: Requests) -> Mask:
    from spanproof.topics.speed.critical.waits import waits_of

    return np.asarray(waits_of(requests.remember(_find_local_calls)).reason >= 0)
