"""A Collector configuration, reduced to what decides the fate of data."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final, Literal, NamedTuple

from spanproof.topics.processes.collector.catalogue import Facts
from spanproof.topics.processes.collector.deployments import Deployment, Service
from spanproof.topics.processes.collector.nodes import Node, Place

SECTIONS: Final = ("receivers", "processors", "exporters", "connectors", "extensions")
_ABSENT: Final = Node(None, Place("", 0))
Retry = Literal["off", "finite", "endless"]


class Note(NamedTuple):
    """Something to know when reading the answer.

    After a `guess`, nothing counts as passed. If the text is `partial`, what it lacks may be added
    before a Collector reads it.
    """

    place: Place
    message: str
    help: str = ""
    guess: bool = False
    partial: bool = False
    may_not_start: bool = False  # on some releases or distributions


class Mistake(NamedTuple):
    """A reason why the Collector does not start."""

    kind: str
    name: str  # the component, pipeline or key at fault; "" for a cycle
    place: Place
    message: str
    help: str
    certain: bool = True  # false if a chart may add what is missing


class Reference(NamedTuple):
    id: str
    place: Place


class Queue(NamedTuple):
    blocks: bool  # block_on_overflow
    waits: bool  # wait_for_result
    storage: Reference | None
    sizer: str = "requests"
    size: float = 1


class Batch(NamedTuple):
    """The items in a request that the batch processor sends."""

    usual: float
    most: float


class Levels(NamedTuple):
    """How the top level of a load balancer meets its exporters, one for each backend."""

    retry: Retry  # of the top level
    can_fail: bool  # whether one of the exporters can return an error that a retry might cure
    changing: bool  # whether backends come and go


@dataclass(frozen=True, eq=False)
class Component:
    """A receiver, processor, exporter or connector. Events call it by its `name`."""

    role: str
    name: str
    facts: Facts
    body: Node  # its settings
    known: bool  # whether the catalogue has its behaviour
    assumed: bool = False  # whether its behaviour, or a setting that decides it, is a guess
    holds: bool = False
    drops: Sequence[str] = ()
    queue: Queue | None = None
    retry: Retry = "off"
    nested: bool = False  # whether `queue` is a load balancer's for each backend
    front: Queue | None = None  # the load balancer's own, before such a queue
    levels: Levels | None = None
    batch: Batch | None = None
    datagrams: bool = False  # whether some of a receiver's clients get no answer
    keeps_rejected: bool = False  # whether a receiver's source keeps data after a permanent error
    routes: tuple[tuple[Reference, ...], ...] = ()  # rows of routing, levels of failover
    default_route: tuple[Reference, ...] = ()
    release: int | None = None  # the selected one, or else that of its image

    @property
    def place(self) -> Place:
        return self.body.place

    @property
    def behaviour(self) -> str:
        return self.facts.behaviour

    def __str__(self) -> str:
        return f"{self.role} {self.name}"

    def __lt__(self, other: Component) -> bool:
        return (self.place, str(self)) < (other.place, str(other))

    @property
    def rereads(self) -> bool:
        """Whether a restart makes it read everything again (contrib, filelogreceiver's README)."""
        body = self.body
        forgets = not (body.at("storage").value or body.at("delete_after_read").is_true)
        return self.behaviour == "tail" and forgets and body.at("start_at").word == "beginning"

    @property
    def skips_downtime(self) -> bool:
        """Whether a restart makes a receiver skip what its source got in the meantime."""
        body = self.body
        if self.role != "receiver" or body.at("storage").value:
            return False
        if self.behaviour == "tail":
            return body.at("start_at").word != "beginning"
        watches = any(one.at("mode").word == "watch" for one in body.at("objects").entries)
        return self.facts.type == "k8s_events" or (self.facts.type == "k8s_objects" and watches)

    @property
    def holds_caller(self) -> bool:
        """Whether this is an exporter whose caller waits while the backend is down."""
        queue = self.front or self.queue
        waits = queue.blocks or queue.waits if queue else self.retry != "off"
        return waits and self.behaviour == "send"


class Need(NamedTuple):
    """An extension that a component uses as its "storage" or its "authenticator"."""

    component: Component
    purpose: str
    extension: Reference


@dataclass(frozen=True, eq=False)
class Pipeline:
    id: str
    place: Place
    receivers: tuple[Reference, ...]
    processors: tuple[Reference, ...]
    exporters: tuple[Reference, ...]

    @property
    def signal(self) -> str:
        return self.id.partition("/")[0]

    @property
    def references(self) -> tuple[tuple[str, tuple[Reference, ...]], ...]:
        """The names that can stand for a component of each role."""
        return (
            ("receiver", self.receivers),
            ("processor", self.processors),
            ("exporter", self.exporters),
            ("connector", self.receivers + self.exporters),
        )


@dataclass(frozen=True, eq=False)
class Configuration:
    """Read but not checked. `components` holds those in use, by role and identifier."""

    place: Place
    defined: dict[str, dict[str, Place]]  # by role, used or not
    components: dict[tuple[str, str], Component]
    pipelines: tuple[Pipeline, ...]
    started: tuple[Reference, ...]  # the service's extensions
    needs: tuple[Need, ...] = ()
    notes: tuple[Note, ...] = ()
    refused: tuple[Mistake, ...] = ()  # the mistakes within single parts
    extensions: dict[str, Node] = field(default_factory=dict)  # their settings
    deployment: Deployment = field(default_factory=Deployment)
    neighbours: tuple[Configuration, ...] = ()  # the other configurations in its file
    services: tuple[Service, ...] = ()  # all Kubernetes Services in its file
    telemetry: Node = _ABSENT  # the service's settings for its own
    release: int | None = None  # 159 if v0.159.0 was selected; an image's tag selects nothing

    @property
    def may_not_start(self) -> bool:
        return any(note.may_not_start for note in self.notes)

    def members(self, pipeline: Pipeline) -> list[Component]:
        keys = ((role, one.id) for role, listed in pipeline.references for one in listed)
        return [self.components[key] for key in keys if key in self.components]

    @cached_property
    def unknown_pipelines(self) -> dict[str, list[Component]]:
        """Those about which nothing is proven, with the components that are the reason."""
        found = {p.id: [one for one in self.members(p) if one.assumed] for p in self.pipelines}
        return {name: reasons for name, reasons in found.items() if reasons}

    def used(self, role: str) -> dict[str, Component]:
        return {name: one for (its, name), one in self.components.items() if its == role}

    def renamed(self, name: Callable[[Component], str]) -> Configuration:
        """The same, with other names in its events."""
        named = {key: replace(one, name=name(one)) for key, one in self.components.items()}
        return replace(self, components=named)

    @cached_property
    def receiving(self) -> dict[str, list[Pipeline]]:
        """The pipelines that have each identifier among their receivers."""
        return self._listing(lambda pipeline: pipeline.receivers)

    @cached_property
    def exporting(self) -> dict[str, list[Pipeline]]:
        """The pipelines that have each identifier among their exporters."""
        return self._listing(lambda pipeline: pipeline.exporters)

    def fed(self, connector: str, signal: str) -> list[Pipeline]:
        """The pipelines to which a connector can pass this signal; none for an exporter."""
        if not (component := self.components.get(("connector", connector))):
            return []
        receiving = self.receiving.get(connector, [])
        if pairs := component.facts.signals:
            return [p for p in receiving if f"{signal}>{p.signal}" in pairs]
        # An unknown one keeps the signal where it can, and converts where its use says it must.
        fed = [p for p in receiving if p.signal == signal]
        sent = {pipeline.signal for pipeline in self.exporting[connector]}
        return [p for p in receiving if not fed or p.signal == signal or p.signal not in sent]

    @cached_property
    def graph(self) -> dict[Pipeline, list[Pipeline]]:
        """The pipelines that each one calls through connectors."""
        return {
            pipeline: [p for to in pipeline.exporters for p in self.fed(to.id, pipeline.signal)]
            for pipeline in self.pipelines
        }

    def _listing(
        self, side: Callable[[Pipeline], tuple[Reference, ...]]
    ) -> dict[str, list[Pipeline]]:
        found: dict[str, list[Pipeline]] = {}
        for pipeline in self.pipelines:
            for reference in side(pipeline):
                found.setdefault(reference.id, []).append(pipeline)
        return found
