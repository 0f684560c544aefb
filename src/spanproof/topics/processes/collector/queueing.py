"""What stands before an exporter's queue, and the settings that are safe for that queue.

A queue that blocks, like an exporter without a queue, makes its caller wait during an outage. That
is harmless for a receiver, but not for a component that holds data: see shutdown.py. The safe
design has no such component, and batches in a stored queue that refuses data when it is full.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from functools import cache, partial
from typing import Final, NamedTuple

from spanproof.topics.processes.collector import flows, limits
from spanproof.topics.processes.collector.configuration import Component, Configuration, Queue
from spanproof.topics.processes.collector.hazards import sizes
from spanproof.topics.processes.collector.model import Model

QUEUE_REQUESTS: Final = 1000  # the Collector's default
_QUEUE_BYTES: Final = 500_000_000
_BATCH_MIN_BYTES: Final = 1_000_000


class Site(NamedTuple):
    """The surroundings of an exporter, or of another component with a queue."""

    holders: tuple[Component, ...] = ()  # before it, in any pipeline
    can_retry: bool = (
        True  # whether all its receivers, or their clients, can repeat what is refused
    )
    batch_bytes: int = 0  # the largest batch that its backend is sure to take; 0 if not known
    has_branches: bool = False  # whether a batcher before it also feeds another exporter

    @property
    def batchers(self) -> list[Component]:
        """The holders that only batch, so that a queue can replace them."""
        return [one for one in self.holders if one.batch or one.behaviour == "queue"]

    @property
    def needed(self) -> list[Component]:
        """The holders that do other work, such as a sampler."""
        return [one for one in self.holders if one not in self.batchers]

    @property
    def should_block(self) -> bool:
        """Whether a refusal loses a receiver's data, and waiting is safe without the batchers."""
        return not (self.can_retry or self.needed)


def find_sites(model: Model) -> dict[Component, Site]:
    """Those of both tiers."""
    behind = find_sites(model.gateway.model) if model.gateway else {}
    return behind | find_own_sites(model.config, model.target_of)


def find_own_sites(
    config: Configuration, find_target: Callable[[Component], Component | None] = lambda _: None
) -> dict[Component, Site]:
    """Those of one Collector; an exporter's target is its receiver in a gateway."""
    uses: dict[Component, list[flows.Stage]] = {}
    for stage in flows.stages(config):
        if stage.component.behaviour == "send" or stage.component.queue:
            uses.setdefault(stage.component, []).append(stage)
    has_branches, sites = cache(partial(_has_branches, config)), {}
    for one, stages in uses.items():
        passed = [(c, s.pipeline.signal) for s in stages for c in list_callers(config, s)]
        holders = {other for other, signal in passed if holds_data(other, signal)}
        origins = flows.origins([other for other, _ in passed])
        room = sizes.batch_room(one, find_target(one))
        site = Site(tuple(sorted(holders)), all(map(_can_retry, origins)), room)
        sites[one] = site._replace(has_branches=any(map(has_branches, site.batchers)))
    return sites


def list_callers(config: Configuration, stage: flows.Stage) -> list[Component]:
    """What data passes before the stage. The metrics that a connector sums up begin there."""
    is_metrics = stage.pipeline.signal == "metrics"
    return flows.upstream(config, stage, lambda one: is_metrics and one.behaviour == "aggregate")


def _has_branches(config: Configuration, holder: Component) -> bool:
    after = (flows.downstream(config, stage) for stage in flows.uses(config, holder))
    return any(sum(one.behaviour == "send" for one in passed) > 1 for passed in after)


def _can_retry(receiver: Component) -> bool:
    has_clients = receiver.behaviour == "push" and not receiver.datagrams
    return has_clients or bool(receiver.facts.retry)


def holds_data(one: Component, signal: str) -> bool:
    """Whether a processor or connector answers its caller first, and passes the signal on later."""
    if one.behaviour == "aggregate":  # it holds the metrics that it makes, not the spans
        return signal == "metrics"
    return one.behaviour == "hold" or bool(one.queue and not one.queue.waits)


def refuses_when_full(queue: Queue | None) -> bool:
    """Whether there is a queue that never makes its caller wait."""
    return bool(queue and not queue.blocks and not queue.waits)


def outermost(one: Component) -> Queue | None:
    """The queue under its own key; a load balancer has others below it."""
    return one.front if one.nested else one.queue


def is_standard(one: Component) -> bool:
    """Whether an exporter has one queue that can batch and store."""
    has_queue = one.facts.queue and one.facts.queue_key == "sending_queue"
    return bool(has_queue) and one.role == "exporter" and not one.levels


def never_waiting(one: Component) -> list[str]:
    """The settings of its outermost queue with which its caller no longer waits."""
    if not (queue := outermost(one)):
        return ["enabled: true", *["block_on_overflow: false"] * one.facts.blocks]
    return ["block_on_overflow: false"] * queue.blocks + ["wait_for_result: false"] * queue.waits


def stored_queue(exporter: Component, site: Site) -> list[str]:
    """What a standard queue lacks to batch on disk, within a bound."""
    queue, settings = exporter.queue, []
    if not (site.should_block and queue and not queue.waits):
        settings += never_waiting(exporter)
    if not (queue and queue.storage):
        settings.append("storage: file_storage")
    # A request can be larger than a queue of bytes, and then waits for room in vain.
    sizer, size = ("requests", QUEUE_REQUESTS) if site.should_block else ("bytes", _QUEUE_BYTES)
    if resized := not (queue and queue.sizer in (sizer, "bytes")):
        settings += [f"sizer: {sizer}", f"queue_size: {size}"]
    return settings + _batching(exporter, site, resized=resized)


def _batching(exporter: Component, site: Site, *, resized: bool) -> list[str]:
    """A batch that replaces the batchers, or what keeps the meaning of its present one."""
    queue, written = exporter.queue, exporter.body.at("sending_queue")
    if "batch" not in written.fields:
        room = queue.size if queue and queue.sizer == "bytes" else _QUEUE_BYTES
        return [f"batch: {braced(_batch(site, room))}"] if site.batchers else []
    if resized and not written.at("batch", "sizer").value:
        # Otherwise its sizes would count bytes from now on (core, queuebatch/config.go).
        return [f"batch: {{sizer: {limits.batch_sizer(written)}}}"]
    return []


def _batch(site: Site, queue_bytes: float) -> list[str]:
    """Below the backend's limit if that is known, and otherwise as the processor cuts them."""
    if most := site.batch_bytes:
        least = int(min(_BATCH_MIN_BYTES, most // 3, queue_bytes))
        return ["sizer: bytes", f"min_size: {least}", f"max_size: {most}"]
    cuts = [one.batch for one in site.batchers if one.batch and one.batch.most < math.inf]
    if cut := min(cuts, key=lambda batch: batch.most, default=None):
        least = int(cut.usual) if 0 <= cut.usual <= cut.most else 0
        return ["sizer: items", f"min_size: {least}", f"max_size: {cut.most:.0f}"]
    return ["sizer: items"]


def braced(settings: Iterable[str]) -> str:
    return f"{{{', '.join(settings)}}}"
