"""Whether a request pauses between two calls by itself, as one that polls does."""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where


def measure_pauses(requests: Requests, before: Int32, after: Int32) -> Int64:
    """Return the time between each two spans of one request, without what the machine took.

    That is the waits for a processor, and all that is in doubt of the calls between the two.
    """
    pauses, delays = requests.start[after] - requests.end[before], requests.delays
    if not delays.has_any:
        return pauses
    rows = rows_where(mask_of(requests.entry[after], len(requests))[requests.entry])
    rows = requests.by_start(Groups.by(rows, requests.entry[rows])).rows
    ahead = delays.time_pauses(rows, requests.start[rows]).lost
    within = (requests.duration[rows] - delays.doubt_calls(rows).least) * requests.is_call[rows]
    until_end, until_start = np.zeros((2, len(requests)), np.int64)
    until_end[rows] = np.cumsum(ahead + within)
    until_start[rows] = until_end[rows] - within
    return pauses - (until_start[after] - until_end[before]).clip(0, pauses.clip(0))


def have_origins(requests: Requests, rows: Int32) -> Mask:
    """Return which queries load a relation of objects with a known query, or fill a row's widget.

    Those are never polls, so that no pause between them decides on a finding.
    """
    if not requests.attributes.has_orm:
        return np.zeros(rows.size, np.bool_)
    attributes = requests.attributes
    return np.asarray(attributes.lazy_loads.origin.present[rows] | attributes.widget.present[rows])
