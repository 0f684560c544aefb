"""What follows from the faults that the findings exclude: a deadline, a full disk, partial success.

Each is allowed alone in the process with `every_fault`, and a note is made of each run that then
loses or repeats data.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from itertools import dropwhile
from typing import NamedTuple

from spanproof.topics.processes.collector import advice, queueing
from spanproof.topics.processes.collector.behaviours import FAILS_OVER
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.hazards.tracing import Traced
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.problems import listed
from spanproof.topics.processes.collector.process import Collector
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.terms import Event, Fault, Thread
from spanproof.topics.processes.collector.ways import Possible, Way, faults_of, scheduled
from spanproof.topics.processes.collector.witnesses import Witnesses
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.runs import Run


class _Case(NamedTuple):
    """An event, and a way to it."""

    event: Event
    inlet: Thread
    way: Way


def trace_excluded_faults(
    tier: Model, sites: Mapping[Component, Site], linked: Collection[Component], bounds: Bounds
) -> list[Traced]:
    """The `linked` exporters send to a Collector, which takes all or nothing. Raises BoundError."""
    inlets = list(tier.inlets.values())
    found = [
        (_note_deadline(waiter, cases, sites), cases[0])
        for waiter, cases in _find_repeats(inlets, bounds).items()
    ]
    for one, case in _find_losses(inlets, "disk_full", _is_of_disk, bounds).items():
        found.append((_note_disk(one, sites), case))
    for one, case in _find_losses(inlets, "partial", _is_partial, bounds).items():
        if one not in linked:
            found.append((_note_partial(one), case))
    process, traced = Collector("one unit", inlets, None), []
    for hazard, case in found:
        if hazard.component.known:
            process.replay(script := scheduled(case.inlet, case.way))
            steps = tuple(step for _, step in script)
            title = f"{hazard.cause}.{hazard.component.name}"
            traced.append(Traced(hazard, Run(title, steps, hazard.message)))
    return traced


def _is_of_disk(fault: Fault) -> bool:
    return fault.kind == "disk"


def _is_partial(fault: Fault) -> bool:
    return fault.kind == "partial"


def _list_cases(inlets: list[Thread], possible: Possible, bounds: Bounds) -> Iterator[_Case]:
    witnesses = Witnesses(bounds, possible)
    for inlet in inlets:
        yield from (_Case(event, inlet, found.way) for event, found in witnesses.of(inlet).items())


def _find_losses(
    inlets: list[Thread], cause: str, possible: Possible, bounds: Bounds
) -> dict[Component, _Case]:
    """By the component that has the fault, where it loses the data itself."""
    losses: dict[Component, _Case] = {}
    for case in _list_cases(inlets, possible, bounds):
        event = case.event
        if event.kind == "lost" and event.cause == cause and not event.blamed:
            losses.setdefault(event.component, case)
    return dict(sorted(losses.items()))


def _find_repeats(inlets: list[Thread], bounds: Bounds) -> dict[Component, list[_Case]]:
    """The deliveries that a client repeats, by the component at which it gave up.

    A deadline at the receiver itself is left out: that needs no wait, only a slow network. So is a
    repeat by the exporter at which the client waits: that takes a late answer, which can repeat
    data in any configuration, and which the report lists as not checked.
    """
    clients = [inlet for inlet in inlets if inlet.kind == "client" and inlet.work.waits_for]
    repeats: dict[Component, list[_Case]] = {}
    for possible in (_is_deadline_at_holder, _is_deadline_at_queue):
        for case in _list_cases(clients, possible, bounds):
            if case.event.kind != "resent" or _is_sent_after_giving_up(case):
                continue
            if (waiter := faults_of(case.way)[0].component) is not case.event.component:
                repeats.setdefault(waiter, []).append(case)
    return dict(sorted(repeats.items()))


def _is_sent_after_giving_up(case: _Case) -> bool:
    """A failover's next level is called when the client has gone, so only a buffer takes it."""
    own = [step for thread, step in scheduled(case.inlet, case.way) if thread is case.inlet]
    later = dropwhile(lambda step: step.parties[0].event != FAILS_OVER, own)
    return any(step.label == f"out.{case.event.component.name}" for step in later)


def _is_deadline_at_holder(fault: Fault) -> bool:
    return fault.kind == "deadline" and fault.component.behaviour == "hold"


def _is_deadline_at_queue(fault: Fault) -> bool:
    one = fault.component
    return fault.kind == "deadline" and one.role != "receiver" and one.behaviour != "hold"


def _note_deadline(
    waiter: Component, cases: list[_Case], sites: Mapping[Component, Site]
) -> Hazard:
    if waiter.behaviour == "hold":
        what = (
            "makes clients wait past their deadline during an outage, and still takes each request "
            "that they give up and repeat, so the backend gets duplicates"
        )
    else:
        others = listed(one.name for one in sorted({case.event.component for case in cases}))
        what = (
            "makes clients wait past their deadline during an outage; they repeat their requests, "
            f"and each time the backend of {others} gets a duplicate"
        )
    awaited = sorted({one for case in cases for one in case.inlet.work.waits_for if one.known})
    return Hazard(waiter, "deadline", "other", what, advice.ending_waits(awaited, sites, waiter))


def _note_disk(one: Component, sites: Mapping[Component, Site]) -> Hazard:
    what = "loses or repeats acknowledged data if its disk is full, and no counter shows that"
    return Hazard(one, "disk_full", "other", what, bounding_queue(one, sites, about=one))


def bounding_queue(one: Component, sites: Mapping[Component, Site], about: Component) -> str:
    """How a stored queue stays smaller than its disk."""
    site, queue = sites.get(one, Site()), queueing.outermost(one)
    if queue and queue.sizer == "bytes":
        return f"keep the free disk space well above its queue_size of {queue.size:,.0f} bytes"
    if queueing.is_standard(one) and not site.should_block:
        return advice.ending_waits([one], {one: site}, about)
    return "keep queue_size, times the largest request, well below the free disk space"


def _note_partial(exporter: Component) -> Hazard:
    what = "counts data as sent although its backend discards it in a partial success"
    hint = "no setting prevents this; alert on the warning 'Partial success response' in the log"
    return Hazard(exporter, "partial", "other", what, hint, common=True)
