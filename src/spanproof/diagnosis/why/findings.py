"""New findings of `check`, as changes.

A finding's harm decides. An error that the data proves, such as a deadlock, is a cause by itself.
Other findings appear when a threshold is crossed, which chance can do. So they are causes by
themselves only in an operation that is new, and elsewhere evidence for a measured change.
Retries and abandoned work count by themselves too, if a request failed and no span did before.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Change, Split, find_only
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings import Harm
from spanproof.table.grouping import rows_where

_KINDS: Final = {"pattern.queue": Kind.QUEUE, "pattern.n_plus_one": Kind.CALLS}
_NO_COST: Final = np.zeros(0, np.int64)
_AT_CALLEE: Final = ("pattern.abandoned_work", "pattern.retry_storm")


class NewFinding(NamedTuple):
    """A finding of the second period, whose code the first does not have in that service."""

    code: str
    harm: Harm
    message: str
    advice: str
    rows: Int32
    cost_ns: int


def place_findings(
    split: Split, findings: Iterable[NewFinding], measured: list[Change]
) -> Iterator[Change]:
    scene = split.scene
    if not (split.side == BEFORE).any():
        return
    changed = {change.service for change in measured if not change.is_note}
    failing = {change.service for change in measured if change.kind is Kind.ERRORS}
    for finding in findings:
        rows = finding.rows[split.side[finding.rows] == DURING]
        if not rows.size:
            continue
        row = _find_callee(split, rows) if finding.code in _AT_CALLEE else int(rows[0])
        operation, service = int(scene.operation[row]), int(scene.service[row])
        peers = rows_where(split.is_compared & (scene.operation == operation))
        during = peers[split.side[peers] == DURING]
        is_new = during.size == peers.size and _is_new(split, during)
        has_failed = bool(scene.request_failed[scene.trace[rows]].any())
        stands_alone = _stands_alone(split, finding, rows, is_new=is_new, has_failed=has_failed)
        if not stands_alone and service not in changed:
            continue
        rows = during if is_new else np.union1d(rows[scene.operation[rows] == operation], [row])
        # If its other messages fail too, the poison message is only one of them.
        is_poisoned = finding.code == "pattern.poison_message" and service not in failing
        yield Change(
            kind=_KINDS.get(finding.code, Kind.FINDING),
            service=service,
            instance=find_only(scene.instance[rows]),
            operation=operation,
            text=f"{finding.code}: {finding.message}",
            surprise=None,
            rows=rows.astype(np.int32),
            peers=peers,
            excess_ns=_share_cost(finding, rows.size) if is_new else _NO_COST,
            fails=stands_alone and has_failed,
            weight=_weigh(finding) if stands_alone else 0.0,
            is_reason=finding.code == "deadlock.actual" or is_poisoned,
            advice=finding.advice,
        )


def _weigh(finding: NewFinding) -> float:
    return 1.0 if finding.harm is Harm.ERROR else 0.2


def _share_cost(finding: NewFinding, n_rows: int) -> Int64:
    """Without a baseline, only the finding knows the cost."""
    return np.full(n_rows, finding.cost_ns // n_rows) if finding.cost_ns > 0 else _NO_COST


def _stands_alone(
    split: Split, finding: NewFinding, rows: Int32, *, is_new: bool, has_failed: bool
) -> bool:
    """Whether it is a cause without a measured change. `is_new` is about its operation."""
    if finding.harm is Harm.ERROR:
        return True
    if finding.code in _AT_CALLEE:
        is_repeated = rows.size > 2  # more than one call and its answer
        # A sample without a failure does not show that the period had none.
        is_first = split.share == 1 and not split.scene.failed[split.side == BEFORE].any()
        return has_failed and is_repeated and is_first
    return is_new and finding.harm is not Harm.MINOR


def _is_new(split: Split, during: Int32) -> bool:
    n0, n1 = split.n_requests
    return fisher_surprise(0, n0, min(split.scene.count_traces(during), n1), n1) >= SURPRISE_MIN - 1


def _find_callee(split: Split, rows: Int32) -> int:
    """Where the failure of these calls began, or else their answer."""
    scene = split.scene
    if rows.size > 1 and scene.answer[rows[0]] == rows[1]:
        return int(rows[1])
    own = rows_where(scene.trace == scene.trace[rows[0]])
    failed = own[scene.failed[own]]
    if not failed.size:
        return int(rows[0])
    first = int(failed[np.lexsort((scene.duration[failed], scene.end[failed]))[0]])
    return int(scene.answer[first]) if scene.answer[first] >= 0 else first
