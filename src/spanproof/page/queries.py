"""How many queries each request makes, counted as `dev` does for a request's line."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.calls.attributes import CallAttributes

_DEPTH_MAX: Final = 200  # parents may form a cycle


def find_queries(attributes: CallAttributes) -> Mask:
    """A PRAGMA sets up a connection, in only some requests."""
    return attributes.statement.present & ~attributes.name.matches("PRAGMA".__eq__)


def list_askers(parent: Integers, is_query: Mask, is_request: Mask) -> Int64:
    """Return for each query the row of the nearest request above it, if it has one.

    Of nested queries, such as those of an ORM and its driver, only the inner ones count. `parent`
    is negative for none. O(spans + queries · depth).
    """
    above = parent[is_query]
    is_inner = is_query.copy()
    is_inner[above[above >= 0]] = False
    rows, askers = parent[is_inner], [np.zeros(0, np.int64)]
    for _ in range(_DEPTH_MAX):
        if not (rows := rows[rows >= 0]).size:
            break
        is_found = is_request[rows]
        askers.append(rows[is_found].astype(np.int64))
        rows = parent[rows[~is_found]]
    return np.concatenate(askers)
