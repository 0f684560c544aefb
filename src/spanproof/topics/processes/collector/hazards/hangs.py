"""A shutdown during an outage, where a component that holds data waits for an exporter.

The Collector stops each component before those that it calls (core, service/internal/graph), and a
component that holds data stops only when it has passed that on. If the exporter makes it wait, and
retries for ever, only the exporter's own stop would end the wait (core,
exporter/exporterhelper/internal/base_exporter.go). So the process runs until the backend is back,
or until it is killed. The process model has no order of shutdown, so this is decided here.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from spanproof.topics.processes.collector import advice, flows
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.problems import listed
from spanproof.topics.processes.collector.queueing import Site, holds_data, refuses_when_full

# Neither their callers nor their Shutdown wait for an export (contrib, with default settings).
_DETACHED: Final = ("groupbytrace", "service_graph")


class Stuck(NamedTuple):
    """A component that holds data, and cannot pass it to these exporters until an outage ends."""

    holder: Component
    exporters: tuple[Component, ...]
    proven: bool  # whether a way to one of them rests on no assumption
    has_clients: bool  # whether clients wait for it in turn

    @property
    def hangs(self) -> bool:
        return self.holder.facts.type not in _DETACHED

    @property
    def loses(self) -> bool:
        return not (self.holder.queue and self.holder.queue.storage)


def find_stuck(model: Model) -> list[Stuck]:
    """Those of both tiers; each is stopped alone."""
    config = model.config
    exporters: dict[Component, set[Component]] = {}
    proven: set[Component] = set()
    with_clients: set[Component] = set()
    for stage in flows.stages(config):
        if not _holds_caller_for_ever(stage.component):
            continue
        waiting = flows.upstream(config, stage, _spares_its_callers)
        if not flows.origins(flows.upstream(config, stage)):  # no data comes this way
            continue
        holders = [one for one in waiting if holds_data(one, stage.pipeline.signal)]
        for holder in holders:
            exporters.setdefault(holder, set()).add(stage.component)
        if not any(one.assumed for one in (stage.component, *waiting)):
            proven.update(holders)
        if any(one.behaviour == "push" for one in waiting):
            with_clients.update(holders)
    found = [
        Stuck(holder, tuple(sorted(awaited)), holder in proven, holder in with_clients)
        for holder, awaited in sorted(exporters.items())
    ]
    return found + (find_stuck(model.gateway.model) if model.gateway else [])


def _holds_caller_for_ever(exporter: Component) -> bool:
    if not (exporter.known and exporter.holds_caller):
        return False
    if exporter.retry != "endless":  # the wait ends with the retries, and that loss is a finding
        return False
    if (
        levels := exporter.levels
    ):  # an error of a backend's exporter ends it, unless that is retried
        return not levels.can_fail or levels.retry == "endless"
    return True


def _spares_its_callers(one: Component) -> bool:
    return refuses_when_full(one.queue) or one.facts.type in _DETACHED


def notes_on(stuck: Stuck, sites: Mapping[Component, Site]) -> Iterator[Hazard]:
    holder, name = stuck.holder, stuck.holder.name
    awaited = listed(map(_awaited, stuck.exporters))
    if stuck.hangs:
        what = (
            f"makes a shutdown hang during an outage: the shutdown waits for {name}, {name} waits "
            f"for {awaited}, and the retries end only when the exporter stops"
        )
        what += f"; a kill then loses what {name} holds" * stuck.loses
    else:
        what = f"loses data at a shutdown during an outage, because it still waits for {awaited}"
    what += "" if stuck.proven else " (not proven)"
    hint = advice.ending_waits(stuck.exporters, sites, about=holder)
    yield Hazard(holder, "shutdown", "other", what, hint)
    if holder.batch and stuck.has_clients:  # it ignores their deadline (core, batch_processor.go)
        what = (
            "makes clients wait past their deadline during an outage, and still takes each request "
            "that they give up and repeat, so the backend gets duplicates"
        )
        yield Hazard(holder, "deadline", "other", what, "follow the help on its shutdown")


def _awaited(exporter: Component) -> str:
    queue = exporter.front or exporter.queue
    if queue and not queue.waits:
        return f"the full queue of {exporter.name}"
    return f"the backend of {exporter.name}"
