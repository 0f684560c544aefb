"""Would the Collector start? The mistakes in how a configuration's parts refer to each other.

The rules are those of otelcol/config.go, service/pipelines/config.go and
service/internal/graph/graph.go in the Collector. Mistakes within one part are found while it is
read.
"""

from __future__ import annotations

from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import chain, islice, pairwise
from typing import Final

from spanproof.errors import suggestion
from spanproof.topics.processes.collector.catalogue import ROUTING_KEYS, facts_of
from spanproof.topics.processes.collector.configuration import (
    Component,
    Configuration,
    Mistake,
    Reference,
)

_CANDIDATES_MAX: Final = 200  # for "did you mean"
_COMPARISONS_MAX: Final = 20_000  # for all such hints
_SURPLUS: Final = (  # no addition mends these
    "duplicate-processor", "ambiguous-id", "cycle", "unsupported-signal", "unknown-key",
    "invalid-id", "variable", "unknown-type",
)  # fmt: skip


def mistakes(config: Configuration) -> list[Mistake]:
    """The most basic first; none if the Collector may start."""
    rules = (
        _empty, _undefined, _repeated, _ambiguous, _extensions, _connectors, _cycle, _signals,
        _routing_keys,
    )  # fmt: skip
    found = chain(*(rule(config) for rule in rules), config.refused)
    partial = any(note.partial for note in config.notes)
    return [one._replace(certain=not partial or one.kind in _SURPLUS) for one in found]


def find_broken_graph(config: Configuration) -> Mistake | None:
    """The first mistake because of which no data can be followed through the pipelines."""
    rules = (_empty, _undefined, _ambiguous, _connectors, _cycle)
    return next(chain(*(rule(config) for rule in rules)), None)


def _empty(config: Configuration) -> Iterator[Mistake]:
    for pipeline in config.pipelines:
        for role, listed in (("receiver", pipeline.receivers), ("exporter", pipeline.exporters)):
            if not listed:
                message = f"pipeline {pipeline.id} has no {role}"
                hint = f"list one under its {role}s, or remove the pipeline"
                yield Mistake(f"no-{role}", pipeline.id, pipeline.place, message, hint)
    for role in ("receiver", "exporter"):
        if not config.defined[role]:
            message, hint = f"no {role} is configured", f"add one under the top-level {role}s"
            yield Mistake(f"no-{role}", f"{role}s", config.place, message, hint)
    if not config.pipelines:
        message, hint = "the service has no pipeline", "add one under service.pipelines"
        yield Mistake("no-receiver", "service", config.place, message, hint)


def _undefined(config: Configuration) -> Iterator[Mistake]:
    for pipeline in config.pipelines:
        user = f"pipeline {pipeline.id}"
        yield from _missing(config, user, pipeline.receivers, "receiver", "connector")
        yield from _missing(config, user, pipeline.processors, "processor")
        yield from _missing(config, user, pipeline.exporters, "exporter", "connector")


def _missing(
    config: Configuration, user: str, listed: tuple[Reference, ...], *roles: str
) -> Iterator[Mistake]:
    role, sections = roles[0], [config.defined[role] for role in roles]
    for name, place in listed:
        if not any(name in section for section in sections):
            message = f"{user} uses the {role} {name}, which is not configured"
            candidates = islice(chain(*sections), _count_candidates(config))
            hint = suggestion(name, candidates, f"add {name} under the top-level {role}s")
            yield Mistake(f"undefined-{role}", name, place, message, hint)


def _count_candidates(config: Configuration) -> int:
    """The more names can be wrong, the fewer are compared with each."""
    lists = ((one.receivers, one.processors, one.exporters) for one in config.pipelines)
    n_names = len(config.started) + sum(map(len, chain.from_iterable(lists)))
    return min(_CANDIDATES_MAX, _COMPARISONS_MAX // n_names)


def _repeated(config: Configuration) -> Iterator[Mistake]:
    for pipeline in config.pipelines:
        seen = set()
        for name, place in pipeline.processors:
            if name in seen:
                message = f"pipeline {pipeline.id} lists the processor {name} twice"
                hint = f"remove one, or configure a second as {name.partition('/')[0]}/2"
                yield Mistake("duplicate-processor", name, place, message, hint)
            seen.add(name)


def _ambiguous(config: Configuration) -> Iterator[Mistake]:
    for name, place in config.defined["connector"].items():
        for role in ("exporter", "receiver"):
            if name in config.defined[role]:
                message = f"{name} is configured under both connectors and {role}s"
                hint = f"rename the connector, for example to {name}/connector"
                yield Mistake("ambiguous-id", name, place, message, hint)


def _extensions(config: Configuration) -> Iterator[Mistake]:
    yield from _missing(config, "the service", config.started, "extension")
    started = [reference.id for reference in config.started]
    for component, purpose, (name, place) in config.needs:
        facts, uses = facts_of("extension", name), f"the {purpose} of {component} is {name}"
        if name not in started:
            hint = f"add {name} to service.extensions"
            if name not in config.defined["extension"]:
                hint = suggestion(name, started, f"{hint} and to the top-level extensions")
            message = f"{uses}, which is not started"
            yield Mistake(f"{purpose}-not-started", name, place, message, hint)
        elif purpose == "storage" and facts and facts.behaviour != purpose:
            message, hint = (
                f"{uses}, which is not a storage extension",
                "use a file_storage extension",
            )
            yield Mistake("invalid-setting", name, place, message, hint)


def _signals(config: Configuration) -> Iterator[Mistake]:
    for pipeline in config.pipelines:
        for one in config.members(pipeline):
            signals = one.facts.signals
            if signals and one.role != "connector" and pipeline.signal not in signals:
                message = f"{one} does not support {pipeline.signal}, only {', '.join(signals)}"
                hint = f"remove it from pipeline {pipeline.id}"
                yield Mistake("unsupported-signal", one.name, pipeline.place, message, hint)


def _routing_keys(config: Configuration) -> Iterator[Mistake]:
    """A load balancer refuses the key of another signal, and other spellings of a key."""
    spellings = {key.lower() for keys in ROUTING_KEYS.values() for key in keys}
    for name, one in config.used("exporter").items():
        if one.facts.type != "load_balancing":
            continue
        key = one.body.at("routing_key")
        for signal in dict.fromkeys(pipeline.signal for pipeline in config.exporting[name]):
            keys = ROUTING_KEYS.get(signal, (key.word,))
            if key.word not in keys and key.word.lower().replace("_", "") in spellings:
                message = f"{one} cannot route {signal} by {key.word}"
                hint = f"give {signal} an exporter with one of the keys {', '.join(keys)}"
                yield Mistake("invalid-setting", name, key.place, message, hint)


def _connectors(config: Configuration) -> Iterator[Mistake]:
    for name, connector in config.used("connector").items():
        if name not in config.receiving:
            message = f"no pipeline receives from {connector}"
            hint = f"list {name} under the receivers of another pipeline"
            yield Mistake("connector-not-received", name, connector.place, message, hint)
        elif name not in config.exporting:
            message = f"no pipeline exports to {connector}"
            hint = f"list {name} under the exporters of another pipeline"
            yield Mistake("connector-not-exported", name, connector.place, message, hint)
        else:
            yield from islice(_unconnected(config, name, connector), 1)


def _unconnected(config: Configuration, name: str, connector: Component) -> Iterator[Mistake]:
    """Every use of a connector needs a use on its other side with a signal that fits."""
    signals = dict.fromkeys(pipeline.signal for pipeline in config.exporting[name])
    fed = {signal: [pipeline.id for pipeline in config.fed(name, signal)] for signal in signals}
    reached = set(chain(*fed.values()))
    unfit = [p for p in config.exporting[name] if not fed[p.signal]]
    unfit += [p for p in config.receiving[name] if p.id not in reached]
    pairs = ", ".join(connector.facts.signals).replace(">", " to ")
    for pipeline in unfit:
        message = (
            f"{connector} cannot connect pipeline {pipeline.id} to any pipeline on its other side"
        )
        hint = f"use it to connect {pairs or 'pipelines of one signal'}"
        yield Mistake("connector-signals", name, pipeline.place, message, hint)
    for signal, targets in fed.items():
        for target, place in chain(*connector.routes, connector.default_route):
            if target not in targets:
                message = f"{connector} sends {signal} to {target}, which does not receive them"
                hint = f"name only {signal} pipelines that list {name} under their receivers"
                yield Mistake("connector-not-received", name, place, message, hint)
    if connector.behaviour == "failover" and not connector.routes:
        message, hint = f"{connector} sends to no pipeline", "set its priority_levels"
        yield Mistake("connector-not-received", name, connector.place, message, hint)


def _cycle(config: Configuration) -> Iterator[Mistake]:
    try:
        TopologicalSorter(config.graph).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]
        names = [cycle[0].id]
        for source, target in pairwise(cycle):
            via = (to.id for to in source.exporters if target in config.fed(to.id, source.signal))
            names += [next(via), target.id]
        message = f"connectors form a cycle: {' → '.join(names)}"
        hint = f"remove {names[-2]} from the exporters of {names[-3]}, or break the cycle elsewhere"
        yield Mistake("cycle", "", cycle[0].place, message, hint)
