"""Paths, or a table → how the work in it scales with workers, as a report."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Unpack

import numpy as np

from spanproof.calls.trees import calls_of
from spanproof.errors import UsageError
from spanproof.recording import Options, Recording, Source
from spanproof.recording.selection import alone
from spanproof.topics.speed.scaling.estimate import Scaling, scaling_of
from spanproof.topics.speed.scaling.report import FittedSeries, Foretold, ScalingReport
from spanproof.topics.speed.scaling.runs import Run, Runs, Series, runs_of

PARTS: Final = 60  # of a profile over time
_BEYOND: Final = 2  # times the most workers measured: what lies further is extrapolated


def scaling(
    source: Source,
    *,
    run: str = "",
    workers: str | int = "",
    predict: Sequence[int] = (),
    trace: str = "",
    **options: Unpack[Options],
) -> ScalingReport:
    """Measure how runs in files, directories and globs, or in a table, scale with their workers.

    A run is a `parallel_execution` span, as `spanproof.runtime.parallel` and `spanproof run
    parallel` write it. If there is none, the root of each trace is a run. Runs with the same
    service, name, workload and executor are compared. The laws of Amdahl, Gustafson and Gunther are
    fitted to them if the data determines their parameters.

    - `run`: the name of other spans to use as runs.
    - `workers`: the number of workers of each run, or the attribute that contains it.
    - `predict`: numbers of workers for which to predict the result.
    - `trace`: a prefix of the id of the only trace to analyse.

    Raises UsageError and TraceError as `check` does, and UsageError for a name that no span has.
    """
    if any(n < 1 for n in predict):
        raise UsageError(f"{min(predict)} workers", "ask for 1 or more")
    recording = Recording.of(source, **options).in_spans
    identity = recording.identity
    if trace:
        identity = alone(identity, trace)
    runs = runs_of(calls_of(identity), run=run, workers=str(workers))
    series: dict[Series, list[Run]] = {}
    for one in runs.found:
        series.setdefault(one.series, []).append(one)
    answers = []
    # Those that say most first: with workers, with many runs.
    for name, members in sorted(series.items(), key=_least_first):
        recording.how.announce(f"fitting {len(members):,} runs")
        answers.append(_told(scaling_of(name, members), runs, predict))
    return ScalingReport(
        spans=len(identity.table),
        series=tuple(answers),
        left_out=runs.left_out,
        unread=len(recording.left_out),
    )


def _least_first(series: tuple[Series, list[Run]]) -> tuple[int, int, Series]:
    name, members = series
    return -len({run.workers for run in members if run.workers}), -len(members), name


def _told(found: Scaling, runs: Runs, predict: Sequence[int]) -> FittedSeries:
    typical = {at.workers: at.typical for at in found.counts}
    if not typical and found.unknown:
        typical = {0: sorted(found.unknown, key=lambda run: run.length_ns)[len(found.unknown) // 2]}
    profiles = {
        workers: tuple(runs.activity.profile(run.number, PARTS).tolist())
        for workers, run in typical.items()
    }
    return FittedSeries(scaling=found, profiles=profiles, foretold=tuple(_foretold(found, predict)))


def _foretold(found: Scaling, predict: Sequence[int]) -> list[Foretold]:
    """What the best law says; nothing where there is none to choose."""
    if not predict or not found.best:
        return []
    name = found.best[0]
    said = found.fits[name].at(np.array(predict, np.float64))
    most = found.counts[-1].workers
    return [
        Foretold(workers=n, value=value, law=name, beyond=n > _BEYOND * most)
        for n, value in zip(predict, said, strict=True)
    ]
