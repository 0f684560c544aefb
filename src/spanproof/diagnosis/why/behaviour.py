"""Where requests begin to go another way: other calls, or other log messages.

One deviation causes others, so in each trace only the first is blamed: a callee before its caller,
and an earlier call before a later one. Spans with a failure below them are not compared, because
retries and early returns are the failure's effects.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.forests import subtree_maxima
from spanproof.diagnosis.why.changes import (
    BEFORE,
    DURING,
    MOST,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.counts import LOOP_ADVICE, CountShifts
from spanproof.diagnosis.why.marks import Deviation, Marks, Sort, find_deviations, find_many
from spanproof.diagnosis.why.messages import Messages
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.repairs import find_rejoined
from spanproof.diagnosis.why.rewrites import READS, is_rewritten
from spanproof.findings.durations import plural
from spanproof.table.grouping import mask_of, rows_where

_ERROR_WEIGHT: Final = 1.0  # as a failed request
_STOP_WEIGHTS: Final = {Sort.CALL: 0.5, Sort.LOG: 0.3}  # work that is no longer done
_UNREAD_WEIGHT: Final = 0.3  # a query that only reads leaves nothing undone
_ADDITION_WEIGHTS: Final = {Sort.CALL: 0.2, Sort.MANY_CALLS: 0.2, Sort.LOG: 0.05}
_AFTER_SHARE_MIN: Final = 0.25  # of the spans that stop, in which one callee answered last
_FIRST_SHARE_MIN: Final = 0.25  # of a deviation's traces, in which none came before it
_AFTER_ERRORS: Final = 1e9  # in a sort key: more than any surprise


def find_intact(split: Split, failures: Sequence[Change] = ()) -> Mask:
    """By row: it is compared, and no span at or below it fails or is one of these failures."""
    scene, failed = split.scene, split.scene.failed.copy()
    for change in failures:
        failed[change.rows] = True
    if not failed.any():
        return split.is_compared
    has_failure = subtree_maxima(np.where(scene.is_message, -1, scene.parent), failed) > 0
    # The handler of a failed request may have no status of its own.
    return np.asarray(split.is_compared & ~has_failure & ~failed[scene.entry])


def find_deviating(
    split: Split, messages: Messages, intact: Mask, *, with_logs: bool
) -> Iterator[Change]:
    """Yield the operations whose calls or log messages are the first to deviate in a trace."""
    scene, counts = split.scene, CountShifts(split, intact)
    # A call's own children are its answers, which `failures` tests.
    is_rejoined = mask_of(find_rejoined(split).children, len(scene))
    children = rows_where(split.is_compared & (scene.parent >= 0) & ~is_rejoined)
    children = children[scene.answer[scene.parent[children]] < 0]
    calls = Marks.of(scene.parent[children], _find_targets(split, children), children)
    records = rows_where(messages.row >= 0)
    logged = Marks.of(messages.row[records], messages.template[records], records)
    is_error = messages.is_error[logged.example]
    working = intact & (scene.callee < 0)
    deviations = [
        *find_deviations(split, Sort.CALL, calls, working),
        *find_deviations(split, Sort.MANY_CALLS, find_many(split, calls), working),
    ]
    is_repaired = counts.find_repaired()
    deviations = [each for each in deviations if not is_rewritten(split, each, calls, is_repaired)]
    if with_logs and records.size:
        logging = _find_logging(split, logged.row)
        deviations += find_deviations(split, Sort.LOG, logged.take(~is_error), intact & logging)
        deviations += _find_error_logs(split, logged.take(is_error))
    deviations = [
        each for each in deviations if not _is_recovery(split, each, logged.row[is_error])
    ]
    changes = [_describe(split, messages, *each) for each in _blame_first(split, deviations)]
    yield from counts.merge_rises(changes)


def _find_error_logs(split: Split, errors: Marks) -> list[Deviation]:
    """Test each error message, or else all of an operation's together: one may never repeat."""
    by_message = [*find_deviations(split, Sort.ERROR_LOG, errors, split.is_compared)]
    named = {each.operation for each in by_message}
    every = Marks.of(errors.row, np.zeros_like(errors.row), errors.example)
    together = find_deviations(split, Sort.ERROR_LOG, every, split.is_compared)
    return by_message + [each for each in together if each.operation not in named]


def _find_targets(split: Split, rows: Int32) -> Int32:
    """A call counts as its callee, since its own name may be just `GET`."""
    callee = split.scene.callee[rows]
    return np.where(callee >= 0, callee, split.scene.operation[rows])


def _find_logging(split: Split, logged: Int32) -> np.ndarray:
    """By row: whether its service has log records in both periods."""
    service, side = split.scene.service[logged], split.side[logged]
    n = len(split.scene.places.services)
    both = mask_of(service[side == BEFORE], n) & mask_of(service[side == DURING], n)
    return np.asarray(both[split.scene.service])


def _is_recovery(split: Split, deviation: Deviation, with_errors: Int32) -> bool:
    """Whether what vanished belonged to spans that logged an error, such as an error page."""
    if deviation.appears:
        return False
    rows = deviation.marked.row[split.side[deviation.marked.row] == BEFORE]
    return bool(np.isin(rows, with_errors).mean() > MOST)


def _blame_first(split: Split, deviations: list[Deviation]) -> Iterator[tuple[Deviation, Int32]]:
    """Yield the deviations that often come first in a trace, each with its spans in those traces.

    The first span is the one that ends first, and then the shorter, so a callee precedes its
    caller. Within one span an error log comes first, and then the more surprising deviation.
    """
    if not deviations:
        return
    scene = split.scene
    rows = np.concatenate([each.rows for each in deviations])
    number = np.repeat(np.arange(len(deviations)), [each.rows.size for each in deviations])
    # `number` is aligned with `rows`, and indexes `deviations` and `rank`.
    rank = np.array(
        [
            -d.surprise if d.sort is Sort.ERROR_LOG else _AFTER_ERRORS - d.surprise
            for d in deviations
        ]
    )
    order = np.lexsort((rank[number], scene.duration[rows], scene.end[rows], scene.trace[rows]))
    traces, first = np.unique(scene.trace[rows[order]], return_index=True)
    blamed = np.full(scene.root.size, -1)  # by trace: the number of its first deviation
    blamed[traces] = number[order[first]]
    for nth, deviation in enumerate(deviations):
        own = deviation.rows[blamed[scene.trace[deviation.rows]] == nth]
        if own.size >= _FIRST_SHARE_MIN * deviation.rows.size:
            yield deviation, own


def _describe(split: Split, messages: Messages, deviation: Deviation, rows: Int32) -> Change:
    scene, sort, marked = split.scene, deviation.sort, deviation.marked
    k0, n0, k1, n1 = deviation.counts
    name = scene.operations.name(deviation.operation)
    side = DURING if deviation.appears else BEFORE
    shown = marked.take(split.side[marked.row] == side)
    seldom = "less often" if k1 else "no longer"
    excess, target = np.zeros(0, np.int64), -1
    weight = (_ADDITION_WEIGHTS if deviation.appears else _STOP_WEIGHTS).get(sort, _ERROR_WEIGHT)
    if sort in (Sort.LOG, Sort.ERROR_LOG):
        verb = "logs" if deviation.appears else f"{seldom} logs"
        noun = " errors like" if sort is Sort.ERROR_LOG else ""
        what = f"{verb}{noun} {messages.quote(int(shown.example[0]))}"
    else:
        target = int(_find_targets(split, shown.example[:1])[0])
        callee = scene.title(target)
        if scene.service_of_operation[target] == scene.service_of_operation[deviation.operation]:
            callee = scene.operations.name(target)
        if sort is Sort.MANY_CALLS:
            what = f"calls {callee} {int(np.median(shown.n_times)):,} times"
        else:
            what = f"now calls {callee}" if deviation.appears else f"{seldom} calls {callee}"
        if deviation.appears:
            excess = _measure_added_time(split, deviation, rows)
        elif (query := scene.operations.read_query(target)) and query.verb in READS:
            weight = _UNREAD_WEIGHT
    return Change(
        kind=Kind.LOG if target < 0 else Kind.CALLS,
        service=int(scene.service_of_operation[deviation.operation]),
        instance=deviation.instance,
        operation=deviation.operation,
        text=f"{name} {what}: {k1:,} of {plural(n1, 'span')} do, against {k0:,} of {n0:,}",
        surprise=float(deviation.surprise),
        rows=rows,
        peers=deviation.peers,
        alike=deviation.peers[np.isin(deviation.peers, marked.row) == deviation.appears],
        excess_ns=excess,
        weight=weight,
        target=target if deviation.appears else -1,
        stops=not deviation.appears,
        waits=sort is Sort.ERROR_LOG,
        advice=LOOP_ADVICE if sort is Sort.MANY_CALLS else "",
    )


def _measure_added_time(split: Split, deviation: Deviation, rows: Int32) -> Int64:
    """The time in all children beyond what was usual, as far as the added calls took it."""
    scene, n = split.scene, len(split.scene)
    before = split.divide(deviation.peers)[0]
    usual = int(np.median(scene.duration[before] - scene.own_ns[before]))
    earlier, children = (rows_where(mask_of(each, n + 1)[scene.parent]) for each in (before, rows))
    n_earlier = np.bincount(_find_targets(split, earlier), minlength=len(scene.operations))
    # By operation: the deviating call, and any other that was rare before and may come with it.
    is_added = n_earlier < MOST * before.size
    is_added[deviation.marked.mark[0]] = True
    children = children[is_added[_find_targets(split, children)]]
    added = np.bincount(scene.parent[children], scene.duration[children], n)[rows].astype(np.int64)
    return np.asarray((scene.duration[rows] - scene.own_ns[rows] - usual).clip(0, added))


def find_bad_answers(split: Split, changes: list[Change]) -> Iterator[Change]:
    """A callee that looks well, but after whose answer callers in several services stop."""
    scene = split.scene
    if not (stopping := [change for change in changes if change.stops]):
        return
    # For each span, the last answer from another service that it or its local children received.
    answers = rows_where(scene.is_answer & ~scene.is_message & (split.side == DURING))
    answers = answers[np.argsort(scene.end[answers], kind="stable")]
    # Answers are ranked from 1 by their end, so the greatest rank in a subtree is its last answer.
    rank = np.zeros(len(scene), np.int64)
    rank[scene.parent[answers]] = np.arange(1, answers.size + 1)
    last_rank = subtree_maxima(np.where(scene.is_entry, -1, scene.parent), rank)
    last = np.append(-1, answers)[last_rank]  # by row; −1 if it received none
    witnesses: dict[int, list[Change]] = {}
    for change in stopping:
        rows = last[change.rows]
        counts = np.bincount(scene.service[rows[rows >= 0]])
        for service in np.flatnonzero(counts >= _AFTER_SHARE_MIN * rows.size).tolist():
            witnesses.setdefault(service, []).append(change)
    for service, callers in witnesses.items():
        rows = last[np.concatenate([change.rows for change in callers])]
        rows = np.unique(rows[(rows >= 0) & (scene.service[rows] == service)]).astype(np.int32)
        names = sorted({scene.places.services[change.service] for change in callers})
        if len(names) > 1:  # a single caller may as well have changed itself
            yield Change(
                kind=Kind.CALLS,
                service=service,
                instance=find_only(scene.instance[rows]),
                operation=find_dominant(scene.operation[rows]),
                text=f"its callers {', '.join(names)} stop after its answer, which may be wrong",
                surprise=min(change.surprise or 0 for change in callers),
                rows=rows,
                peers=rows_where(split.is_compared & scene.is_answer & (scene.service == service)),
                weight=_STOP_WEIGHTS[Sort.CALL],
                explains=tuple(callers),
            )
