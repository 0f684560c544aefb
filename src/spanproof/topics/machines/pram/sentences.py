"""Conflicts and impossible values of a PRAM's run in words, with the accesses as evidence."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.lists import join_all, keep_first
from spanproof.topics.machines.pram.codes import CODES
from spanproof.topics.machines.pram.memory import Conflict, Impossible
from spanproof.topics.machines.pram.runs import Access, Run

TOLD_MAX: Final = 10  # processors that a sentence or a finding names


def conflict(run: Run, found: Conflict) -> Finding:
    """Who met where, and that the model forbids it."""
    step, cell, readers, writers = found
    parts = []
    if readers:
        parts.append(f"{_processors(readers)} read{'s' * (len(readers) == 1)}")
    if writers:
        values = sorted({access.writes[cell] for access in writers})
        what = f" {values[0]}" if len(values) == 1 else f" {_listed(values)}" if values else ""
        parts.append(f"{_processors(writers)} write{'s' * (len(writers) == 1)}{what}")
    message = f"{run.name}, step {step}, cell {cell}: {' and '.join(parts)}"
    evidence = {
        "program": run.name,
        "model": run.model,
        "step": step,
        "cell": cell,
        "readers": [access.processor for access in readers],
        "writers": [access.processor for access in writers],
        "written": [access.writes[cell] for access in writers],
    }
    return _finding("pram.conflict", message, (*writers, *readers), evidence)


def impossible(run: Run, found: Impossible) -> Finding:
    """What was read, and what the cell held."""
    step, cell, reader, held, written = found
    value = reader.reads[cell]
    message = (
        f"{run.name}, step {step}, cell {cell}: processor {reader.processor} reads {value}, "
        f"and the cell holds {_listed(sorted(held))}"
    )
    evidence = {
        "program": run.name,
        "step": step,
        "cell": cell,
        "processor": reader.processor,
        "read": value,
        "held": sorted(held),
    }
    return _finding("pram.value", message, (reader, *written), evidence)


def _processors(accesses: Sequence[Access]) -> str:
    numbers = [access.processor for access in accesses]
    if len(numbers) == 1:
        return f"processor {numbers[0]}"
    return f"processors {_listed(numbers)}"


def _listed(numbers: Sequence[int]) -> str:
    """ "1, 2 and 3"; of many, the first and how many more."""
    others = plural(len(numbers) - TOLD_MAX, "other")
    return join_all(keep_first([*map(str, numbers)], TOLD_MAX, others))


def _finding(
    code: str, message: str, accesses: Sequence[Access], evidence: dict[str, Any]
) -> Finding:
    rows = dict.fromkeys(access.row for access in accesses)
    return Finding.of(CODES, code, message, tuple(rows)[:TOLD_MAX], evidence)
