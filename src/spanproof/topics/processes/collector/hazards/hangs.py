"""The components that cannot pass their data on at a shutdown during an outage, and their notes.

shutdown.py has the process. This asks it about each buffer and each backend that can hold it up.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector import advice, flows
from spanproof.topics.processes.collector.behaviours import DETACHED
from spanproof.topics.processes.collector.configuration import Component, Configuration
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.hazards.tracing import Traced
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.problems import listed
from spanproof.topics.processes.collector.process import Collector, buffers
from spanproof.topics.processes.collector.queueing import Site, refuses_when_full
from spanproof.topics.processes.collector.shutdown import Ending, stop_during_outage
from spanproof.topics.processes.collector.terms import Shielded, Term, Thread
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.runs import Run

_CAPACITY: Final = 1  # larger buffers only take longer to fill


class Stuck(NamedTuple):
    """A component that has data, and cannot pass it to these exporters until an outage ends."""

    holder: Component
    exporters: tuple[Component, ...]
    proven: bool  # whether a way to one of them rests on no assumption
    hangs: bool  # whether the shutdown waits for it
    run: Run

    @property
    def loses(self) -> bool:
        if self.holder.role == "receiver":  # it has acknowledged nothing of what it waits with
            return False
        return not (self.holder.queue and self.holder.queue.storage)


class _Case(NamedTuple):
    """One backend for which a buffer still waits when a run ends."""

    buffer: Thread
    exporter: Component
    ending: Ending


def find_stuck_in_tiers(model: Model, bounds: Bounds) -> list[Stuck]:
    """Each tier is stopped alone, with its clients. Raises BoundError."""
    return [one for tier in model.tiers_with_every_fault for one in find_stuck(tier, bounds)]


def find_stuck(tier: Model, bounds: Bounds) -> list[Stuck]:
    """Those of one Collector with `every_fault`. Raises BoundError."""
    cases: dict[Component, list[_Case]] = {}
    for case in _explore(tier, bounds):
        cases.setdefault(case.buffer.component, []).append(case)
    found = []
    for holder, own in sorted(cases.items()):
        exporters = tuple(sorted({case.exporter for case in own}))
        proven = any(_is_proven(tier.config, holder, exporter) for exporter in exporters)
        first = min(own, key=lambda case: case.exporter)
        hangs = not first.ending.exits and first.buffer.kind != "detached"
        found.append(Stuck(holder, exporters, proven, hangs, _describe_run(first, hangs=hangs)))
    return found


def _explore(tier: Model, bounds: Bounds) -> Iterator[_Case]:
    settled = set[tuple[Thread, Component]]()
    for inlet in tier.inlets.values():
        if not (questions := _list_questions(inlet)):
            continue
        collector = Collector(inlet.name, [inlet], _CAPACITY)
        for holder, exporter in questions:
            if (holder, exporter) in settled:
                continue
            settled.add((holder, exporter))
            ending = stop_during_outage(collector, holder, exporter, bounds)
            if ending and holder in ending.waiting and not _is_only_waiting(holder, ending):
                yield _Case(holder, exporter, ending)


def _list_questions(inlet: Thread) -> list[tuple[Thread, Component]]:
    """Each thread that can wait at all, with each backend that it can wait for."""
    threads = list(filter(_is_holder, buffers([inlet])))
    if _can_outlast_client(inlet):
        threads.insert(0, inlet)
    return [(one, to) for one in threads for to in sorted(one.work.waits_for) if to.known]


def _can_outlast_client(inlet: Thread) -> bool:
    terms: dict[Term, None] = {}
    fold(inlet.work, lambda term: term.parts, lambda _: None, terms)
    return any(isinstance(term, Shielded) for term in terms)


def _is_only_waiting(thread: Thread, ending: Ending) -> bool:
    """A receiver that waits for a buffer which hangs is no second problem."""
    return not _is_holder(thread) and any(map(_is_holder, ending.waiting[thread]))


def _is_holder(thread: Thread) -> bool:
    """An exporter's own queue is none: the findings say what it loses at a shutdown."""
    return thread.component.role in ("processor", "connector")


def _is_proven(config: Configuration, holder: Component, exporter: Component) -> bool:
    for stage in flows.uses(config, exporter):
        waiting = flows.upstream(config, stage, _spares_its_callers)
        if holder in waiting and not any(one.assumed for one in (exporter, *waiting)):
            return True
    return False


def _spares_its_callers(one: Component) -> bool:
    return refuses_when_full(one.queue) or one.facts.type in DETACHED


def _describe_run(case: _Case, *, hangs: bool) -> Run:
    waiting = [thread.name for thread in case.ending.waiting[case.buffer]]
    chain = " → ".join((*waiting, f"backend of {case.exporter.name}"))
    name, steps = case.buffer.component.name, case.ending.steps
    if hangs:
        return Run(f"hang.{name}", steps, f"hang: shutdown → {chain}")
    return Run(f"shutdown.{name}", steps, f"stopped while waiting: {chain}")


def note_on(stuck: Stuck, sites: Mapping[Component, Site]) -> Traced:
    holder, name = stuck.holder, stuck.holder.name
    awaited = _list_awaited(stuck.exporters)
    if stuck.hangs:
        what = (
            f"makes a shutdown hang during an outage: the shutdown waits for {name}, {name} waits "
            f"for {awaited}, and the retries end only when the exporter stops"
        )
        if stuck.loses:
            what += f"; a kill then loses what {name} holds"
    else:
        what = f"loses data at a shutdown during an outage, because it still waits for {awaited}"
    if not stuck.proven:
        what += " (not proven)"
    hint = advice.ending_waits(stuck.exporters, sites, about=holder)
    return Traced(Hazard(holder, "shutdown", "other", what, hint), stuck.run)


def _list_awaited(exporters: Sequence[Component]) -> str:
    def describe(exporter: Component) -> str:
        queue = exporter.front or exporter.queue
        if queue and not queue.waits:
            return f"the full queue of {exporter.name}"
        return f"the backend of {exporter.name}"

    return listed(map(describe, exporters))
