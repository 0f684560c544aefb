"""Requests that got worse as a whole, although no single span is far from its usual time."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Change, Split, find_only
from spanproof.diagnosis.why.figures import WORSE, Tally
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.rates import Rates
from spanproof.diagnosis.why.statistics import fisher_surprise, rank_surprises
from spanproof.findings.durations import plural, roughly
from spanproof.table.grouping import mask_of, rows_where

_FACTOR_MIN: Final = 1.5  # that three quarters of all requests must reach, if no kind shows it
_SHARE_MIN: Final = 0.6  # of the added time, for one operation to be blamed
_TYPICAL: Final = 0.95  # the quantile above which a request would decide a mean by itself


class Worsening(NamedTuple):
    """`text` is empty if one kind of request shows it by itself."""

    request: int  # the busiest kind that shows it
    text: str = ""
    surprise: float = 0.0


def find_worsening(rates: Rates) -> Worsening | None:
    """Find a kind of request that got worse, or else test all together. Sampling is discounted."""
    split, scene = rates.split, rates.split.scene
    traces = _list_requests(split)
    kinds = scene.request[traces]
    tally = Tally(
        kinds, split.of_trace[traces], scene.request_ns[traces], scene.request_failed[traces]
    )
    sizes = np.bincount(kinds)
    used = np.argsort(-sizes, kind="stable")[: np.count_nonzero(sizes)].tolist()
    needed = split.surprise_min(len(used)) + 1  # it follows all other tests
    for kind in used:
        if (verdict := tally.judge(kind, needed)) not in WORSE:
            continue
        bad = _list_bad(split, traces[kinds == kind], is_slow=verdict == "slower")
        if not rates.is_sampled(bad):
            return Worsening(kind)
    return find_general_worsening(rates)


def find_general_worsening(rates: Rates) -> Worsening | None:
    """Each request is compared with those of its kind, and all comparisons make one test."""
    split, scene = rates.split, rates.split.scene
    traces, needed = _list_requests(split), split.surprise_min(1) + 1
    is_during = split.of_trace[traces] == DURING
    is_known = mask_of(scene.request[traces[~is_during]], len(scene.operations))
    during = traces[is_during & is_known[scene.request[traces]]]
    if not during.size:
        return None
    busiest = int(np.bincount(scene.request[during]).argmax())
    surprise = rank_surprises(scene.request[traces], is_during, scene.request_ns[traces])[0]
    low, factor = np.quantile(
        scene.request_ns[during] / split.usual_request_ns[during], (0.25, 0.5)
    )
    is_slower = low >= _FACTOR_MIN and surprise >= needed
    if is_slower and not rates.is_sampled(_list_bad(split, traces, is_slow=True)):
        return Worsening(busiest, f"requests take {factor:,.1f} times as long", surprise)
    before = traces[~is_during]
    k0, k1 = (int(scene.request_failed[each].sum()) for each in (before, during))
    n, n_failed = (
        np.bincount(scene.request[before], each, is_known.size)
        for each in (None, scene.request_failed[before])
    )
    expected = float((n_failed / n.clip(1))[scene.request[during]].sum())
    surprise = fisher_surprise(k0, before.size, k1, during.size)
    fails_more = k1 >= 2 * expected and surprise >= needed
    if fails_more and not rates.is_sampled(_list_bad(split, traces, is_slow=False)):
        text = f"{k1:,} of {during.size:,} requests fail, against {k0:,} of {before.size:,}"
        return Worsening(busiest, text, surprise)
    return None


def can_show_slowdown(split: Split) -> bool:
    """Whether there are enough requests for the test of all together to be significant."""
    scene, traces = split.scene, _list_requests(split)
    is_during = split.of_trace[traces] == DURING
    best = rank_surprises(scene.request[traces], is_during, scene.request_ns[traces])[1]
    return best >= split.surprise_min(1) + 1


def _list_requests(split: Split) -> Int64:
    traces = np.concatenate([split.requests(BEFORE), split.requests(DURING)])
    return traces[~split.scene.is_background[traces]]


def _list_bad(split: Split, traces: Int64, *, is_slow: bool) -> Int64:
    """The failed ones; or those that are as slow, for their kind, as the second period's median."""
    if not is_slow:
        return traces[split.scene.request_failed[traces]]
    factors = split.scene.request_ns[traces] / split.usual_request_ns[traces]
    return traces[factors >= np.median(factors[split.of_trace[traces] == DURING])]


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
    added = means[DURING] - means[BEFORE]  # by operation: time on the path of a mean request
    operation = int(added.argmax())
    is_noticeable = added.sum() >= means[0].sum() / 10
    if not is_noticeable or added[operation] < _SHARE_MIN * added.sum():
        return None
    before, during = (each[scene.operation[each] == operation] for each in rows)
    if scene.is_missed[during].any():  # that time may be the callee's, whose spans are missing
        return None
    # The own time of a call is a gap, for which the callee is blamed.
    is_call = bool((scene.answer[during] >= 0).all())
    place = scene.answer[during] if is_call else during
    name, n_requests = (
        scene.operations.name(int(scene.operation[place[0]])),
        scene.count_traces(during),
    )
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
