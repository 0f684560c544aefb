"""`spanproof info`: what each input holds, with facts of its metrics and logs, on any engine."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Unpack

import numpy as np

from spanproof.arrays import Int64
from spanproof.formats.reading import Reading
from spanproof.recording import Recording, Source
from spanproof.recording.inputs import Input
from spanproof.recording.steps import collect
from spanproof.scale.opening import run_opened
from spanproof.scale.options import ScalingOptions, split_options
from spanproof.table.part import TASK_BITS
from spanproof.table.signal_facts import count_log_facts, count_metric_facts

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

_Counts = dict[str, Int64]
"""For each fact, its value by input; under `_RECORDS`, the metrics or the log records."""
_RECORDS = ""


def inputs(
    source: Source, *, config: str | None = None, trace: str = "", **options: Unpack[ScalingOptions]
) -> tuple[Input, ...]:
    """What each file holds, or holds of one trace. Nothing is repaired."""
    scaling, reading = split_options(options)
    return run_opened(
        describe_inputs, source, config=config, trace=trace, scaling=scaling, **reading
    )


def describe_inputs(recording: Recording | Parted) -> tuple[Input, ...]:
    """`recording.inputs`, with the facts of metrics and logs for the inputs that have any."""
    described = recording.inputs
    if isinstance(recording, Recording):
        more = [_list_facts(_count_reading(read), 0) for read in recording.readings]
    else:
        count = partial(_count_part, recording.input_numbers, len(described))
        counts = recording.run(collect(count, _add))
        more = [_list_facts(counts, number) for number in range(len(described))]
    return tuple(replace(r, facts=r.facts | f) for r, f in zip(described, more, strict=True))


def _count_reading(read: Reading) -> list[_Counts]:
    if not len(read.metrics) and not len(read.logs):
        return []
    return _count(read, np.zeros_like, 1)


def _count_part(input_numbers: Int64, n_inputs: int, part: Recording) -> list[_Counts]:
    return _count(part, lambda positions: input_numbers[positions >> TASK_BITS], n_inputs)


def _count(
    held: Reading | Recording, find_inputs: Callable[[Int64], Int64], n_inputs: int
) -> list[_Counts]:
    """The facts of the metrics, and those of the log records."""
    of_metric, of_record = find_inputs(held.metrics.positions), find_inputs(held.logs.positions)
    return [
        count_metric_facts(held.metrics, of_metric, n_inputs)
        | {_RECORDS: np.bincount(of_metric, minlength=n_inputs)},
        count_log_facts(held.logs, of_record, n_inputs)
        | {_RECORDS: np.bincount(of_record, minlength=n_inputs)},
    ]


def _add(first: list[_Counts], second: list[_Counts]) -> list[_Counts]:
    return [{name: a[name] + b[name] for name in a} for a, b in zip(first, second, strict=True)]


def _list_facts(counts: list[_Counts], number: int) -> dict[str, Any]:
    return {
        name: int(values[number])
        for of_signal in counts
        for name, values in of_signal.items()
        if of_signal[_RECORDS][number] and name != _RECORDS
    }
