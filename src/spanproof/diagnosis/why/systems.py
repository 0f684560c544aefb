"""A database or host without spans, to which all calls are slower: no single one is the cause.

If other callers of the same system are as fast as before, the link to it is slow.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.diagnosis.why.changes import DURING, MOST, Change, Split, find_only
from spanproof.diagnosis.why.holders import Holds, Resource, find_holder, list_stretches
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.overlaps import Waits
from spanproof.findings.durations import roughly
from spanproof.findings.lists import join_first
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.otlp import SpanKind

_CALLS_MIN: Final = 5  # of an operation, in each period
_SLOWER_SHARE: Final = 0.75  # of a caller's operations
_RISE_SHARE: Final = 0.4  # of the rise in slow calls that the changed operations show
_RATIO_MIN: Final = 1.8  # of the medians
_OUTLIER_FACTOR: Final = 4  # of one operation's added time to that of the others
_NAMES_MAX: Final = 4
_OWN_SHARE: Final = 0.6  # of the time that was added in the service


class _Calls(NamedTuple):
    """Those of one operation to one address."""

    before: Int32
    during: Int32
    excess_ns: Int64  # by `during`
    is_slower: bool


def find_slow_systems(split: Split, changes: list[Change]) -> Iterator[Change]:
    """The changes, with one in place of all those at a slow system."""
    scene, by_system = split.scene, defaultdict[str, list[Change]](list)
    for change in changes:
        is_plain = change.kind is Kind.OWN_TIME and not change.advice
        operation = int(np.bincount(scene.operation[change.rows], minlength=1).argmax())
        is_call = is_plain and (scene.kind[change.rows] == SpanKind.CLIENT).mean() > _SLOWER_SHARE
        by_system[scene.operations.systems[operation] if is_call else ""].append(change)
    others = by_system.pop("", [])
    yield from others
    for system, slow in by_system.items():
        own = [c for c in others if c.kind is Kind.OWN_TIME and c.service == slow[0].service]
        is_at_system = _sum_excess(slow) >= _OWN_SHARE * _sum_excess(slow + own)
        yield from _merge_changes(split, system, slow) if is_at_system else slow


def _sum_excess(changes: list[Change]) -> float:
    return sum(float(change.excess_ns.sum()) for change in changes)


def _merge_changes(split: Split, system: str, changes: list[Change]) -> list[Change]:
    """Replace the changes by one for the system, if most operations of a caller are slower there.

    Some such caller must have two or more operations, and no operation may stand out: one slow
    statement is more likely its own fault. Otherwise the changes are returned as they are.
    """
    scene = split.scene
    rows, host = _list_calls(split, system), scene.attributes.peer.codes
    rows = rows[np.isin(host[rows], np.concatenate([host[change.rows] for change in changes]))]
    instances = {change.instance for change in changes}
    callers = _compare_callers(split, rows, changes, min(instances) if len(instances) == 1 else -1)
    slow = [own for own in callers if np.mean([calls.is_slower for calls in own]) >= _SLOWER_SHARE]
    every = [calls for own in slow for calls in own]
    added = np.sort([calls.excess_ns.mean() for calls in every])
    if max(map(len, slow), default=0) < 2 or _is_one_operation(split, every):
        return changes
    during = np.concatenate([calls.during for calls in every])
    excess = np.concatenate([calls.excess_ns for calls in every])
    merged = [change for change in changes if np.isin(change.rows, during).mean() > MOST]
    if not merged:
        return changes
    fast = [own[0].during[0] for own in callers if not any(calls.is_slower for calls in own)]
    noun = "statements" if scene.operations.read_query(int(scene.operation[during[0]])) else "calls"
    who = _name_callers(split, during)
    low, high = roughly(int(added[0])), roughly(int(added[-1]))
    text = f"all {noun} from {who} to {system} take {low} to {high} longer"
    advice = f"look at {system} itself: its CPU, disk and connections, and the link to it"
    if unharmed := [row for row in fast if scene.instance[row] not in scene.instance[during]]:
        text += f"; those from {_name_callers(split, np.array(unharmed))} do not"
        advice = f"check the way from {who} to {system}: the network, a proxy, or another server"
    service = int(np.bincount(scene.service[during], excess).argmax())
    change = Change(
        kind=Kind.OWN_TIME,
        service=service,
        instance=find_only(scene.instance[during]),
        text=text,
        surprise=max(each.surprise or 0 for each in merged),
        rows=during,
        peers=np.concatenate([during, *(calls.before for calls in every)]),
        alike=np.concatenate([each.alike for each in merged]),
        excess_ns=excess,
        advice=advice,
    )
    rest = [each for each in changes if each not in merged]
    return [change, *rest, *filter(None, [_find_load(split, system, rows, change)])]


def _list_calls(split: Split, system: str) -> Int32:
    """Return the system's successful calls without children, but for those that only connect."""
    scene = split.scene
    is_call = np.array(
        [
            each == system and "connect" not in label.lower().partition(" ")[0]
            for each, label in zip(scene.operations.systems, scene.operations, strict=True)
        ]
    )
    return rows_where(
        is_call[scene.operation] & split.is_compared & (scene.n_children == 0) & ~scene.failed
    )


def _compare_callers(
    split: Split, rows: Int32, changes: list[Change], instance: int
) -> list[list[_Calls]]:
    """Return a list for each caller, with a comparison of each operation that has enough calls.

    A caller is a service and the address that it calls; `instance` is a caller of its own. An
    operation is slower if it shows a good part of the rise that the changes show, or its median
    rose clearly. It need not be significant by itself.
    """
    scene = split.scene
    step = min(float(np.median(change.excess_ns)) for change in changes) / 2
    rise_min = _RISE_SHARE * min(c.rows.size / split.divide(c.peers)[1].size for c in changes)
    address = scene.attributes.read_addresses(rows).codes
    groups = Groups.by(np.arange(rows.size), scene.operation[rows], address)
    callers: dict[tuple[int, int, bool], list[_Calls]] = defaultdict(list)
    for places in map(groups.members, range(len(groups))):
        before, later = split.divide(rows[places])
        if before.size < _CALLS_MIN:
            continue
        usual = int(np.median(scene.duration[before]))
        for is_named in (False, True):
            during = later[(scene.instance[later] == instance) == is_named]
            if during.size >= _CALLS_MIN:
                was, now = scene.duration[before] - usual, scene.duration[during] - usual
                is_slower = (now > step).mean() - (was > step).mean() >= rise_min
                is_slower |= np.median(scene.duration[during]) >= _RATIO_MIN * usual
                key = int(scene.service[during[0]]), int(address[places[0]]), is_named
                callers[key].append(_Calls(before, during, now.clip(0), bool(is_slower)))
    return [*callers.values()]


def _is_one_operation(split: Split, every: list[_Calls]) -> bool:
    """Whether one operation gained far more than the others, which may just feel its load."""
    operation = np.array([split.scene.operation[calls.during[0]] for calls in every])
    sums, sizes = np.array([(calls.excess_ns.sum(), calls.during.size) for calls in every]).T
    is_worst = operation == operation[(sums / sizes).argmax()]
    if is_worst.all():
        return True
    worst, others = sums[is_worst].sum() / sizes[is_worst].sum(), (sums / sizes)[~is_worst]
    return bool(
        worst > _OUTLIER_FACTOR * np.median(others) and sums[is_worst].sum() > sums.sum() / 3
    )


def _name_callers(split: Split, rows: Int32) -> str:
    """Services; or instances, if the rows come from only some of a service's."""
    scene, names = split.scene, []
    active = mask_of(
        scene.instance[split.is_compared & (split.side == DURING)], len(scene.places.instances)
    )
    for service in np.unique(scene.service[rows]).tolist():
        instance = find_only(scene.instance[rows[scene.service[rows] == service]])
        n_active = np.count_nonzero(scene.places.service_of(rows_where(active)) == service)
        name = scene.places.instances[instance].name if instance >= 0 and n_active > 1 else None
        names.append(name or scene.places.services[service])
    return join_first(sorted(names), _NAMES_MAX)


def _find_load(split: Split, system: str, rows: Int32, change: Change) -> Change | None:
    """The requests that are new or far more frequent, and keep the system busy."""
    scene = split.scene
    is_slow = change.excess_ns >= np.median(change.excess_ns)
    advice = f"limit the rate of these requests, or make their calls to {system} cheaper"
    holder = find_holder(
        split,
        Waits(list_stretches(split, change.rows[is_slow]).pool()),
        Holds(scene.entry[rows], list_stretches(split, rows).pool()),
        Resource(f"keeps {system} busy", advice, advice),
    )
    # That its calls take longer is no reason, since all of them do.
    return replace(holder, explains=(change,)) if holder and not holder.waits else None
