"""From a component's facts and settings to what the model needs of it.

Queues and retries: exporter/exporterhelper and config/configretry in the Collector. Kafka's
marking: receiver/kafkareceiver/README.md in contrib.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Final

from spanproof.topics.processes.collector import limits
from spanproof.topics.processes.collector.catalogue import DEFAULTS, GROUPS, SINCE, Facts, facts_of
from spanproof.topics.processes.collector.configuration import (
    Batch,
    Component,
    Levels,
    Queue,
    Reference,
    Retry,
)
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import NEWEST, Lifetime, version
from spanproof.topics.processes.collector.settings import Settings, once

_EXPORTER_QUEUE: Final = {"enabled": Lifetime(), **GROUPS["QUEUE"]}
_ROUTE: Final = ("context", "statement", "condition", "action", "pipelines")
_SIZERS: Final = ("requests", "items", "bytes")
_PERSISTENCE: Final[tuple[Retry, ...]] = ("off", "finite", "endless")
_STANDARD: Final = Facts("exporter", "", checked=NEWEST, queue="on", retry="on")  # as otlp_grpc


def component(role: str, name: str, body: Node, settings: Settings) -> Component:
    """Raises ModelError where a value that matters has the wrong shape."""
    listed, before = facts_of(role, name), settings.n_assumptions
    facts = listed or Facts(role, name.partition("/")[0])
    if not (known := bool(facts.behaviour)):
        facts = replace(facts, behaviour=DEFAULTS[role][0])
        if role == "exporter":
            facts = replace(facts, queue="on", retry="on")
        elif role == "receiver" and body.fields.keys() & {"collection_interval", "scrapers"}:
            facts = replace(facts, behaviour="scrape")
    plain = Component(role, name, facts, body, known, holds=facts.holds, drops=facts.drops)
    plain = replace(plain, release=settings.release.stated)
    if listed and not known:
        settings.note(body, f"the behaviour of {plain} is not modelled", guess=True)
    if facts.doubt:
        settings.note(body, f"{plain} {facts.doubt}", guess=True)
    for key in facts.unmodelled:
        if key in body.fields:
            settings.assume(body.at(key), f"the model ignores {key} of {plain}")
    read = _Reader(plain, body, settings).read()
    return replace(read, assumed=not known or settings.n_assumptions > before)


class _Reader:
    def __init__(self, plain: Component, body: Node, settings: Settings) -> None:
        self._plain, self._facts, self._body, self._settings = plain, plain.facts, body, settings

    def read(self) -> Component:
        plain, facts, body = self._plain, self._facts, self._body
        special = {
            ("receiver", "kafka"): self._kafka,
            ("processor", "batch"): self._batch,
            ("processor", "tail_sampling"): self._tail_sampling,
            ("exporter", "file"): self._file,
            ("exporter", "load_balancing"): self._balancer,
            ("exporter", "prometheus_remote_write"): self._remote_write,
            ("connector", "routing"): self._routing,
            ("connector", "failover"): self._failover,
        }
        if read := special.get((facts.role, facts.type)):
            return read()
        if plain.skips_downtime and body.at("start_at").unresolved:
            self._settings.note(body.at("start_at"), "assumed that start_at is end")
        protocols = body.at("protocols")
        if facts.datagrams and protocols.unresolved:
            self._settings.text(body, "protocols")
        datagrams = not protocols.fields.keys().isdisjoint(facts.datagrams)
        queue, retry = self._queue(body, facts), self._retry(body, facts)
        return replace(plain, queue=queue, retry=retry, datagrams=datagrams)

    def _kafka(self) -> Component:
        """A message that is not marked stays with the broker."""
        marking, flag = self._body.at("message_marking"), self._settings.flag
        after, on_error = flag(marking, "after"), flag(marking, "on_error")
        retry = self._retry(self._body, self._facts)
        return replace(
            self._plain,
            holds=not after,
            retry="endless" if after and not on_error else retry,
            keeps_rejected=after and not flag(marking, "on_permanent_error", default=on_error),
        )

    def _batch(self) -> Component:
        usual = self._settings.number(self._body, "send_batch_size", limits.BATCH_ITEMS)
        most = self._settings.number(self._body, "send_batch_max_size", 0)
        return replace(self._plain, batch=Batch(usual, most or math.inf))

    def _tail_sampling(self) -> Component:
        blocks = self._settings.flag(self._body, "block_on_overflow")
        return replace(self._plain, drops=["sampled"]) if blocks else self._plain

    def _file(self) -> Component:
        return replace(self._plain, holds=not self._body.at("rotation").value)

    def _remote_write(self) -> Component:
        queue, retry = self._queue(self._body, self._facts), self._retry(self._body, self._facts)
        timeout = self._body.at("timeout")
        if retry == "endless" and self._plain.release is None and not timeout.is_zero:
            since = version(SINCE["remote_write_times_each_attempt"])
            message = f"before {since}, the timeout of {self._plain} covers all its retries"
            self._settings.note(timeout, message, "on those releases, set timeout: 0")
        return replace(self._plain, queue=queue, retry=retry)

    def _balancer(self) -> Component:
        """Its own queue and retries stand before those of an OTLP exporter for each backend."""
        front, outer = self._queue(self._body, self._facts), self._retry(self._body, self._facts)
        inner = self._body.at("protocol", "otlp")
        queue, retry = self._queue(inner, _STANDARD), self._retry(inner, _STANDARD)
        if queue and queue.storage:
            message = f"storage works only at the top level of {self._plain}"
            hint = "move it to sending_queue, and set protocol.otlp.sending_queue.enabled: false"
            self._settings.note(inner.at("sending_queue", "storage"), message, hint, guess=True)
            queue = queue._replace(storage=None)
        timeout = self._body.at("timeout")
        limited = bool(timeout.value) and not timeout.is_zero  # it ends any wait for an exporter
        can_fail = limited or bool(queue and not queue.blocks)
        if not queue or queue.waits:
            retry = "finite" if limited and retry == "endless" else retry
            can_fail |= retry != "endless"
            retry = max(retry, outer, key=_PERSISTENCE.index)
        levels = Levels(outer, can_fail, "static" not in self._body.at("resolver").fields)
        plain = replace(self._plain, retry=retry, levels=levels)
        if not queue:
            return replace(plain, queue=front)
        # The outer retries see only a full queue, and endless ones amount to waiting for room.
        queue = queue._replace(blocks=queue.blocks or outer == "endless")
        return replace(plain, front=front, queue=queue, nested=True)

    def _routing(self) -> Component:
        rows = self._body.at("table").items("table")
        for row in rows:
            self._settings.check_keys(
                row, f"a route of {self._plain}", _ROUTE, checked=self._facts.checked
            )
            if not row.at("pipelines").value:
                self._refuse(row, f"a route of {self._plain} has no pipelines", "list one")
            if self._settings.text(row, "action") == "copy":
                message = f"{self._plain} copies data, but the model takes one route at a time"
                self._settings.note(row, message, guess=True)
        default = self._settings.references(self._body.at("default_pipelines"), "default_pipelines")
        routes = self._routes([row.at("pipelines") for row in rows])
        return replace(self._plain, routes=routes, default_route=once(default))

    def _failover(self) -> Component:
        levels = self._routes(self._body.at("priority_levels").items("priority_levels"))
        if "sending_queue" not in self._body.fields:
            self._settings.note(
                self._body,
                f"{self._plain} is modelled without a queue of its own; newer releases give it one",
                "on those releases, set its sending_queue.enabled to true or false",
                guess=True,
            )
        return replace(self._plain, routes=levels, queue=self._queue(self._body, self._facts))

    def _routes(self, rows: list[Node]) -> tuple[tuple[Reference, ...], ...]:
        routes = (once(self._settings.references(row, "the pipelines of a route")) for row in rows)
        return tuple(filter(None, routes))

    def _queue(self, parent: Node, facts: Facts) -> Queue | None:
        """A queue that is off by default is turned on by writing its key."""
        if not facts.queue:
            return None
        settings, key = self._settings, facts.queue_key
        node, what = (
            (parent.at(key), f"{self._plain}: {key}") if key else (parent, str(self._plain))
        )
        if key not in facts.keys or not key:
            self._check_queue_keys(node, facts, what)
        by_default = facts.queue == "on" or key in parent.fields
        if key and not settings.flag(node, "enabled", default=by_default):
            return None
        storage = settings.text(node, "storage")
        older = settings.flag(node, "blocking", default=facts.blocks)
        queue = Queue(
            blocks=settings.flag(node, "block_on_overflow", default=older),
            waits=settings.flag(node, "wait_for_result"),
            storage=Reference(storage, node.at("storage").place) if storage else None,
        )
        if queue.waits and queue.storage:
            self._refuse(node, f"{what} has both wait_for_result and storage", "remove one")
        return self._sized(queue, node, facts, what)

    def _check_queue_keys(self, node: Node, facts: Facts, what: str) -> None:
        """A processor that is a queue cannot turn it off."""
        parts = (
            (node, what, _EXPORTER_QUEUE if facts.queue_key else GROUPS["QUEUE"]),
            (node.at("batch"), f"{what}.batch", GROUPS["BATCH"]),
            (node.at("batch", "partition"), f"{what}.batch.partition", GROUPS["PARTITION"]),
        )
        for part, name, keys in parts:
            self._settings.check_keys(part, name, keys, checked=facts.checked)

    def _sized(self, queue: Queue, node: Node, facts: Facts, what: str) -> Queue:
        settings = self._settings
        sizer = settings.text(node, "sizer") or facts.sizer
        if sizer not in _SIZERS:
            hint = settings.suggest(sizer, _SIZERS, f"choose one of {', '.join(_SIZERS)}")
            self._refuse(node.at("sizer"), f"{what} has no sizer {sizer}", hint)
        room = settings.number(node, "queue_size", facts.queue_size)
        if sizer != "requests" and limits.batch_sizer(node) == sizer:
            settings.number(node.at("batch"), "min_size", 0)  # doubts one that is no number
        faults = limits.of_queue(node, facts, self._plain.release)
        limits.report(faults, self._plain.name, what, settings)
        return queue._replace(sizer=sizer, size=room)

    def _retry(self, parent: Node, facts: Facts) -> Retry:
        if not (facts.retry and facts.retry_key):
            return "finite" if facts.retry else "off"
        settings, node = self._settings, parent.at(facts.retry_key)
        what = f"{self._plain}: {facts.retry_key}"
        if facts.retry == "limited":
            return "finite" if settings.flag(node, "enabled", default=True) else "off"
        settings.check_keys(node, what, GROUPS["RETRY"], checked=facts.checked)
        enabled = settings.flag(node, "enabled", default=facts.retry == "on")
        if facts.role == "exporter" and self._plain.known:
            faults = limits.of_retries(node, facts, enabled=enabled)
            limits.report(faults, self._plain.name, what, settings)
        if not enabled:
            return "off"
        if not settings.seconds(node, "max_elapsed_time", facts.retry_for):
            return "endless"
        for key in ("max_interval", "initial_interval"):
            if facts.role == "exporter" and self._plain.known and not node.at(key).unresolved:
                settings.seconds(node, key, 0)  # refuses one that is no duration
        return "finite"

    def _refuse(self, node: Node, message: str, hint: str) -> None:
        self._settings.refuse("invalid-setting", self._plain.name, node, message, hint)
