"""Finds the configuration in a file: bare, in a Kubernetes resource, or in Helm values."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from spanproof.errors import suggestion
from spanproof.topics.processes.collector import deployments, presets
from spanproof.topics.processes.collector.configuration import SECTIONS, Note
from spanproof.topics.processes.collector.deployments import Deployment, Service
from spanproof.topics.processes.collector.nodes import Node, Place, documents
from spanproof.topics.processes.lts.sources import ModelError, read_source

_CHART_MODES: Final = ("daemonset", "deployment", "statefulset")
_COMPOSE: Final = re.compile(r"\$\$|\$\{(?=\w+:-)")  # what Docker Compose replaces in `content`
_SKIPPED: Final = ("metadata", "schema")  # kubectl's copy in an annotation; a resource's definition
# What the opentelemetry-collector chart puts under its `config`; on one line, to get one place.
_CHART: Final = (
    "{receivers: {otlp: {protocols: {grpc: {}, http: {}}}, zipkin: {}, prometheus: {},"
    "  jaeger: {protocols: {grpc: {}, thrift_http: {}, thrift_compact: {}}}},"
    " processors: {memory_limiter: {check_interval: 5s, limit_percentage: 80}, batch: {}},"
    " exporters: {debug: {}}, extensions: {health_check: {}},"
    " service: {extensions: [health_check], pipelines: {"
    "  logs: &logs {receivers: [otlp], processors: [memory_limiter, batch], exporters: [debug]},"
    "  metrics: {<<: *logs, receivers: [otlp, prometheus]},"
    "  traces: {<<: *logs, receivers: [otlp, jaeger, zipkin]}}}}"
)


class Found(NamedTuple):
    """A configuration, or its text; `name` is the resource and the key that it stands under."""

    name: str
    root: Node
    notes: tuple[Note, ...] = ()
    deployment: Deployment = Deployment()
    neighbours: tuple[Found, ...] = ()  # the other configurations in the file
    services: tuple[Service, ...] = ()  # all in the file


class _Above(NamedTuple):
    """What surrounds a value: its Kubernetes resource, the mapping that holds it, and its key."""

    resource: Node
    holder: Node
    key: str


def file_and_name(file: str) -> tuple[str, str]:
    """FILE[:NAME] taken apart; a colon can also be part of the path."""
    path, _, name = file.rpartition(":")
    named = not os.path.lexists(file) and (path == "-" or os.path.lexists(path))
    return (path, name) if named else (file, "")


def unwrapped(file: str, *, partial: bool = False) -> Found:
    """The one configuration of FILE, or the one that FILE:NAME picks. Raises TraceError.

    A `partial` one is meant to be merged into another, and may be empty.
    """
    path, wanted = file_and_name(file)
    start = Place(path, 1)
    roots = documents(read_source(path).text, start)
    if partial and not any(root.value for root in roots):
        return Found("", Node({}, start))
    around, nothing = deployments.resources(roots), Node(None, start)
    within = [
        pair for root in roots for pair in _within(root, "", "", 0, _Above(nothing, nothing, ""))
    ]
    found = [one for one, _ in within]
    if not found:
        raise start.error(
            "there is no Collector configuration in this file",
            "expected receivers, exporters and service: bare, in a ConfigMap, "
            "in an OpenTelemetryCollector resource or in Helm values",
        )
    picked = _picked(found, wanted, start)

    def opened(one: Found, above: _Above) -> Found:
        return _parsed(one, start)._replace(deployment=deployments.deployment(*above, around))

    neighbours = []
    for one, above in within:
        if one is not picked:
            with suppress(ModelError):  # it is then no known sender, which the report says
                neighbours.append(opened(one, above))
    return opened(*next(pair for pair in within if pair[0] is picked))._replace(
        neighbours=tuple(neighbours),
        services=tuple(service for service, _ in deployments.services(around)),
    )


def _parsed(one: Found, start: Place) -> Found:
    if isinstance(text := one.root.value, str):  # a block of text starts below its key
        if one.name.endswith("content"):
            text = _COMPOSE.sub(lambda found: "$" if found[0] == "$$" else "${env:", text)
        inner = documents(text, Place(start.path, one.root.place.line + 1))
        return one._replace(root=inner[0] if inner else Node({}, start))
    return one


def _picked(found: list[Found], wanted: str, start: Place) -> Found:
    names = [one.name or str(number) for number, one in enumerate(found, 1)]
    picked = [
        one
        for number, one in enumerate(found, 1)
        if wanted in ("", str(number), one.name, *one.name.split("/"))
    ]
    if len(picked) == 1:
        return picked[0]
    hint = f"pick one as FILE:NAME or FILE:NUMBER; the names are {', '.join(names)}"
    if picked:
        raise start.error(f"this file holds {len(picked)} configurations", hint)
    raise start.error(f"no configuration is named {wanted}", suggestion(wanted, names, hint))


def _within(
    node: Node, resource: str, key: str, depth: int, above: _Above
) -> Iterator[tuple[Found, _Above]]:
    resource, above = _enter_resource(node, resource, above)
    name, here = f"{resource}/{key}".strip("/"), above._replace(holder=node, key=key)
    if key in _SKIPPED:
        return
    if isinstance(node.value, list):
        for item in node.value:
            yield from _within(item, resource, key, depth + 1, above)
    elif isinstance(node.value, str):
        if depth and all(word in node.value for word in ("pipelines", "receivers", "exporters")):
            yield Found(name, node), above
    elif found := _recognise(node, name, resource, key, is_top=not depth):
        yield found, above if found.root is node else here
    else:
        for inner, value in node.fields.items():
            yield from _within(value, resource, inner, depth + 1, here)


def _recognise(node: Node, name: str, resource: str, key: str, *, is_top: bool) -> Found | None:
    """The configuration that a mapping is, or has under a key that is meant for one."""
    if node.at("alternateConfig").fields:
        return _of_helm(name, node)
    if _is_configuration(config := node.at("config"), bare=True):
        return Found(resource, config) if key == "spec" else _of_helm(name, node)
    if _is_configuration(node, bare=is_top):
        return Found(name, node)
    if is_top and not config.value and _has_presets(node):
        return _of_helm(name, node._replace(value=node.fields | {"config": Node({}, node.place)}))
    return None


def _enter_resource(node: Node, resource: str, above: _Above) -> tuple[str, _Above]:
    """The name and the surroundings of what is within it, if it is a Kubernetes resource."""
    if isinstance(named := node.at("metadata", "name").value, str) and node.fields:
        resource = named
    if "kind" in node.fields and (named or "spec" in node.fields):
        above = above._replace(resource=node)
    return resource, above


def _has_presets(values: Node) -> bool:
    return values.at("mode").word in _CHART_MODES and bool(presets.enabled(values))


def _is_configuration(node: Node, *, bare: bool) -> bool:
    """Whether it has pipelines or, where a configuration is expected, any other part of one."""
    keys = {*node.fields, *(f"service::{key}" for key in node.at("service").fields)}
    parts = (*SECTIONS, "service::extensions", "service::telemetry") if bare else ()
    return any(key.startswith(("service::pipelines", *parts)) for key in keys)


def _of_helm(name: str, values: Node) -> Found:
    """The opentelemetry-collector chart, which requires `mode`, merges `config` into its own."""
    root, read = values.at("config"), "without the chart's defaults"
    if alternate := bool(values.at("alternateConfig").fields):
        root = values.at("alternateConfig")
    elif "mode" in values.fields:
        read = "merged over the opentelemetry-collector chart's defaults"
        root = _over_defaults(root, documents(_CHART, root.place)[0])
    for fields in (root.at("service").fields, root.at("service", "pipelines").fields):
        for removed in [key for key, body in fields.items() if body.value is None]:
            del fields[removed]
    hint = "check what is deployed: helm template … | spanproof collector -"
    enabled = presets.enabled(values)
    if _has_presets(values):
        root = presets.with_presets(root, values)
        left = [name for name in enabled if name not in presets.APPLIED]
        read += f"; the presets {', '.join(left)} were not applied" if left else ""
        read += "; what presets add depends on the chart's version"
    partial = bool(enabled) or not (alternate or "mode" in values.fields)
    note = Note(root.place, f"read as Helm values, {read}", hint, guess=partial, partial=partial)
    return Found(name, root, (note,))


def _over_defaults(values: Node, defaults: Node) -> Node:
    """As Helm merges: null removes a default. The chart puts its memory limiter back."""
    if not (isinstance(values.value, dict) and isinstance(defaults.value, dict)):
        return values
    fields = defaults.fields | values.fields
    for key, default in defaults.fields.items():
        if key not in values.fields:
            continue
        if values.fields[key].value is not None:
            fields[key] = _over_defaults(values.fields[key], default)
        elif key == "memory_limiter":
            fields[key] = default
        else:
            del fields[key]
    return Node(fields, values.place)
