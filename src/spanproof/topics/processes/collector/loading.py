"""Configuration files as configurations, and as processes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from spanproof.findings.printable import printable
from spanproof.topics.processes.collector.configuration import Configuration, Note
from spanproof.topics.processes.collector.deployments import Deployment
from spanproof.topics.processes.collector.mistakes import mistakes
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.nodes import Node, merged, resolved
from spanproof.topics.processes.collector.process import CAPACITY, Collector
from spanproof.topics.processes.collector.reading import configuration
from spanproof.topics.processes.collector.releases import Release
from spanproof.topics.processes.collector.wrappers import unwrapped
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.sources import ModelError


def load(
    path: str,
    more: Sequence[str] = (),
    variables: Mapping[str, str] | None = None,
    *,
    release: int | None = None,
) -> Configuration:
    """The configuration in FILE[:NAME], with `more` files merged over it. Raises TraceError.

    `release` is 159 for v0.159.0. It takes the place of the image's tag.
    """
    found = [unwrapped(path), *(unwrapped(file, partial=True) for file in more)]
    root = merged([resolved(one.root, variables or {}) for one in found])
    notes = [note for one in found for note in one.notes]
    neighbours = []
    for one in found[0].neighbours:
        with suppress(ModelError):  # it is then no known sender, which the report says
            other = resolved(one.root, variables or {})
            neighbours.append(_deployed(other, one.notes, one.deployment, None))
    stated = [one.deployment for one in found if one.deployment.most is not None]
    deployment = max(stated, key=lambda one: one.most or 0, default=found[0].deployment)
    return replace(
        _deployed(Node(root.value, found[0].root.place), notes, deployment, release),
        neighbours=tuple(neighbours),
        services=tuple(service for one in found for service in one.services),
    )


def _deployed(
    root: Node, notes: Sequence[Note], deployment: Deployment, selected: int | None
) -> Configuration:
    release = Release(selected, tagged=deployment.release)
    config = configuration(root, notes, release)
    return replace(config, deployment=replace(deployment, release=release.stated))


def process(path: str, bounds: Bounds = DEFAULT, *, capacity: int | None = CAPACITY) -> AnyProcess:
    """The Collector with buffers of that capacity; with None, the way of one unit through it.

    Raises TraceError, also for a configuration that is not well-formed, and BoundError for one with
    an unknown pipeline: no answer about its process would be proven.
    """
    bounds.progress(f"reading {path}")
    config = load(path)
    if found := mistakes(config):
        raise found[0].place.error(found[0].message, found[0].help)
    for name, reasons in config.unknown_pipelines.items():
        message = f"{reasons[0].place}: pipeline {name} is unknown because of {reasons[0]}"
        raise BoundError(printable(f"{message}; run spanproof collector for details", 400))
    return Collector(path, list(Model(config).inlets.values()), capacity)
