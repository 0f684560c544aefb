"""Finds the hazards of a configuration, and follows each through the process to its end."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from spanproof.topics.processes.collector import flows
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards import failures, sizes, slips, timing
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.process import Collector
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.terms import Thread
from spanproof.topics.processes.collector.ways import scheduled
from spanproof.topics.processes.collector.witnesses import Witness, Witnesses
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.runs import Run

_ENDS: Final = ("lost", "dup", "resent", "refuse", "retry")  # the worst first


class Traced(NamedTuple):
    """A hazard, and the replayed run that shows its worst end."""

    hazard: Hazard
    run: Run | None


def trace_hazards(model: Model, sites: Mapping[Component, Site], bounds: Bounds) -> list[Traced]:
    """Leaves out a partial delivery that nobody repeats. Raises BoundError."""
    hazards = list(_find(model, sites))
    # A receiver's own errors go apart: they would be the shortest runs for an exporter's too.
    runs = _find_runs(model, [one for one in hazards if one.component.role == "receiver"], bounds)
    runs |= _find_runs(model, [one for one in hazards if one.component.role != "receiver"], bounds)
    found = [Traced(one, runs.get(one)) for one in hazards if one in runs or not one.repeats_part]
    return sorted(found, key=lambda one: one.hazard.component)


def _find_runs(model: Model, hazards: list[Hazard], bounds: Bounds) -> dict[Hazard, Run | None]:
    """For those that reach an end. None if its run shows the same error of another component."""
    if not hazards:
        return {}
    own: dict[Component, list[Hazard]] = {}
    for hazard in hazards:
        own.setdefault(hazard.component, []).append(hazard)
    inlets, witnesses = list(model.with_hazards(own).inlets.values()), Witnesses(bounds)
    ends: dict[tuple[Component, str], list[tuple[int, Witness, Thread]]] = {}
    for inlet in inlets:
        for event, witness in witnesses.of(inlet).items():
            if event.kind in _ENDS:
                end = _ENDS.index(event.kind), witness, inlet
                for one in event.blamed or [event.component]:
                    ends.setdefault((one, event.cause), []).append(end)
    process, runs = Collector("one unit", inlets, None), {}
    for hazard in hazards:
        if cases := ends.get((hazard.component, hazard.cause)):
            _, witness, inlet = min(cases, key=lambda case: (case[0], case[1].mishaps))
            process.replay(script := scheduled(inlet, witness.way))
            title = f"{hazard.cause}.{hazard.component.name}"
            run = Run(title, tuple(step for _, step in script), hazard.message)
            shown = any(step.parties[0].event == hazard.message for step in run.steps)
            runs[hazard] = run if shown else None
    return runs


def _find(model: Model, sites: Mapping[Component, Site]) -> Iterator[Hazard]:
    uses: dict[Component, list[flows.Stage]] = {}
    for stage in flows.stages(model.config):
        uses.setdefault(stage.component, []).append(stage)
    for one in model.config.components.values():
        if one.known:
            yield from _of_component(one, uses.get(one, []), model, sites.get(one, Site()))
    if model.gateway:
        yield from _find(model.gateway.model, sites)


def _of_component(
    one: Component, uses: list[flows.Stage], model: Model, site: Site
) -> Iterator[Hazard]:
    config, signals = model.config, {stage.pipeline.signal for stage in uses}

    def earlier(stops: Callable[[Component], object] = lambda _: False) -> list[Component]:
        return [other for stage in uses for other in flows.upstream(config, stage, stops)]

    yield from slips.of_component(one, signals)
    if one.role == "receiver":
        yield from timing.of_receiver(one)
        yield from sizes.of_receiver(one)
        return
    yield from timing.of_holder(one)
    yield from failures.of_statements(one, config.deployment.release)
    if one.facts.type in ("debug", "logging") and "logs" in signals:
        yield from slips.of_printer(one, earlier())
    if one.behaviour != "send":
        return
    if not (target := model.target_of(one)):
        yield from slips.of_destination(one)
    yield from failures.of_exporter(one, signals, site)
    yield from sizes.of_exporter(one, earlier(lambda other: other.batch), target, signals)
    if one.facts.type == "prometheus_remote_write":
        yield from failures.of_deltas(one, earlier(_sets_temporality))


def _sets_temporality(one: Component) -> bool:
    return one.facts.type == "delta_to_cumulative" or one.behaviour == "aggregate"
