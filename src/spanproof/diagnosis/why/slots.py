"""Added time that is a wait for one of a fixed number of slots, whatever its span is called."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.slots import Demands, find_limit
from spanproof.calls.turns import Form, Siblings, hash_groups
from spanproof.diagnosis.why.changes import DURING, MOST, Change, Split
from spanproof.diagnosis.why.overlaps import Stretches
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.thresholds import MS

_DEMANDS: Final = Demands(wait_ns=5 * MS, n_waits=10, share=0)  # the change is known to matter


class Slots(NamedTuple):
    """Their number in one process, the waits of the second period, and the holds of both."""

    size: int
    waits: Stretches
    holders: Int32
    holds: Stretches


def find_slots(split: Split, change: Change) -> Slots | None:
    """Return the slots that account for most of the own time that this change added."""
    scene, requests = split.scene, split.scene.requests
    if change.rows.size < _DEMANDS.n_waits or split.share < 1:  # a sample lacks most holders
        return None
    process = np.bincount(requests.process[change.rows], change.excess_ns).argmax()
    added: Int64 = np.zeros(len(scene), np.int64)
    added[change.rows] = change.excess_ns * (requests.process[change.rows] == process)
    siblings = Siblings(requests, (scene.service == change.service) & (split.side >= 0))
    for form in (form for form in Form if form < Form.REQUEST):
        turns = siblings.list_turns(form)
        explained = np.minimum(turns.wait_ns, added[turns.waiter])
        if explained.sum() <= MOST * added.sum():
            continue
        group = hash_groups(requests, form, turns.rows, requests.hashes.of_services(turns.rows))
        turns = turns.only(group == group[explained.argmax()])
        rows, granted = turns.rows, turns.find_grants(requests)
        own = rows_where((requests.process[rows] == process) & (split.side[rows] == DURING))
        own, releases = own[np.argsort(granted[own], kind="stable")], siblings.list_releases(turns)
        asked = granted[own] - turns.wait_ns[own]
        limit = find_limit(asked, granted[own], (each[own] for each in releases), _DEMANDS)
        if limit and np.minimum(limit.wait_ns, added[turns.waiter[own]]).sum() > MOST * added.sum():
            released = next(one for one in releases if np.array_equal(one[own], limit.released))
            waits = Stretches(scene.instance[rows[own]], granted[own] - limit.wait_ns, granted[own])
            holds = Stretches(scene.instance[rows], granted, released)
            return Slots(limit.slots, waits.take(limit.wait_ns > 0), scene.entry[rows], holds)
    return None
