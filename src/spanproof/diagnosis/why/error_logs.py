"""Error messages that belong to no span, by their rate per request in each service."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.diagnosis.why.changes import (
    BEFORE,
    DURING,
    SURPRISE_MIN,
    Change,
    Sides,
    Split,
    find_only,
)
from spanproof.diagnosis.why.messages import Messages
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings.durations import plural
from spanproof.table.grouping import Groups, rows_where

_RATIO_MIN: Final = 4
_WEIGHT: Final = 0.3  # of a request, for each record


def has_baseline(messages: Messages, side: Sides) -> bool:
    """Without earlier logs, an error is new only where nothing but errors is logged."""
    return bool((side == BEFORE).any() or messages.is_error[side == DURING].all())


def find_new_errors(split: Split, messages: Messages, side: Sides) -> Iterator[Change]:
    """Test each error message, or else all of a service's together. `side` is by log record."""
    records = rows_where(messages.is_error & (messages.row < 0) & (side >= 0))
    service = split.scene.places.service_of(messages.instance[records])
    named: set[int] = set()
    for keys in ((service, messages.template[records]), (service,)):
        groups = Groups.by(records, *keys)
        needed = split.surprise_min(len(groups))
        tested = map(groups.members, np.flatnonzero(groups.sizes > 1).tolist())
        changes = [_test(split, messages, side, own, needed) for own in tested]
        new = [change for change in changes if change and change.service not in named]
        named.update(change.service for change in new)
        yield from new


def _test(
    split: Split, messages: Messages, side: Sides, records: Int32, needed: float
) -> Change | None:
    during = records[side[records] == DURING]
    n0, n1 = split.n_requests
    k0, k1 = min(records.size - during.size, n0), min(during.size, n1)
    if k1 * n0 <= _RATIO_MIN * k0 * n1 or (surprise := fisher_surprise(k0, n0, k1, n1)) < needed:
        return None
    return Change(
        kind=Kind.LOG,
        service=split.scene.places.instances[messages.instance[records[0]]].service,
        instance=find_only(messages.instance[during]),
        text=f"it logs errors like {messages.quote(int(during[0]))}: "
        f"{plural(during.size, 'time')}, against {records.size - during.size:,}",
        surprise=surprise - needed + SURPRISE_MIN,
        weight=_WEIGHT,
        n_requests=k1,
        since_ns=int(messages.time_ns[during].min()),
    )
