"""Turing: does each configuration of a traced machine follow from the one before it?

Sound, and complete for the steps between recorded configurations; unknown where some are missing
that the run does not say it left out. Whose trace it is does not matter: the machine's table is
read off the trace. Source: Sipser, 3rd ed., §3.1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import chain

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.recording.extracts import add_traces, judge_positions, select_named, select_with
from spanproof.recording.steps import Steps, gather, keep_first
from spanproof.topics.machines.turing.codes import CODES
from spanproof.topics.machines.turing.ending import missing, wrong_end
from spanproof.topics.machines.turing.runs import TracedRun, runs_of
from spanproof.topics.machines.turing.steps import Fault, faults
from spanproof.vocabulary.turing import EXECUTION, STATE


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the traces of all machines: configurations without a parent are one run."""
    return gather(_select, partial(judge_positions, partial(judge, limit=limit)), keep_first)


def _select(recording: Recording) -> Int64:
    own = select_with(recording, STATE) | select_named(recording, EXECUTION)
    return np.where(add_traces(recording, own), 0, -1)


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `turing`; at most `limit` findings each, all of them counted.

    O(spans log spans + cells recorded).
    """
    runs = [replace(run, is_cut=recording.is_window) for run in runs_of(recording.order)]
    found = (fault for run in runs for fault in chain(faults(run), wrong_end(run)))
    return Judgement.of(
        "turing",
        map(_finding, found),
        limit,
        covered={
            "spans": sum(run.n_configurations for run in runs),
            "transitions": sum(1 for run in runs for _pair in run.pairs()),
        },
        lacking=_lacking(runs),
    )


def _finding(fault: Fault) -> Finding:
    step = fault.seen[0].step
    return Finding.of(
        CODES,
        fault.code,
        f"step {step:,}: {fault.what}",
        tuple(dict.fromkeys(seen.row for seen in fault.seen)),
        {
            "step": step,
            "configurations": [
                {
                    "step": seen.step,
                    "state": seen.state,
                    "read": seen.read,
                    "head": seen.head,
                    "tape": "" if seen.tape is None else " ".join(seen.tape),
                    "tape_start": seen.start,
                }
                for seen in fault.seen
            ],
        },
    )


def _lacking(runs: Sequence[TracedRun]) -> str:
    unreadable = sum(run.n_unreadable for run in runs)
    if unreadable:
        return f"{plural(unreadable, 'configuration')} cannot be read"
    if all(len(run.seen) > 1 and not any(run.pairs()) for run in runs):
        return "no two configurations that were recorded are one step apart"
    if gaps := [gap for run in runs if not any(wrong_end(run)) and (gap := missing(run))]:
        return gaps[0] + (f" (and {plural(len(gaps) - 1, 'more run')})" if gaps[1:] else "")
    return ""
