"""PRAM: did processors in lockstep touch the shared memory as their model allows?

Sound and complete for the steps that were recorded: a conflict is named with its step, its cell
and its processors. O(accesses). Source: Fortune & Wyllie 1978; JáJá 1992, §1.4.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.topics.machines.pram import sentences
from spanproof.topics.machines.pram.measures import Outline, measure
from spanproof.topics.machines.pram.memory import MODELS, conflicts, impossible
from spanproof.topics.machines.pram.runs import Run, runs_of
from spanproof.vocabulary.pram import MODEL, WORK
from spanproof.vocabulary.windows import OUTSIDE


class _Digest(NamedTuple):
    """The findings of some runs, and those runs by position."""

    judgement: Judgement
    runs: dict[int, Outline]


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """`analyse` of a recording in memory."""
    return recording.run(analyse(limit))


def analyse(limit: int | None) -> Steps[Judgement]:
    """Both codes of `pram`; at most `limit` findings each, all of them counted."""
    answer, by_position = yield from collect(partial(_digest, limit), partial(_merge, limit))
    runs = [by_position[position] for position in sorted(by_position)]
    return replace(answer, figures=_figures(runs), lacking=answer.lacking or _lacking(runs))


def _digest(limit: int | None, recording: Recording) -> _Digest:
    runs = runs_of(recording.order) if recording.mentions(MODEL) else []
    # A write outside a window explains any value, unless the run has all the steps that it counts.
    cut = {run.row for run in runs if recording.is_window and run.told[WORK] != run.work}
    doubted = any(any(impossible(run)) for run in runs if run.row in cut)
    positions = recording.positions
    findings = (
        finding.within(positions, nth, int(positions[run.row]))
        for nth, find in enumerate((_conflicts, _impossible))
        for run in runs
        if find is _conflicts or run.row not in cut
        for finding in find(run)
    )
    judgement = Judgement.of(
        "pram",
        findings,
        limit,
        covered={"spans": len(runs) + sum(run.work for run in runs), "runs": len(runs)},
        lacking=f"a processor read a value that no step wrote, but {OUTSIDE}" if doubted else "",
    )
    return _Digest(judgement, {int(positions[run.row]): Outline.of(run) for run in runs})


def _merge(limit: int | None, first: _Digest, second: _Digest) -> _Digest:
    return _Digest(first.judgement.plus(second.judgement, limit), first.runs | second.runs)


def _conflicts(run: Run) -> Iterator[Finding]:
    return (sentences.conflict(run, found) for found in conflicts(run))


def _impossible(run: Run) -> Iterator[Finding]:
    return (sentences.impossible(run, found) for found in impossible(run))


def _lacking(runs: Sequence[Outline]) -> str:
    if not runs:
        return "no run of a PRAM was recorded"
    if strange := [run.model for run in runs if run.model not in MODELS]:
        return f"there is no model {strange[0]!r}"
    if n := sum(not run.is_whole for run in runs):
        return f"steps are missing or unreadable in {plural(n, 'run')}"
    return ""


def _figures(runs: Sequence[Outline]) -> dict[str, Any]:
    """Each measure by run."""
    figures: dict[str, dict[str, float]] = {}
    for place, measures in measure(runs):
        for name in ("steps", "work", "speedup", "efficiency"):
            value = getattr(measures, name)
            if value is not None:
                figures.setdefault(f"pram.{name}", {})[runs[place].name] = round(value, 3)
    return figures
