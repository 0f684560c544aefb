"""Where the time of a recording goes, for the page of `check`.

The figures are those of `spanproof critical-path` without options. Nothing here is a verdict.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.errors import LimitError
from spanproof.recording import Recording
from spanproof.recording.derived import Derived
from spanproof.recording.labelling import analyse_labels
from spanproof.recording.steps import Sent, Steps
from spanproof.table.labels import Labels
from spanproof.topics.speed.critical.calls import calls_of
from spanproof.topics.speed.critical.contexts import Contexts, Operation, merge_contexts
from spanproof.topics.speed.critical.counts import Counts, digest_paths
from spanproof.topics.speed.critical.flame import Frame, lay_out
from spanproof.topics.speed.critical.operations import (
    OPERATIONS_MAX,
    Operations,
    Sums,
    hash_operations,
    merge_by_key,
)
from spanproof.topics.speed.critical.paths import paths_without_waits
from spanproof.topics.speed.critical.quantiles import find_quantiles, send_amounts
from spanproof.topics.speed.critical.report import Frames, Name
from spanproof.topics.speed.critical.totals import totals_of

ROWS_MAX: Final = 100
_FAILING_MAX: Final = 50  # rows that are kept for their errors, whatever their share
_FRAMES_MAX: Final = 400
_DEPTH_MAX: Final = 30
_NARROWEST: Final = 1 / 400  # of the flame graph's width
_DURATION_QUANTILES: Final = (0.5, 0.99)


class OperationRow(NamedTuple):
    """All spans of one service and label."""

    operation: Name
    calls: int
    errors: int
    quantiles_ns: tuple[int, ...]  # median and 99 % of their durations; empty: none has one
    exclusive_ns: int  # on the critical paths


class Overview(NamedTuple):
    """The operations with most time or errors, and the widest frames of the flame graph."""

    total_ns: int
    n_traces: int  # that have a path
    n_waits: int  # spans that only wait
    n_untimed: int  # spans without a trace id, a start or an end
    rows: tuple[OperationRow, ...]
    n_operations: int
    n_errors: int
    frames: tuple[Frame, ...]
    n_frames_left_out: int


class _Digest(NamedTuple):
    operations: dict[Operation, Sums]
    n_errors: Counter[Operation]
    n_timed: Counter[Operation]  # calls that have a duration
    n_waits: int
    contexts: Contexts | None


def analyse_overview() -> Steps[Overview | None]:
    """None where there is no span, or there are too many operations for an engine.

    Its size does not grow with the spans. With too many calling contexts, it has no frames.
    """
    try:
        labels = yield from analyse_labels()
        rows, counts, digest = yield from digest_paths(partial(_digest_part, labels), _merge)
        if digest is None or not counts.n_spans:
            return None
        chosen = _choose_rows(digest)
        keys = dict(zip(chosen, hash_operations(chosen).tolist(), strict=True))
        sizes = {key: digest.n_timed[operation] for operation, key in keys.items()}
        quantiles = yield from find_quantiles(rows, sizes, counts.longest_ns, _DURATION_QUANTILES)
    except LimitError:
        return None
    frames, n_left_out = lay_out(
        Frames.of(digest.contexts), counts.total_ns, _NARROWEST, _FRAMES_MAX, _DEPTH_MAX
    )
    return Overview(
        total_ns=counts.total_ns,
        n_traces=counts.n_paths,
        n_waits=digest.n_waits,
        n_untimed=counts.excluded.total(),
        rows=tuple(
            OperationRow(
                operation, digest.operations[operation].n_calls, digest.n_errors[operation],
                quantiles.get(key, ()), digest.operations[operation].exclusive_ns,
            )
            for operation, key in keys.items()
        ),
        n_operations=len(digest.operations),
        n_errors=digest.n_errors.total(),
        frames=tuple(frames),
        n_frames_left_out=n_left_out,
    )  # fmt: skip


def _digest_part(labels: Derived[Labels], part: Recording, *, keep_waits: bool) -> Sent:
    """The duration of each call, with the value (`Counts`, `_Digest`)."""
    paths, waits, n_waiting = paths_without_waits(calls_of(part.identity), keep_waits=keep_waits)
    totals = totals_of(paths, labels(part))
    operations = Operations(totals)
    operation, duration_ns = operations.find_durations()
    digest = _Digest(
        operations.add_up(),
        Counter(operations.name(operations.count_errors(part.call_attributes.failed))),
        Counter(operations.name(np.bincount(operation, minlength=len(totals.operations)).tolist())),
        int((waits.reason >= 0).sum()),
        totals.contexts(),
    )
    value = Counts.of(totals, n_waiting), digest
    return send_amounts(hash_operations(totals.operations)[operation], duration_ns, value)


def _merge(one: _Digest | None, other: _Digest | None) -> _Digest | None:
    if one is None or other is None:
        return None
    operations = merge_by_key(one.operations, other.operations, Sums.merged)
    if len(operations) > OPERATIONS_MAX:
        return None
    return _Digest(
        operations,
        one.n_errors + other.n_errors,
        one.n_timed + other.n_timed,
        one.n_waits + other.n_waits,
        merge_contexts(one.contexts, other.contexts),
    )


def _choose_rows(digest: _Digest) -> list[Operation]:
    """Operations by their share: those with most errors, and as many others as there is room."""
    sums, errors = digest.operations, digest.n_errors
    ranked = sorted(sums, key=lambda each: (-sums[each].exclusive_ns, -sums[each].n_calls, each))
    failing = sorted(filter(errors.get, ranked), key=lambda each: -errors[each])[:_FAILING_MAX]
    chosen = set([*dict.fromkeys([*failing, *ranked[:ROWS_MAX]])][:ROWS_MAX])
    return [each for each in ranked if each in chosen]
