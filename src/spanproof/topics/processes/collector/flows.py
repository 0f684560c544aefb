"""Where the data of a component comes from and goes to, within a Collector and between tiers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.catalogue import OTLP
from spanproof.topics.processes.collector.configuration import Component, Configuration, Pipeline
from spanproof.topics.processes.collector.nodes import Node
from spanproof.walks import reach

_ADDRESS: Final = re.compile(r"(?:\w+:/{2,3})?(\$\{[^}]*\}|\[[^]]*\]|[^:/]*)(?::(\d+))?")
_LOOPBACK: Final = re.compile(r"|localhost|0\.0\.0\.0|127\.[\d.]+|\[::1?\]")
_PER_REPLICA: Final = re.compile(  # a variable that the downward API commonly sets
    r"\$[{(]?(?:env:)?\w*(?:NODE|POD(?!_?NAMESPACE)|HOST_?IP|\bHOSTNAME|SHARD|ORDINAL|REPLICA)",
    re.IGNORECASE,
)


class Stage(NamedTuple):
    """A component in one pipeline, behind that many of its processors."""

    component: Component
    pipeline: Pipeline
    behind: int


class Link(NamedTuple):
    """An exporter that sends to these receivers, of another Collector or of its own."""

    sender: Configuration
    exporter: Component
    target: Configuration
    receivers: frozenset[Component]

    def stages(self, signal: str) -> list[Stage]:
        return [one for one in uses(self.sender, self.exporter) if one.pipeline.signal == signal]


def stages(config: Configuration) -> Iterator[Stage]:
    """Every use of a processor, and of an exporter or connector at the end of a pipeline."""
    for pipeline in config.pipelines:
        for index, (name, _) in enumerate(pipeline.processors):
            yield Stage(config.components["processor", name], pipeline, index)
        for name, _ in pipeline.exporters:
            yield Stage(_end(config, "exporter", name), pipeline, len(pipeline.processors))


def uses(config: Configuration, component: Component) -> list[Stage]:
    return [stage for stage in stages(config) if stage.component is component]


def before(config: Configuration, stage: Stage, component: Component) -> list[Stage]:
    """The uses of a component from which data reaches the stage."""

    def list_senders(pipeline: Pipeline) -> list[Pipeline]:
        senders = (p for name, _ in pipeline.receivers for p in config.exporting.get(name, ()))
        return [p for p in senders if pipeline in config.graph[p]]

    earlier = set(reach(list_senders(stage.pipeline), list_senders))
    return [
        one
        for one in uses(config, component)
        if one.pipeline in earlier or (one.pipeline is stage.pipeline and one.behind < stage.behind)
    ]


def upstream(
    config: Configuration, stage: Stage, stops: Callable[[Component], object] = lambda _: False
) -> list[Component]:
    """What data passes before the stage, nearest first. Each way ends at one that `stops`."""
    found: dict[Component, None] = {}
    todo, seen = [(stage.pipeline, stage.behind)], set()
    while todo:
        pipeline, behind = todo.pop()
        for name, _ in reversed(pipeline.processors[:behind]):
            found[processor := config.components["processor", name]] = None
            if stops(processor):
                break
        else:
            for name, _ in pipeline.receivers:
                found[source := _end(config, "receiver", name)] = None
                if source.role == "connector" and not stops(source):
                    new = [p for p in config.exporting.get(name, ()) if pipeline in config.graph[p]]
                    todo += [(p, len(p.processors)) for p in new if p not in seen]
                    seen.update(new)
    return list(found)


def downstream(config: Configuration, stage: Stage) -> list[Component]:
    """What data passes after the stage."""
    one, pipeline, behind = stage
    todo = [(pipeline, behind + 1)] if one.role == "processor" else []
    if one.role == "connector":
        todo = [(p, 0) for name, c in config.used("connector").items() if c is one
                for p in config.fed(name, pipeline.signal)]  # fmt: skip
    found: dict[Component, None] = {}
    seen = set()
    while todo:
        pipeline, start = todo.pop()
        found |= {config.components["processor", p.id]: None for p in pipeline.processors[start:]}
        found |= {_end(config, "exporter", to.id): None for to in pipeline.exporters}
        todo += [(p, 0) for p in config.graph[pipeline] if p not in seen]
        seen.update(config.graph[pipeline])
    return list(found)


def origins(passed: Sequence[Component]) -> list[Component]:
    return [one for one in passed if one.role == "receiver" and one.behaviour != "idle"]


def servers(receiver: Component) -> dict[str, Node]:
    """The settings of each HTTP or gRPC server of a receiver, by protocol; "" for its only one."""
    protocols = receiver.body.at("protocols").fields
    found = {k: v for k, v in protocols.items() if k not in (*receiver.facts.datagrams, "arrow")}
    return found if protocols else {"": receiver.body}


def address(endpoint: str) -> tuple[str, str]:
    """The host and the port, which may be ""."""
    found = _ADDRESS.match(endpoint)
    return (found[1], found[2] or "") if found else ("", "")


def differs_by_replica(node: Node) -> bool:
    """Whether any text within names a variable such as NODE_NAME or POD_IP."""
    return any(_PER_REPLICA.search(text.written or text.word) for text in node.texts())


def is_local(endpoint: Node) -> bool:
    """Whether each replica finds another server at this address."""
    if differs_by_replica(endpoint) or endpoint.word.startswith(("unix:", "npipe:")):
        return True
    return bool(_LOOPBACK.fullmatch(address(endpoint.word.rpartition("@")[2])[0]))


def destinations(exporter: Component) -> list[tuple[str, str]]:
    """The hosts and ports to which an OTLP exporter or a load balancer sends."""
    if exporter.facts.type != "load_balancing":
        return [address(exporter.body.at("endpoint").word)]
    resolver = exporter.body.at("resolver")
    found = [address(one.word) for one in resolver.at("static", "hostnames").entries]
    if host := resolver.at("dns", "hostname").word:
        found.append((host, resolver.at("dns", "port").word))
    if host := resolver.at("k8s", "service").word:
        found += [(host, port.word) for port in resolver.at("k8s", "ports").entries] or [(host, "")]
    return [(host, port or "4317") for host, port in found]


def links(tiers: Sequence[Configuration]) -> Iterator[Link]:
    """Those that host names show, and a load balancer's to a second receiver of its own."""
    for sender in tiers:
        for exporter in (e for e in sender.used("exporter").values() if e.facts.type in OTLP):
            sent = destinations(exporter)
            ports = {port for _, port in sent}
            targets = [one for one in tiers if any(reaches(host, one) for host, _ in sent)]
            if not targets and exporter.facts.type == "load_balancing":
                targets = [sender]
            for target in targets:
                able = [one for one in target.used("receiver").values() if one.facts.type == "otlp"]
                found = {one for one in able if ports & _ports(one)}
                if target is sender:
                    own = uses(sender, exporter)
                    found -= {one for stage in own for one in upstream(sender, stage)}
                elif not found:  # a Service may map the port
                    found = set(able)
                if found:
                    yield Link(sender, exporter, target, frozenset(found))


def reaches(host: str, tier: Configuration) -> bool:
    """By the name of a Service, or of a pod under a headless Service."""
    labels = host.split(".")
    return any(
        one.answers(labels) or (one.headless and one.answers(labels[1:]))
        for one in tier.deployment.services
    )


def _ports(receiver: Component) -> set[str]:
    defaults = receiver.facts.listens
    return {
        address(server.at("endpoint").word or defaults.get(f"protocols.{protocol}", ""))[1]
        for protocol, server in servers(receiver).items()
    } - {""}


def _end(config: Configuration, role: str, name: str) -> Component:
    return config.components.get(("connector", name)) or config.components[role, name]
