"""PRAM: did processors in lockstep touch the shared memory as their model allows?

Sound and complete for the steps that were recorded: a conflict is named with its step, its cell
and its processors. O(accesses). Source: Fortune & Wyllie 1978; JáJá 1992, §1.4.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, compress
from typing import Any

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.topics.machines.pram import sentences
from spanproof.topics.machines.pram.measures import measured
from spanproof.topics.machines.pram.memory import MODELS, conflicts, impossible
from spanproof.topics.machines.pram.runs import Run, runs_of
from spanproof.vocabulary.pram import WORK
from spanproof.vocabulary.windows import OUTSIDE


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Both codes of `pram`; at most `limit` findings each, all of them counted."""
    runs = runs_of(recording.order)
    # A write outside a window explains any value, unless the run has all the steps that it counts.
    counted = [not recording.is_window or run.told[WORK] == run.work for run in runs]
    doubted = any(_impossible([run for run, ok in zip(runs, counted, strict=True) if not ok]))
    doubt = f"a processor read a value that no step wrote, but {OUTSIDE}" if doubted else ""
    return Judgement.of(
        "pram",
        chain(_conflicts(runs), _impossible(list(compress(runs, counted)))),
        limit,
        covered={"spans": len(runs) + sum(run.work for run in runs), "runs": len(runs)},
        figures=_figures(runs),
        lacking=doubt or _lacking(runs),
    )


def _conflicts(runs: Sequence[Run]) -> Iterator[Finding]:
    return (sentences.conflict(run, found) for run in runs for found in conflicts(run))


def _impossible(runs: Sequence[Run]) -> Iterator[Finding]:
    return (sentences.impossible(run, found) for run in runs for found in impossible(run))


def _lacking(runs: Sequence[Run]) -> str:
    if not runs:
        return "no run of a PRAM was recorded"
    if strange := [run.model for run in runs if run.model not in MODELS]:
        return f"there is no model {strange[0]!r}"
    if n := sum(not run.is_whole for run in runs):
        return f"steps are missing or unreadable in {plural(n, 'run')}"
    return ""


def _figures(runs: Sequence[Run]) -> dict[str, Any]:
    """Each measure by run."""
    figures: dict[str, dict[str, float]] = {}
    for run, measures in measured(runs):
        for name in ("steps", "work", "speedup", "efficiency"):
            value = getattr(measures, name)
            if value is not None:
                figures.setdefault(f"pram.{name}", {})[run.name] = round(value, 3)
    return figures
