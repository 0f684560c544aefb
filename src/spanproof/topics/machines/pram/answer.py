"""Programs for a PRAM → their traces → what those say: conflicts, steps, work, speed-up."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from random import Random

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.topics.machines.pram.judge import judge
from spanproof.topics.machines.pram.machine import Model
from spanproof.topics.machines.pram.measures import Outline, measure
from spanproof.topics.machines.pram.program import Program, play
from spanproof.topics.machines.pram.report import Cell, Played
from spanproof.topics.machines.pram.runs import Run, runs_of
from spanproof.topics.machines.pram.spans import trace_of
from spanproof.vocabulary import pram as names


def played(
    program: Program,
    sizes: Sequence[int],
    *,
    model: Model | None = None,
    seed: int = 0,
    progress: Callable[[str], None] | None = None,
) -> tuple[Table, list[Played]]:
    """Run a program on inputs of these sizes, each beside one processor that works alone.

    The model is the weakest that the program is made for, unless it is named; the seed makes the
    inputs, and says who wins on `crcw-arbitrary`. All figures come from the traces, which are
    returned as well. Raises LimitError where a run is too long. O(work).
    """
    model = model or program.needs
    tables, found = [], []
    for n in sizes:
        if progress:
            progress(f"running {program.name} {n}")
        given = program.example(Random(seed), n)  # noqa: S311 - an input that can be made again
        parts, answers = [], []
        for alone in (False, True):
            steps, memory = play(program, given, n, model, seed=seed, sequential=alone)
            said = {
                names.PROGRAM: program.name,
                names.MODEL: model.value,
                names.SIZE: n,
                **({names.SEED: seed} if model is Model.ARBITRARY else {}),
                names.PROCESSORS: 1 if alone else program.n_processors(n),
                names.SEQUENTIAL: alone,
            }
            parts.append(trace_of(steps, said))
            answers.append(program.answer(memory, n))
        table = Table.concat(parts)
        tables.append(table)
        found.append(_told(table, program, given, answers))
    return Table.concat(tables), found


def _told(table: Table, program: Program, given: list[int], answers: list[list[int]]) -> Played:
    """What a trace says of the program, beside its input and its answers."""
    order = build(table)
    judgement = judge(Recording(order))
    runs = runs_of(order)
    [(place, measures)] = measure([Outline.of(each) for each in runs])
    run = runs[place]
    found = [f for f in judgement.findings if f.code == "pram.conflict"]
    forbidden = {(f.evidence["step"], f.evidence["cell"]) for f in found}
    return Played(
        program=program.name,
        does=program.does,
        model=run.model,
        size=int(run.told[names.SIZE]),
        processors=measures.processors,
        steps=measures.steps,
        work=measures.work,
        sequential_steps=measures.sequential_steps or 0,
        speedup=measures.speedup,
        efficiency=measures.efficiency,
        given=given,
        answer=answers[0],
        is_right=answers[0] == answers[1],
        n_conflicts=judgement.counts.get("pram.conflict", 0),
        conflicts=tuple((f.message, f.evidence) for f in found),
        cells=tuple(_cells(run, forbidden)),
    )


def _cells(run: Run, forbidden: set[tuple[int, int]]) -> Iterator[Cell]:
    """How many read and wrote each cell in each step. O(accesses)."""
    for number, accesses in sorted(run.steps.items()):
        reads = Counter(cell for access in accesses for cell in access.reads)
        writes = Counter(cell for access in accesses for cell in access.writes)
        for cell in sorted(reads.keys() | writes.keys()):
            yield Cell(number, cell, reads[cell], writes[cell], (number, cell) in forbidden)
