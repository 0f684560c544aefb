"""Wires the components of a well-formed configuration together, and two tiers to each other."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from graphlib import TopologicalSorter
from typing import Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.findings.printable import printable
from spanproof.topics.processes.collector.behaviours import Callee, Instance
from spanproof.topics.processes.collector.catalogue import OTLP
from spanproof.topics.processes.collector.configuration import (
    Batch,
    Component,
    Configuration,
    Note,
    Pipeline,
    Reference,
)
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.terms import Term, fan_out
from spanproof.topics.processes.lts.bounds import BoundError

_STEPS_MAX: Final = 100_000  # of one unit; connectors that split and join double them each time
_OUTAGES: Final = ("not_retried", "retry_exhausted")


class Inlet(NamedTuple):
    """Where a unit enters."""

    receiver: str
    signal: str


class Gateway(NamedTuple):
    """A second tier, and its receiver for each exporter of the first that sends to it."""

    model: Model
    links: Mapping[str, str]


class Model:
    """A thread for each inlet. Linear in the configuration: pipelines are shared, not copied.

    A `cautious` one leaves out all that rests on an assumption: unknown pipelines swallow data.
    With `hazards`, data also has a size, a time and parts. With `every_fault`, clients have a
    deadline, backends can answer late or take only a part, disks fill, and components are stopped.
    """

    def __init__(
        self,
        config: Configuration,
        gateway: Gateway | None = None,
        *,
        cautious: bool = False,
        hazards: Mapping[Component, Sequence[Hazard]] | None = None,
        every_fault: bool = False,
    ) -> None:
        self.config, self.gateway = config, gateway
        self._cautious, self._hazards, self._every_fault = cautious, hazards or {}, every_fault
        self._assumes = bool(config.unknown_pipelines)
        self.notes: list[Note] = [*config.notes, *(gateway.model.notes if gateway else ())]
        self._heads: dict[str, list[Callee]] = {}  # whom the callers of each pipeline call
        self._outlets: dict[tuple[str, str], Callee] = {}
        for pipeline in TopologicalSorter(config.graph).static_order():
            self._heads[pipeline.id] = self._pipeline(pipeline)
        self.receivers: dict[Inlet, Callee] = {}
        for name, receiver in config.used("receiver").items():
            if receiver.behaviour == "idle":
                continue
            for signal in dict.fromkeys(pipeline.signal for pipeline in config.receiving[name]):
                instance = self._instance(receiver, signal)
                fed = [pipeline for pipeline in config.receiving[name] if pipeline.signal == signal]
                onward = self._enters(instance, fed)
                self.receivers[Inlet(receiver.name, signal)] = Callee(instance, onward)
        self.inlets = {
            inlet: instance.receives(onward) for inlet, (instance, onward) in self.receivers.items()
        }
        if any(thread.work.length > _STEPS_MAX for thread in self.inlets.values()):
            raise BoundError(f"one unit of data can take more than {_STEPS_MAX:,} steps")

    @property
    def components(self) -> list[Component]:
        """Those in use, in both tiers."""
        behind = self.gateway.model.components if self.gateway else []
        return [*self.config.components.values(), *behind]

    @property
    def may_not_start(self) -> bool:
        return any(note.may_not_start for note in self.notes)

    @property
    def unknown_pipelines(self) -> dict[str, list[Component]]:
        """Those of both tiers, with the components that are the reason."""
        behind = self.gateway.model.unknown_pipelines if self.gateway else {}
        return self.config.unknown_pipelines | {f"gateway:{k}": v for k, v in behind.items()}

    @cached_property
    def proven(self) -> Model:
        """The model of what is proven: this one, if it assumes nothing."""
        gateway = self.gateway and self.gateway._replace(model=self.gateway.model.proven)
        if not self._assumes and gateway == self.gateway:
            return self
        return Model(self.config, gateway, cautious=True)

    @cached_property
    def tiers_with_every_fault(self) -> list[Model]:
        """Each Collector alone."""
        behind = self.gateway.model.tiers_with_every_fault if self.gateway else []
        return [Model(self.config, every_fault=True), *behind]

    def with_hazards(self, hazards: Mapping[Component, Sequence[Hazard]]) -> Model:
        behind = self.gateway
        gateway = behind and behind._replace(model=behind.model.with_hazards(hazards))
        return Model(self.config, gateway, hazards=hazards)

    def target_of(self, exporter: Component) -> Component | None:
        """The gateway's receiver to which an exporter sends."""
        if not (gateway := self.gateway):
            return None
        receivers = gateway.model.config.used("receiver").values()
        return next(
            (one for one in receivers if one.name == gateway.links.get(exporter.name)), None
        )

    def meets_unknown(self, inlet: Inlet) -> bool:
        """Whether a unit that enters here can reach an unknown pipeline, or such a gateway."""
        config = self.config
        names = {
            name for name, one in config.used("receiver").items() if one.name == inlet.receiver
        }
        reached: dict[Pipeline, None] = {}
        for first in (p for name in names for p in config.receiving[name]):
            if first.signal == inlet.signal:
                fold(first, config.graph.__getitem__, lambda _: None, reached)
        behind = self.gateway and self.gateway.model.unknown_pipelines
        return bool(behind) or any(p.id in config.unknown_pipelines for p in reached)

    def _instance(self, component: Component, scope: str) -> Instance:
        return Instance(component, scope, self._hazards.get(component, ()), self._every_fault)

    def _pipeline(self, pipeline: Pipeline) -> list[Callee]:
        if self._cautious and pipeline.id in self.config.unknown_pipelines:
            return []
        processors = [self.config.components["processor", name] for name, _ in pipeline.processors]
        batches: list[Batch | None] = [None]  # how the data is cut before each stage
        for processor in processors:
            recuts = processor.behaviour in ("hold", "queue")
            batches.append(processor.batch if recuts else batches[-1])
        outlets = (self._outlet(name, pipeline.signal) for name, _ in pipeline.exporters)
        callees = [self._sized(outlet, batches[-1]) for outlet in outlets]
        for processor, batch in zip(processors[::-1], batches[-2::-1], strict=True):
            instance = self._instance(processor, pipeline.id)
            work = instance.processes(instance.calls(callees))
            queued = Callee(instance, instance.queues(work))
            callees = [self._sized(queued, batch)]
        return callees

    def _sized(self, callee: Callee, batch: Batch | None) -> Callee:
        """Lets a blocking queue reject requests, unless they are known to fit into it."""
        instance, term = callee
        for queue in (instance.component.front, instance.component.queue):
            if not queue or not queue.blocks or queue.sizer == "requests":
                continue
            counted = batch if queue.sizer == "items" else None
            if counted and counted.most <= queue.size:
                continue
            evident = counted and counted.usual > queue.size
            self._assumes |= not evident
            if evident or not self._cautious:
                return Callee(instance, instance.limits_size(term))
        return callee

    def _enters(self, caller: Instance, pipelines: Iterable[Pipeline | Reference]) -> Term:
        return caller.calls([head for pipeline in pipelines for head in self._heads[pipeline.id]])

    def _outlet(self, name: str, signal: str) -> Callee:
        """An exporter or a connector: the pipelines of one signal share it, and its queue."""
        if (name, signal) not in self._outlets:
            if connector := self.config.components.get(("connector", name)):
                instance = self._instance(connector, signal)
                term = self._connector(instance, self.config.fed(name, signal))
            else:
                instance = self._instance(self.config.components["exporter", name], signal)
                term = instance.sends(self._next_tier(instance.component, signal))
            queued = instance.queues(term)
            self._outlets[name, signal] = Callee(instance, queued)
        return self._outlets[name, signal]

    def _connector(self, instance: Instance, fed: list[Pipeline]) -> Term:
        connector = instance.component
        routes = filter(None, (*connector.routes, connector.default_route))
        rows = [self._enters(instance, route) for route in routes]
        match connector.behaviour:
            case "route":
                return instance.routes(rows, total=bool(connector.default_route))
            case "alternate":
                return instance.routes([self._enters(instance, [one]) for one in fed], total=True)
            case "failover":
                term = rows.pop()
                for level in reversed(rows):
                    self._note_unseen_outages(connector, level)
                    term = instance.fails_over(level, term)
                return term
            case "aggregate" if same := [one for one in fed if one.signal == instance.scope]:
                made = [one for one in fed if one not in same]
                held = [instance.processes(self._enters(instance, made))] if made else []
                return fan_out([*held, self._enters(instance, same)])
        return instance.processes(self._enters(instance, fed))

    def _note_unseen_outages(self, failover: Component, level: Term) -> None:
        seen = (result.blamed for result in level.results if result.cause in _OUTAGES)
        for exporter in sorted(level.backends.difference(*seen)):
            message = f"{failover} gets no error from the backend of {exporter} when it is down"
            hint = "turn the exporter's queue off, and limit its retries"
            self.notes.append(Note(exporter.place, message, hint))

    def _next_tier(self, exporter: Component, signal: str) -> list[Callee] | None:
        if not self.gateway or not (receiver := self.gateway.links.get(exporter.name)):
            return None
        if callee := self.gateway.model.receivers.get(Inlet(receiver, signal)):
            return [callee]
        message = f"{receiver} does not receive {signal}, so {exporter} can never deliver them"
        hint = f"add a {signal} pipeline to the gateway"
        self.notes.append(Note(exporter.place, message, hint, guess=True))
        return []


def two_tiers(agent: Configuration, gateway: Configuration, via: Sequence[str] = ()) -> Model:
    """The agent sending to the gateway, whose components are then called gateway:NAME.

    Each of `via` is EXPORTER[=RECEIVER]; what it leaves out must be the only OTLP one.
    Raises UsageError.
    """
    gateway = gateway.renamed(lambda component: f"gateway:{component.name}")
    links = {}
    for link in via or [""]:
        exporter, _, receiver = link.partition("=")
        sender = _end(agent, "exporter", "send", exporter)
        links[sender] = _end(gateway, "receiver", "push", receiver)
    return Model(agent, Gateway(Model(gateway), links))


def _end(config: Configuration, role: str, behaviour: str, wanted: str) -> str:
    able = {name: one for name, one in config.used(role).items() if one.behaviour == behaviour}
    found = [
        one.name
        for name, one in able.items()
        if (wanted in (name, one.name) if wanted else one.facts.type in OTLP)
    ]
    if len(found) == 1:
        return found[0]
    problem = f"no {role} {wanted} can connect" if wanted else f"cannot tell which {role} connects"
    hint = f"use --via EXPORTER[=RECEIVER]; possible {role}s: {', '.join(able) or 'none'}"
    raise UsageError(
        printable(f"{config.place.path}: {problem} the tiers", 400),
        printable(suggestion(wanted, able, hint), 400),
    )
