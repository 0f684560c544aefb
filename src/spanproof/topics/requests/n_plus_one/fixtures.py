"""Short series in tests, whose fixtures have too few rows for a long one.

Two equal statements prove nothing. But the probe knows where each object came from. If one line
loads one relation for two rows of one query, it would do so for a thousand.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.origins import decode_load
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.n_plus_one.loads import classify_load, has_place


def find_repeated_loads(requests: Requests, n_min: int, taken: Int32) -> Int32:
    """Return the ascending rows of such loads for at least `n_min` objects, but none of `taken`."""
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    is_free = ~attributes.failed & ~mask_of(taken, len(requests))
    rows = rows_where(lazy.origin.present & attributes.test.present[requests.entry] & is_free)
    line = attributes.source_file.codes, attributes.source_line
    alike = Groups.by(
        rows, *(key[rows] for key in (requests.entry, lazy.run, lazy.load.codes, *line))
    )
    alike = alike.keep(alike.sizes >= n_min)
    n_objects = [_count_objects(requests, alike.members(nth)) for nth in range(len(alike))]
    return np.sort(alike.keep(np.array(n_objects) >= n_min).rows)


def _count_objects(requests: Requests, loads: Int32) -> int:
    """Return for how many objects these loads are made, or 0 if no edit is known to save them."""
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    load = decode_load(lazy.load.at(loads[0]))
    if not load or classify_load(load) in ("", "expired") or not has_place(requests, loads[0]):
        return 0
    *before, last = (step.kind for step in load.path)
    n_rows = lazy.n_rows[loads].max()  # 0 in SQLAlchemy, whose rows are not counted
    if n_rows == 1 and "many" not in before:
        return 0
    # In Django, each row loads its own copy of what its key refers to, and keeps it. Otherwise
    # equal values mean that one object was asked again.
    if n_rows and (last != "many" or before[-1:] == ["join"]):
        return loads.size
    return np.unique(attributes.hash_query_values(loads)).size
