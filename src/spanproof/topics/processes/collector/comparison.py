"""Do two configurations treat data alike?

Equal fate sets for each receiver and signal, and the same components stuck at a shutdown; on demand
also branching bisimilarity of the processes with bounded buffers, which sees when a choice is made
and how much is buffered.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.collector.analysis import within_bounds
from spanproof.topics.processes.collector.catalogue import canonical
from spanproof.topics.processes.collector.configuration import Component, Configuration
from spanproof.topics.processes.collector.fates import Fate, Fates
from spanproof.topics.processes.collector.hazards.hangs import Stuck, find_stuck_in_tiers
from spanproof.topics.processes.collector.model import Inlet, Model
from spanproof.topics.processes.collector.process import Collector, Script
from spanproof.topics.processes.collector.stalls import independent, part
from spanproof.topics.processes.collector.terms import Thread
from spanproof.topics.processes.collector.ways import scheduled
from spanproof.topics.processes.collector.witnesses import Witnesses
from spanproof.topics.processes.lts.answers import Answer
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Run

RUNS_MAX: Final = 8  # for one side and inlet


class Surplus(NamedTuple):
    """The fates that only one side has at an inlet; the first of them have runs."""

    inlet: Inlet
    total: int | None  # None: too many to count
    fates: list[Fate]
    runs: list[Run]


@dataclass
class Comparison:
    models: dict[str, Model]  # by side, as is `only`
    only: dict[str, list[Surplus]] = field(default_factory=dict)
    capacity: int | None = None
    branching: list[tuple[list[Inlet], Answer]] = field(default_factory=list)
    lacking: list[str] = field(default_factory=list)
    stuck: dict[str, list[Stuck]] = field(default_factory=dict)  # at a shutdown of one side only

    @property
    def verdict(self) -> Verdict:
        verdicts = [answer.verdict for _, answer in self.branching]
        models = self.models.values()
        if any(one.unknown_pipelines for one in models):
            verdicts = [Verdict.UNKNOWN]
        for surplus in (surplus for side in self.only.values() for surplus in side):
            if not any(one.meets_unknown(surplus.inlet) for one in models):
                verdicts.append(Verdict.VIOLATED)
        for one in (one for side in self.stuck.values() for one in side):
            is_certain = one.proven and not any(model.unknown_pipelines for model in models)
            verdicts.append(Verdict.VIOLATED if is_certain else Verdict.UNKNOWN)
        if self.lacking or any(note.guess for one in models for note in one.notes):
            verdicts.append(Verdict.UNKNOWN)
        return Verdict.of(verdicts)


def spelled_like(config: Configuration, other: Configuration) -> Configuration:
    """With the other's name for each component whose type was merely renamed."""
    theirs = {
        (role, canonical(role, name)): name
        for role, name in other.components
        if (role, name) not in config.components
    }

    def name(one: Component) -> str:
        shared = (one.role, one.name) in other.components
        key = one.role, canonical(one.role, one.name)
        return one.name if shared else theirs.pop(key, one.name)

    return config.renamed(name)


def compare(
    left: Model, right: Model, bounds: Bounds = DEFAULT, *, capacity: int | None = None
) -> Comparison:
    """By fate sets; if those are equal and a capacity is given, by branching bisimilarity."""
    found = Comparison({"left": left, "right": right}, {"left": [], "right": []}, capacity)
    fates = Fates([*left.inlets.values(), *right.inlets.values()], bounds)
    for side, mine, theirs in (("left", left, right), ("right", right, left)):
        for inlet, thread in mine.inlets.items():
            with within_bounds(found.lacking):
                surplus = _surplus(inlet, thread, theirs.inlets.get(inlet), fates, bounds)
                if surplus.fates:
                    fault = f"only {mine.config.place.path} has this fate"
                    runs = [run._replace(fault=fault) for run in surplus.runs]
                    found.only[side].append(surplus._replace(runs=runs))
    with within_bounds(found.lacking):
        lefts, rights = find_stuck_in_tiers(left, bounds), find_stuck_in_tiers(right, bounds)
        found.stuck = {"left": _subtract(lefts, rights), "right": _subtract(rights, lefts)}
    if capacity and not any(found.only.values()) and not found.lacking:
        from spanproof.topics.processes.bisimulation import comparison

        for inlets in independent([left, right]):
            with within_bounds(found.lacking):
                one, other = (part(model, inlets, capacity).lts(bounds) for model in (left, right))
                answer = comparison.compare(one, other, "branching", "equivalence", bounds)
                found.branching.append((inlets, answer))
    return found


def _subtract(mine: list[Stuck], theirs: list[Stuck]) -> list[Stuck]:
    shared = {(one.holder.name, one.hangs, one.loses) for one in theirs}
    return [one for one in mine if (one.holder.name, one.hangs, one.loses) not in shared]


def _surplus(
    inlet: Inlet, mine: Thread, theirs: Thread | None, fates: Fates, bounds: Bounds
) -> Surplus:
    process, total = Collector(mine.name, [mine], None), None
    try:
        total, listed = fates.of(mine, theirs)
        scripts = {fate: fates.script(mine, fate) for fate in listed[:RUNS_MAX]}
    except BoundError:
        scripts = {_fate(one): one for one in _with_new_events(process, theirs, bounds)}
        if not (listed := list(scripts)):
            raise
    runs = []
    for fate, script in scripts.items():
        assert not process.steps(process.replay(script))
        assert _fate(script) == fate
        runs.append(Run(" + ".join(fate), tuple(step for _, step in script)))
    return Surplus(inlet, total, listed, runs)


def _with_new_events(mine: Collector, theirs: Thread | None, bounds: Bounds) -> Iterator[Script]:
    """Complete runs with an event that the other side never shows: no fate set is needed."""
    witnesses, inlet = Witnesses(bounds), mine.threads[0]
    known = set(map(str, witnesses.of(theirs))) if theirs else set()
    new = [witness for event, witness in witnesses.of(inlet).items() if str(event) not in known]
    for witness in new[:RUNS_MAX]:
        script = scheduled(inlet, witness.way)
        yield [*script, *mine.drained(mine.replay(script), backends=True)]


def _fate(script: Script) -> Fate:
    return tuple(sorted(step.label for _, step in script if step.label != TAU))
