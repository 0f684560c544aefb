"""Finds the configuration in a file: bare, in a Kubernetes resource, or in Helm values."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.errors import suggestion
from spanproof.topics.processes.collector.configuration import SECTIONS, Note
from spanproof.topics.processes.collector.nodes import Node, Place, documents
from spanproof.topics.processes.lts.sources import read_source

_WRAPPING_MAX: Final = 8  # levels above a configuration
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
    found = [one for root in roots for one in _within(root, "", "", 0)]
    if not found:
        raise start.error(
            "there is no Collector configuration in this file",
            "expected receivers, exporters and service: bare, in a ConfigMap, "
            "in an OpenTelemetryCollector resource or in Helm values",
        )
    one = _picked(found, wanted, start)
    if isinstance(text := one.root.value, str):  # a block of text starts below its key
        if one.name.endswith("content"):
            text = _COMPOSE.sub(lambda found: "$" if found[0] == "$$" else "${env:", text)
        inner = documents(text, Place(path, one.root.place.line + 1))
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


def _within(node: Node, resource: str, key: str, depth: int) -> Iterator[Found]:
    if isinstance(named := node.at("metadata", "name").value, str) and node.fields:
        resource = named
    name = f"{resource}/{key}".strip("/")
    if depth > _WRAPPING_MAX or key in _SKIPPED:
        return
    if isinstance(node.value, list):
        for item in node.value:
            yield from _within(item, resource, key, depth + 1)
    elif isinstance(node.value, str):
        if depth and all(word in node.value for word in ("pipelines", "receivers", "exporters")):
            yield Found(name, node)
    elif node.at("alternateConfig").fields:
        yield _of_helm(name, node)
    elif _is_configuration(config := node.at("config"), bare=True):
        yield Found(resource, config) if key == "spec" else _of_helm(name, node)
    elif _is_configuration(node, bare=not depth):
        yield Found(name, node)
    else:
        for inner, value in node.fields.items():
            yield from _within(value, resource, inner, depth + 1)


def _is_configuration(node: Node, *, bare: bool) -> bool:
    """Whether it has pipelines or, where a configuration is expected, any other part of one."""
    keys = {*node.fields, *(f"service::{key}" for key in node.at("service").fields)}
    parts = (*SECTIONS, "service::extensions", "service::telemetry") if bare else ()
    return any(key.startswith(("service::pipelines", *parts)) for key in keys)


def _of_helm(name: str, values: Node) -> Found:
    """The opentelemetry-collector chart, which requires `mode`, merges `config` into its own."""
    root, read = values.at("config"), "without the chart's defaults and presets"
    if alternate := bool(values.at("alternateConfig").fields):
        root = values.at("alternateConfig")
    elif "mode" in values.fields:
        read = "merged over the opentelemetry-collector chart's defaults, without its presets"
        root = _over_defaults(root, documents(_CHART, root.place)[0])
    for fields in (root.at("service").fields, root.at("service", "pipelines").fields):
        for removed in [key for key, body in fields.items() if body.value is None]:
            del fields[removed]
    hint = "check what is deployed: helm template … | spanproof collector -"
    switches = (preset.at("enabled").value for preset in values.at("presets").fields.values())
    presets = any(str(switch).lower() == "true" for switch in switches)
    partial = presets or not (alternate or "mode" in values.fields)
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
