"""Requests that got worse as a whole, although no single span is far from its usual time."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Change, Split, find_only
from spanproof.diagnosis.why.figures import WORSE, Tally
from spanproof.diagnosis.why.model import Kind
from spanproof.findings.durations import plural, roughly
from spanproof.table.grouping import mask_of, rows_where

_KINDS_MAX: Final = 1000
_SHARE_MIN: Final = 0.6  # of the added time, for one operation to be blamed
_TYPICAL: Final = 0.95  # the quantile above which a request would decide a mean by itself


def find_worse_request(split: Split) -> int:
    """The busiest kind of request that became slower or fails more often, or −1."""
    scene = split.scene
    traces = np.concatenate([split.requests(BEFORE), split.requests(DURING)])
    kinds = scene.request[traces]
    tally = Tally(
        kinds, split.of_trace[traces], scene.request_ns[traces], scene.request_failed[traces]
    )
    sizes = np.bincount(kinds)
    used = np.argsort(-sizes, kind="stable")[: min(np.count_nonzero(sizes), _KINDS_MAX)].tolist()
    needed = split.surprise_min(len(used)) + 1  # it follows all other tests
    return next((kind for kind in used if tally.judge(kind, needed) in WORSE), -1)


def locate_shift(split: Split, request: int) -> Change | None:
    """The operation whose time on the critical paths accounts for most of the slowdown."""
    scene, means, rows = split.scene, [], []
    for side in (BEFORE, DURING):
        traces = split.requests(side)[scene.request[split.requests(side)] == request]
        durations = scene.request_ns[traces]
        traces = traces[durations <= np.quantile(durations, _TYPICAL)]
        rows.append(rows_where(mask_of(traces, scene.root.size + 1)[scene.trace] & scene.is_work))
        sums = np.bincount(
            scene.operation[rows[-1]], scene.path_ns[rows[-1]], len(scene.operations)
        )
        means.append(sums / traces.size)
    added = means[1] - means[0]
    operation = int(added.argmax())
    is_noticeable = added.sum() >= means[0].sum() / 10
    if not is_noticeable or added[operation] < _SHARE_MIN * added.sum():
        return None
    before, during = (each[scene.operation[each] == operation] for each in rows)
    is_call = bool((scene.answer[during] >= 0).all())
    place = scene.answer[during] if is_call else during
    name, n_requests = scene.operations[scene.operation[place[0]]], scene.count_traces(during)
    what = f"the gap in calls to {name}" if is_call else f"own time of {name}"
    return Change(
        kind=Kind.GAP if is_call else Kind.OWN_TIME,
        service=int(scene.service[place[0]]),
        instance=find_only(scene.instance[place]),
        operation=int(scene.operation[place[0]]),
        text=f"{what} rose from {roughly(int(means[0][operation]))} to "
        f"{roughly(int(means[1][operation]))} a request, in {plural(n_requests, 'request')}",
        surprise=SURPRISE_MIN,
        rows=during,
        peers=np.concatenate([before, during]),
        excess_ns=(scene.path_ns[during] * (added[operation] / means[1][operation])).astype(
            np.int64
        ),
    )
