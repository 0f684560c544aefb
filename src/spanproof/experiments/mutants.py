"""Hunt a mutant: run until its property fails, shrink, and let the real protocol run the same."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain, count, islice
from typing import Final, NamedTuple

from spanproof.experiments.trials import Progress, Trial, smallest, trial
from spanproof.experiments.verdicts import Violation, judged
from spanproof.protocols import Protocol
from spanproof.simulation.schedules import Replay
from spanproof.simulation.world import World

SCHEMA: Final = "spanproof.mutants/1"


class Hunt(NamedTuple):
    """`first`: the property that failed first, in any run. `alarms`: what the real protocol
    violated in as many runs from the same seeds, or on the shrunk schedule."""

    protocol: str
    mutant: str
    strategy: str
    n_runs: int
    caught: Violation | None
    first: str | None
    shrunk: Replay | None
    alarms: list[str]


def hunted(
    protocol: Protocol, mutant: str, seed: int, runs: int | None, progress: Progress
) -> Hunt:
    strategy = protocol.mutants[mutant].strategy
    broken = trial(protocol, mutant=mutant, strategy=strategy, runs=runs)

    def worlds(of: Trial, n: int) -> Iterator[World]:
        return islice(chain.from_iterable(map(of.worlds, count(seed))), n)

    first = caught = shrunk = None
    n = 0
    for n, world in enumerate(worlds(broken, broken.n_runs), 1):
        progress(f"{mutant}: run {n:,}")
        outcome = judged(world, broken.until if first else ())
        first = first or next((each.code for each in outcome.violations), None)
        if caught := outcome.first_of(broken.until):
            shrunk = smallest(world, caught, lambda what: progress(f"{mutant}: {what}"))
            break
    progress(f"{mutant}: unmodified {protocol.name}, {n:,} runs")
    real = worlds(replace(broken, mutant=""), n)
    if shrunk:
        real = chain(real, [Replay(replace(shrunk.world.setup, mutant=""), shrunk.taken).world])
    alarms = {each.code: None for world in real for each in judged(world).violations}
    return Hunt(protocol.name, mutant, strategy, n, caught, first, shrunk, list(alarms))
