"""A run of a PRAM → a trace: a span for what each processor did in each step.

Decides how steps are told (vocabulary.pram) and laid out in time: a step takes a microsecond, and
the same run has the same bytes. Refuses to know which accesses were allowed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from hashlib import blake2b
from typing import Any, Final

import numpy as np

from spanproof.table import Table
from spanproof.table.building import attributes, batch
from spanproof.table.facts import ORIGIN_NS
from spanproof.topics.machines.pram.machine import Step
from spanproof.vocabulary import pram as names
from spanproof.vocabulary.otlp import SpanKind

STEP_NS: Final = 1000


def trace_of(steps: Iterable[list[Step]], told: Mapping[str, Any]) -> Table:
    """One trace: the run, of which `told` has the attributes, and below it every active processor.

    O(work), some 5 µs a span.
    """
    numbers, names_, said = [], [], []
    n_steps = 0
    for n_steps, active in enumerate(steps, 1):
        for step in active:
            numbers.append(n_steps)
            names_.append(f"{names.PROCESSOR_SPAN}{step.processor}")
            said.append(_said(n_steps, step))
    run = {**told, names.STEPS: n_steps, names.WORK: len(said)}
    n = len(said) + 1
    trace_id = blake2b(repr(run).encode(), digest_size=16).digest()
    span_ids = [trace_id[:4] + number.to_bytes(4) for number in range(1, n + 1)]
    start = ORIGIN_NS + STEP_NS * (np.array([1, *numbers], np.int64) - 1)
    end = start + STEP_NS
    end[0] = ORIGIN_NS + STEP_NS * n_steps
    return Table.empty().replacing(
        resources=batch("resources", 1, present=True),
        resource_attributes=attributes("resource_attributes", [{"service.name": "pram"}]),
        scopes=batch("scopes", 1, present=True, name="spanproof.pram"),
        spans=batch(
            "spans",
            n,
            trace_id=[trace_id] * n,
            span_id=span_ids,
            parent_span_id=[None] + [span_ids[0]] * (n - 1),
            name=[names.EXECUTION, *names_],
            kind=int(SpanKind.INTERNAL),
            start_time_unix_nano=start,
            end_time_unix_nano=end,
            status_code=0,
        ),
        span_attributes=attributes("span_attributes", [run, *said]),
    )


def _said(number: int, step: Step) -> dict[str, Any]:
    told: dict[str, Any] = {names.STEP: number, names.PROCESSOR: step.processor}
    if step.reads:
        told[names.CELLS_READ] = tuple(step.reads)
        told[names.VALUES_READ] = tuple(step.reads.values())
    if step.writes:
        told[names.CELLS_WRITTEN] = tuple(step.writes)
        told[names.VALUES_WRITTEN] = tuple(step.writes.values())
    return told
