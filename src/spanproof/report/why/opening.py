"""The inputs of `why` as recordings: whole if they fit in memory, and else a sample of each."""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, Literal

import numpy as np

from spanproof.diagnosis.why.model import Sample
from spanproof.diagnosis.why.resources import COMPARED_METRICS
from spanproof.diagnosis.why.sampling import add_sample
from spanproof.errors import LimitError, UsageError
from spanproof.recording import Options, Recording
from spanproof.recording.files import expand, plainly_paths
from spanproof.report.why.result import WhyReport
from spanproof.table.metrics import POINTS

if TYPE_CHECKING:
    from spanproof.scale.sample.reading import Narrow, Sampled

_AUTO: Final = "auto"
_PEAK_RATIO: Final = 1.25  # of its memory to that of `check`
_SMALL_BYTES: Final = 32 * 10**6
_OPTIONS_OF_CHECK: Final = {
    "use --engine memory": "leave out --memory",
    "use --spill DIR": "set TMPDIR",
}

Config = str | Literal[False] | None
Compare = Callable[[list[Recording], float], WhyReport]
"""Of recordings that have this share of the input's traces."""


def run_opened(
    compare: Compare,
    sources: list[Any],
    config: Config,
    options: Options,
    memory: int | str | None,
    narrow: Narrow | None,
) -> WhyReport:
    """`memory` is as for `why`. Raises UsageError, TraceError and LimitError."""
    recordings = [
        Recording.of(each, None if isinstance(each, Recording) else config, **options)
        for each in sources
    ]
    paths = [each.source for each in recordings if plainly_paths(each.source)]
    files = [file for each in paths for file in expand(each)]
    if files.count("-") > 1:
        raise UsageError("standard input can be only one of the periods", "save one to a file")
    can_sample = len(paths) == len(sources) and not any(isinstance(s, Recording) for s in sources)
    if memory not in (None, _AUTO):
        if not can_sample:
            raise UsageError("`memory` applies only to paths", "leave it out, or pass the files")
        if sys.platform == "win32":
            raise UsageError("--memory needs Linux or macOS", "leave it out, or use WSL")
        return _compare_within(compare, recordings, memory, narrow)
    may_sample = can_sample and sys.platform != "win32"
    if reason := _explain_size(paths, files, recordings[0]):
        if not may_sample:
            raise LimitError(
                f"why works in memory, but {reason}",
                hint="use shorter periods or a sample of traces; --max-bytes allows large files",
            )
        return _compare_within(compare, recordings, None, narrow)
    try:
        return compare(recordings, 1)
    except (MemoryError, LimitError) as error:  # the size is only an estimate
        from spanproof.scale.switching import explain_failure

        if not (may_sample and all(explain_failure(each, error) for each in recordings)):
            raise
    recordings = [Recording(each, config=config, **options) for each in paths]  # frees the old ones
    return _compare_within(compare, recordings, None, narrow)


def _explain_size(paths: list[Any], files: list[str], recording: Recording) -> str:
    from spanproof.recording.sizes import estimate_table_bytes
    from spanproof.scale.switching import explain_size

    table_bytes = int(sum(map(estimate_table_bytes, paths)) * _PEAK_RATIO)
    return explain_size(files, recording.how, table_bytes) if table_bytes > _SMALL_BYTES else ""


def _compare_within(
    compare: Compare, recordings: list[Recording], memory: int | str | None, narrow: Narrow | None
) -> WhyReport:
    from spanproof.scale.local.budget import plan_budget
    from spanproof.scale.options import parse_size
    from spanproof.scale.sample.reading import read_sample

    budget = plan_budget(None if memory is None else parse_size(memory))
    try:
        sampled = read_sample(recordings, budget, COMPARED_METRICS, narrow)
    except LimitError as error:
        hint = error.hint
        for theirs, ours in _OPTIONS_OF_CHECK.items():
            hint = hint.replace(theirs, ours)
        raise LimitError(error.found, error.place, hint, error.path) from None
    for recording in recordings if sampled.share < 1 else ():
        recording.how = replace(recording.how, missing="both")
    opened = [
        recording.read_by(readings.copy)
        for recording, readings in zip(recordings, sampled.inputs, strict=True)
    ]
    report = compare(opened, sampled.share)
    if sampled.is_whole:
        return report
    return add_sample(report, _describe(sampled, opened, budget.memory))


def _describe(sampled: Sampled, recordings: list[Recording], memory: int) -> Sample:
    traces = (each.identity.trace for each in recordings)
    n_traces = sum(np.unique(trace[trace >= 0]).size for trace in traces)
    kept, read = sampled.kept, sampled.read
    return Sample(
        share=sampled.share,
        memory_bytes=memory,
        traces=n_traces,
        input_traces=round(n_traces / sampled.share),
        spans=kept["spans"],
        input_spans=read["spans"],
        logs=kept["logs"],
        input_logs=read["logs"],
        metric_points=sum(kept[kind] for kind in POINTS),
        input_metric_points=sum(read[kind] for kind in POINTS),
    )
