"""Where the time of a recording goes, and who calls whom, for the page.

The figures are those of `spanproof critical-path` without options. Nothing here is a verdict.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.calls.labels import Labels
from spanproof.calls.paths import paths_without_waits
from spanproof.calls.trees import Calls, calls_of
from spanproof.errors import LimitError
from spanproof.recording import Recording
from spanproof.recording.derived import Derived
from spanproof.recording.labelling import analyse_labels
from spanproof.recording.steps import Sent, Steps, together
from spanproof.table.schema import TIME_MAX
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
from spanproof.topics.speed.critical.quantiles import find_quantiles, send_amounts
from spanproof.topics.speed.critical.report import Frames, Name
from spanproof.topics.speed.critical.totals import Totals, totals_of
from spanproof.topics.speed.critical.traffic import QUANTILES, Flows, analyse_traffic

ROWS_MAX: Final = 500
_FAILING_MAX: Final = 50  # rows that are kept for their errors, whatever their share
_FRAMES_MAX: Final = 400
_DEPTH_MAX: Final = 30
_NARROWEST: Final = 1 / 400  # of the flame graph's width


class OperationRow(NamedTuple):
    """All spans of one service and label."""

    operation: Name
    calls: int
    errors: int
    quantiles_ns: tuple[int, ...]  # median and 99 % of their durations; empty: none has one
    exclusive_ns: int  # on the critical paths
    starts_ns: tuple[int, int]  # of its first and its last span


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
    period_ns: tuple[int, ...]  # the first start and the last end of the traces' roots, if any
    flows: Flows | None = None


class _Digest(NamedTuple):
    operations: dict[Operation, Sums]
    n_errors: Counter[Operation]
    n_timed: Counter[Operation]  # calls that have a duration
    n_waits: int
    contexts: Contexts | None
    starts_ns: dict[Operation, tuple[int, int]]
    period_ns: tuple[int, ...]


def analyse_overview() -> Steps[Overview | None]:
    """None where there is no span, or there are too many operations for an engine.

    Its size does not grow with the spans. With too many calling contexts, it has no frames.
    """
    try:
        labels = yield from analyse_labels()
        calls = Derived(_find_calls)
        overview: Overview | None
        overview, flows = yield from together(
            [_analyse_paths(labels, calls), analyse_traffic(labels, calls)]
        )
    except LimitError:
        return None
    return overview and overview._replace(flows=flows)


def _find_calls(part: Recording) -> Calls:
    return calls_of(part.identity)


def _analyse_paths(labels: Derived[Labels], calls: Derived[Calls]) -> Steps[Overview | None]:
    rows, counts, digest = yield from digest_paths(partial(_digest_part, labels, calls), _merge)
    if digest is None or not counts.n_spans:
        return None
    sums = digest.operations
    chosen = choose_rows(
        sorted(sums, key=lambda each: (-sums[each].exclusive_ns, -sums[each].n_calls, each)),
        digest.n_errors,
    )
    keys = dict(zip(chosen, hash_operations(chosen).tolist(), strict=True))
    sizes = {key: digest.n_timed[operation] for operation, key in keys.items()}
    quantiles = yield from find_quantiles(rows, sizes, counts.longest_ns, QUANTILES)
    frames, n_left_out = lay_out_flame(digest.contexts, counts.total_ns)
    return Overview(
        total_ns=counts.total_ns,
        n_traces=counts.n_paths,
        n_waits=digest.n_waits,
        n_untimed=counts.excluded.total(),
        rows=tuple(
            OperationRow(
                operation, digest.operations[operation].n_calls, digest.n_errors[operation],
                quantiles.get(key, ()), digest.operations[operation].exclusive_ns,
                digest.starts_ns[operation],
            )
            for operation, key in keys.items()
        ),
        n_operations=len(digest.operations),
        n_errors=digest.n_errors.total(),
        frames=tuple(frames),
        n_frames_left_out=n_left_out,
        period_ns=digest.period_ns,
    )  # fmt: skip


def _digest_part(
    labels: Derived[Labels], calls: Derived[Calls], part: Recording, *, keep_waits: bool
) -> Sent:
    """The duration of each call, with the value (`Counts`, `_Digest`)."""
    paths, waits, n_waiting = paths_without_waits(calls(part), keep_waits=keep_waits)
    totals = totals_of(paths, labels(part))
    operations = Operations(totals)
    operation, duration_ns = operations.find_durations()
    digest = _Digest(
        operations.add_up(),
        Counter(operations.name(operations.count_errors(part.call_attributes.failed))),
        Counter(operations.name(np.bincount(operation, minlength=len(totals.operations)).tolist())),
        int((waits.reason >= 0).sum()),
        totals.contexts(),
        operations.name(_find_starts(totals)),
        _find_period(calls(part)),
    )
    value = Counts.of(totals, n_waiting), digest
    return send_amounts(hash_operations(totals.operations)[operation], duration_ns, value)


def _find_starts(totals: Totals) -> list[tuple[int, int]]:
    starts = totals.paths.calls.identity.table.numbers("spans", "start_time_unix_nano")
    first, last = (np.full(len(totals.operations), ns) for ns in (TIME_MAX, 0))
    np.minimum.at(first, totals.label, starts)
    np.maximum.at(last, totals.label, starts)
    return list(zip(first.tolist(), last.tolist(), strict=True))


def _find_period(calls: Calls) -> tuple[int, ...]:
    """Only roots count, so that a callee's wrong clock does not stretch it."""
    roots = calls.roots[calls.roots >= 0]
    return (int(calls.start[roots].min()), int(calls.end[roots].max())) if roots.size else ()


def _merge(one: _Digest | None, other: _Digest | None) -> _Digest | None:
    if one is None or other is None:
        return None
    operations = merge_by_key(one.operations, other.operations, Sums.merged)
    if len(operations) > OPERATIONS_MAX:
        return None
    times = one.period_ns + other.period_ns
    return _Digest(
        operations,
        one.n_errors + other.n_errors,
        one.n_timed + other.n_timed,
        one.n_waits + other.n_waits,
        merge_contexts(one.contexts, other.contexts),
        merge_by_key(one.starts_ns, other.starts_ns, lambda a, b: (min(a + b), max(a + b))),
        (min(times), max(times)) if times else (),
    )


def lay_out_flame(contexts: Contexts | None, total_ns: int) -> tuple[list[Frame], int]:
    """(the widest frames, the number of the others)."""
    return lay_out(Frames.of(contexts), total_ns, _NARROWEST, _FRAMES_MAX, _DEPTH_MAX)


def choose_rows(ranked: list[Operation], errors: Counter[Operation]) -> list[Operation]:
    """In the same order: those with most errors, and as many of the first as there is room."""
    failing = sorted(filter(errors.get, ranked), key=lambda each: -errors[each])[:_FAILING_MAX]
    chosen = set([*dict.fromkeys([*failing, *ranked[:ROWS_MAX]])][:ROWS_MAX])
    return [each for each in ranked if each in chosen]
