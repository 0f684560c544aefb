"""Parallelism: are the speed-ups that executions claim true, and what do their workers gain?

Sound, of the times as recorded: a claim is held against the execution's own length and the
sequential time that it names, or else its tasks. Complete above the thresholds that each finding
names; an execution in error did less than it should, and is not asked. Source: Amdahl 1967; Graham
1969, Bounds on multiprocessing timing anomalies, for what the last tasks cost.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, Final

from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.durations import duration, plural
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table import Table
from spanproof.topics.speed.critical import calls_of
from spanproof.topics.speed.scaling.claims import Claims, describe_open
from spanproof.topics.speed.scaling.codes import CODES
from spanproof.topics.speed.scaling.runs import Run, runs_of
from spanproof.vocabulary import parallel as names

LOSS: Final = 0.9  # a speed-up below that is none, and no noise
IDLE: Final = 0.25  # of the time, after a worker found nothing left to do
_NOTICEABLE_NS: Final = 10**8  # a busy machine can cost a run less than this
_OPEN: Final = "open claims"  # a figure of parts, which adds up

_Fault = tuple[str, dict[str, Any]]


def analyse(limit: int | None) -> Steps[Judgement]:
    """Every code of `parallelism`, an execution each, in the table's order. O(spans log spans)."""
    answer = yield from collect(partial(_judge_part, limit), partial(Judgement.plus, limit=limit))
    return replace(answer, figures={}, lacking=describe_open(answer.figures[_OPEN]))


def _judge_part(limit: int | None, recording: Recording) -> Judgement:
    runs: list[Run] = []
    if recording.mentions(names.PARALLEL_EXECUTION):
        found = runs_of(calls_of(recording.identity)).found
        runs = [run for run in found if run.series.name == names.PARALLEL_EXECUTION]
    claims = Claims(recording.spans if runs else Table.empty())
    rules: dict[str, Callable[[Run], _Fault | None]] = {
        "parallelism.claim": claims.fault,
        "parallelism.loss": _loss,
        "parallelism.stragglers": partial(_stragglers, is_window=recording.is_window),
    }
    positions = recording.positions
    findings = []
    for nth, (code, rule) in enumerate(rules.items()):
        for run in runs:
            if fault := rule(run):
                finding = _finding(code, run, *fault)
                rank = nth, -finding.severity, int(positions[run.row])
                findings.append(finding.within(positions, *rank))
    findings.sort(key=attrgetter("rank"))
    return Judgement.of(
        "parallelism",
        findings,
        limit,
        covered={
            "spans": len(recording.spans),
            "executions": len(runs),
            "compared": sum(bool(run.sequential_ns) for run in runs),
        },
        figures={_OPEN: claims.count_open(runs)},
    )


def _finding(code: str, run: Run, message: str, evidence: dict[str, Any]) -> Finding:
    return Finding.of(
        CODES,
        code,
        message,
        (run.row,),
        {"workers": run.workers, "length_ns": run.length_ns, **evidence},
        impact=Impact(Harm.MINOR if _is_minor(code, run) else None),
    )


def _is_minor(code: str, run: Run) -> bool:
    if code == "parallelism.loss":
        return run.length_ns - (run.sequential_ns or 0) < _NOTICEABLE_NS
    if code == "parallelism.stragglers":
        n_tasks = max(run.n_tasks, run.n_recorded)
        starts_at_once = n_tasks <= (run.workers or 0)  # so no order of tasks is better
        return starts_at_once or run.idle * run.length_ns < _NOTICEABLE_NS
    return False


def _loss(run: Run) -> _Fault | None:
    """Several workers that are slower than one alone."""
    if not run.sequential_ns or (run.workers or 1) < 2:
        return None
    speedup = run.sequential_ns / run.length_ns
    if speedup >= LOSS:
        return None
    alone, took = duration(run.sequential_ns), duration(run.length_ns)
    return (
        f"{plural(run.workers or 0, 'worker')} took {took} for work that takes {alone} alone",
        {"speedup": speedup, "sequential_ns": run.sequential_ns},
    )


def _stragglers(run: Run, *, is_window: bool) -> _Fault | None:
    """The last tasks keep few workers busy, and the others idle."""
    if is_window and not run.n_recorded >= run.n_tasks > 0:  # missing tasks may keep them busy
        return None
    if (run.workers or 1) < 2 or run.idle < IDLE:
        return None
    idle_ns = round(run.idle * run.length_ns)
    idle, took, longest = map(duration, (idle_ns, run.length_ns, run.longest_ns))
    message = f"a worker was idle for the last {idle} of {took}; longest task {longest}"
    return message, {"idle_ns": idle_ns, "longest_task_ns": run.longest_ns}
