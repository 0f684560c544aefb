"""What can happen to data in one Collector or two tiers: each answer with a replayed run.

The possible events are exact, and come from one pass over the configuration. Each has a run with
the fewest faults, which is replayed on the process before it is shown. Data is duplicated by a
`dup`, by two `out` of one exporter, or by an `out` together with a refusal or retry whose cause is
not `permanent`. For two tiers, the loss paths are compared with those of each tier alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from typing import Final, Literal, NamedTuple

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.collector import advice
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.fates import Fates, Listing
from spanproof.topics.processes.collector.hazards.excluded import trace_excluded_faults
from spanproof.topics.processes.collector.hazards.hangs import Stuck, find_stuck_in_tiers, note_on
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.hazards.tracing import Traced, trace_hazards
from spanproof.topics.processes.collector.model import Gateway, Inlet, Model
from spanproof.topics.processes.collector.process import CAPACITY, Collector
from spanproof.topics.processes.collector.queueing import Site, find_sites
from spanproof.topics.processes.collector.replicas import DUPLICATED
from spanproof.topics.processes.collector.review import Review, review
from spanproof.topics.processes.collector.stalls import Census, census, wait_for
from spanproof.topics.processes.collector.terms import Event, Thread
from spanproof.topics.processes.collector.ways import scheduled
from spanproof.topics.processes.collector.witnesses import Witness, Witnesses
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.runs import Run

EXCUSED: Final = ("crash", "permanent")  # losses that a safe configuration may still have
_KINDS: Final = {  # of an event: that of its finding
    "lost": "lost", "drop": "dropped", "refuse": "refused", "retry": "retried",
    "dup": "duplicates", "twice": "duplicates", "resent": "duplicates",
}  # fmt: skip


class Finding(NamedTuple):
    """One thing that can happen. Only an exporter that no data reaches can lack a run."""

    kind: str
    component: Component
    cause: str
    message: str
    help: str
    run: Run | None
    # "unproven" if it needs an assumption; "assumed" if it is one, about an unknown component
    basis: Literal["proven", "unproven", "assumed"] = "proven"
    by_default: bool = False  # whether it follows from settings that the file leaves alone

    @property
    def name(self) -> str:
        return ".".join(filter(None, (self.component.name, self.cause)))

    @property
    def unsafe(self) -> bool:
        return self.kind == "lost" and self.cause not in EXCUSED


@dataclass
class Analysis:
    """`lacking` names the bounds that left a part of it unanswered."""

    model: Model
    capacity: int
    findings: list[Finding]
    review: Review
    stalls: list[str] = field(default_factory=list)  # exporters that can stall a receiver
    losses_apart: list[str] | None = None  # of two tiers, each taken alone
    fates: dict[Inlet, Listing] | None = None
    census: Census | None = None
    lacking: list[str] = field(default_factory=list)
    hazards: list[Traced] = field(default_factory=list)
    stuck: list[Stuck] = field(default_factory=list)  # at a shutdown during an outage
    has_followed_shutdown: bool = False

    def names(self, kind: str) -> list[str]:
        return sorted({finding.name for finding in self.findings if finding.kind == kind})

    @property
    def lost(self) -> list[str]:
        """Every way to lose data, with those at a shutdown that no fate shows."""
        stuck = (f"{one.holder.name}.shutdown" for one in self.stuck if one.loses)
        return sorted({*self.names("lost"), *stuck})

    @property
    def losses(self) -> list[Finding]:
        """The proven ways to lose data without a crash or a permanent error."""
        return [one for one in self.findings if one.unsafe and one.basis == "proven"]

    @property
    def proven_stuck(self) -> list[Stuck]:
        return [one for one in self.stuck if one.proven]

    @property
    def faults(self) -> list[Hazard]:
        return [hazard for hazard, _ in self.hazards if hazard.is_fault]

    @property
    def _has_something_to_fix(self) -> bool:
        return bool(self.losses or self.proven_stuck or self.faults or self.review.proven)

    @property
    def may_have_something_to_fix(self) -> bool:
        if self.model.unknown_pipelines or self.review.problems:
            return True
        may_lose = any(one.unsafe for one in self.findings)
        return may_lose or any(hazard.prevents_pass for hazard, _ in self.hazards)

    @property
    def safe(self) -> bool | None:
        """None if it is unknown."""
        if self._has_something_to_fix:
            return False
        if self.may_have_something_to_fix or not self.has_followed_shutdown:
            return None
        return True

    @property
    def doubts_outages(self) -> bool:
        """Whether an exporter is known to give up in an outage, at least in some releases."""
        return any(hazard.cause == "outage" for hazard, _ in self.hazards)

    @property
    def duplicates(self) -> bool | None:
        """None if it is unknown."""
        found = [one.basis for one in self.findings if one.kind == "duplicates"]
        copied = [one.proven for one in self.review.problems if one.kind == DUPLICATED]
        certain = not self.model.unknown_pipelines
        copied += [certain for hazard, _ in self.hazards if hazard.duplicates]
        if "proven" in found or any(copied):
            return True
        is_incomplete = self.model.unknown_pipelines or not self.has_followed_shutdown
        return None if found or copied or is_incomplete else False

    @property
    def deadlock_free(self) -> bool | None:
        """None if it is unknown. Components form no cycle (see `stalls`), which a census checks.

        A shutdown can close one: see shutdown.py.
        """
        hangs = [one.proven for one in self.stuck if one.hangs]
        if any(hangs) or (self.census and self.census.deadlocks):
            return False
        return None if hangs or not self.has_followed_shutdown else True

    @property
    def verdict(self) -> Verdict:
        if self._has_something_to_fix or self.deadlock_free is False:
            return Verdict.VIOLATED
        is_incomplete = self.lacking or any(note.guess for note in self.model.notes)
        return Verdict.UNKNOWN if is_incomplete or self.may_have_something_to_fix else Verdict.HOLDS


def analyse(
    model: Model,
    bounds: Bounds = DEFAULT,
    *,
    capacity: int = CAPACITY,
    fates: bool = False,
    explore: bool = False,
) -> Analysis:
    """The findings; on demand also the fate sets and a census of states. Raises BoundError."""
    sites = find_sites(model)
    analysis = Analysis(model, capacity, list(_findings(model, sites, bounds)), review(model))
    _add_waits(analysis, bounds)
    with within_bounds(analysis.lacking):
        analysis.hazards = trace_hazards(model, sites, bounds)
    with within_bounds(analysis.lacking):
        _add_excluded_faults(analysis, sites, bounds)
    if model.gateway:
        analysis.losses_apart = _losses_apart(model, model.gateway, bounds)
    if fates:
        with within_bounds(analysis.lacking):
            sets = Fates(model.inlets.values(), bounds)
            analysis.fates = {inlet: sets.of(thread) for inlet, thread in model.inlets.items()}
    if explore:
        with within_bounds(analysis.lacking):
            analysis.census = census(model, capacity, bounds)
    return analysis


@contextmanager
def within_bounds(lacking: list[str]) -> Iterator[None]:
    """Leaves the block at a bound, and records which."""
    try:
        yield
    except BoundError as error:
        if str(error) not in lacking:
            lacking.append(str(error))


def _findings(model: Model, sites: Mapping[Component, Site], bounds: Bounds) -> Iterator[Finding]:
    witnesses = Witnesses(bounds)
    found: dict[tuple[Component, str, str], list[tuple[Event, Thread, Witness]]] = {}
    for inlet in model.inlets.values():
        for event, witness in witnesses.of(inlet).items():
            if event.kind in _KINDS:
                key = event.component, event.kind, event.cause
                found.setdefault(key, []).append((event, inlet, witness))
    proven = {
        (event.component, event.kind, event.cause)
        for inlet in model.proven.inlets.values()
        for event in witnesses.of(inlet)
    }
    process = Collector("one unit", list(model.inlets.values()), None)
    for number, (key, cases) in enumerate(sorted(found.items()), 1):
        bounds.progress(f"replaying run {number} of {len(found)}")
        event, inlet, witness = min(cases, key=lambda case: case[2].mishaps)
        event = event._replace(blamed=event.blamed.union(*(case[0].blamed for case in cases)))
        script = scheduled(inlet, witness.way)
        process.replay(script)
        run = Run(str(event), tuple(step for _, step in script), advice.message(event))
        assert _shows(run.trace, event), run
        kind, cause = _KINDS[event.kind], event.cause or event.kind
        reached = {e.component for case in cases for e in witnesses.of(case[1]) if e.kind == "out"}
        hint = advice.remedy(event, reached, sites)
        finding = Finding(kind, event.component, cause, run.fault, hint, run)
        finding = finding._replace(by_default=_is_by_default(event))
        if not event.component.known or not any(c.known for c in event.blamed or [event.component]):
            yield finding._replace(basis="assumed", help="")
        else:
            yield finding if key in proven else finding._replace(basis="unproven")


def _is_by_default(event: Event) -> bool:
    """A queue in memory and the end of retries are in each file that leaves its exporters alone."""
    if event.cause == "shutdown" and event.component.role == "exporter":
        return not event.component.body.at(event.component.facts.queue_key).value
    if event.cause == "queue_full":
        return not any(one.body.at(one.facts.queue_key).value for one in event.blamed)
    limits = (one.body.at(one.facts.retry_key, "max_elapsed_time") for one in event.blamed)
    return event.cause == "retry_exhausted" and not any(limit.value for limit in limits)


def _shows(trace: tuple[str, ...], event: Event) -> bool:
    deliveries = trace.count(f"out.{event.component.name}")
    if event.kind == "resent":
        answers = (label for label in trace if label.startswith(("refuse.", "retry.")))
        return deliveries > 0 and any(not label.endswith(".permanent") for label in answers)
    return deliveries > 1 if event.kind == "twice" else str(event) in trace


def _add_excluded_faults(
    analysis: Analysis, sites: Mapping[Component, Site], bounds: Bounds
) -> None:
    """What the findings assume away."""
    model = analysis.model
    analysis.stuck = find_stuck_in_tiers(model, bounds)
    analysis.has_followed_shutdown = True
    analysis.hazards[:0] = [note_on(one, sites) for one in analysis.stuck]
    linked = [one for one in model.components if model.target_of(one)]
    for tier in model.tiers_with_every_fault:
        analysis.hazards += trace_excluded_faults(tier, sites, linked, bounds)


def _add_waits(analysis: Analysis, bounds: Bounds) -> None:
    model = analysis.model
    process = cache(lambda inlet: Collector(inlet.name, [inlet], analysis.capacity))
    for exporter in (one for one in model.components if one.holds_caller):
        wait, run, message = None, None, advice.waiting(exporter)
        inlets = [inlet for inlet in model.inlets.values() if exporter in inlet.work.backends]
        with within_bounds(analysis.lacking):
            for inlet in inlets:
                wait = wait_for(process(inlet), exporter, bounds) or wait
                if wait and wait.stall:
                    analysis.stalls.append(exporter.name)
                    break
        if wait:
            what = "stall" if wait.stall else "backlog"
            chain = " → ".join((*wait.chain, f"backend of {exporter.name}"))
            steps = tuple(step for _, step in wait.script)
            run = Run(f"{what}.{exporter.name}", steps, f"{what}: {chain}")
        elif not inlets:
            message += ", but no data reaches it"
        finding = Finding("caller_waits", exporter, "", message, "", run)
        if exporter.assumed:
            finding = finding._replace(basis="unproven" if exporter.known else "assumed")
        analysis.findings.append(finding)


def _losses_apart(model: Model, gateway: Gateway, bounds: Bounds) -> list[str]:
    """The loss paths of the agent alone, and of the gateway alone where the agent sends to it."""
    agent, witnesses = Model(model.config), Witnesses(bounds)
    bound = {
        Inlet(gateway.links[exporter.name], pipeline.signal)
        for name, exporter in model.config.used("exporter").items()
        if exporter.name in gateway.links
        for pipeline in model.config.exporting[name]
    }
    behind = [thread for inlet, thread in gateway.model.inlets.items() if inlet in bound]
    events = (e for inlet in (*agent.inlets.values(), *behind) for e in witnesses.of(inlet))
    return sorted({f"{e.component.name}.{e.cause}" for e in events if e.kind == "lost"})
