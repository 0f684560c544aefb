"""`Trial`: a protocol, its faults and a strategy; run for a seed, and shrunk where it fails."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.experiments.verdicts import Outcome, Violation, judged
from spanproof.protocols import Protocol
from spanproof.simulation import strategies
from spanproof.simulation.conditions import Weather, weather
from spanproof.simulation.guided import searched
from spanproof.simulation.plans import calm, deafened, plan
from spanproof.simulation.schedules import Replay, for_schedules, steps_of
from spanproof.simulation.setup import NODES_MAX, Setup, checked_mutant, checked_settings, setup_of
from spanproof.simulation.shrinking import shrunk
from spanproof.simulation.world import World

GUIDED: Final = "guided"
RUNS, RUNS_FOR_A_MUTANT = 2000, 100_000  # of a guided search
_BOUNDED: Final = {"pct": strategies.pct, "delay": strategies.delay_bounded}
Progress = Callable[[str], None]


def _silently(_what: str) -> None:
    pass


class Run(NamedTuple):
    """`world` is the last of `n_runs`; `sought`: its violation of what the trial looks for."""

    seed: int
    world: World
    outcome: Outcome
    sought: Violation | None
    n_runs: int = 1


@dataclass(frozen=True, kw_only=True)
class Trial:
    """`strategy`: "random", "pct:D", "delay:D", "guided", or an adversary. A guided search ends at
    a violation of one of `until` (with none, of any property), or after `n_runs`."""

    protocol: Protocol
    n_nodes: int
    weather: Weather
    pinned: Mapping[str, Any] = field(default_factory=dict)
    mutant: str = ""
    strategy: str | strategies.Adversary = "random"
    until: tuple[str, ...] = ()
    n_runs: int = RUNS

    def setup(self, seed: int) -> Setup:
        return setup_of(self.protocol, self.n_nodes, seed, self.weather, self.pinned, self.mutant)

    @property
    def strategy_name(self) -> str:
        return self.strategy if isinstance(self.strategy, str) else "adversary"

    def run(self, seed: int, progress: Progress = _silently) -> Run:
        """The same seed gives the same run, in any process."""
        n = 0
        for n, world in enumerate(islice(self.worlds(seed), self.n_runs), 1):
            if self.strategy != GUIDED or judged(world, self.until).first_of(self.until):
                break
            progress(f"searching: {n:,} of at most {self.n_runs:,} runs")
        outcome = judged(world)
        return Run(seed, world, outcome, outcome.first_of(self.until), n)

    def worlds(self, seed: int) -> Iterator[World]:
        """The one run of a seed; of a guided search, each."""
        if self.strategy == GUIDED:
            yield from (replay.world for replay in searched(self.setup, seed))
            return
        world = World(self.setup(seed))
        plan(world)
        until, strategy = world.setup.conditions.duration, self.strategy
        if strategy == "random":
            world.run(until)
        else:
            if isinstance(strategy, str):
                name, _colon, bound = strategy.partition(":")
                strategy = _BOUNDED[name](world, int(bound))
            strategies.run_by(world, strategy, until)
        calm(world, deafened(world))
        yield world


def trial(
    protocol: Protocol,
    *,
    nodes: int | None = None,
    faults: str | None = None,
    settings: Mapping[str, Any] | None = None,
    mutant: str = "",
    strategy: str | strategies.Adversary = "random",
    until: tuple[str, ...] = (),
    runs: int | None = None,
) -> Trial:
    """What is left out is the mutant's own, else three nodes and random faults. Raises
    UsageError."""
    planted = protocol.mutants.get(checked_mutant(protocol, mutant))
    nodes = nodes or (planted.n_nodes if planted else 3)
    if not 1 <= nodes <= NODES_MAX:
        raise UsageError(f"the simulator supports 1 to {NODES_MAX} nodes, not {nodes:,}")
    if isinstance(strategy, str) and strategy not in ("random", GUIDED):
        name, _colon, bound = strategy.partition(":")
        if name not in _BOUNDED or not (
            bound.isascii() and bound.isdecimal() and 0 < len(bound) < 5 and int(bound)
        ):
            raise UsageError(
                f"there is no strategy {strategy!r:.40}",
                "choose random, pct:D, delay:D (D from 1, such as pct:3), guided or FILE.py:NAME",
            )
    return Trial(
        protocol=protocol,
        n_nodes=nodes,
        weather=weather(faults or (planted.faults if planted else "random")),
        pinned={
            **(planted.settings if planted else {}),
            **checked_settings(protocol, settings or {}),
        },
        mutant=mutant,
        strategy=strategy,
        until=until or (planted.breaks if planted else ()),
        n_runs=runs or (RUNS_FOR_A_MUTANT if planted else RUNS),
    )


def smallest(world: World, violation: Violation, progress: Progress = _silently) -> Replay | None:
    """The least schedule in which that property fails at the same kind of event; None if the run
    does not fail again as a schedule."""

    def fails(replay: Replay) -> bool:
        found = judged(replay.world, [violation.code]).first_of([violation.code])
        return found is not None and found.kind == violation.kind

    setup = for_schedules(world.setup)
    until = world.steps[violation.step - 1][0]
    whole = [step for step in steps_of(world, through_calm=True) if step.at <= until]
    for steps in (whole, steps_of(world, through_calm=False)):
        if fails(replay := Replay(setup, steps)):
            return shrunk(replay, fails, lambda n: progress(f"shrinking: {n:,} steps"))
    return None
