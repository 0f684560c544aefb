"""The time for which `dev --races` has made requests wait, as its probe notes it.

    caller  ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
    server    earlier   outside ━━━━━━ held ━━━━━━━ outside

A span is *held* while its process forks or copies data. Before and after the server's span, only
the caller sees that wait. A request in the server's backlog also waits for those of *earlier* ones.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.attributes import CallAttributes
from spanproof.table.grouping import rows_where
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.thresholds import MS

_KEYS: Final = names.HELD_MS, names.OUTSIDE_MS, names.EARLIER_MS, names.EARLIER_AGO_MS
_MS_MAX: Final = 10**9


def measure_holds(
    attributes: CallAttributes, parent: Int32, duration: Int64, servers: Int32
) -> Int64:
    """Return it by row, with the waits of the `servers` below each span. Those have parents."""
    held, outside, earlier, ago = (attributes.counts(key).clip(0, _MS_MAX) * MS for key in _KEYS)
    # What follows the end of a server's span is noted on a child of it.
    is_late = (outside > 0) & (parent >= 0)
    is_late[servers] = False
    late = rows_where(is_late)
    np.add.at(outside, parent[late], outside[late])
    rows = parent[servers]
    in_backlog = duration[rows] - duration[servers] - ago[servers]
    waits = held[servers] + outside[servers] + np.minimum(earlier[servers], in_backlog.clip(0))
    while (is_left := (rows >= 0) & (waits > 0)).any():
        rows, waits = rows[is_left], waits[is_left]
        np.add.at(held, rows, waits)
        rows = parent[rows]
    return held


def has_holds(attributes: CallAttributes) -> bool:
    return bool(attributes.find_keys(lambda key: (key,) in _KEYS))
