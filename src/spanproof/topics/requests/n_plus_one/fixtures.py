"""Series in tests, whose fixtures are too small for the number of calls to show a loop.

Five lines may each look up one user, and that is no loop. But the probe knows where each object
came from. If one line loads one relation for two rows of one query, it would do so for a thousand.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.keys import find_keys
from spanproof.calls.origins import decode_load
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.topics.requests.n_plus_one.loads import classify_load, has_place

_AT_LINE_MIN: Final = 3  # calls that suggest a loop, if none was seen around them


def revise_series(requests: Requests, series: Groups, n_min: int, n_rows_min: int) -> Groups:
    """In tests, only calls that their line repeats count towards the `n_min` of a series.

    If `n_rows_min` is 2 or more, the loads of a relation for so many rows are their own series.
    """
    attributes, rows = requests.attributes, series.rows
    loads = _find_repeated_loads(requests, max(n_rows_min, 2))
    counts = _are_repeated(requests, series, n_min) | ~attributes.test.present[requests.entry[rows]]
    counts[mask_of(loads, len(requests))[rows]] = n_rows_min < 2
    kept = Groups.by(rows[counts], series.number[counts])
    kept = kept.keep(kept.sizes >= n_min)
    if n_rows_min >= 2 and loads.size:
        keys = (
            requests.entry[loads],
            find_keys(requests, loads).number,
            attributes.relation.codes[loads],
        )
        short = Groups.by(loads, *keys)
        kept = kept.plus(short.keep(short.sizes >= n_rows_min))  # their filters may differ
    return requests.by_start(kept)


def _are_repeated(requests: Requests, series: Groups, n_min: int) -> Mask:
    """For each call of the series. One line may load a table eagerly for several relations."""
    attributes, rows = requests.attributes, series.rows
    keys = attributes.source_file.codes, attributes.source_line, attributes.eager_path.codes
    line = number_keys(series.number, *(key[rows] for key in keys))
    is_in_loop = attributes.is_in_loop[rows]
    return np.asarray(np.bincount(line)[line] >= np.where(is_in_loop, 2, min(n_min, _AT_LINE_MIN)))


def _find_repeated_loads(requests: Requests, n_min: int) -> Int32:
    """Return the ascending rows of the loads that one line makes for at least `n_min` objects."""
    attributes, lazy = requests.attributes, requests.attributes.lazy_loads
    rows = rows_where(
        lazy.origin.present & attributes.test.present[requests.entry] & ~attributes.failed
    )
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
    # SQLAlchemy's rows are not counted, and are 0.
    if lazy.n_rows[loads].max() == 1 and all(step.kind != "many" for step in load.path[:-1]):
        return 0
    return np.unique(attributes.load_owner[loads]).size
