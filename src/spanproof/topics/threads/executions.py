"""A recording may hold several executions, a file each: one answer about them all."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from spanproof.findings import Judgement
from spanproof.recording import Recording


def of_each(recording: Recording, judge: Callable[..., Judgement], limit: int | None) -> Judgement:
    """`judge(execution, limit=limit)`, merged; of several, findings name their file."""
    parts = [(path, judge(execution, limit=limit)) for path, execution in recording.executions]
    if len(parts) == 1:
        return parts[0][1]
    named = [_from(path, part) if path else part for path, part in parts]
    return Judgement.merged(named[0].check, named, limit)


def _from(path: str, part: Judgement) -> Judgement:
    named = (replace(f, evidence={**f.evidence, "input": path}) for f in part.findings)
    return replace(part, findings=tuple(named))
