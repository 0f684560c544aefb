"""Machines → what the universal machine makes of them, held against what they do themselves."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from spanproof.table import Table
from spanproof.topics.machines.turing.answer import Named, machines
from spanproof.topics.machines.turing.answer import traced as trace_of_run
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.engine import Answer, resume
from spanproof.topics.machines.turing.stepping import Stepper
from spanproof.topics.machines.universal import UNIVERSAL, Fetch, encode, simulate
from spanproof.topics.machines.universal.report import FETCHES, Simulated

MAX_STEPS = 10_000  # of the simulated machine: some seconds
_NOW_AND_THEN = 1000


def simulated(
    sources: Sequence[str],
    *,
    tape: str | None = None,
    max_steps: int = MAX_STEPS,
    progress: Callable[[str], None] | None = None,
) -> Iterator[Simulated]:
    """Let the universal machine run every machine of the sources (as `run turing` takes them).

    Each for at most `max_steps` steps of its own; its configuration at every fetch is compared with
    the one that it has by itself.
    """
    for source in sources:
        for named in machines(source, tape):
            yield _simulated(named, max_steps, progress)


def encoded(source: str, tape: str | None = None) -> Iterator[str]:
    """What the universal machine is given for each machine of a source, and its input."""
    for _name, machine, word in machines(source, tape):
        yield encode(machine.arrays, machine.read(word))


def traced(found: Simulated, *, every: int | None = None) -> Table:
    """The universal machine's own run, as that of any other: a span for each configuration."""
    word = UNIVERSAL.read(encode(found.machine.arrays, found.word))
    steps = found.simulation.universal_steps
    run = resume(UNIVERSAL.arrays, initial(word), steps)
    answer = Answer(f"the universal machine on {found.name}", UNIVERSAL, word, run, None)
    return trace_of_run(answer, max_steps=steps, every=every)


def _simulated(named: Named, max_steps: int, progress: Callable[[str], None] | None) -> Simulated:
    name, machine, word = named
    tape = machine.read(word)
    itself = Stepper(machine.arrays, initial(tape))
    shown: list[Fetch] = []
    differs: list[int] = []

    def watch(fetch: Fetch) -> None:
        if fetch.configuration != itself.configuration():
            differs.append(fetch.steps)
        itself.step()
        if len(shown) < FETCHES:
            shown.append(fetch)
        if progress and fetch.steps % _NOW_AND_THEN == 0:
            progress(f"{name[:60]}: {fetch.steps:,} steps")

    found = simulate(machine.arrays, tape, max_steps, watch)
    return Simulated(
        name=name,
        machine=machine,
        word=tape,
        simulation=found,
        fetches=tuple(
            (fetch, "".join(UNIVERSAL.symbols[i] for i in fetch.universal.tape)) for fetch in shown
        ),
        differs=differs[0] if differs else None,
    )
