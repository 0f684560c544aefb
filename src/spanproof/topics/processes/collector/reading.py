"""From YAML values to a configuration, with notes on whatever had to be assumed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.errors import suggestion
from spanproof.topics.processes.collector import limits, validation
from spanproof.topics.processes.collector.catalogue import SIGNALS
from spanproof.topics.processes.collector.components import component
from spanproof.topics.processes.collector.configuration import (
    SECTIONS,
    Component,
    Configuration,
    Need,
    Note,
    Pipeline,
    Reference,
)
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import UNSTATED, Release
from spanproof.topics.processes.collector.settings import Settings, once

_LISTS: Final = SECTIONS[:3]


def configuration(
    root: Node, notes: Sequence[Note] = (), release: Release = UNSTATED
) -> Configuration:
    """Raises ModelError where a value that matters has the wrong shape."""
    settings = Settings(notes, release)
    root.mapping("the configuration")
    validation.check_release(root, settings)
    validation.check_variables(root, settings)
    validation.check_outline(root, settings)
    bodies = {section[:-1]: root.at(section).mapping(section) for section in SECTIONS}
    listed = root.at("service", "pipelines").mapping("service.pipelines")
    pipelines = tuple(_pipeline(name, body, settings) for name, body in listed.items())
    used = {
        (role, reference.id)
        for pipeline in pipelines
        for role, references in pipeline.references
        for reference in references
    }
    components = {}
    for role, named in bodies.items():
        for name, body in named.items():
            validation.check_component(role, name, body, settings, used=(role, name) in used)
            limits.check_component(role, name, body, settings)
            if (role, name) in used:
                components[role, name] = component(role, name, body, settings)
            elif role != "extension":  # its settings can stop the Collector, but change no fate
                with settings.unused():
                    component(role, name, body, settings)
    in_use = [(one, bodies[role][name]) for (role, name), one in components.items()]
    _check_endpoints(in_use, settings)
    return Configuration(
        place=root.place,
        defined={role: {k: v.place for k, v in named.items()} for role, named in bodies.items()},
        components=components,
        pipelines=pipelines,
        started=settings.references(root.at("service", "extensions"), "service.extensions"),
        needs=tuple(need for one, body in in_use for need in _needs(one, body)),
        notes=tuple(dict.fromkeys(settings.notes)),
        refused=tuple(dict.fromkeys(settings.mistakes)),
        extensions=bodies["extension"],
        telemetry=root.at("service", "telemetry"),
        release=release.selected,
    )


def _pipeline(name: str, body: Node, settings: Settings) -> Pipeline:
    if (signal := name.partition("/")[0]) not in SIGNALS:
        hint = suggestion(signal, SIGNALS, f"name it like traces/{signal}")
        raise body.place.error(f"pipeline {name}: {signal} is not a signal", hint)
    if signal == "profiles":
        settings.note(body, f"pipeline {name} needs --feature-gates=service.profilesSupport")
    settings.check_keys(body, f"pipeline {name}", _LISTS, closed=True)
    receivers, processors, exporters = (
        settings.references(body.at(key), f"{key} of pipeline {name}") for key in _LISTS
    )
    return Pipeline(name, body.place, once(receivers), processors, once(exporters))


def _needs(one: Component, body: Node) -> Iterator[Need]:
    """The extensions that a component looks up when it starts."""
    for queue in (one.front, one.queue):
        if queue and queue.storage:
            yield Need(one, "storage", queue.storage)
    named = []
    if one.role == "receiver" and "storage" in one.facts.keys.get("", ()):
        named.append(("storage", body.at("storage")))
    if one.known:
        servers = (body, *body.at("protocols").fields.values())
        named += [("authenticator", server.at("auth", "authenticator")) for server in servers]
    for purpose, node in named:
        if isinstance(node.value, str) and node.value and not node.unresolved:
            yield Need(one, purpose, Reference(node.value.strip(), node.place))


def _check_endpoints(in_use: list[tuple[Component, Node]], settings: Settings) -> None:
    """Two servers cannot listen on one address."""
    taken: dict[str, str] = {}
    for one, body in in_use:
        for path, default in one.facts.listens.items():
            *above, key = path.split(".")
            if key and key not in body.at(*above).fields:
                continue
            server, what = (body.at(*above, key), f"{one}: {path}") if key else (body, str(one))
            endpoint = server.at("endpoint").value or default
            if not isinstance(endpoint, str) or endpoint.endswith(":0") or not endpoint:
                continue
            if (first := taken.setdefault(endpoint, what)) != what:
                message = f"{what} listens on {endpoint}, as does {first}"
                hint = "give one of them another endpoint"
                settings.refuse("address-in-use", one.name, server, message, hint)
