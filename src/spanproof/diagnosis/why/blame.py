"""Changes → causes, ranked by the harm that they explain.

A queue, a gap or a timeout may only be the result of another change: a slow callee holds its
callers' workers and connections, and added calls load their callee. Such a change is a
*consequence*, and its harm counts for its cause. So is a request that holds a resource for longer,
if something below it became slow.

Harm is measured in requests. A failed request counts 1. A slowed one counts the added share of its
time, and the sum of those is divided among the causes by the critical-path time that each added.
A request that only went another way counts its change's weight. One that users would notice counts
again, so that a few milliseconds in many requests do not outweigh seconds in some.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST, Change, Split
from spanproof.diagnosis.why.model import Kind
from spanproof.table.grouping import mask_of, rows_where

_CHANGES_MAX: Final = 60  # that are compared in pairs
_DEPTH_MAX: Final = 200
_BELOW_SHARE: Final = 0.5  # of failed calls, that have the cause's spans below them
_LOAD_SHARE: Final = 0.3  # of a service's usual busy time, that the cause must add
_HOLD_SHARE: Final = 0.4  # of the time by which a resource is held longer, that the cause must add
_NOTICEABLE_SHARE: Final = 0.03  # of its requests' time; a cause that adds less has no share of it
_NOTICEABLE_NS: Final = 30_000_000  # that a request must lose, besides taking twice as long
_DIRECT_SHARE: Final = 0.9
_OFF_PATH_WEIGHT: Final = 0.1  # of time that no request waited for
_LONG_WAIT_NS: Final = 2.5e9  # a message that is as late counts as half a harmed request
_SPREAD_SHARE: Final = 0.35  # of a cause's harm
_PAUSED_SHARE: Final = 0.25  # of the time that an instance's calls lose, that its own spans lose


@dataclass(eq=False)
class Cause:
    """The changes of one service, the most harmful first, and those that follow from them."""

    changes: list[Change]
    consequences: list[Change] = field(default_factory=list)
    harm: float = 0.0
    time_share: float = 0.0
    failure_share: float = 0.0
    is_direct: bool = False  # nearly all of its added time is in the spans of `main`
    spreader: Change | None = None  # the consequence through which much of its harm passes
    by_trace: Float64 = field(default_factory=lambda: np.zeros(0))  # its harm
    is_hurt: Mask = field(default_factory=lambda: np.zeros(0, np.bool_))  # users would notice

    @property
    def main(self) -> Change:
        """The change whose spans show the harm."""
        return next((c for c in self.changes if c.kind is not Kind.RESOURCE), self.changes[0])

    @property
    def lead(self) -> Change:
        """The change that is named as the cause."""
        return next((c for c in self.changes if c.is_reason), self.changes[0])


class _Harm(NamedTuple):
    """What one change did, by trace."""

    added_ns: Float64  # on the critical path
    failed: Mask
    other: Float64

    def plus(self, other: _Harm) -> _Harm:
        added_ns, failed = self.added_ns + other.added_ns, self.failed | other.failed
        return _Harm(added_ns, failed, np.maximum(self.other, other.other))

    def find_hurt(self, split: Split) -> Mask:
        """The requests that failed, left work undone, or took much longer."""
        is_slow = self.added_ns >= np.maximum(split.usual_request_ns, _NOTICEABLE_NS)
        return np.asarray(self.failed | is_slow | (self.other >= MOST))


class _Reach(NamedTuple):
    """The spans that wait for a change's spans, including those spans themselves."""

    is_above: Mask  # by row
    entries: Int32  # those above them, each as often as it has such a span
    added_ns: Float64  # by `entries`


def rank_causes(split: Split, changes: list[Change], *, hurt_weight: float = 1) -> list[Cause]:
    """Return a cause for each service in which a chain of changes begins, the most harmful first.

    A request that users would notice counts `hurt_weight` more. Notes are never blamed.
    """
    if not (changes := [change for change in changes if not change.is_note]):
        return []
    harms = {change: _measure_harm(split, change) for change in changes}
    total = _add_up(list(harms.values()))
    slowed = float((total.added_ns / (total.added_ns + split.usual_request_ns)).sum())
    explained_ns = max(float(total.added_ns.sum()), 1.0)

    def weigh(own: list[Change]) -> float:
        """Return the harm of these changes together, in requests."""
        harm = _add_up([harms[change] for change in own])
        others = harm.other[~harm.failed].sum() + sum(c.n_requests * c.weight for c in own)
        others += hurt_weight * harm.find_hurt(split).sum()
        return float(slowed * harm.added_ns.sum() / explained_ns + harm.failed.sum() + others)

    # Tracing back compares all pairs, so only the most harmful changes take part. One that explains
    # others always does: a lock's holder does no harm in its own spans.
    changes = sorted(changes, key=lambda change: -weigh([change]))
    changes[_CHANGES_MAX:] = [change for change in changes[_CHANGES_MAX:] if change.explains]
    causes: dict[int, Cause] = {}
    chains: dict[Change, list[Change]] = {}  # by origin: itself, and all that follows from it
    for change, origin in _trace_back(split, changes).items():
        chains.setdefault(origin, []).append(change)
    for origin in sorted(chains, key=lambda each: -weigh(chains[each])):
        cause = causes.setdefault(origin.service, Cause([]))
        cause.changes.append(origin)
        effects = (change for change in chains[origin] if change is not origin)
        cause.consequences += sorted(effects, key=lambda change: not change.spreads)
    # A share is of what the period added, or of what all changes claim if that is more, so that it
    # never exceeds 1.
    added_ns, n_failed = _measure_totals(split)
    for cause in causes.values():
        own = cause.changes + cause.consequences
        harm = _add_up([harms[change] for change in own])
        cause.harm = weigh(own)
        spreaders = (
            change
            for change in cause.consequences
            if change.spreads and not cause.lead.spreads
            if weigh([change, *filter(harms.__contains__, change.explains)])
            >= _SPREAD_SHARE * cause.harm
        )
        cause.spreader = next(spreaders, None)
        cause.failure_share = int(harm.failed.sum()) / max(n_failed, int(total.failed.sum()), 1)
        cause.is_direct = bool(
            harms[cause.main].added_ns.sum() >= _DIRECT_SHARE * harm.added_ns.sum()
        )
        slowing = harm.added_ns / (harm.added_ns + split.usual_request_ns)
        cause.by_trace = np.where(harm.failed, 1, slowing + harm.other / 10)
        cause.is_hurt = harm.find_hurt(split)
        actual, usual = (
            each[cause.by_trace > 0].sum()
            for each in (split.scene.request_ns, split.usual_request_ns)
        )
        if min(actual - usual, harm.added_ns.sum()) >= _NOTICEABLE_SHARE * usual:
            cause.time_share = float(harm.added_ns.sum()) / max(added_ns, explained_ns)
    return sorted(causes.values(), key=lambda cause: -cause.harm)


def _add_up(harms: list[_Harm]) -> _Harm:
    total = harms[0]
    for harm in harms[1:]:
        total = total.plus(harm)
    return total


def _measure_harm(split: Split, change: Change) -> _Harm:
    """Return the harm by trace. Added time counts in full only where a request waited for it.

    `trace`, `excess` and `on_path` are aligned with `change.rows`.
    """
    scene, n = split.scene, split.scene.root.size
    trace = scene.trace[change.rows]
    touched = mask_of(trace, n)
    added_ns, other = np.zeros(n), touched.astype(np.float64) * change.weight
    if change.excess_ns.size:
        excess = change.excess_ns
        if change.target >= 0 or change.surprise is None:  # the time is in their children
            on_path = np.where(scene.path_ns[change.rows] > 0, excess, 0)
        elif change.is_off_path:
            on_path = np.zeros_like(excess)
        else:
            on_path = np.minimum(excess, scene.path_ns[change.rows])
        on_path = np.where(scene.is_background[trace], 0, on_path)
        added_ns = np.minimum(np.bincount(trace, on_path, n), scene.request_ns)
        off_path = np.bincount(trace, excess - on_path, n)
        other += _OFF_PATH_WEIGHT * off_path / (off_path + split.usual_request_ns)
        if change.is_off_path:  # a late message does harm although no request waits for it
            other += off_path / (off_path + _LONG_WAIT_NS)
    return _Harm(added_ns, touched & scene.request_failed & change.fails, other)


def _measure_totals(split: Split) -> tuple[float, float]:
    """Return the time and the failed requests that were added, against the mean of each kind."""
    scene, n = split.scene, len(split.scene.operations)
    before, during = split.requests(BEFORE), split.requests(DURING)
    sizes = np.bincount(scene.request[before], minlength=n).clip(1)
    totals = []
    for values in (scene.request_ns, scene.request_failed):
        usual = np.bincount(scene.request[before], values[before], n) / sizes
        totals.append(float(values[during].sum() - usual[scene.request[during]].sum()))
    return totals[0], totals[1]


def _trace_back(split: Split, changes: list[Change]) -> dict[Change, Change]:
    """Return, for each change, the one at the beginning of its chain of causes.

    A change gets at most one direct cause, from the first of these that gives one:

    1. A change that names it in `explains`, unless that is a surge of traffic.
    2. If it `waits`: the change that fits best, if that is enough to explain it (`_measure_fit`).
    3. A surge that names it. More traffic fits almost any queue, so it is the last resort.

    A cause whose own chain leads back to the change is skipped, since that would make a cycle.
    """
    cause_of: dict[Change, Change] = {}
    for change in changes:
        for effect in change.explains:
            if _follow(cause_of, change) is not effect and change.kind is not Kind.MIX:
                cause_of.setdefault(effect, change)
    if waiting := [change for change in changes if change.waits and change not in cause_of]:
        scene = split.scene
        entries = rows_where(split.is_compared & scene.is_entry & (split.side == BEFORE))
        n_services = len(scene.places.services)
        before_ns = np.bincount(scene.service[entries], scene.duration[entries], n_services)
        # By service: how long it would be busy with the second period's traffic at its old speed.
        busy_ns = before_ns * split.n_requests[DURING] / max(split.n_requests[BEFORE], 1)
        reaches = {change: _find_reach(split, change) for change in changes}
        for change in waiting:
            fits = {
                other: _measure_fit(split, change, other, reaches[other], busy_ns)
                for other in changes
                if other is not change
            }
            for other in sorted(fits, key=lambda each: -fits[each]):
                if fits[other] >= 1 and _follow(cause_of, other) is not change:
                    cause_of[change] = other
                    break
    for surge in (change for change in changes if change.kind is Kind.MIX):
        for effect in surge.explains:
            cause_of.setdefault(effect, surge)
    return {change: _follow(cause_of, change) for change in changes}


def _follow(cause_of: dict[Change, Change], change: Change) -> Change:
    while change in cause_of:
        change = cause_of[change]
    return change


def _find_reach(split: Split, change: Change) -> _Reach:
    """Climb from the change's spans to their roots, and carry each span's added time along.

    The climb ends at a message, because its sender does not wait for it.
    """
    scene = split.scene
    is_above = np.zeros(len(scene), np.bool_)
    rows: Int32 = change.rows
    excess = change.excess_ns if change.excess_ns.size else np.zeros(rows.size)
    entries, added_ns = [rows[:0]], [np.zeros(0)]
    if change.is_off_path:  # nobody is busy while a message waits
        return _Reach(is_above, rows[:0], np.zeros(0))
    for _ in range(_DEPTH_MAX):
        is_above[rows] = True
        entries.append(rows[scene.is_entry[rows]])
        added_ns.append(excess[scene.is_entry[rows]])
        goes_on = (scene.parent[rows] >= 0) & ~scene.is_message[rows]
        rows, excess = scene.parent[rows[goes_on]], excess[goes_on]
        if not rows.size:
            break
    return _Reach(is_above, np.concatenate(entries), np.concatenate(added_ns))


def _measure_fit(
    split: Split, effect: Change, cause: Change, reach: _Reach, busy_ns: Float64
) -> float:
    """Return the evidence that the cause explains the effect, as a multiple of what is needed.

    So 1 is enough, 0 rules the cause out, and infinity beats any measured fit. The first case that
    applies decides. `reach` is that of the cause, and `busy_ns` is by service.
    """
    scene = split.scene
    if effect.held_ns:  # a holder is a victim too, if the cause slows the very requests that hold
        added_ns = reach.added_ns[np.isin(reach.entries, effect.rows)].sum()
        return float(added_ns / (_HOLD_SHARE * effect.held_ns * effect.rows.size))
    if effect.spreads:  # retries follow from whatever makes their calls fail
        callee = int(scene.callee[effect.rows].max())
        is_there = callee >= 0 and cause.service == scene.service_of_operation[callee]
        return float(max(reach.is_above[effect.rows].mean() / _BELOW_SHARE, is_there))
    # A service's error log is evidence for its other changes, and stays beside them.
    if effect.kind is Kind.LOG and cause.service == effect.service:
        return 0.0
    if effect.kind in (Kind.OWN_TIME, Kind.LOG):  # the pause between two attempts, or a complaint
        return float(reach.is_above[effect.rows].mean() / _BELOW_SHARE) if cause.fails else 0.0
    if cause.kind is Kind.RESOURCE and cause.weight:
        # A process without CPU is late at both ends of its calls.
        answer = scene.answer[effect.rows]
        ends = scene.instance[np.stack([effect.rows, np.where(answer >= 0, answer, effect.rows)])]
        touches = np.isin(ends, scene.instance[cause.rows]).any(axis=0)
        return np.inf if touches.mean() > _BELOW_SHARE else 0.0
    return _measure_delay(split, effect, cause, reach, busy_ns) if cause.excess_ns.size else 0.0


def _measure_delay(
    split: Split, effect: Change, cause: Change, reach: _Reach, busy_ns: Float64
) -> float:
    """Return the fit of a cause that acts through the time that it adds."""
    scene = split.scene
    if (
        effect.kind is Kind.GAP
        and cause.kind is Kind.OWN_TIME
        and cause.instance == effect.instance >= 0
    ):
        # A process that is paused or short of CPU is late at both ends of its calls, too.
        return float(cause.excess_ns.sum() / (_PAUSED_SHARE * max(int(effect.excess_ns.sum()), 1)))
    is_outward = effect.kind is Kind.GAP and (scene.service[effect.rows] == effect.service).any()
    if is_outward and cause.service == effect.service:  # being busy delays no call once it is made
        return 0.0
    # Added calls load their callee.
    if cause.target >= 0 and scene.service_of_operation[cause.target] == effect.service:
        return np.inf
    # Otherwise the cause must keep the service's workers busy for much longer, or, for timeouts,
    # lie below the calls that fail.
    added_ns = reach.added_ns[scene.service[reach.entries] == effect.service].sum()
    fit = added_ns / (_LOAD_SHARE * max(busy_ns[effect.service], 1))
    if effect.fails:
        fit = max(fit, reach.is_above[effect.rows].mean() / _BELOW_SHARE)
    return float(fit)
