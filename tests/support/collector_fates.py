"""What the model of a Collector allows a client and its backends to see, given some faults."""

from __future__ import annotations

from typing import NamedTuple

from spanproof.topics.processes.collector.fates import Fates
from spanproof.topics.processes.collector.hazards.hangs import find_stuck
from spanproof.topics.processes.collector.loading import load
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.lts.bounds import DEFAULT


class Outcome(NamedTuple):
    """One attempt of a client. `copies` has every exporter, and 2 stands for two or more."""

    acknowledged: bool
    copies: tuple[tuple[str, int], ...]


class Allowed(NamedTuple):
    outcomes: set[Outcome]
    hangs: bool


def allowed(path, faults):
    """`faults` are pairs of a kind (see terms.py) and a component's name, or None for any."""
    model = Model(load(str(path)), every_fault=True)
    exporters = sorted(model.config.used("exporter"))
    kinds = {kind for kind, _ in faults}

    def has(kind, component):
        return (kind, None) in faults or (kind, component.name) in faults

    def is_unanswered(exporter):
        return has("outage", exporter) or has("late", exporter)

    stuck = find_stuck(model, DEFAULT) if "shutdown" in kinds else []
    hangs = any(one.hangs and any(map(is_unanswered, one.exporters)) for one in stuck)
    is_killed = hangs or "crash" in kinds
    is_down = any(map(is_unanswered, model.config.used("exporter").values()))

    def is_possible(fault):
        if fault.kind == "crash":
            return is_killed
        if fault.kind == "shutdown":  # a queue in memory is flushed to a backend that answers
            own = is_unanswered(fault.component) if fault.component.role == "exporter" else is_down
            return own and "shutdown" in kinds
        return has(fault.kind, fault.component)

    def count_copies(fate):
        return tuple((name, min(fate.count(f"out.{name}"), 2)) for name in exporters)

    sets, outcomes = Fates(model.inlets.values(), DEFAULT, is_possible), set()
    for inlet in model.inlets.values():
        total, fates = sets.of(inlet, limit=10**6)
        assert total == len(fates)
        for fate in fates:
            is_acknowledged = any(event.startswith("ack.") for event in fate)
            outcomes.add(Outcome(is_acknowledged, count_copies(fate)))
    if kinds & {"crash", "shutdown", "deadline"}:  # the attempt may not reach the receiver at all
        outcomes.add(Outcome(False, count_copies(())))
    return Allowed(outcomes, hangs)
